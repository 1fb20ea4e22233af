//go:build !portable

package cell

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/platform"
)

// killRounds bounds the chase of processes that fork as fast as they are killed.
const killRounds = 16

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
	return err == nil && limit.Cur >= firstMark && limit.Cur != unix.RLIM_INFINITY && platform.SeesOwnProcesses()
}

// killMarked kills the processes of this cell that have a worker's mark.
func killMarked(id uint64) {
	if !platform.SeesOwnProcesses() {
		return
	}
	self := os.Getpid()
	seen := map[int]bool{self: true}
	for range killRounds {
		before := len(seen)
		for _, pid := range platform.PIDs() {
			if seen[pid] || markOf(pid) != firstMark+id {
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
		p, err := platform.LookUp(at)
		switch {
		case err != nil:
			return 0
		case p.Name == Name:
			return at
		}
		at = p.Parent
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
