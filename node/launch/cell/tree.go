package cell

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// process is a process as /proc describes it.
type process struct {
	name   string
	parent int
}

// readProcess reads what /proc says about the process pid.
func readProcess(pid int) (process, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return process{}, err
	}
	// The name is in parentheses and may have any character itself.
	s := string(b)
	from, to := strings.IndexByte(s, '('), strings.LastIndexByte(s, ')')
	fields := strings.Fields(s[to+1:])
	if from < 0 || to < from || len(fields) < 2 {
		return process{}, fmt.Errorf("the status of process %d is %q", pid, s)
	}
	parent, err := strconv.Atoi(fields[1])
	return process{name: s[from+1 : to], parent: parent}, err
}

// descendants lists a process's children, their children, and so on.
func descendants(of int) []int {
	dirs, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		return nil
	}
	children := map[int][]int{}
	for _, dir := range dirs {
		pid, err := strconv.Atoi(filepath.Base(dir))
		if err != nil {
			continue
		}
		if p, err := readProcess(pid); err == nil {
			children[p.parent] = append(children[p.parent], pid)
		}
	}
	all := children[of]
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", of)) // they name those that hidepid hides too
	for _, list := range lists {
		b, _ := os.ReadFile(list)
		for field := range strings.FieldsSeq(string(b)) {
			if pid, err := strconv.Atoi(field); err == nil && !slices.Contains(all, pid) {
				all = append(all, pid)
			}
		}
	}
	for i := 0; i < len(all); i++ {
		all = append(all, children[all[i]]...)
	}
	return all
}

// line returns the names of a process and its ancestors, by PID. It stops at an ancestor that cannot
// be read, as those of other users are where /proc is mounted with hidepid. Then whole is false.
func line(pid int) (all map[int]string, whole bool, err error) {
	all = map[int]string{}
	for at, child := pid, 0; at > 1; {
		p, err := readProcess(at)
		if err == nil {
			all[at] = p.name
			at, child = p.parent, at
			continue
		}
		if at == pid {
			return nil, false, fmt.Errorf("look at process %d: %w", at, err)
		}
		if p, err := readProcess(child); err == nil && p.parent == at {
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

// PID is the ID of the cell's process, which is an ancestor of all others in it.
func (c *Cell) PID() int { return c.proc.Pid }
