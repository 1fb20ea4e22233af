package cell

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A process started under Name becomes a cell here, before main runs.
func init() {
	switch {
	case slices.Equal(os.Args, []string{Name}):
		os.Exit(run(os.Getpid() == 1))
	case slices.Equal(os.Args, []string{Name, mountsArgument}):
		os.Exit(run(true))
	}
}

// inside is the cell as it sees itself.
type inside struct {
	conn *net.UnixConn
	plan Plan
	// starts queues workers for the thread that forks them.
	starts chan *started

	mu      sync.Mutex      // guards workers, and keeps forks, exits and their reports in order
	workers map[int]uint64  // IDs by process
	tied    map[uint64]bool // the workers whose descendants end with them

	// interrupted is set by Cell.Interrupt. It and withheld are guarded by mu.
	interrupted bool
	// withheld holds back the reports of the workers that have ended since the interrupt.
	withheld []Report
	// until is when the cell's lease runs out, or 0 if it has no lease.
	until atomic.Int64

	fewer chan struct{} // told when a worker has ended
}

// started is an order to start a worker, with its descriptors.
type started struct {
	Order
	fds []int
	// done is closed when the order has been carried out.
	done chan struct{}
}

// Descriptors that a cell finds its connection and its standard error at.
const (
	connFD   = 3
	stderrFD = 4
)

// run is a cell's main function. It returns the exit code.
func run(hasOwnMounts bool) int {
	if err := errors.Join(unix.Dup2(stderrFD, 2), unix.Close(stderrFD), os.Chdir("/")); err != nil {
		return 2
	}
	conn, err := connOf(connFD)
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", Name, err)
		return 2
	}
	c := &inside{conn: conn, starts: make(chan *started), workers: map[int]uint64{}, fewer: make(chan struct{}, 1)}
	if hasOwnMounts {
		if err := furnish(); err != nil {
			_ = send(conn, &Report{Error: err.Error()})
			return 1
		}
	}
	_ = send(conn, &Report{}) // a failure shows in the next line
	if _, err := receive(conn, &c.plan); err != nil {
		return 1 // whoever started this is gone
	}
	if err := c.settle(); err != nil {
		_ = send(conn, &Report{Error: err.Error()})
		return 1
	}
	if send(conn, &Report{Started: true, PID: os.Getpid()}) == nil && !c.obey() {
		c.awaitWorkers()
	}
	c.endAll()
	return 0
}

// settle sets up the cell as its plan says.
func (c *inside) settle() error {
	if err := takeCharge(); err != nil {
		return err
	}
	// Catch all signals, so that they do not end the cell. Workers would inherit ignored signals,
	// but not handlers.
	signal.Notify(make(chan os.Signal, 1))
	ends := make(chan os.Signal, 1)
	signal.Notify(ends, unix.SIGCHLD)
	if err := c.plan.limit(); err != nil {
		return err
	}
	ready := make(chan error)
	go c.fork(ready) // this goroutine and the next end with the process
	if err := <-ready; err != nil {
		return err
	}
	go func() {
		for range ends {
			c.reap()
		}
	}()
	return nil
}

// limit sets what workers inherit from this process.
func (p *Plan) limit() error {
	limits := map[int]uint64{unix.RLIMIT_CORE: 0}
	if p.DataLimit > 0 {
		limits[unix.RLIMIT_DATA] = p.DataLimit
	}
	for resource, to := range limits {
		if err := unix.Setrlimit(resource, &unix.Rlimit{Cur: to, Max: to}); err != nil {
			return fmt.Errorf("set the limits of workers: %w", err)
		}
	}
	return nil
}

// awaitWorkers gives workers Plan.Patience to exit by themselves after the peer has died.
func (c *inside) awaitWorkers() {
	limit := time.After(c.plan.Patience)
	for {
		c.mu.Lock()
		left := len(c.workers)
		c.mu.Unlock()
		if left == 0 {
			return
		}
		select {
		case <-c.fewer:
		case <-limit:
			return
		}
	}
}

// obey carries out orders until the connection ends or the cell is ordered to end. It reports whether it was ordered
// to.
func (c *inside) obey() (told bool) {
	for {
		var o Order
		fds, err := receive(c.conn, &o)
		if err != nil || o.End {
			return o.End
		}
		switch {
		case o.Kill:
			c.kill(o.ID)
		case o.Tie:
			c.tie(o.ID)
		case o.Interrupt:
			c.interrupt(unix.Signal(o.Signal))
		case o.Until != 0:
			c.renew(o.Until)
		default:
			s := &started{Order: o, fds: fds, done: make(chan struct{})}
			c.starts <- s
			<-s.done // on macOS a worker would inherit the descriptors of an order that is read during its fork
		}
	}
}

// fork starts workers on a thread of its own, whose restrictions they inherit.
func (c *inside) fork(ready chan<- error) {
	runtime.LockOSThread()
	err := c.plan.confine()
	ready <- err
	if err != nil {
		return
	}
	for s := range c.starts {
		c.start(s)
		closeAll(s.fds)
		close(s.done)
	}
}

// start starts a worker and says how that went.
func (c *inside) start(s *started) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := Report{ID: s.ID}
	var errno unix.Errno
	pid, err := c.processFor(s)
	switch {
	case err == nil:
		c.workers[pid] = s.ID
		r.Started, r.PID = true, pid
		if fd, err := handleOf(pid); err == nil {
			_ = send(c.conn, &r, fd) // errors are ignored: obey notices a broken connection
			_ = unix.Close(fd)
			return
		}
	case errors.As(err, &errno):
		r.Errno = int(errno)
	default:
		r.Error = err.Error()
	}
	_ = send(c.conn, &r)
}

// processFor returns the process of a new worker. c.mu is held.
func (c *inside) processFor(s *started) (pid int, err error) {
	if s.Adopt != 0 {
		return s.Adopt, c.adopt(s.Adopt)
	}
	markChildren(s.ID)
	return c.plan.execute(s)
}

// execute forks a worker. An error of the program's execution is the bare errno.
func (p *Plan) execute(s *started) (pid int, err error) {
	if len(s.fds) < 2 {
		return 0, fmt.Errorf("%d descriptors came with the order to start a worker", len(s.fds))
	}
	attr := &syscall.ProcAttr{Dir: s.Dir, Env: s.Env, Sys: &syscall.SysProcAttr{Setpgid: true}}
	if p.User != Same {
		attr.Sys.Credential = p.credential()
	}
	p.Own(s.fds[1:])
	for _, fd := range s.fds[1:] {
		attr.Files = append(attr.Files, uintptr(fd))
	}
	pid, err = p.forkExec(s, attr)
	if err != nil && s.Dir != "" {
		if _, missing := os.Stat(s.Dir); missing != nil {
			return 0, errors.New("working directory: " + missing.Error() +
				"; start the program in a directory that the peer's user can reach")
		}
	}
	return pid, err
}

// credential returns the workers' user and groups.
func (p *Plan) credential() *syscall.Credential {
	c := &syscall.Credential{Uid: uint32(p.User), Gid: uint32(p.User)}
	for _, g := range p.Groups {
		c.Groups = append(c.Groups, uint32(g))
	}
	return c
}

// Own makes the workers' user the owner of their pipes, so that they can open /dev/stdout.
func (p *Plan) Own(fds []int) {
	if p.User == Same {
		return
	}
	for _, fd := range fds {
		var st unix.Stat_t
		if unix.Fstat(fd, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFIFO {
			_ = unix.Fchown(fd, p.User, p.User) // without it they can still write
		}
	}
}

// kill ends a worker and its process group.
func (c *inside) kill(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for pid, of := range c.workers {
		if of == id {
			if c.tied[id] {
				killBelow(pid)
			}
			_ = unix.Kill(-pid, unix.SIGKILL) // both may be gone already
			_ = unix.Kill(pid, unix.SIGKILL)
		}
	}
}

// orphanPoll is how often a cell looks for processes that are not its children, whose end brings no signal.
const orphanPoll = 50 * time.Millisecond

// reap collects the children that have ended, and reports whether any are left.
func (c *inside) reap() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, unix.WNOHANG, nil)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil && len(c.withheld) > 0 && hasOrphans():
			time.AfterFunc(orphanPoll, func() { c.reap() })
			return false
		case err != nil:
			for i := range c.withheld {
				_ = send(c.conn, &c.withheld[i])
			}
			c.withheld = nil
			return false
		case pid == 0:
			return true
		}
		id, ok := c.workers[pid]
		if !ok {
			continue
		}
		delete(c.workers, pid)
		if c.interrupted {
			c.withheld = append(c.withheld, Report{ID: id, Ended: true, Status: status})
			continue
		}
		_ = unix.Kill(-pid, unix.SIGKILL) // the ID is not reused while the group has members
		if c.tied[id] {
			delete(c.tied, id)
			killMarked(id)
		}
		_ = send(c.conn, &Report{ID: id, Ended: true, Status: status})
		select {
		case c.fewer <- struct{}{}:
		default:
		}
	}
}

// A process that has become another user, as by sudo, cannot be killed. The cell gives it this long
// to end by itself, and then leaves it behind.
const (
	unkillableWait = 2 * time.Second
	unkillablePoll = 20 * time.Millisecond
)
