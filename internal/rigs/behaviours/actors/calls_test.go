package actors

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

// simulate runs a test in virtual time, in the current setting. there places on another peer than the driver's.
func simulate(t *testing.T, test func(ctx context.Context, c *simnet.Cluster, there raygo.Option)) {
	setting, peers := peertest.CurrentSetting(t), 2
	if setting == peertest.RemoteActor {
		peers++
	}
	simnet.Run(t, simnet.Config{Peers: peers}, func(c *simnet.Cluster) {
		ctx := c.Driver(0, setting.InitOptions()...)
		if setting.IsInActor() {
			ctx = peertest.EnterActor(ctx, t, c.ID(peers-1))
		}
		ctx, cancel := context.WithTimeout(ctx, time.Hour)
		defer cancel()
		test(ctx, c, raygo.Strategy(raygo.NodeAffinity(c.ID(1), false)))
	})
}

func TestCallsRunInTheirCallersOrder(t *testing.T) {
	simulate(t, func(ctx context.Context, _ *simnet.Cluster, there raygo.Option) {
		c := NewCounter.Options(there).RemoteArgs(ctx, later.Remote(ctx, time.Second, 10))
		want(ctx, t, Add.Remote(ctx, c, 0), 10)
		refs := []raygo.Ref[int]{Add.RemoteArgs(ctx, c, later.Remote(ctx, 5*time.Second, 1))}
		for range 500 {
			refs = append(refs, Add.Remote(ctx, c, 1))
		}
		want(ctx, t, addInTask.Remote(ctx, Order{To: c, By: 1000}), 1010) // another caller is not held back
		for i, r := range refs {
			want(ctx, t, r, 1011+i)
		}
	})
}

func TestHandlesTravel(t *testing.T) {
	simulate(t, func(ctx context.Context, _ *simnet.Cluster, there raygo.Option) {
		c := get(ctx, t, makeOne.Options(there).Remote(ctx))
		want(ctx, t, Add.Remote(ctx, c, 1), 101)
		order, err := raygo.Put(ctx, Order{To: c, By: 2})
		if err != nil {
			t.Fatal(err)
		}
		if got := get(ctx, t, order).To; got != c {
			t.Errorf("handle %s came back as %s", c, got)
		}
		raygo.Release(c) // the object holds the actor
		time.Sleep(5 * time.Second)
		want(ctx, t, addInTask.RemoteArgs(ctx, order), 103)
	})
}

func TestAnActorSurvivesItsMethods(t *testing.T) {
	simulate(t, func(ctx context.Context, _ *simnet.Cluster, there raygo.Option) {
		for _, n := range []int{1, 2} {
			c := NewCounter.Options(there, raygo.MaxConcurrency(n)).Remote(ctx, 5)
			fails(ctx, t, Misbehave.Remote(ctx, c, "error"), errNegative, "actors.Counter.Misbehave")
			fails(ctx, t, Misbehave.Remote(ctx, c, "panic"), nil, "panic: out of order", "funcs_test.go")
			fails(ctx, t, Misbehave.Remote(ctx, c, "goexit"), nil, "runtime.Goexit")
			fails(ctx, t, Sleep.Options(raygo.Timeout(time.Second)).Remote(ctx, c, time.Hour), raygo.ErrTaskTimeout)
			want(ctx, t, Add.Remote(ctx, c, 1), 6)
		}
	})
}

func TestAConstructorThatFails(t *testing.T) {
	simulate(t, func(ctx context.Context, _ *simnet.Cluster, there raygo.Option) {
		c := NewCounter.Options(there, raygo.MaxRestarts(3)).Remote(ctx, -1)
		err := fails(ctx, t, Add.Remote(ctx, c, 1), raygo.ErrActorDied, errNegative.Error())
		var cause *raygo.TaskError
		if !errors.Is(err, errNegative) || !errors.As(err, &cause) || cause.Attempt != 0 {
			t.Errorf("%v does not wrap the failure of the first attempt", err)
		}
		fails(ctx, t, addInTask.Remote(ctx, Order{To: c}), raygo.ErrActorDied)
	})
}

func TestCancellingCalls(t *testing.T) {
	simulate(t, func(ctx context.Context, _ *simnet.Cluster, there raygo.Option) {
		brief, cancel := context.WithCancel(ctx)
		c := NewCounter.Options(there).Remote(brief, 0)
		running, queued := Sleep.Remote(brief, c, time.Hour), Add.Remote(ctx, c, 100)
		time.Sleep(time.Second)
		if o, err := raygo.Cancel(ctx, queued); o != raygo.NeverStarted || err != nil {
			t.Errorf("cancel a queued call: %v, %v", o, err)
		}
		cancel()
		fails(ctx, t, running, raygo.ErrTaskCancelled)
		want(ctx, t, Add.Remote(ctx, c, 1), 1)
	})
}

func TestAnActorKeepsItsArguments(t *testing.T) {
	simulate(t, func(ctx context.Context, _ *simnet.Cluster, there raygo.Option) {
		c := NewCounter.Options(there).Remote(ctx, 0)
		r := later.Remote(ctx, 0, 30)
		want(ctx, t, Keep.Remote(ctx, c, bytes.Repeat([]byte{7}, 1<<20), r), true)
		raygo.Release(r)
		time.Sleep(5 * time.Second)
		want(ctx, t, UseKept.Remote(ctx, c), 38)
	})
}

func TestAMethodThatYields(t *testing.T) {
	simulate(t, func(ctx context.Context, _ *simnet.Cluster, there raygo.Option) {
		c := NewCounter.Options(there).Remote(ctx, 0)
		items, after := Count.Options(raygo.Backpressure(2, 1<<20)).Remote(ctx, c, 200), Add.Remote(ctx, c, 0)
		n := 0
		for v, err := range items.Values(ctx) {
			n++
			if v != n || err != nil {
				t.Fatalf("item %d: %d, %v", n, v, err)
			}
		}
		want(ctx, t, after, 200)

		endless := Count.Remote(ctx, c, 1_000_000)
		get(ctx, t, endless.Take(1)[0])
		endless.Close()
		if got := get(ctx, t, Add.Remote(ctx, c, 0)); got > 300 {
			t.Errorf("a closed stream counted on to %d", got)
		}
	})
}

func TestMaxConcurrency(t *testing.T) {
	simulate(t, func(ctx context.Context, _ *simnet.Cluster, there raygo.Option) {
		for _, n := range []int{1, 3} {
			gauge := NewCallGauge.Options(there, raygo.MaxConcurrency(n)).Remote(ctx, "")
			var stays []raygo.Ref[int]
			for range 9 {
				stays = append(stays, Stay.Remote(ctx, gauge, time.Second))
			}
			most, err := raygo.GetAll(ctx, stays)
			if err != nil || slices.Max(most) != n {
				t.Errorf("MaxConcurrency(%d): at once %v, %v", n, most, err)
			}
		}
	})
}

func TestResourcesAreHeldForLife(t *testing.T) {
	simulate(t, func(ctx context.Context, c *simnet.Cluster, there raygo.Option) {
		total, err := raygo.ClusterResources(ctx)
		if err != nil {
			t.Fatal(err)
		}
		free := func(cpus float64) {
			t.Helper()
			c.Advance(5 * time.Second)
			if got, err := raygo.AvailableResources(ctx); got["CPU"] != cpus || err != nil {
				t.Errorf("free: %v, %v; want %v CPUs", got, err, cpus)
			}
		}
		big := NewCounter.Options(there, raygo.NumCPUs(2)).Remote(ctx, 0)
		if in := get(ctx, t, Where.Remote(ctx, big)); in.Resources["CPU"] != 2 || in.ActorID != big.ID() {
			t.Errorf("actor %s says %+v", big, in)
		}
		want(ctx, t, Add.Remote(ctx, NewCounter.Options(there).Remote(ctx, 1), 1), 2) // it needs no free CPU
		free(total["CPU"] - 2)
		raygo.Release(big)
		free(total["CPU"])
	})
}

func TestAnOrderlyEndClosesAndKillDoesNot(t *testing.T) {
	dropped, killed := filepath.Join(t.TempDir(), "dropped"), filepath.Join(t.TempDir(), "killed")
	simulate(t, func(ctx context.Context, c *simnet.Cluster, there raygo.Option) {
		gauge := NewCallGauge.Options(there).Remote(ctx, dropped)
		last := Stay.Remote(ctx, gauge, 5*time.Second)
		raygo.Release(gauge)
		want(ctx, t, last, 1)
		fails(ctx, t, Stay.Remote(ctx, gauge, 0), raygo.ErrObjectFreed)

		gauge = NewCallGauge.Options(there, raygo.MaxRestarts(-1)).Remote(ctx, killed)
		last = Stay.Remote(ctx, gauge, time.Hour)
		c.Advance(time.Second)
		if err := errors.Join(raygo.Kill(ctx, gauge), raygo.Kill(ctx, gauge)); err != nil {
			t.Fatal(err)
		}
		fails(ctx, t, last, raygo.ErrActorDied, "killed")
		fails(ctx, t, Stay.Remote(ctx, gauge, 0), raygo.ErrActorDied, "killed")
		c.Advance(5 * time.Second)
		if !exists(dropped) || exists(killed) {
			t.Errorf("closed: the dropped one %v, the killed one %v", exists(dropped), exists(killed))
		}
	})
}

func TestNames(t *testing.T) {
	for _, opt := range []raygo.InitOption{nil, raygo.Namespace("shop")} {
		simnet.Run(t, simnet.Config{Peers: 2}, func(c *simnet.Cluster) {
			ctx := c.Driver(0, opt)
			named := NewCounter.Options(raygo.Named("hits"))
			first := named.Remote(ctx, 10)
			if found, err := raygo.GetActor[*Counter](ctx, "hits"); found != first || err != nil {
				t.Fatalf("found %s, %v; want %s", found, err, first)
			}
			want(ctx, t, addByName.Remote(ctx, "hits"), 11)
			second := named.Remote(ctx, 20)
			if !errors.Is(second.Err(), raygo.ErrNameTaken) {
				t.Errorf("a second of the name: %v", second.Err())
			}
			fails(ctx, t, Add.Remote(ctx, second, 1), raygo.ErrNameTaken, "hits")
			want(ctx, t, Add.Remote(ctx, named.Options(raygo.GetIfExists()).Remote(ctx, 30), 1), 12)
			_, err := raygo.GetActor[*CallGauge](ctx, "hits")
			if err == nil || !strings.Contains(err.Error(), "Counter") {
				t.Errorf("as another type: %v", err)
			}

			if err := raygo.Kill(ctx, first); err != nil {
				t.Fatal(err)
			}
			fails(ctx, t, addByName.Remote(ctx, "hits"), raygo.ErrNoActor, "hits")
			raygo.Release(named.Options(raygo.GetIfExists(), raygo.KeepAlive()).Remote(ctx, 40))
			c.Advance(5 * time.Second)
			want(ctx, t, addByName.Remote(ctx, "hits"), 41)
		})
	}
}
