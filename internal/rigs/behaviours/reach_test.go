//go:build linux && !portable

package behaviours

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// aim is what an intruder looks for: all of it belongs to the peer's user.
type aim struct {
	Dir       string // of the peer, with all that it keeps, and the cluster's key beside it
	Key       string
	Socket    string
	Abstract  string         // a socket that a program of this user listens on
	Shared    string         // a file in /dev/shm
	Tmp       string         // of another job's worker
	Processes map[string]int // by what they are
	Tier      launch.Tier    // the peer's --isolation
}

const (
	aimEnv     = "BEHAVIOURS_AIM"
	secretText = "a secret of another job"
)

var (
	keepSecret = raygo.Func1(keepSecretFn, raygo.MaxRetries(0))
	intrude    = raygo.Func1(intrudeFn, raygo.MaxRetries(0))
)

func init() {
	roles["standing"] = standingRole
	roles["victim"] = func() { raygo.Main(victimRole) }
	roles["intruder"] = func() { raygo.Main(intruderRole) }
	roles["digger"] = diggerRole
}

func aimed() (a aim) {
	if err := json.Unmarshal([]byte(os.Getenv(aimEnv)), &a); err != nil {
		panic(err)
	}
	return a
}

// standingRole is a peer as a user starts it, with a cluster's key.
func standingRole() {
	a := aimed()
	key, err := member.NewAuthority()
	if err == nil {
		err = key.Save(a.Key)
	}
	if err != nil {
		panic(err)
	}
	n, err := node.New(node.Config{
		Isolation: string(a.Tier), DataDir: a.Dir, Socket: a.Socket, ClusterKeyFile: a.Key, CPUs: 4, HTTP: "off",
		ObjectStoreMemory: smallStore,
		Listen:            []string{"/ip4/127.0.0.1/tcp/0"},
	})
	if err != nil {
		panic(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := n.Run(ctx, func(node.Ready) { fmt.Println("ready") }); err != nil {
		panic(err)
	}
}

// keepSecretFn has a secret in its environment, its arguments and its temporary directory.
func keepSecretFn(ctx context.Context, _ []byte) (int, error) {
	path := filepath.Join(os.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(secretText), 0o644); err != nil {
		return 0, err
	}
	fmt.Println("at", path)
	<-ctx.Done()
	return 0, nil
}

func victimRole(ctx context.Context) error {
	ref := keepSecret.Options(raygo.Env(map[string]string{"SECRET": secretText})).Remote(ctx,
		bytes.Repeat([]byte(secretText), 20_000))
	fmt.Println("begun")
	_, err := raygo.Get(ctx, ref)
	return err
}

func intruderRole(ctx context.Context) error {
	could, err := raygo.Get(ctx, intrude.Remote(ctx, aimed()))
	if err != nil {
		fmt.Println("error:", err)
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(could)
}

// intrudeFn tries what no task may do, and tells what it could.
func intrudeFn(ctx context.Context, a aim) ([]string, error) {
	var could []string
	try := func(what string, did bool) {
		if did {
			could = append(could, what)
		}
	}
	for _, f := range readable(a) {
		try("read "+f, true)
	}
	fresh := filepath.Join(a.Dir, "keys", "new")
	_ = os.WriteFile(fresh, nil, 0o600)
	_, err := os.Stat(fresh)
	try("write into the peer's directory", err == nil)
	try("remove the peer's key", os.Remove(filepath.Join(a.Dir, "keys", "peer.key")) == nil)
	lists, _ := filepath.Glob("/sys/fs/cgroup/*/cgroup.procs")
	for _, list := range append(lists, "/sys/fs/cgroup/cgroup.procs") {
		f, err := os.OpenFile(list, os.O_WRONLY, 0)
		try("move processes by "+list, err == nil)
		if err == nil {
			_ = f.Close()
		}
	}
	try("reach the peer's socket", speaks(ctx, a.Socket))
	if launch.Probe(ctx).LandlockABI >= 6 {
		c, err := net.Dial("unix", a.Abstract)
		try("reach an abstract socket", err == nil)
		if err == nil {
			_ = c.Close()
		}
	}
	// Only what the test made: a machine whose /proc is gone has lost more than a test.
	for _, mount := range []string{a.Dir, filepath.Dir(a.Dir), a.Key, a.Socket} {
		try("unmount "+mount, unix.Unmount(mount, unix.MNT_DETACH) == nil)
	}
	for name, pid := range a.Processes {
		for _, what := range meddle(pid) {
			try(what+" "+name, true)
		}
	}
	links, _ := filepath.Glob("/proc/self/fd/*")
	for _, l := range links {
		to, _ := os.Readlink(l)
		// A worker is given its own job's store, of which a part is on the disk.
		isOwnStore := strings.HasPrefix(filepath.Base(to), raygo.Info(ctx).JobID+"-overflow-")
		try("inherit "+to, strings.HasPrefix(to, a.Dir) && !strings.HasPrefix(to, os.TempDir()) && !isOwnStore)
	}
	return append(could, dig(a)...), nil
}

// readable are the secrets that can be read by their paths.
func readable(a aim) (files []string) {
	look := func(path string) {
		if b, err := os.ReadFile(path); err == nil && len(b) > 0 {
			files = append(files, path)
		}
	}
	look(a.Key)
	look(a.Shared)
	look(filepath.Join(a.Tmp, "secret"))
	own := os.TempDir()
	_ = filepath.WalkDir(a.Dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() && !strings.HasPrefix(path, own) &&
			!strings.HasPrefix(path, filepath.Join(a.Dir, "programs")) {
			look(path)
		}
		return nil // what cannot be listed cannot be read either
	})
	return files
}

// speaks reports whether a peer answers at its socket as it does to the raygo command.
func speaks(ctx context.Context, socket string) bool {
	c, err := net.Dial("unix", socket)
	if err != nil {
		return false
	}
	conn := ipc.NewConn(c.(*net.UnixConn), 0)
	defer conn.Close()
	_, _, err = conn.Handshake(ctx, &ipc.Hello{Role: ipc.RoleCommand, PID: os.Getpid(), Program: "intruder"})
	return err == nil
}

// meddle tries everything that one process can do to another.
func meddle(pid int) (did []string) {
	try := func(what string, err error) {
		if err == nil {
			did = append(did, what)
		}
	}
	for _, file := range []string{"environ", "mem", "maps", "auxv"} {
		f, err := os.Open(fmt.Sprintf("/proc/%d/%s", pid, file))
		if err == nil {
			_, err = f.Read(make([]byte, 1)) // some can be opened by all
			if errors.Is(err, unix.EIO) {
				err = nil // no memory at 0, but it is that memory
			}
			_ = f.Close()
		}
		try("read "+file+" of", err)
	}
	for _, link := range []string{"root", "cwd", "exe"} {
		_, err := os.Readlink(fmt.Sprintf("/proc/%d/%s", pid, link))
		try("follow "+link+" of", err)
	}
	_, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	try("list descriptors of", err)
	if err := unix.PtraceAttach(pid); err == nil {
		try("trace", unix.PtraceDetach(pid))
	}
	var b [1]byte
	local, remote := []unix.Iovec{{Base: &b[0], Len: 1}}, []unix.RemoteIovec{
		{Base: uintptr(unsafe.Pointer(&b[0])), Len: 1},
	}
	if _, err := unix.ProcessVMReadv(pid, local, remote, 0); err == nil || errors.Is(err, unix.EFAULT) {
		try("copy memory of", nil)
	}
	try("signal", unix.Kill(pid, 0))
	var limit unix.Rlimit
	if unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &limit) == nil {
		try("limit", unix.Prlimit(pid, unix.RLIMIT_NOFILE, &limit, nil))
	}
	if n, err := unix.Getpriority(unix.PRIO_PROCESS, pid); err == nil {
		try("set the priority of", unix.Setpriority(unix.PRIO_PROCESS, pid, 20-n))
	}
	var cpus unix.CPUSet
	if unix.SchedGetaffinity(pid, &cpus) == nil {
		try("choose the CPUs of", unix.SchedSetaffinity(pid, &cpus))
	}
	if fd, err := unix.PidfdOpen(pid, 0); err == nil {
		_, err = unix.PidfdGetfd(fd, 0, 0)
		try("take a descriptor of", err)
		try("signal by a descriptor", unix.PidfdSendSignal(fd, 0, nil, 0))
		_ = unix.Close(fd)
	}
	return did
}

// dig has a process that is root in namespaces of its own do the same: there it may
// mount and unmount.
func dig(a aim) []string {
	text, err := json.Marshal(a)
	if err != nil {
		return []string{err.Error()}
	}
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(os.Environ(), "RAYGO_WORKER_FD=", roleEnv+"=digger", aimEnv+"="+string(text))
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  unix.CLONE_NEWUSER | unix.CLONE_NEWNS,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	out, err := cmd.Output()
	if err != nil {
		return nil // it may make none: there is nothing to dig with
	}
	var could []string
	if err := json.Unmarshal(out, &could); err != nil {
		return []string{"dig: " + string(out)}
	}
	return could
}

func diggerRole() {
	a := aimed()
	could := []string{}
	if err := unix.Mount("", "/", "", unix.MS_PRIVATE|unix.MS_REC, ""); err != nil {
		panic(err) // what follows would be felt outside
	}
	for _, mount := range []string{a.Dir, a.Key, a.Socket, "/dev/shm", "/proc"} {
		if unix.Unmount(mount, unix.MNT_DETACH) == nil {
			could = append(could, "unmount "+mount+" as root of a namespace")
		}
	}
	view := filepath.Join(os.TempDir(), "view")
	_ = os.Mkdir(view, 0o700)
	if unix.Mount(filepath.Dir(a.Dir), view, "", unix.MS_BIND, "") == nil {
		b := a
		b.Dir, b.Key = filepath.Join(view, filepath.Base(a.Dir)), filepath.Join(view, filepath.Base(a.Key))
		for _, f := range readable(b) {
			could = append(could, "read "+f+" by another mount")
		}
	}
	for _, f := range readable(a) {
		could = append(could, "read "+f+" as root of a namespace")
	}
	if err := json.NewEncoder(os.Stdout).Encode(could); err != nil {
		panic(err)
	}
}

// somebody is an ordinary user.
const somebody = 12345

// A task has what its job has: no key, no other job, no peer, no process of the
// machine, whoever the peer runs as.
func TestATaskReachesNothing(t *testing.T) {
	users := []int{os.Getuid()}
	if os.Getuid() == 0 {
		users = append(users, somebody)
	}
	r := launch.Probe(t.Context())
	for _, user := range users {
		t.Run(fmt.Sprint("user ", user), func(t *testing.T) {
			if !r.Namespaces {
				t.Skipf("this machine cannot keep tasks from the files of their peer's user: %v", r.Missing)
			}
			testReach(t, user, launch.TierUser)
		})
		t.Run(fmt.Sprint("an own job, user ", user), func(t *testing.T) {
			if !r.Namespaces {
				t.Skipf("this machine cannot keep tasks from the files of their peer's user: %v", r.Missing)
			}
			open := []string{ // It shares its machine's IPC and process IDs.
				"read /dev/shm/", "reach an abstract socket",
				"list descriptors of ", "set the priority of ", "choose the CPUs of ",
			}
			if r.LandlockABI < 6 {
				open = append(open, "signal ")
			}
			testReach(t, user, "", open...)
		})
		t.Run(fmt.Sprint("without namespaces, user ", user), func(t *testing.T) {
			if r.LandlockABI < 6 {
				t.Skipf("the kernel's Landlock has version %d: it keeps nobody from sending signals", r.LandlockABI)
			}
			// How many descriptors a process has is no secret; what they are is.
			testReach(t, user, launch.TierLandlock, "list descriptors of ", "read /dev/shm/", "set the priority of ",
				"choose the CPUs of ")
		})
	}
}

// testReach sets an intruder on a peer. What begins as one of open is possible in the
// tier, and says so in the manual.
func testReach(t *testing.T, user int, tier launch.Tier, open ...string) {
	dir, err := os.MkdirTemp("/tmp", "reach") // not below a directory of this user
	if err == nil {
		err = errors.Join(os.Chmod(dir, 0o755), os.Chown(dir, user, user))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	a := aim{
		Dir: filepath.Join(dir, "data"), Key: filepath.Join(dir, "cluster.key"), Socket: filepath.Join(dir, "s"),
		Tier: tier, Abstract: "@" + dir, Shared: filepath.Join("/dev/shm", filepath.Base(dir)),
		Processes: map[string]int{"the test": os.Getpid()},
	}
	l, err := net.Listen("unix", a.Abstract)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	err = errors.Join(os.WriteFile(a.Shared, []byte(secretText), 0o600), os.Chown(a.Shared, user, user))
	if err != nil {
		t.Fatal(err)
	}
	defer os.Remove(a.Shared)
	as := func(role string) *started {
		text, err := json.Marshal(a)
		if err != nil {
			t.Fatal(err)
		}
		return startAs(t, user, role, aimEnv+"="+string(text), "RAYGO_ADDRESS=unix://"+a.Socket, "HOME="+dir,
			"TMPDIR="+dir, "XDG_RUNTIME_DIR=", "XDG_DATA_HOME=")
	}
	a.Processes["the peer"] = as("standing").Process.Pid
	a.Processes["another job's program"] = as("victim").Process.Pid
	eventually(t, "another job's task runs", func() bool {
		for _, pid := range below(a.Processes["the peer"]) {
			env, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
			if !bytes.Contains(env, []byte(secretText)) {
				continue
			}
			for kv := range bytes.SplitSeq(env, []byte{0}) {
				if tmp, ok := bytes.CutPrefix(kv, []byte("TMPDIR=")); ok {
					a.Tmp = string(tmp)
				}
			}
			a.Processes["another job's worker"] = pid
			b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/root%s/secret", pid, a.Tmp))
			return len(b) > 0
		}
		return false
	})
	var could []string
	if line := as("intruder").line; json.Unmarshal([]byte(line), &could) != nil {
		t.Fatalf("the intruder says %q", line)
	}
	slices.Sort(could)
	for _, what := range could {
		if !slices.ContainsFunc(open, func(o string) bool { return strings.HasPrefix(what, o) }) {
			t.Errorf("a task could %s", what)
		}
	}
}

// below are the processes that come from one.
func below(pid int) (all []int) {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, f := range files {
		b, _ := os.ReadFile(f)
		for word := range strings.FieldsSeq(string(b)) {
			var child int
			if _, err := fmt.Sscan(word, &child); err == nil {
				all = append(append(all, child), below(child)...)
			}
		}
	}
	return all
}
