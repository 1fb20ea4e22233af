//go:build slow && linux && !portable

package kerneltest

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/process/cgroup"
	"github.com/raygo/raygo/internal/rigs/testcache"
	raygo "github.com/raygo/raygo/sdk"
)

// testTimeout only ends a test that hangs. It is long because the machine may be emulated.
const testTimeout = 5 * time.Minute

var peerProgram = flag.String("peer", "", "path of raygo-peer; without it, each test builds one")

// TestMain makes the test binary a program: started by a peer it is a worker.
func TestMain(m *testing.M) {
	if os.Getenv("RAYGO_WORKER_FD") != "" {
		if os.Getenv(largeStart) != "" {
			startLarge()
		}
		_, _, err := raygo.Init(context.Background())
		panic(err) // a worker's Init does not return
	}
	os.Exit(m.Run())
}

// unit is a delegated control group, as systemd makes one for a service, and the peer in it.
type unit struct {
	t       *testing.T
	group   string
	dir     string // the peer's home
	open    string // a directory in which tasks may write
	program string
	peer    *exec.Cmd
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(testTimeout); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited in vain: %s", what)
		}
	}
}

// newUnit makes a unit without a peer, or skips the test.
func newUnit(t *testing.T) *unit {
	t.Helper()
	parent, err := cgroup.Find("/")
	if err != nil {
		t.Skipf("%v; .ci/run vm runs this test in a virtual machine", err)
	}
	u := &unit{t: t, program: *peerProgram}
	if u.program == "" {
		const pkg = "../../../cmd/raygo-peer"
		must(t, testcache.DependOn(pkg))
		u.program = filepath.Join(t.TempDir(), "raygo-peer")
		out, err := exec.CommandContext(t.Context(), "go", "build", "-o", u.program, pkg).CombinedOutput()
		if err != nil {
			t.Fatalf("build the peer: %v\n%s", err, out)
		}
	}
	_, err = cgroup.Take("/")
	must(t, err)
	u.group, err = os.MkdirTemp(parent, "test-")
	must(t, err)
	t.Cleanup(u.remove)
	must(t, os.Chmod(u.group, 0o755), unix.Setxattr(u.group, "user.delegate", []byte("1"), 0),
		os.WriteFile(filepath.Join(u.group, "memory.max"), []byte("2G"), 0))
	u.dir, u.open = tempDir(t, 0o700), tempDir(t, 0o777)
	return u
}

// tempDir has a shorter name than t.TempDir, and no parent that keeps other users out.
func tempDir(t *testing.T, mode os.FileMode) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "kernel")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	must(t, os.Chmod(dir, mode))
	return dir
}

// remove kills what is left in the unit, and removes its groups.
func (u *unit) remove() {
	must(u.t, os.WriteFile(filepath.Join(u.group, "cgroup.kill"), []byte("1"), 0))
	eventually(u.t, "the unit is empty", func() bool { return u.number(u.group+"/cgroup.events", "populated") == 0 })
	inner, err := filepath.Glob(u.group + "/raygo-*")
	must(u.t, err)
	for _, dir := range append(inner, u.group) {
		must(u.t, unix.Rmdir(dir))
	}
}

// command is raygo-peer, ready to start in the unit.
func (u *unit) command(args ...string) *exec.Cmd {
	group, err := os.Open(u.group + "/raygo-peer") // once a peer has divided the unit, only this takes processes
	if err != nil {
		group, err = os.Open(u.group)
	}
	must(u.t, err)
	u.t.Cleanup(func() { _ = group.Close() })
	cmd := exec.CommandContext(context.WithoutCancel(u.t.Context()), u.program, args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + u.dir, "XDG_RUNTIME_DIR=" + u.dir}
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(group.Fd())}
	cmd.Stderr = u.t.Output()
	return cmd
}

func (u *unit) socket() string { return filepath.Join(u.dir, "socket") }

// start starts the peer, and waits until it is ready.
func (u *unit) start(args ...string) *unit {
	u.t.Helper()
	u.peer = u.command(append(args, "--socket", u.socket(), "--listen", "/ip4/127.0.0.1/tcp/0", "--http", "off",
		"--log-level", "warn")...)
	out, err := u.peer.StdoutPipe()
	must(u.t, err)
	must(u.t, u.peer.Start())
	u.t.Cleanup(func() { u.stop(syscall.SIGKILL) })
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		u.t.Fatalf("the peer did not start: %v", err)
	}
	return u
}

// stop signals the peer and waits for its end.
func (u *unit) stop(s syscall.Signal) {
	if u.peer == nil {
		return
	}
	must(u.t, u.peer.Process.Signal(s))
	if err := u.peer.Wait(); err != nil && s != syscall.SIGKILL {
		u.t.Errorf("the peer ended with: %v", err)
	}
	u.peer = nil
}

// driver begins a job. It ends with the test, or when end is called.
func (u *unit) driver() (ctx context.Context, end func()) {
	u.t.Helper()
	ctx, s, err := raygo.Init(context.Background(), raygo.Address("unix://"+u.socket()))
	must(u.t, err)
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	end = func() { cancel(); _ = s.Close() }
	u.t.Cleanup(end)
	return ctx, end
}

// limited lists the control groups of workers.
func (u *unit) limited() []string {
	groups, err := filepath.Glob(u.group + "/raygo-[0-9]*")
	must(u.t, err)
	return groups
}

// number reads the number that follows a name in one of the kernel's files.
func (u *unit) number(file, name string) int {
	u.t.Helper()
	b, err := os.ReadFile(file)
	must(u.t, err)
	for line := range strings.Lines(string(b)) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == name {
			n, err := strconv.Atoi(f[1])
			must(u.t, err)
			return n
		}
	}
	u.t.Fatalf("%s has no %s", file, name)
	return 0
}

// peakMiB is the most memory that the peer has had resident.
func (u *unit) peakMiB() int {
	return u.number(fmt.Sprintf("/proc/%d/status", u.peer.Process.Pid), "VmHWM:") >> 10
}
