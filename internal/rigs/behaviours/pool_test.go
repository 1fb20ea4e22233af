package behaviours

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

type napper struct{}

var (
	newNapper = raygo.Actor0(newNapperFn)
	takeNap   = raygo.Method1((*napper).nap)
)

func newNapperFn(context.Context) (*napper, error) { return &napper{}, nil }

// nap returns the actor's peer.
func (*napper) nap(ctx context.Context, d time.Duration) (string, error) {
	_, err := sleepFn(ctx, d)
	return raygo.Info(ctx).Peer, err
}

func TestPoolCallsGoToFreeActors(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 2}, func(c *simnet.Cluster) {
		ctx := c.Driver(0)
		pool, err := raygo.NewPool(ctx, 2, newNapper.Remote)
		if err != nil {
			t.Fatal(err)
		}
		nap := takeNap.On(pool)
		refs := []raygo.Ref[string]{nap(ctx, time.Minute), nap(ctx, 0), nap(ctx, 0), nap(ctx, time.Minute)}
		impatient, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := raygo.Get(ctx, nap(impatient, 0)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with all actors busy: %v", err)
		}
		pool.Close() // The calls that were made still finish.
		if peers, err := raygo.GetAll(ctx, refs); err != nil || slices.Contains(peers[1:], peers[0]) {
			t.Errorf("the calls ran at %v, %v; want the first alone at its peer", peers, err)
		}
		if _, err := raygo.Get(ctx, nap(ctx, 0)); !errors.Is(err, raygo.ErrPoolClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}

func TestAPoolUsesItsLeastBusyActor(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1}, func(c *simnet.Cluster) {
		ctx := c.Driver(0)
		pool, err := raygo.NewPool(ctx, 4, newNapper.Remote, raygo.CallsPerActor(4))
		if err != nil {
			t.Fatal(err)
		}
		defer pool.Close()
		nap := takeNap.On(pool)
		nap(ctx, time.Hour)
		for round := range 6 { // The first begins while the actors start.
			began := time.Now()
			refs := []raygo.Ref[string]{nap(ctx, time.Minute), nap(ctx, time.Minute), nap(ctx, time.Minute)}
			if _, err := raygo.GetAll(ctx, refs); err != nil || time.Since(began) >= 2*time.Minute {
				t.Fatalf("round %d: three calls of a minute took %s, %v", round, time.Since(began), err)
			}
		}
	})
}

func TestPoolPassesOverDeadActors(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1}, func(c *simnet.Cluster) {
		ctx := c.Driver(0)
		if _, err := raygo.NewPool(ctx, 0, newNapper.Remote); err == nil {
			t.Error("an empty pool was accepted")
		}
		_, err := raygo.NewPool(ctx, 2, newNapper.Options(raygo.Named("one")).Remote)
		if !errors.Is(err, raygo.ErrNameTaken) {
			t.Errorf("two actors of one name: %v", err)
		}
		pool, err := raygo.NewPool(ctx, 2, newNapper.Remote)
		if err != nil {
			t.Fatal(err)
		}
		defer pool.Close()
		c.Advance(10 * time.Second) // Both are ready, so the pool learns of a death from a call.
		for i, want := range []int{1, 10} {
			if err := raygo.Kill(ctx, pool.Actors()[i]); err != nil {
				t.Fatal(err)
			}
			failed := 0
			for _, err := range raygo.Each(ctx, takeNap.On(pool), slices.Repeat([]time.Duration{time.Second}, 10)) {
				if errors.Is(err, raygo.ErrActorDied) {
					failed++
				}
			}
			if failed != want {
				t.Errorf("with %d dead actors, %d calls failed, want %d", i+1, failed, want)
			}
		}
	})
}

var (
	keptPool  *raygo.Pool[*napper]
	leavePool = raygo.Func0(leavePoolFn)
)

// leavePoolFn ends while the pool's goroutine waits for the task's CPU.
func leavePoolFn(ctx context.Context) (_ bool, err error) {
	keptPool, err = raygo.NewPool(ctx, 1, newNapper.Options(raygo.NumCPUs(0)).Remote)
	if err != nil {
		return false, err
	}
	takeNap.On(keptPool)(ctx, 5*time.Second)
	sleep.Remote(ctx, 15*time.Second)
	time.Sleep(5*time.Second + 50*time.Millisecond)
	return true, nil
}

func TestAPoolOutlivesItsTask(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1, CPUsPerPeer: 1}, func(c *simnet.Cluster) {
		ctx := c.Driver(0)
		if _, err := raygo.Get(ctx, leavePool.Remote(ctx)); err != nil {
			t.Fatal(err)
		}
		hang := time.AfterFunc(time.Second, func() { panic("Close waits for a goroutine of the task that has ended") })
		defer hang.Stop()
		keptPool.Close()
	})
}

type scale struct{}

var (
	newScale  = raygo.Actor0(newScaleFn, raygo.NumCPUs(1), raygo.MaxRestarts(-1))
	carryLoad = raygo.Method1((*scale).weigh, raygo.MaxRetries(2))
)

func newScaleFn(context.Context) (*scale, error) { return &scale{}, nil }

func (*scale) weigh(ctx context.Context, load []byte) ([]byte, error) {
	_, err := sleepFn(ctx, time.Second)
	return load, err
}

func TestALoopOverAPoolDoesWithoutTheActorThatHasNoPlace(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 2})
	pool, err := raygo.NewPool(ctx, 3, newNapper.Options(raygo.NumCPUs(1)).Remote)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	for _, err := range raygo.Each(ctx, takeNap.On(pool), make([]time.Duration, 50)) {
		if err != nil {
			t.Fatal(err)
		}
	}
}
