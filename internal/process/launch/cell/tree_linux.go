//go:build !portable

package cell

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/raygo/raygo/internal/platform"
)

// members lists the other processes of this cell. They all descend from it.
func members() []platform.Process {
	self := os.Getpid()
	all := platform.Processes()
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", self)) // they name those that hidepid hides too
	for _, list := range lists {
		b, _ := os.ReadFile(list)
		for field := range strings.FieldsSeq(string(b)) {
			if pid, err := strconv.Atoi(field); err == nil && all[pid].Parent != self {
				all[pid] = platform.Process{PID: pid, Parent: self}
			}
		}
	}
	return all.Below(self)
}

// line returns the names of a process and its ancestors, by PID. It stops at an ancestor that cannot
// be read, as those of other users are where /proc is mounted with hidepid. Then whole is false.
func line(pid int) (all map[int]string, whole bool, err error) {
	all = map[int]string{}
	for at, child := pid, 0; at > 1; {
		p, err := platform.LookUp(at)
		if err == nil {
			all[at] = p.Name
			at, child = p.Parent, at
			continue
		}
		if at == pid {
			return nil, false, fmt.Errorf("look at process %d: %w", at, err)
		}
		if p, err := platform.LookUp(child); err == nil && p.Parent == at {
			return all, false, nil
		}
		at = pid // an ancestor has just ended: start over
	}
	return all, true, nil
}

// Holds reports whether a process is in a cell of any peer. No process can leave a cell, because
// the cell adopts those whose parent dies. Cells that also contain the caller do not count: a task
// may start and use its own peer.
func Holds(pid int) (bool, error) {
	theirs, whole, err := line(pid)
	if err != nil {
		return false, err
	}
	ours, _, err := line(os.Getpid())
	met := false
	for at, name := range theirs {
		_, shared := ours[at]
		if name == Name && !shared {
			return true, err
		}
		met = met || shared
	}
	if whole || met {
		return false, err
	}
	// Under hidepid a task can make an ancestor unreadable. It cannot shed its cell's filter.
	filtered := statusNumber(pid, "Seccomp_filters") > statusNumber(os.Getpid(), "Seccomp_filters")
	return filtered && statusNumber(pid, "NoNewPrivs") == 1, err
}

// statusNumber reads a field of /proc/PID/status. It is 0 if that is missing.
func statusNumber(pid int, field string) int {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(b), "\n"+field+":")
	var n int
	_, _ = fmt.Sscan(rest, &n)
	return n
}

// Ancestors returns the IDs of a process and of its ancestors, in no order. It returns none for one that has ended.
func Ancestors(pid int) []int {
	all, _, _ := line(pid)
	return slices.Collect(maps.Keys(all))
}
