//go:build slow

package behaviours

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 110: what was under way when its peer died fails and says so, and so do the
// refs of then; new calls work when it is back, as a new job.
func TestASessionOutlivesItsPeer(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 1, peertest.Options{CPUs: 3})
	p := c.Peer(0)
	ctx, s := p.Session(t)
	own := raygo.WithSession(t.Context(), s) // as that of a request
	for range 2 {
		job := s.JobID()
		known, blob, other := square.Remote(ctx, 5), bigBlob.Remote(ctx, 1<<20), bigBlob.Remote(ctx, 2<<20)
		peertest.Await(ctx, t, known)
		view, err := raygo.Get(ctx, blob)
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := raygo.Wait(ctx, []raygo.Ref[[]byte]{other}, 1); err != nil {
			t.Fatal(err)
		}
		long, items := sleep.Remote(ctx, time.Hour), count.Remote(ctx, 1000)
		got := make(chan error, 3)
		go func() { _, err := raygo.Get(ctx, long); got <- err }()
		go func() { _, err := raygo.GetAll(own, []raygo.Ref[time.Duration]{long}); got <- err }()
		go func() { _, err := raygo.Get(ctx, length.RemoteArgs(ctx, raygo.Val(make([]byte, 1<<20)))); got <- err }()
		if err := <-got; err != nil { // the call: the others wait for an hour
			t.Fatal(err)
		}

		p.Kill()
		for range 2 {
			if err := <-got; !died(err) || !errors.Is(err, raygo.ErrOwnerDied) {
				t.Errorf("a Get under way: %v", err)
			}
		}
		p.Start()
		works(ctx, t)
		works(own, t)
		if s.JobID() == job {
			t.Error("the job of the peer that died goes on")
		}

		if n, err := raygo.Get(ctx, known); n != 25 || err != nil {
			t.Errorf("a value that the program had: %d, %v", n, err)
		}
		if len(view) != 1<<20 || view[1000] != byte(1000%256) {
			t.Error("a view changed")
		}
		if _, err := raygo.Get(ctx, other); !died(err) {
			t.Errorf("a value that the peer had: %v", err)
		}
		if _, err := raygo.Get(ctx, length.RemoteArgs(ctx, other)); !died(err) {
			t.Errorf("a call with it: %v", err)
		}
		if ready, _, err := raygo.Wait(ctx, []raygo.Ref[time.Duration]{long}, 1); len(ready) != 1 || err != nil {
			t.Errorf("wait for what failed: %v, %v", ready, err)
		}
		for _, err = range items.Values(ctx) {
		}
		if !died(err) {
			t.Errorf("a stream ends with %v", err)
		}
		raygo.Release(blob, other, known)
		items.Close()

		again, err := raygo.Put(ctx, bytes.Repeat([]byte{3}, 1<<20))
		if err != nil {
			t.Fatal(err)
		}
		if n, err := raygo.Get(ctx, length.RemoteArgs(ctx, again)); n != 1<<20 || err != nil {
			t.Errorf("a large value of the new job: %d, %v", n, err)
		}
	}
	select {
	case <-s.Done():
		t.Errorf("the session is over: %v", s.Err())
	default:
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	<-s.Done()
	if !errors.Is(s.Err(), raygo.ErrSessionClosed) {
		t.Errorf("it is over because of %v", s.Err())
	}
	noRoutines(t)
}

// A detached job goes on while the peer of its program is away, and the program goes on
// with it.
func TestADetachedSessionComesBackToItsJob(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 3, peertest.Options{CPUs: 1})
	ctx, s := c.Peer(0).Session(t, raygo.Detached())
	job := s.JobID()
	id := func() string { r := square.Remote(ctx, 9); peertest.Await(ctx, t, r); return r.ID() }()
	for _, peer := range c.IDs() { // its program is there, too: whoever takes the job can run it
		peertest.Await(ctx, t, square.Options(peertest.On(peer)).Remote(ctx, 1))
	}
	c.Peer(0).FollowedOwner(job, 2)
	c.Peer(0).Kill()
	c.Peer(0).Start()
	works(ctx, t)
	if s.JobID() != job {
		t.Errorf("job %s, want %s", s.JobID(), job)
	}
	if n, err := raygo.Get(ctx, raygo.RefOf[int](ctx, id)); n != 81 || err != nil {
		t.Errorf("what it named: %d, %v", n, err)
	}
}
