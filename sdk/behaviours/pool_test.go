package behaviours

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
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

// One actor never has a place, and another loses its place in the middle of a call.
func TestAPoolGoesOnWithTheActorsThatRun(t *testing.T) {
	for _, size := range []int{1, 200 << 10} {
		simnet.Run(t, simnet.Config{Peers: 3, CPUsPerPeer: 1}, func(c *simnet.Cluster) {
			ctx, cancel := context.WithTimeout(c.Driver(0), 10*time.Minute)
			defer cancel()
			pool, err := raygo.NewPool(ctx, 4, newScale.Remote)
			if err != nil {
				t.Fatal(err)
			}
			defer pool.Close()
			c.Advance(10 * time.Second)
			var buffer []byte
			var refs []raygo.Ref[[]byte]
			for i := range 6 {
				buffer = append(buffer[:0], bytes.Repeat([]byte{byte(i)}, size)...)
				refs = append(refs, carryLoad.On(pool)(ctx, buffer))
				if i == 2 {
					c.Advance(500 * time.Millisecond)
					c.Kill(2)
				}
			}
			if _, _, err := raygo.Wait(ctx, refs, len(refs)); err != nil {
				t.Fatal(err)
			}
			for i, ref := range refs {
				got, err := raygo.Get(ctx, ref)
				if err != nil || !bytes.Equal(got, bytes.Repeat([]byte{byte(i)}, size)) {
					t.Errorf("call %d of %d bytes: %.4x, %v", i, size, got, err)
				}
				if n, err := raygo.Get(ctx, length.Options(raygo.NumCPUs(0)).RemoteArgs(ctx, ref)); n != size {
					t.Errorf("call %d of %d bytes as an argument: %d, %v", i, size, n, err)
				}
			}
		})
	}
}

func TestAPoolStartsAgainAfterItsPeer(t *testing.T) {
	peer := peertest.Cluster(t, 1).Peer(0)
	ctx := peer.Driver()
	pool, err := raygo.NewPool(ctx, 2, newNapper.Remote)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	answers := func() bool {
		_, err := raygo.Get(ctx, takeNap.On(pool)(ctx, 0))
		return err == nil
	}
	for range 2 {
		peertest.Eventually(t, "the pool answers", answers)
		peer.Kill()
		peer.Start()
	}
	peertest.Eventually(t, "the pool answers", answers)
}
