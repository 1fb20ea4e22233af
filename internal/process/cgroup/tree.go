package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// leaf is the name of the child group that the peer moves into, because a group whose children have limits may not hold
// processes itself.
const leaf = "raygo-peer"

// Errors of Find and Take.
var (
	ErrNone     = errors.New("cgroup v2 is not mounted")
	ErrNoMemory = errors.New("cgroup v2 has no memory controller here")
	ErrNotGiven = errors.New("the control group that this process is in was not delegated to it")
)

// Find returns the directory of the control group that may be divided between the peer and its workers, or an error
// that says why there is none. root is the root of the file system. Find changes nothing.
func Find(root string) (dir string, err error) {
	dirs, _ := Dirs(root, "")
	if len(dirs) == 0 {
		return "", ErrNone
	}
	if filepath.Base(dirs[0]) == leaf && len(dirs) > 1 { // an earlier peer moved here
		dirs = dirs[1:]
	}
	dir = filepath.Join(root, dirs[0])
	if !slices.Contains(strings.Fields(read(dir, "cgroup.controllers")), "memory") {
		return dir, ErrNoMemory
	}
	for _, file := range []string{"", "cgroup.procs", "cgroup.subtree_control"} {
		if err := unix.Access(filepath.Join(dir, file), unix.W_OK); err != nil {
			return dir, fmt.Errorf("%w: %w", ErrNotGiven, err)
		}
	}
	if len(dirs) > 1 && !given(dir) {
		return dir, ErrNotGiven
	}
	return dir, nil
}

// given reports whether a group was delegated to this process. Either it has systemd's mark (which
// only root can read in older versions), or we are an ordinary user and alone in it. The caller has
// checked that it is writable.
func given(dir string) bool {
	for _, mark := range []string{"user.delegate", "trusted.delegate"} {
		b := make([]byte, 1)
		if n, err := unix.Getxattr(dir, mark, b); err == nil && n == 1 && b[0] == '1' {
			return true
		}
	}
	in := strings.Fields(read(dir, "cgroup.procs"))
	return os.Getuid() != 0 && !slices.ContainsFunc(in, func(pid string) bool { return pid != fmt.Sprint(os.Getpid()) })
}

// Tree is a control group that is divided into one child for the peer and one for each worker with a memory limit. It
// is safe for concurrent use.
type Tree struct {
	dir string

	mu sync.Mutex // guards needed, and is held while groups are removed
	// needed has the directories of the workers' groups from Limit until Remove, which Sweep must leave alone. Even an
	// empty group still records whether its worker was killed for lack of memory.
	needed map[string]bool
}

// moveTries limits the rounds of moving processes. One may not be enough, because they can fork
// meanwhile.
const moveTries = 10

// Take divides the group that this process was started in: it moves all its processes into a child, and enables memory
// limits for the children. Call it only in a dedicated peer process.
func Take(root string) (*Tree, error) {
	dir, err := Find(root)
	if err != nil {
		return nil, err
	}
	// The root of the whole tree may have processes, and they are not ours.
	if _, err := os.Stat(filepath.Join(dir, "cgroup.type")); err == nil {
		err = os.Mkdir(filepath.Join(dir, leaf), 0o755)
		if err != nil && !errors.Is(err, os.ErrExist) {
			return nil, fmt.Errorf("make a control group for the peer: %w", err)
		}
	}
	for try := 1; ; try++ {
		if err := move(dir); err != nil {
			return nil, err
		}
		err := write(dir, "cgroup.subtree_control", "+memory")
		if err == nil {
			t := &Tree{dir: dir, needed: map[string]bool{}}
			t.Sweep()
			return t, nil
		}
		if !errors.Is(err, unix.EBUSY) || try == moveTries {
			return nil, fmt.Errorf("have control groups limit memory: %w", err)
		}
	}
}

// move moves all processes of a group to its leaf, if there is one.
func move(dir string) error {
	to := filepath.Join(dir, leaf)
	if _, err := os.Stat(to); err != nil {
		return nil
	}
	for pid := range strings.FieldsSeq(read(dir, "cgroup.procs")) {
		if err := write(to, "cgroup.procs", pid); err != nil && !errors.Is(err, unix.ESRCH) {
			return fmt.Errorf("move process %s to the peer's control group: %w", pid, err)
		}
	}
	return nil
}

// write writes to a control file. If the kernel does not provide that file, the result is a
// permission error.
func write(dir, file, text string) error {
	f, err := os.OpenFile(filepath.Join(dir, file), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text + "\n")
	return errors.Join(err, f.Close())
}

// read gives a file's content without surrounding space, "" when there is none.
func read(path ...string) string {
	b, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}
