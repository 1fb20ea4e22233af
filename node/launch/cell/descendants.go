package cell

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// A daemon leaves its parent, its group and its session, and may clear its environment. But it keeps its
// resource limits. So each worker gets a number of its own as RLIMIT_LOCKS, which Linux does not enforce, and
// its descendants are known by that. This is tidiness, not isolation: who changes the limit ends with the job.
const firstMark = 1 << 30

// killRounds bounds the chase of processes that fork as fast as they are killed.
const killRounds = 16

// TieDescendants has all that a worker starts end with it, also outside its process group.
func (c *Cell) TieDescendants(s *Started) {
	c.sending.Lock()
	defer c.sending.Unlock()
	_ = send(c.conn, &Order{ID: s.id, Tie: true}) // a cell that has ended has no workers
}

// tie marks a worker so that its descendants are killed when it ends, or kills them now if it has ended.
func (c *inside) tie(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tied == nil {
		c.tied = map[uint64]bool{}
	}
	for _, running := range c.workers {
		if running == id {
			c.tied[id] = true
			return
		}
	}
	killMarked(id) // it has ended already
}

// markChildren gives a worker's mark to the processes that this one starts from now on.
func markChildren(id uint64) {
	// Under a hard limit this fails, and only the process group ends with the worker.
	_ = unix.Setrlimit(unix.RLIMIT_LOCKS, &unix.Rlimit{Cur: firstMark + id, Max: unix.RLIM_INFINITY})
}

// CanBeTied reports whether this process is a worker whose descendants its cell can find. The cells of 0.2.0
// cannot.
func CanBeTied() bool {
	var limit unix.Rlimit
	err := unix.Getrlimit(unix.RLIMIT_LOCKS, &limit)
	return err == nil && limit.Cur >= firstMark && limit.Cur != unix.RLIM_INFINITY && seesOwnProcesses()
}

// seesOwnProcesses reports whether /proc is that of this process's namespace.
func seesOwnProcesses() bool {
	shown, _ := os.Readlink("/proc/self")
	return shown == strconv.Itoa(os.Getpid())
}

// killMarked kills the processes of this cell that have a worker's mark.
func killMarked(id uint64) {
	if !seesOwnProcesses() {
		return
	}
	self := os.Getpid()
	seen := map[int]bool{self: true}
	for range killRounds {
		before := len(seen)
		entries, _ := os.ReadDir("/proc")
		for _, e := range entries {
			pid, err := strconv.Atoi(e.Name())
			if err != nil || seen[pid] || markOf(pid) != firstMark+id {
				continue
			}
			if nearestCell(pid) == self { // other cells give the same marks
				seen[pid] = true
				_ = unix.Kill(pid, unix.SIGKILL) // it may have ended just now
			}
		}
		if len(seen) == before {
			return
		}
	}
}

// nearestCell is the first cell among a process and its ancestors; 0 if there is none.
func nearestCell(pid int) int {
	for at := pid; at > 0; {
		p, err := readProcess(at)
		switch {
		case err != nil:
			return 0
		case p.name == Name:
			return at
		}
		at = p.parent
	}
	return 0
}

// markOf is a process's soft RLIMIT_LOCKS; 0 if that cannot be read.
func markOf(pid int) uint64 {
	var limit unix.Rlimit
	err := unix.Prlimit(pid, unix.RLIMIT_LOCKS, nil, &limit)
	if errors.Is(err, unix.EPERM) && os.Geteuid() == 0 { // root in a container may kill, yet not ask
		b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/limits", pid))
		_, rest, _ := strings.Cut(string(b), "Max file locks")
		_, _ = fmt.Sscan(rest, &limit.Cur)
	}
	return limit.Cur
}
