package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Limit is the control group that enforces the memory limit of one worker. Call Remove when the worker has ended.
type Limit struct {
	tree *Tree
	dir  string
}

// limitName is the format of the name of a worker's group, with the PIDs of the peer and of the worker. The first is
// needed because several peers can share a tree.
const limitName = "raygo-%d-%d"

// Limit moves a process into its own group with a memory limit, which its future children share. If
// they exceed it, the kernel kills them all.
func (t *Tree) Limit(pid int, bytes int64) (*Limit, error) {
	t.Sweep()
	l := &Limit{t, filepath.Join(t.dir, fmt.Sprintf(limitName, os.Getpid(), pid))}
	t.mu.Lock()
	t.needed[l.dir] = true
	t.mu.Unlock()
	err := os.Mkdir(l.dir, 0o755)
	if errors.Is(err, os.ErrExist) { // left by an earlier process with this PID
		err = nil
	}
	if err == nil {
		err = write(l.dir, "memory.max", fmt.Sprint(bytes))
	}
	for _, f := range [][2]string{{"memory.oom.group", "1"}, {"memory.swap.max", "0"}} {
		if err != nil {
			break
		}
		err = write(l.dir, f[0], f[1])
		if errors.Is(err, os.ErrPermission) { // an older kernel, or one without swap
			err = nil
		}
	}
	if err == nil {
		err = write(l.dir, "cgroup.procs", fmt.Sprint(pid))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("limit the memory of process %d: %w", pid, err), l.Remove())
	}
	return l, nil
}

// Exceeded reports whether the kernel has killed processes of the group for lack of memory.
func (l *Limit) Exceeded() bool {
	for line := range strings.Lines(read(l.dir, "memory.events")) {
		if n, ok := strings.CutPrefix(strings.TrimSpace(line), "oom_kill "); ok {
			kills, err := strconv.Atoi(n)
			return err == nil && kills > 0
		}
	}
	return false
}

// Remove removes the group. If the worker left processes behind, Sweep removes it once they are
// gone.
func (l *Limit) Remove() error {
	l.tree.mu.Lock()
	defer l.tree.mu.Unlock()
	delete(l.tree.needed, l.dir)
	if err := unix.Rmdir(l.dir); err != nil && !errors.Is(err, unix.ENOENT) && !errors.Is(err, unix.EBUSY) {
		return fmt.Errorf("remove the control group %s: %w", l.dir, err)
	}
	return nil
}

// Sweep removes the empty groups that Remove had to leave, and those of peers that were killed.
func (t *Tree) Sweep() {
	t.mu.Lock()
	defer t.mu.Unlock()
	entries, _ := os.ReadDir(t.dir) // the next sweep tries again
	for _, e := range entries {
		var peer, worker int
		dir := filepath.Join(t.dir, e.Name())
		if _, err := fmt.Sscanf(e.Name(), limitName, &peer, &worker); err != nil || t.needed[dir] {
			continue
		}
		if peer == os.Getpid() || errors.Is(unix.Kill(peer, 0), unix.ESRCH) {
			_ = unix.Rmdir(dir) // succeeds only for groups that are empty by now
		}
	}
}
