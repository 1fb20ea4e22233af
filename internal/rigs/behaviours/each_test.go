package behaviours

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

func naturals(yield func(int) bool) {
	for n := 0; yield(n); n++ {
	}
}

func TestEachOrder(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1}, func(c *simnet.Cluster) {
		ctx, nap := c.Driver(0), sleep.Options(raygo.NumCPUs(0.1))
		naps := []time.Duration{30 * time.Second, 20 * time.Second, time.Second}
		for name, tc := range map[string]struct {
			opts []raygo.EachOption
			want []int
		}{
			"default":   {nil, []int{0, 1, 2}},
			"unordered": {[]raygo.EachOption{raygo.Unordered()}, []int{2, 1, 0}},
			"two":       {[]raygo.EachOption{raygo.Unordered(), raygo.Limit(2)}, []int{1, 2, 0}},
		} {
			var got []int
			for r, err := range raygo.Each(ctx, nap.Remote, naps, tc.opts...) {
				if err != nil || r.Value != r.Input || r.Input != naps[r.Index] {
					t.Fatalf("%s: %+v, %v", name, r, err)
				}
				got = append(got, r.Index)
			}
			if !slices.Equal(got, tc.want) {
				t.Errorf("%s: the order is %v, want %v", name, got, tc.want)
			}
		}
	})
}

func TestLeavingEachCancelsTheRest(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1}, func(c *simnet.Cluster) {
		ctx := c.Driver(0)
		var refs []raygo.Ref[time.Duration]
		nap := func(ctx context.Context, n int) raygo.Ref[time.Duration] {
			refs = append(refs, sleep.Remote(ctx, time.Second+time.Duration(n)*time.Minute))
			return refs[n]
		}
		for range raygo.EachSeq(ctx, nap, naturals) {
			break
		}
		if len(refs) != 32 {
			t.Errorf("%d calls were made, want the default limit of 32", len(refs))
		}
		for i, ref := range refs {
			if _, err := raygo.Get(ctx, ref); i == 0 && err != nil || i > 0 && !errors.Is(err, raygo.ErrTaskCancelled) {
				t.Errorf("call %d: %v", i, err)
			}
		}
	})
}

var (
	sumOfSquares = raygo.Func1(sumOfSquaresFn)
	startNap     = raygo.Func1(startNapFn)
)

func sumOfSquaresFn(ctx context.Context, n int) (sum int, _ error) {
	for r, err := range raygo.EachSeq(ctx, square.Remote, naturals, raygo.Limit(2)) {
		if err != nil || r.Input > n {
			return sum, err
		}
		sum += r.Value
	}
	return 0, errors.New("the endless loop has ended")
}

func startNapFn(ctx context.Context, d time.Duration) (raygo.Ref[time.Duration], error) {
	return sleep.Remote(ctx, d), nil
}

func TestEachSparesWhatFinishedCallsHaveStarted(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1}, func(c *simnet.Cluster) {
		ctx := c.Driver(0)
		var parent raygo.Ref[raygo.Ref[time.Duration]]
		var child raygo.Ref[time.Duration]
		call := func(ctx context.Context, d time.Duration) raygo.Ref[raygo.Ref[time.Duration]] {
			parent = startNap.Remote(ctx, d)
			return parent
		}
		for r := range raygo.Each(ctx, call, []time.Duration{10 * time.Second}) {
			child = r.Value
			raygo.Release(parent) // as the garbage collector would
		}
		if _, err := raygo.Get(ctx, child); err != nil {
			t.Error(err)
		}
	})
}

func TestEachInATaskLendsItsCPU(t *testing.T) {
	ctx, cancel := context.WithTimeout(peertest.Run(t, node.Config{CPUs: 1}), 2*testTimeout)
	defer cancel()
	if sum, err := raygo.Get(ctx, sumOfSquares.Remote(ctx, 300)); sum != 300*301*601/6 || err != nil {
		t.Errorf("got %d, %v", sum, err)
	}
}

func TestEachReportsErrors(t *testing.T) {
	ctx, session := attach(t, peertest.Start(t, node.Config{}).Ready.Socket)
	var failed []string
	for r, err := range raygo.Each(ctx, fail.Remote, []string{"known", "other"}) {
		if err != nil && errors.Is(err, errKnown) == (r.Input == "known") {
			failed = append(failed, r.Input)
		}
	}
	if len(failed) != 2 {
		t.Errorf("only %v had their errors", failed)
	}

	// Each of these ends an endless loop whose body ignores errors.
	lastError := func(ctx context.Context, body func(), opts ...raygo.EachOption) (last error) {
		for _, last = range raygo.EachSeq(ctx, square.Remote, naturals, opts...) {
			body()
		}
		return last
	}
	if lastError(ctx, func() {}, raygo.Limit(0)) == nil {
		t.Error("Limit(0) was accepted")
	}
	if err := lastError(context.WithCancel(ctx)); !errors.Is(err, context.Canceled) {
		t.Errorf("after a cancel: %v", err)
	}
	if err := lastError(t.Context(), func() {}); !errors.Is(err, raygo.ErrNoSession) {
		t.Errorf("without a session: %v", err)
	}
	if err := lastError(ctx, func() { _ = session.Close() }); !errors.Is(err, raygo.ErrSessionClosed) {
		t.Errorf("after the session: %v", err)
	}
}

func TestACompleteLoopCancelsNothing(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1}, func(c *simnet.Cluster) {
		ctx, nap := c.Driver(0), sleep.Options(raygo.NumCPUs(0))
		parent, cancel := context.WithCancel(ctx)
		defer cancel()
		var short, long []raygo.Ref[time.Duration]
		call := func(ctx context.Context, n int) raygo.Ref[int] {
			limited, cancel := context.WithTimeout(ctx, 24*time.Hour)
			t.Cleanup(cancel)
			short = append(short, nap.Remote(ctx, time.Minute), nap.Remote(limited, time.Minute))
			long = append(long, nap.Remote(ctx, time.Hour), nap.Remote(limited, time.Hour))
			return square.Remote(ctx, n)
		}
		for _, err := range raygo.Each(parent, call, []int{1, 2}) {
			if err != nil {
				t.Fatal(err)
			}
		}
		if _, err := raygo.GetAll(ctx, short); err != nil {
			t.Errorf("after the loop: %v", err)
		}
		cancel()
		for _, ref := range long {
			if _, err := raygo.Get(ctx, ref); !errors.Is(err, raygo.ErrTaskCancelled) {
				t.Errorf("after the end of the loop's own context: %v", err)
			}
		}
	})
}

func TestACallThatALoopHasMadeOnTheSideOutlastsIt(t *testing.T) {
	ctx, gate := peertest.Run(t, node.Config{CPUs: 1}), filepath.Join(t.TempDir(), "gate")
	var saves []raygo.Ref[bool]
	try := func(ctx context.Context, n int) raygo.Ref[int] {
		saves = append(saves, gated.Options(raygo.NumCPUs(0)).Remote(ctx, gate))
		return square.Remote(ctx, n)
	}
	for _, err := range raygo.Each(ctx, try, []int{1, 2}) {
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, err := raygo.Get(ctx, square.Remote(ctx, 3)); err != nil { // A cancel would have arrived by now.
		t.Fatal(err)
	}
	for _, save := range saves {
		wantRunning(ctx, t, save, gate)
	}
}

var workInLoop = raygo.Func1(workInLoopFn)

// workInLoopFn works for a minute while its second call runs, and returns when that work began.
func workInLoopFn(ctx context.Context, usesPool bool) (began time.Time, _ error) {
	call := func(ctx context.Context, d time.Duration) raygo.Ref[string] {
		return whereAfter.Options(raygo.NumCPUs(0)).Remote(ctx, d)
	}
	if usesPool {
		pool, err := raygo.NewPool(ctx, 2, newNapper.Remote)
		if err != nil {
			return began, err
		}
		defer pool.Close()
		call = takeNap.On(pool)
	}
	for r, err := range raygo.Each(ctx, call, []time.Duration{time.Second, 10 * time.Minute}) {
		if err != nil {
			return began, err
		}
		if r.Index == 0 {
			began = time.Now()
			time.Sleep(time.Minute)
		}
	}
	return began, nil
}

func TestATaskKeepsItsCPUWhileItsLoopWorks(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1, CPUsPerPeer: 1}, func(c *simnet.Cluster) {
		ctx := c.Driver(0)
		for _, usesPool := range []bool{false, true} {
			began, err := raygo.GetAll(ctx, raygo.Map(ctx, workInLoop, []bool{usesPool, usesPool}))
			if err != nil {
				t.Fatal(err)
			}
			// The second body runs while the first loop waits, and no sooner.
			if apart := began[0].Sub(began[1]).Abs(); apart < time.Minute || apart > 2*time.Minute {
				t.Errorf("with a pool %v: on one CPU, two bodies of a minute began %s apart", usesPool, apart)
			}
		}
	})
}

var workAlone = raygo.Func2(workAloneFn)

// workAloneFn works in the body of a loop whose second call still runs. It fails if another does so at that time.
func workAloneFn(ctx context.Context, dir, name string) (bool, error) {
	gate, busy := filepath.Join(dir, name), filepath.Join(dir, "busy")
	for r, err := range raygo.Each(ctx, gated.Options(raygo.NumCPUs(0)).Remote, []string{"", gate}) {
		if err == nil && r.Index == 0 {
			err = os.Mkdir(busy, 0o700)
			time.Sleep(200 * time.Millisecond)
			err = errors.Join(err, os.Remove(busy), os.WriteFile(gate, nil, 0o600))
		}
		if err != nil {
			return false, err
		}
	}
	return true, nil
}

func TestTheBodiesOfLoopsTakeTurnsOnOneCPU(t *testing.T) {
	t.Parallel()
	ctx, dir := peertest.Run(t, node.Config{CPUs: 1}), t.TempDir()
	both := []raygo.Ref[bool]{workAlone.Remote(ctx, dir, "a"), workAlone.Remote(ctx, dir, "b")}
	if _, err := raygo.GetAll(ctx, both); err != nil {
		t.Error(err)
	}
}
