package behaviours

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var fill = raygo.Func1(fillFn)

// fillFn uses memory.
func fillFn(_ context.Context, n int) (int, error) {
	b := bytes.Repeat([]byte{1}, n)
	return len(b), nil
}

// statesOf counts the tasks of a job by state.
func statesOf(ctx context.Context, t *testing.T, p *peertest.Peer) map[string]int {
	t.Helper()
	n := map[string]int{}
	for _, row := range tasks(t, p, "job_id="+raygo.Info(ctx).JobID) {
		n[row.State]++
	}
	return n
}

func testGPUs(t *testing.T, p *peertest.Peer) {
	ctx, d := p.DriverFor(t), newDesk(t)
	var refs []raygo.Ref[string]
	for range 2 {
		refs = append(refs, visit.Options(raygo.NumGPUs(1)).Remote(ctx, d.path, ""))
	}
	var ids []string
	for _, v := range d.several(t, 2) {
		if len(v.GPUIDs) != 1 || v.Env != v.GPUIDs[0] {
			t.Errorf("GPUs %v, visible %q", v.GPUIDs, v.Env)
		}
		ids = append(ids, v.GPUIDs...)
		defer v.leave(t, "")
	}
	slices.Sort(ids)
	if len(slices.Compact(ids)) != 2 {
		t.Errorf("two tasks share a GPU: %v", ids)
	}
	_ = refs
}

// behaviour 70: of tasks that run and of parents that gave their CPU away
func TestCrashesGiveResourcesBackOnce(t *testing.T) {
	p := peertest.Start(t, node.Config{CPUs: 2, Resources: map[string]float64{"seat": 2}})
	ctx, d := p.Driver(), newDesk(t)
	once := []raygo.Option{raygo.MaxRetries(0), raygo.Resource("seat", 1)}
	runs := visit.Options(once...).Remote(ctx, d.path, "runs")
	at := d.named(t, "runs")
	blocked := parentAt.Options(once...).Remote(ctx, d.path, "blocked")
	d.named(t, "child of blocked")
	eventually(t, "the parent waits", func() bool { return states(t, p, "parentAtFn")["RUNNING_IN_GET"] == 1 })
	isFree(t, ctx, map[string]float64{"CPU": 1, "seat": 0})
	killWorkers(t, p, "parentAtFn")
	if _, err := raygo.Get(ctx, blocked); err == nil {
		t.Error("the killed parent has a value")
	}
	eventually(t, "its seat is back", func() bool { return p.Account().Free["seat"] == 1 })
	isFree(t, ctx, map[string]float64{"CPU": 1, "seat": 1})
	at.leave(t, "die")
	if _, err := raygo.Get(ctx, runs); err == nil {
		t.Error("the killed task has a value")
	}
	allBack(t, ctx)
}

// lockedLog is a log that tests read while peers write.
type lockedLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *lockedLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *lockedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// behaviour 67
func TestWhatNeverFitsWaitsAndIsWarnedOfOnce(t *testing.T) {
	peertest.NeedsOwnPeers(t, "it reads the log of the job's owner")
	log := &lockedLog{}
	p := peertest.Start(t, node.Config{
		Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	ctx := p.Driver()
	never := square.Options(raygo.NumCPUs(64), raygo.Resource("seat", 1))
	refs := raygo.Map(ctx, never, make([]int, 30))
	eventually(t, "all wait", func() bool { return statesOf(ctx, t, p)["PENDING_NODE_ASSIGNMENT"] == len(refs) })
	for range 100 { // what does fit goes past them, and has them looked at again
		if _, err := raygo.Get(ctx, square.Remote(ctx, 2)); err != nil {
			t.Fatal(err)
		}
	}
	if n := strings.Count(log.String(), "level=WARN"); n != 1 || !strings.Contains(log.String(), "64") {
		t.Errorf("%d warnings, want one that names the shape: %s", n, log)
	}
	if s := statesOf(ctx, t, p); s["PENDING_NODE_ASSIGNMENT"] != len(refs) {
		t.Errorf("they do not wait any more: %v", s)
	}
	raygo.Release(anyRefs(refs)...)
}

// killWorkers kills the processes that run a function.
func killWorkers(t *testing.T, p *peertest.Peer, function string) {
	t.Helper()
	var rows ipc.Rows[ipc.WorkerRow]
	p.Ask(t, &ipc.Query{Op: ipc.QueryWorkers}, &rows)
	for _, w := range rows.Rows {
		if strings.HasSuffix(w.FuncName, "."+function) {
			if err := syscall.Kill(w.PID, syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
		}
	}
}
