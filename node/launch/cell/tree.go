package cell

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// process is a process as /proc describes it.
type process struct {
	name   string
	parent int
}

func look(pid int) (process, error) {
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
		if p, err := look(pid); err == nil {
			children[p.parent] = append(children[p.parent], pid)
		}
	}
	all := children[of]
	for i := 0; i < len(all); i++ {
		all = append(all, children[all[i]]...)
	}
	return all
}

// line returns the names of a process and its ancestors, by PID.
func line(pid int) (map[int]string, error) {
	all := map[int]string{}
	for at := pid; at > 1; {
		p, err := look(at)
		switch {
		case err == nil:
			all[at] = p.name
			at = p.parent
		case errors.Is(err, fs.ErrNotExist) && at != pid:
			at = pid // an ancestor has just ended: start over
		default:
			return nil, fmt.Errorf("look at process %d: %w", at, err)
		}
	}
	return all, nil
}

// Holds reports whether a process is in a cell of any peer. No process can leave a cell, because
// the cell adopts those whose parent dies. Cells that also contain the caller do not count: a task
// may start and use its own peer.
func Holds(pid int) (bool, error) {
	theirs, err := line(pid)
	if err != nil {
		return false, err
	}
	ours, err := line(os.Getpid())
	for at, name := range theirs {
		if _, shared := ours[at]; name == Name && !shared {
			return true, err
		}
	}
	return false, err
}
