//go:build !portable

package cell

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// process returns the attributes of a cell's process. It stays in the peer's session, because Linux
// shares CPUs among sessions first and switches more often between them. With their own session,
// workers took 10 to 20 % more CPU time per call.
func (b *Blank) process() (*syscall.SysProcAttr, error) {
	a := &syscall.SysProcAttr{Setpgid: true}
	if !b.Namespaces() {
		return a, nil
	}
	a.Cloneflags = unix.CLONE_NEWNS
	if b.kind == OwnProcesses {
		a.Cloneflags |= unix.CLONE_NEWPID
	}
	if !Can(unix.CAP_SYS_ADMIN) {
		a.Cloneflags |= unix.CLONE_NEWUSER
		mapUsers(a)
	}
	return a, nil
}

// takeCharge makes this process the one that all of a job stay below.
func takeCharge() error {
	name := append([]byte(Name), 0)
	if err := unix.Prctl(unix.PR_SET_NAME, uintptr(unsafe.Pointer(&name[0])), 0, 0, 0); err != nil {
		return fmt.Errorf("take a name: %w", err) // on the main thread, this names the process
	}
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("adopt what workers leave behind: %w", err)
	}
	return leaveTerminal()
}

// leaveTerminal gives up the terminal that the peer was started at, for workers as well.
func leaveTerminal() error {
	fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil // there is none
	}
	defer unix.Close(fd)
	if err := unix.IoctlSetInt(fd, unix.TIOCNOTTY, 0); err != nil {
		return fmt.Errorf("give up the terminal: %w", err)
	}
	return nil
}

// forkExec starts the program of an order by its descriptor.
func (p *Plan) forkExec(s *started, attr *syscall.ProcAttr) (pid int, err error) {
	if os.Getpid() != 1 {
		// Without a PID namespace, workers would survive if the cell were killed. A worker kills
		// its own group on this signal, and when its connection closes.
		attr.Sys.Pdeathsig = syscall.SIGTERM
	}
	top := slices.Max(s.fds)
	// Move the program's descriptor out of the way: the child shuffles its own just above top.
	program, err := unix.FcntlInt(uintptr(s.fds[0]), unix.F_DUPFD_CLOEXEC, top+32)
	if err != nil {
		return 0, errors.New("move a descriptor: " + err.Error())
	}
	defer unix.Close(program)
	pid, err = syscall.ForkExec(p.program(program), s.Args, attr)
	if errors.Is(err, unix.EACCES) && p.User != Same {
		// Without secure bits the worker cannot pass root's directories. Nor can it change the file.
		pid, err = syscall.ForkExec(fmt.Sprintf("/proc/self/fd/%d", program), s.Args, attr)
	}
	return pid, err
}

// handleOf returns a descriptor that names a process in any namespace.
func handleOf(pid int) (int, error) { return unix.PidfdOpen(pid, 0) }

// pid returns a worker's process ID in our namespace, which it reads from the pidfd.
func (a *answer) pid() int {
	defer closeAll(a.fds)
	if len(a.fds) == 0 {
		return a.PID
	}
	b, err := os.ReadFile(filepath.Join("/proc/self/fdinfo", fmt.Sprint(a.fds[0])))
	if err != nil {
		return a.PID
	}
	for line := range strings.Lines(string(b)) {
		var pid int
		if n, _ := fmt.Sscanf(line, "Pid: %d", &pid); n == 1 && pid > 0 {
			return pid
		}
	}
	return a.PID
}

// adopt checks that a process is a child of the cell, and not yet a worker. Its ID comes from the job's own
// processes, and the cell will kill it with more rights than they have.
func (c *inside) adopt(pid int) error {
	if _, taken := c.workers[pid]; taken {
		return fmt.Errorf("process %d is a worker already", pid)
	}
	if unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil) != nil {
		return fmt.Errorf("process %d is not a child of the cell", pid)
	}
	return nil
}

// hasOrphans is false, because the cell adopts them.
func hasOrphans() bool { return false }

// killBelow leaves the descendants of a worker to killMarked.
func killBelow(int) {}

// endAll kills all descendants. For process 1 of a namespace, the kernel does that.
func (c *inside) endAll() {
	if os.Getpid() == 1 {
		return
	}
	giveUp := time.Now().Add(unkillableWait)
	for {
		// A process forked after this scan is found in the next round, once its parent has died.
		refused := false
		for _, p := range members() {
			err := unix.Kill(p.PID, unix.SIGKILL)
			refused = refused || errors.Is(err, unix.EPERM)
		}
		switch {
		case !c.reap():
			return
		case !refused:
			_ = unix.Waitid(unix.P_ALL, 0, nil, unix.WEXITED|unix.WNOWAIT, nil)
		case time.Now().After(giveUp):
			return
		default:
			time.Sleep(unkillablePoll)
		}
	}
}
