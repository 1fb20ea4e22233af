//go:build slow && linux && !portable

package kerneltest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/process/cgroup"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	take     = raygo.Func1(takeFn)
	stay     = raygo.Func1(stayFn)
	blob     = raygo.Func1(blobFn)
	child    = raygo.Func0(childFn)
	leave    = raygo.Func0(leaveFn)
	breakOut = raygo.Func0(breakOutFn)

	once  = raygo.MaxRetries(0)
	small = raygo.Memory(32 << 20)
)

// tooMuch is how many MiB exceed a small request and what any worker may use besides.
const tooMuch = 160

// takeFn uses so many MiB.
func takeFn(_ context.Context, mib int) (int, error) {
	b := make([]byte, mib<<20)
	for i := 0; i < len(b); i += 4096 {
		b[i] = 1
	}
	runtime.KeepAlive(b)
	return mib, nil
}

// largeStart is the variable that makes a worker call startLarge before it registers.
const largeStart = "LARGE_START"

// startLarge uses too much, once the worker has its limit.
func startLarge() {
	for {
		if dirs, _ := cgroup.Dirs("/", ""); filepath.Base(dirs[0]) != "raygo-peer" {
			_, _ = takeFn(context.Background(), tooMuch)
			return
		}
		time.Sleep(time.Millisecond)
	}
}

func exists(path ...string) bool {
	_, err := os.Stat(filepath.Join(path...))
	return err == nil
}

// stayFn makes the file "begun" in dir, and waits for the file "end".
func stayFn(ctx context.Context, dir string) (int, error) {
	err := os.WriteFile(filepath.Join(dir, "begun"), nil, 0o600)
	for err == nil && !exists(dir, "end") {
		time.Sleep(50 * time.Millisecond)
		err = ctx.Err()
	}
	return 0, err
}

func blobFn(_ context.Context, mib int) ([]byte, error) { return make([]byte, mib<<20), nil }

// childFn has a child process use too much.
func childFn(ctx context.Context) (int, error) {
	return 0, exec.CommandContext(ctx, "dd", "if=/dev/zero", "of=/dev/null", "count=1", fmt.Sprint("bs=", tooMuch<<20)).
		Run()
}

// leaveFn leaves a process behind, outside its worker's process group.
func leaveFn(ctx context.Context) (int, error) {
	cmd := exec.CommandContext(context.WithoutCancel(ctx), "sleep", "3600")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return 0, cmd.Start()
}

// breakOutFn tries to get rid of its limit, and lists the ways that worked.
func breakOutFn(ctx context.Context) (ways []string, err error) {
	dirs, _ := cgroup.Dirs("/", "")
	if len(dirs) < 2 {
		return nil, fmt.Errorf("the worker's control groups are %q", dirs)
	}
	peers := filepath.Join(dirs[1], "raygo-peer")
	if os.WriteFile(filepath.Join(dirs[0], "memory.max"), []byte("max"), 0) == nil {
		ways = append(ways, "raise the limit")
	}
	if fd, err := unix.Open(peers, unix.O_PATH|unix.O_CLOEXEC, 0); err == nil {
		defer unix.Close(fd)
		cmd := exec.CommandContext(ctx, "true")
		cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: fd}
		if cmd.Run() == nil {
			ways = append(ways, "start a child in the peer's group")
		}
	}
	if raiseThroughNewMount(ctx) == nil {
		ways = append(ways, "raise the limit through a new mount")
	}
	if os.WriteFile(filepath.Join(peers, "cgroup.procs"), []byte("0"), 0) == nil {
		ways = append(ways, "move to the peer's group")
	}
	return ways, nil
}

// raiseThroughNewMount has a child mount the worker's group in new namespaces, and writes there.
func raiseThroughNewMount(ctx context.Context) error {
	cmd := exec.CommandContext(ctx, "sh", "-c", `mount -t cgroup2 none "$TMPDIR" && echo && exec sleep 3600`)
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWCGROUP,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	mounted, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	if _, err := mounted.Read(make([]byte, 1)); err != nil {
		return err
	}
	return os.WriteFile(fmt.Sprintf("/proc/%d/root%s/memory.max", cmd.Process.Pid, os.TempDir()), []byte("max"), 0)
}

func wantKilled(ctx context.Context, t *testing.T, what string, r raygo.Ref[int]) {
	t.Helper()
	_, err := raygo.Get(ctx, r)
	if !errors.Is(err, raygo.ErrOutOfMemory) || !strings.Contains(err.Error(), "32 MiB that its task asked for") {
		t.Errorf("%s ended with: %v", what, err)
		return
	}
	t.Logf("%s: %v", what, err)
}

func TestDoctorFindsTheUnit(t *testing.T) {
	u := newUnit(t)
	out, err := u.command("doctor").Output()
	if want := "memory limits of tasks are enforced, in " + u.group; !strings.Contains(string(out), want) {
		t.Errorf("doctor does not say %q: %v\n%s", want, err, out)
	}
}

// behaviour 72
func TestTheKernelHoldsATaskToItsMemory(t *testing.T) {
	u := newUnit(t).start("--num-cpus", "2")
	ctx, end := u.driver()
	neighbour := stay.Options(small, once).Remote(ctx, u.open)
	eventually(t, "the neighbour begins", func() bool { return exists(u.open, "begun") })

	wantKilled(ctx, t, "a task that takes too much", take.Options(small, once).Remote(ctx, tooMuch))
	wantKilled(ctx, t, "a task whose child takes too much", child.Options(small, once).Remote(ctx))

	// The first of these leaves an idle worker with a small limit. The others must not get it.
	_, err := raygo.Get(ctx, take.Options(small, once).Remote(ctx, 32))
	must(t, err)
	_, err = raygo.Get(ctx, take.Options(once).Remote(ctx, tooMuch))
	must(t, err)
	_, err = raygo.Get(ctx, take.Options(raygo.Memory(tooMuch<<20), once).Remote(ctx, tooMuch))
	must(t, err)

	// Results in the store do not count, however many one worker writes.
	var results []raygo.Ref[[]byte]
	for range tooMuch / 16 {
		results = append(results, blob.Options(small, once).Remote(ctx, 16))
	}
	for _, r := range results {
		_, err = raygo.Get(ctx, r)
		must(t, err)
	}

	must(t, os.WriteFile(filepath.Join(u.open, "end"), nil, 0o600))
	_, err = raygo.Get(ctx, neighbour)
	must(t, err)
	end()
	eventually(t, "the job's groups are removed", func() bool { return len(u.limited()) == 0 })
}

func TestAProgramThatIsTooLargeToStartIsToldSo(t *testing.T) {
	ctx, _ := newUnit(t).start().driver()
	_, err := raygo.Get(ctx, take.Options(small, once, raygo.Env(map[string]string{largeStart: "1"})).Remote(ctx, 0))
	if err == nil || !strings.Contains(err.Error(), "32 MiB that its task asked for") {
		t.Errorf("the task ended with: %v", err)
	}
}

func TestATaskCannotLeaveItsLimit(t *testing.T) {
	for name, flags := range map[string][]string{"an own job": nil, "the strictest tier": {"--isolation", "user"}} {
		t.Run(name, func(t *testing.T) {
			ctx, _ := newUnit(t).start(flags...).driver()
			if ways, err := raygo.Get(ctx, breakOut.Options(small, once).Remote(ctx)); err != nil || len(ways) > 0 {
				t.Errorf("a task can %q: %v", ways, err)
			}
		})
	}
}

// A process that a task leaves behind keeps its worker's group in use until the job ends.
func TestNoGroupIsLeftBehind(t *testing.T) {
	u := newUnit(t).start()
	begin := func() (end func()) {
		ctx, end := u.driver()
		_, err := raygo.Get(ctx, leave.Options(small, once).Remote(ctx))
		must(t, err)
		if len(u.limited()) == 0 {
			t.Fatal("the worker has no group")
		}
		return end
	}
	begin()()
	eventually(t, "the job's groups are removed", func() bool { return len(u.limited()) == 0 })

	// A peer that is killed removes nothing, so the next one does.
	end := begin()
	u.stop(syscall.SIGKILL)
	end()
	eventually(t, "the tasks end with the peer", func() bool {
		return u.number(u.group+"/cgroup.events", "populated") == 0
	})
	u.start().stop(syscall.SIGTERM)
	if left := u.limited(); len(left) > 0 {
		t.Errorf("the groups of a killed peer stay: %q", left)
	}
}
