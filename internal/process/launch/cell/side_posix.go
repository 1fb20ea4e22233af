//go:build !linux || portable

package cell

import (
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/platform"
)

// On this side a cell confines nothing, and cannot adopt orphans. It leads a session instead, by which its
// processes are known. One that has left both the session and its parent is out of reach.

// LandlockABI fails.
func LandlockABI() (int, error) { return 0, ErrNeedsLinux }

// TryRestrictions fails.
func TryRestrictions(int) error { return ErrNeedsLinux }

// Can is false: there are no capabilities.
func Can(...int) bool { return false }

// CanSwitchUser is false.
func CanSwitchUser() bool { return false }

// CanManageUsers is false.
func CanManageUsers() bool { return false }

// HasIDs is false.
func HasIDs(_, _ int) bool { return false }

// CanBeTied is false: a worker that crashes takes only its process group along.
func CanBeTied() bool { return false }

func furnish() error            { return ErrNeedsLinux }
func (*inside) adopt(int) error { return ErrNeedsLinux }
func handleOf(int) (int, error) { return 0, ErrNeedsLinux }
func (a *answer) pid() int      { return a.PID }
func takeCharge() error         { return nil }
func markChildren(uint64)       {}
func killMarked(uint64)         {}

func (b *Blank) process() (*syscall.SysProcAttr, error) {
	if b.Namespaces() {
		return nil, ErrNeedsLinux
	}
	return &syscall.SysProcAttr{Setsid: true}, nil
}

func (p *Plan) confine() error {
	if p.Confined {
		return ErrNeedsLinux
	}
	return nil
}

func (*Plan) forkExec(s *started, attr *syscall.ProcAttr) (int, error) {
	return syscall.ForkExec(s.Path, s.Args, attr)
}

// members lists the other living processes of this cell.
func members() []platform.Process {
	self := os.Getpid()
	all := platform.Processes().Trees(func(p platform.Process) bool {
		session, _ := unix.Getsid(p.PID)
		return session == self
	})
	return slices.DeleteFunc(all, func(p platform.Process) bool { return p.PID == self || p.Exiting })
}

// hasOrphans is asked when the cell has no children.
func hasOrphans() bool { return len(members()) > 0 }

// killBelow kills the descendants of a worker, which can be found only while it lives.
func killBelow(pid int) { killAll(platform.Processes().Below(pid)) }

func killAll(processes []platform.Process) {
	for _, p := range processes {
		_ = unix.Kill(p.PID, unix.SIGKILL) // it may have ended just now
	}
}

// endAll kills all processes of the cell. One that is forked meanwhile is found in the next round.
func (c *inside) endAll() {
	for giveUp := time.Now().Add(unkillableWait); time.Now().Before(giveUp); time.Sleep(unkillablePoll) {
		left := members()
		killAll(left)
		c.mu.Lock()
		for pid := range c.workers {
			_ = unix.Kill(-pid, unix.SIGKILL) // also where processes cannot be listed
		}
		c.mu.Unlock()
		hasChildren := c.reap()
		if !hasChildren && len(left) == 0 {
			return
		}
	}
}

// Ancestors returns the IDs of a process and of its ancestors, in no order. The leaders of their groups and sessions
// count too, since those lead from an orphan to its worker and its cell.
func Ancestors(pid int) (all []int) {
	for _, at := range append(platform.Ancestors(pid), pid) {
		group, groupErr := unix.Getpgid(at)
		session, sessionErr := unix.Getsid(at)
		if groupErr == nil && sessionErr == nil {
			all = append(all, at, group, session)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Holds reports whether a process is in a cell of any peer. Cells that also contain the caller do not count: a task
// may start and use its own peer.
func Holds(pid int) (bool, error) {
	ours := Ancestors(os.Getpid())
	return slices.ContainsFunc(Ancestors(pid), func(at int) bool {
		_, args := platform.Command(at)
		return slices.Equal(args, []string{Name}) && !slices.Contains(ours, at)
	}), nil
}

// mountsOf and killSurvivors are for cells with namespaces, which this side lacks.
func mountsOf(int) string { return "" }

func killSurvivors(*os.File) {}
