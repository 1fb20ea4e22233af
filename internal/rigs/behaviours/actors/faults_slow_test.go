//go:build slow

package actors

import (
	"errors"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

func TestRealProcesses(t *testing.T) {
	c := peertest.Cluster(t, 2, peertest.Options{CPUs: 2, Args: []string{"--http", "127.0.0.1:0"}})
	there := peertest.On(c.IDs()[1])

	t.Run("lists, stacks and metrics", func(t *testing.T) { seenFromAnotherPeer(t, c) })

	t.Run("a crash costs no finished call, and runs none twice", func(t *testing.T) {
		ctx := c.Peer(0).DriverFor(t)
		counter := NewCounter.Options(there).Remote(ctx, 0)
		var adds []raygo.Ref[int]
		for range 300 {
			adds = append(adds, Add.Remote(ctx, counter, 1))
		}
		crash, after := Misbehave.Remote(ctx, counter, "exit"), Add.Remote(ctx, counter, 1)
		for i, r := range adds {
			want(ctx, t, r, i+1)
		}
		fails(ctx, t, crash, raygo.ErrActorDied, "7")
		fails(ctx, t, after, raygo.ErrActorDied, "7")
	})

	t.Run("a killed worker restarts as often as allowed", func(t *testing.T) {
		ctx := c.Peer(0).DriverFor(t)
		counter := NewCounter.Options(there, raygo.MaxRestarts(1)).Remote(ctx, 10)
		want(ctx, t, Add.Remote(ctx, counter, 5), 15)
		fails(ctx, t, Misbehave.Remote(ctx, counter, "exit"), raygo.ErrActorUnavailable)
		second := answer(ctx, t, counter)
		if second.Restarts != 1 {
			t.Errorf("after a restart: %+v", second)
		}
		want(ctx, t, Add.Remote(ctx, counter, 1), 11)
		sleeps := Sleep.Remote(ctx, counter, time.Hour)
		if err := syscall.Kill(second.PID, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		fails(ctx, t, sleeps, raygo.ErrActorDied, "signal")
	})

	t.Run("the collector and the end of the job close an actor, and Kill does not", func(t *testing.T) {
		dir := t.TempDir()
		dropped, left, killed := filepath.Join(dir, "dropped"), filepath.Join(dir, "left"), filepath.Join(dir, "killed")
		ctx, session := c.Peer(0).Session(t, raygo.CleanupTime(time.Minute))
		stays, dies := NewCallGauge.Options(there).Remote(ctx, left), NewCallGauge.Remote(ctx, killed)
		for _, gauge := range []raygo.Actor[*CallGauge]{stays, dies, NewCallGauge.Remote(ctx, dropped)} {
			want(ctx, t, Stay.Remote(ctx, gauge, 0), 1)
		}
		if err := raygo.Kill(ctx, dies); err != nil {
			t.Fatal(err)
		}
		peertest.Eventually(t, "the dropped actor is closed", func() bool { runtime.GC(); return exists(dropped) })
		if err := session.Close(); err != nil {
			t.Fatal(err)
		}
		runtime.KeepAlive(stays)
		peertest.Eventually(t, "the job's actor is closed", func() bool { return exists(left) })
		if exists(killed) {
			t.Error("the killed actor was closed")
		}
	})

	t.Run("its peer is frozen until it is taken for dead", func(t *testing.T) {
		ctx := c.Peer(0).DriverFor(t)
		counter := NewCounter.Options(there).Remote(ctx, 0)
		want(ctx, t, Add.Remote(ctx, counter, 1), 1)
		c.Peer(1).Pause()
		lost := Add.Remote(ctx, counter, 1)
		peertest.Eventually(t, "the peer is waited for", func() bool {
			return strings.Contains(c.Peer(0).Metrics(), "raygo_awaited_peers 1")
		})
		meanwhile := Add.Remote(ctx, counter, 1)
		c.Peer(1).Resume()
		want(ctx, t, lost, 2)
		want(ctx, t, meanwhile, 3)
	})

	t.Run("its peer is killed", func(t *testing.T) {
		ctx := c.Peer(0).DriverFor(t)
		once := NewCounter.Options(there).Remote(ctx, 0)
		again := NewCounter.Options(there, raygo.MaxRestarts(-1)).Remote(ctx, 10)
		want(ctx, t, Add.Remote(ctx, once, 1), 1)
		want(ctx, t, Add.Remote(ctx, again, 1), 11)
		c.Peer(1).Kill()
		fails(ctx, t, Add.Remote(ctx, once, 1), raygo.ErrActorDied, "peer")
		if in := answer(ctx, t, again); in.Peer != c.IDs()[0] || in.Restarts != 1 {
			t.Errorf("after its peer's death: %+v", in)
		}
		want(ctx, t, Add.Remote(ctx, again, 1), 11)
	})
}

func TestAnActorOutlivesTheOwnerOfItsDetachedJob(t *testing.T) {
	c := peertest.Cluster(t, 3, peertest.Options{CPUs: 2})
	ctx, session := c.Peer(0).Session(t, raygo.Detached())
	counter := NewCounter.Options(peertest.On(c.IDs()[1]), raygo.Named("hits")).Remote(ctx, 0)
	before := answer(ctx, t, counter)
	c.Peer(0).FollowedOwner(session.JobID(), 2)

	// These are in the log, and unfinished when the owner dies.
	slow := Add.RemoteArgs(ctx, counter, later.Options(peertest.On(c.IDs()[2])).Remote(ctx, 2*time.Second, 1))
	adds := []raygo.Ref[int]{slow}
	for range 20 {
		adds = append(adds, Add.Remote(ctx, counter, 1))
	}
	if _, err := raygo.GetActor[*Counter](ctx, "hits"); err != nil {
		t.Fatal(err)
	}
	c.Peer(0).Kill()
	c.Peer(0).Start()

	var last int
	peertest.Eventually(t, "the driver has attached again", func() bool {
		var err error
		last, err = raygo.Get(ctx, Add.Remote(ctx, counter, 0))
		if err != nil && !errors.Is(err, raygo.ErrPeerDied) {
			t.Fatal(err)
		}
		return err == nil
	})
	if last != len(adds) {
		t.Errorf("a call after the break saw %d, and %d were made before it", last, len(adds))
	}
	for i, r := range adds {
		want(ctx, t, r, i+1)
	}
	if after := answer(ctx, t, counter); after.PID != before.PID || after.Restarts != 0 {
		t.Errorf("it was %+v, and is %+v", before, after)
	}
}
