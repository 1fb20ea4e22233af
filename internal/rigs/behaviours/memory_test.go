package behaviours

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/process/cgroup"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var hog = raygo.Func2(hogFn)

// hogFn says which attempt of it runs and holds on until it is told to end.
func hogFn(ctx context.Context, dir, name string) (int, error) {
	attempt := raygo.Info(ctx).Attempt
	if err := os.WriteFile(filepath.Join(dir, name+"-"+string(rune('0'+attempt))), nil, 0o600); err != nil {
		return 0, err
	}
	for ctx.Err() == nil && !fileExists(filepath.Join(dir, "end")) {
		time.Sleep(time.Millisecond)
	}
	return attempt, ctx.Err()
}

// pressure is a machine that is short of memory for one look at it whenever the
// test says so.
type pressure struct{ high atomic.Bool }

func (m *pressure) probe() (total, available int64) {
	if m.high.Swap(false) {
		return 100 << 30, 1 << 30
	}
	return 100 << 30, 50 << 30
}

func underPressure(t *testing.T) (*peertest.Peer, *pressure) {
	t.Helper()
	m := &pressure{}
	p := peertest.Start(t, node.Config{CPUs: 4, MemoryProbe: m.probe, MemoryCheck: 5 * time.Millisecond})
	return p, m
}

func oomKills(t *testing.T, p *peertest.Peer) int {
	t.Helper()
	var r ipc.MemoryReport
	p.Ask(t, &ipc.Query{Op: ipc.QueryMemory}, &r)
	return r.Host.OOMKills
}

// spike raises the pressure until one more worker was killed.
func (m *pressure) spike(t *testing.T, p *peertest.Peer) {
	t.Helper()
	before := oomKills(t, p)
	m.high.Store(true)
	eventually(t, "a kill", func() bool { return oomKills(t, p) > before })
}

var holding = raygo.Func3(holdingFn)

// holdingFn holds so many MiB until it is told to end.
func holdingFn(ctx context.Context, dir, name string, mib int) (int, error) {
	b := make([]byte, mib<<20)
	for i := 0; i < len(b); i += 4096 {
		b[i] = 1
	}
	_, err := hogFn(ctx, dir, name)
	runtime.KeepAlive(b)
	return mib, err
}

// delegated is a tree of control groups that a peer may divide, as files: no machine
// has to have one for the test, which plays the kernel's part.
func delegated(t *testing.T) (groups *cgroup.Tree, dir string) {
	t.Helper()
	root := t.TempDir()
	dir = filepath.Join(root, "sys/fs/cgroup")
	for name, text := range map[string]string{
		"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": "30 23 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n",
		"sys/fs/cgroup/cgroup.controllers": "memory", "sys/fs/cgroup/cgroup.procs": "",
		"sys/fs/cgroup/cgroup.subtree_control": "",
	} {
		path := filepath.Join(root, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o600))
		if err != nil {
			t.Fatal(err)
		}
	}
	groups, err := cgroup.Take(root)
	if err != nil {
		t.Fatal(err)
	}
	return groups, dir
}

// behaviour 72: where control groups allow it, a task is held to its Memory.
func TestATaskIsHeldToItsMemory(t *testing.T) {
	testmode.OnlyLinux(t, "control groups")
	groups, tree := delegated(t)
	p := peertest.Start(t, node.Config{CPUs: 2, Groups: groups})
	ctx, dir := p.Driver(), t.TempDir()
	if b, err := raygo.Get(ctx, bigBlob.Options(raygo.Memory(100<<20)).Remote(ctx, 1<<20)); err != nil ||
		len(b) != 1<<20 {
		t.Fatalf("a large result: %d bytes, %v", len(b), err)
	}
	free := holding.Remote(ctx, dir, "free", 1)
	held := holding.Options(raygo.Memory(300<<20), raygo.MaxRetries(0)).Remote(ctx, dir, "held", 1)
	eventually(t, "both begin", func() bool {
		return fileExists(filepath.Join(dir, "free-0")) && fileExists(filepath.Join(dir, "held-0"))
	})
	limits, err := filepath.Glob(filepath.Join(tree, "raygo-*", "memory.max"))
	if err != nil {
		t.Fatal(err)
	}
	ended := 0
	for _, limit := range limits {
		if b, _ := os.ReadFile(limit); string(b) != fmt.Sprintln(364<<20) { // and what any worker needs
			continue
		}
		group := filepath.Dir(limit)
		b, err := os.ReadFile(filepath.Join(group, "cgroup.procs"))
		pid, bad := strconv.Atoi(strings.TrimSpace(string(b)))
		err = errors.Join(err, bad, os.WriteFile(filepath.Join(group, "memory.events"), []byte("oom_kill 1\n"), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		ended++
	}
	if ended != 1 {
		t.Fatalf("%d processes are held to 300 MiB, want 1: %v", ended, limits)
	}
	if _, err := raygo.Get(ctx, held); !errors.Is(err, raygo.ErrOutOfMemory) ||
		!strings.Contains(err.Error(), "300 MiB that its task asked for") {
		t.Fatalf("a task that took more than it asked for: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "end"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, free); err != nil {
		t.Fatal(err)
	}
}

// behaviour 166, behaviour 167, behaviour 169
func TestMemoryPressureSparesWhatCannotBeRetried(t *testing.T) {
	p, m := underPressure(t)
	ctx := p.Driver()
	dir := t.TempDir()
	retriable := hog.Remote(ctx, dir, "retriable")
	eventually(t, "the retriable begins", func() bool { return fileExists(filepath.Join(dir, "retriable-0")) })
	once := hog.Options(raygo.MaxRetries(0)).Remote(ctx, dir, "once")
	eventually(t, "the other begins", func() bool { return fileExists(filepath.Join(dir, "once-0")) })
	m.spike(t, p)
	eventually(t, "the retriable runs again", func() bool { return fileExists(filepath.Join(dir, "retriable-1")) })
	if _, err := raygo.Cancel(ctx, retriable); err != nil {
		t.Fatal(err)
	}
	m.spike(t, p)
	_, err := raygo.Get(ctx, once)
	if !errors.Is(err, raygo.ErrOutOfMemory) || !strings.Contains(err.Error(), "hog") {
		t.Fatalf("get: %v", err)
	}
	if fileExists(filepath.Join(dir, "once-1")) {
		t.Fatal("it was retried")
	}
}
