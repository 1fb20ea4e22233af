//go:build linux && !portable

package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// tree makes a file system with the given files under sys/fs/cgroup, for a process in
// the group own.
func tree(t *testing.T, own string, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	put := func(name, text string) {
		path := filepath.Join(root, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	put("proc/self/cgroup", "3:cpu:/old\n0::"+own+"\n")
	put("proc/self/mountinfo", "30 23 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw\n")
	for name, text := range files {
		put("sys/fs/cgroup/"+name, text)
	}
	return root
}

// group are the files of a group with so many processes.
func group(dir, controllers string, pids ...int) map[string]string {
	text := ""
	for _, p := range pids {
		text += fmt.Sprintln(p)
	}
	return map[string]string{
		dir + "cgroup.type": "domain", dir + "cgroup.controllers": controllers, dir + "cgroup.procs": text,
		dir + "cgroup.subtree_control": "",
	}
}

func content(t *testing.T, path ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// In a container, and in a unit with Delegate=, the peer and whoever is there before it
// move into a leaf: a group with limited children may have no processes.
func TestTakeMovesProcessesIntoALeaf(t *testing.T) {
	root := tree(t, "/", group("", "cpu memory pids", 1, 17, 4321))
	tr, err := Take(root)
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(root, "sys/fs/cgroup")
	if got := content(t, dir, leaf, "cgroup.procs"); got != "1\n17\n4321\n" {
		t.Errorf("moved %q", got)
	}
	if got := content(t, dir, "cgroup.subtree_control"); got != "+memory\n" {
		t.Errorf("controllers %q", got)
	}
	l, err := tr.Limit(99, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{
		"memory.max": "1073741824\n", "memory.oom.group": "1\n", "memory.swap.max": "0\n", "cgroup.procs": "99\n",
	} {
		if got := content(t, l.dir, file); got != want {
			t.Errorf("%s is %q, want %q", file, got, want)
		}
	}
	if l.Exceeded() {
		t.Error("it was ended for its memory before anything happened")
	}
	for text, want := range map[string]bool{
		"low 0\nmax 9\noom 3\noom_kill 0\n": false, "oom 1\noom_kill 2\noom_group_kill 1\n": true,
	} {
		if err := os.WriteFile(filepath.Join(l.dir, "memory.events"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := l.Exceeded(); got != want {
			t.Errorf("with the events %q it was ended for its memory: %v", text, got)
		}
	}

	// The next peer that a shell there starts is in the leaf, as the shell is.
	if err := os.WriteFile(filepath.Join(root, "proc/self/cgroup"), []byte("0::/"+leaf+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if again, err := Find(root); err != nil || again != dir {
		t.Errorf("a peer that is started again has %q: %v", again, err)
	}
}

// The root of a whole machine's tree keeps its processes.
func TestTakeLeavesTheMachinesRootAlone(t *testing.T) {
	files := group("", "memory", 1, 2, 3)
	delete(files, "cgroup.type")
	root := tree(t, "/", files)
	if _, err := Take(root); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(root, "sys/fs/cgroup", leaf)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("processes of the machine were moved: %v", err)
	}
}

func TestFindSaysWhyThereIsNone(t *testing.T) {
	none := tree(t, "/", nil)
	if err := os.WriteFile(filepath.Join(none, "proc/self/mountinfo"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		root string
		want error
	}{
		"not mounted":    {none, ErrNone},
		"no controllers": {tree(t, "/", group("", "cpu pids", 1)), ErrNoMemory},
		"a user's shell": {
			tree(t, "/user.slice/session-3.scope", group("user.slice/session-3.scope/", "memory", 1, os.Getpid())),
			ErrNotGiven,
		},
		"read only": {tree(t, "/", map[string]string{"cgroup.controllers": "memory"}), ErrNotGiven},
	} {
		if _, err := Find(tt.root); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", name, err, tt.want)
		}
		if _, err := Take(tt.root); !errors.Is(err, tt.want) {
			t.Errorf("take, %s: %v, want %v", name, err, tt.want)
		}
	}
}

// A unit of systemd's is the peer's if it is marked as delegated, or if an ordinary user
// is alone in one that is writable.
func TestAUnitIsGivenByItsMark(t *testing.T) {
	const unit = "system.slice/raygo.service"
	root := tree(t, "/"+unit, group(unit+"/", "memory", os.Getpid()))
	_, err := Find(root)
	if alone := os.Getuid() != 0; (err == nil) != alone {
		t.Errorf("user %d, alone in a unit without a mark: %v", os.Getuid(), err)
	}
	dir := filepath.Join(root, "sys/fs/cgroup", unit)
	if err := unix.Setxattr(dir, "user.delegate", []byte("1"), 0); errors.Is(err, unix.ENOTSUP) {
		t.Skip("the file system of $TMPDIR has no extended attributes")
	} else if err != nil {
		t.Fatal(err)
	}
	if got, err := Find(root); err != nil || !strings.HasSuffix(got, unit) {
		t.Errorf("in a unit with Delegate=yes: %q, %v", got, err)
	}
}

// The group of a killed worker is empty, but it still has to say why the worker ended.
func TestSweepSparesGroupsThatAreNeeded(t *testing.T) {
	root := tree(t, "/", group("", "memory", 1))
	tr, err := Take(root)
	if err != nil {
		t.Fatal(err)
	}
	killed, err := tr.Limit(98, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	const noPID = 1 << 23 // above the kernel's highest
	living := filepath.Join(tr.dir, fmt.Sprintf("raygo-%d-7", os.Getppid()))
	dead := filepath.Join(tr.dir, fmt.Sprintf("raygo-%d-7", noPID))
	// An empty directory can be removed, like a group without processes.
	err = errors.Join(os.RemoveAll(killed.dir), os.Mkdir(killed.dir, 0o755), os.Mkdir(living, 0o755),
		os.Mkdir(dead, 0o755))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tr.Limit(99, 1<<30); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]bool{killed.dir: true, living: true, dead: false} {
		if _, err := os.Stat(dir); (err == nil) != want {
			t.Errorf("%s stays: %v, want %v", dir, err == nil, want)
		}
	}
}
