//go:build slow

package faults

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	afterChild = raygo.Func2(afterChildFn)
	childOf    = raygo.Func1(childOfFn)
)

// afterChildFn has a call run at a peer and waits for it.
func afterChildFn(ctx context.Context, peer string, d time.Duration) (int64, error) {
	return raygo.Get(ctx, childOf.Options(peertest.On(peer)).Remote(ctx, d))
}

func childOfFn(ctx context.Context, d time.Duration) (int64, error) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return int64(d), ctx.Err()
}

// again is a ref as another program of the job has it.
func again[T any](ctx context.Context, r raygo.Ref[T]) raygo.Ref[T] {
	return raygo.RefOf[T](ctx, r.ID())
}

// behaviours 144, 110
func TestADetachedJobOutlivesItsOwner(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 4, peertest.Options{CPUs: 2})
	ids := c.IDs()
	ctx, s := c.Peer(0).Session(t, raygo.Detached())
	for _, peer := range ids { // its program is there, too: whoever takes the job can run it
		peertest.Await(ctx, t, square.Options(peertest.On(peer)).Remote(ctx, 1))
	}
	spread := raygo.Strategy(raygo.Spread())
	var slow []raygo.Ref[int64]
	for range 6 {
		slow = append(slow, childOf.Options(spread).Remote(ctx, 5*time.Second))
	}
	waits := afterChild.Options(peertest.On(ids[1])).Remote(ctx, ids[2], 5*time.Second)
	chain := addAll.Remote(ctx, nil)
	for range 20 {
		chain = addAll.RemoteArgs(ctx, raygo.All([]raygo.Ref[int]{chain}))
	}
	made := seeded.Options(peertest.On(ids[0])).Remote(ctx, 7)
	alone, err := raygo.Put(ctx, bytes.Repeat([]byte{1}, 1<<20))
	if err != nil {
		t.Fatal(err)
	}
	kept, err := raygo.Put(ctx, bytes.Repeat([]byte{2}, 1<<20), raygo.Replicas(2))
	if err != nil {
		t.Fatal(err)
	}
	peertest.Await(ctx, t, chain)
	peertest.Await(ctx, t, made)
	// Its tasks run elsewhere, the put is copied, and the followers know.
	if _, _, err := raygo.Wait(ctx, slow, 1, raygo.WithTimeout(time.Second)); err != nil {
		t.Fatal(err)
	}
	job := s.JobID()
	c.Peer(0).FollowedOwner(job, 2)
	never := square.Options(raygo.Resource("nowhere", 1)).Remote(ctx, 1)
	c.Peer(0).Kill()
	if _, err := raygo.Get(ctx, never); !errors.Is(err, raygo.ErrPeerDied) {
		t.Fatalf("at the peer that died: %v", err)
	}

	bctx, b := c.Peer(3).Session(t, raygo.Attach(job))
	if b.JobID() != job || b.Peer() != ids[3] {
		t.Fatalf("attached to job %s at %s", b.JobID(), b.Peer())
	}
	if v, err := raygo.Get(bctx, again(bctx, chain)); err != nil || v != 21 {
		t.Fatalf("a finished chain: %d, %v", v, err)
	}
	for _, r := range slow {
		if v, err := raygo.Get(bctx, again(bctx, r)); err != nil || v != int64(5*time.Second) {
			t.Fatalf("a task that ran: %d, %v", v, err)
		}
	}
	if v, err := raygo.Get(bctx, again(bctx, waits)); err != nil || v != int64(5*time.Second) {
		t.Fatalf("a task that waited for another: %d, %v", v, err)
	}
	if v, err := raygo.Get(bctx, again(bctx, kept)); err != nil || len(v) != 1<<20 || v[0] != 2 {
		t.Fatalf("a put with a copy: %d bytes, %v", len(v), err)
	}
	want, _ := seededFn(ctx, 7)
	if v, err := raygo.Get(bctx, again(bctx, made)); err != nil || !bytes.Equal(v, want) {
		t.Fatalf("a result that only the owner had: %d bytes, %v", len(v), err)
	}
	if _, err := raygo.Get(bctx, again(bctx, alone)); err != nil {
		t.Fatalf("a put for which nobody asked for copies: %v", err)
	}
	if v, err := raygo.Get(bctx, square.Remote(bctx, 9)); err != nil || v != 81 {
		t.Fatalf("a new call: %d, %v", v, err)
	}
}

// behaviour 144: again and again.
func TestEveryOwnerDies(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 4, peertest.Options{CPUs: 2})
	ctx, s := c.Peer(0).Session(t, raygo.Detached())
	slow := childOf.Options(raygo.MaxRetries(-1), peertest.On(c.IDs()[3])).Remote(ctx, 12*time.Second)
	quick := square.Remote(ctx, 5)
	peertest.Await(ctx, t, quick)
	// After this call, what was submitted before is with the followers soon.
	peertest.Await(ctx, t, square.Options(peertest.On(c.IDs()[3])).Remote(ctx, 1))
	if _, _, err := raygo.Wait(ctx, []raygo.Ref[int64]{slow}, 1, raygo.WithTimeout(500*time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	job := s.JobID()
	c.Peer(3).FollowedOwner(job, 2)
	c.Peer(0).Kill()
	for i := range 2 {
		actx, _ := c.Peer(3).Session(t, raygo.Attach(job))
		if v, err := raygo.Get(actx, again(actx, quick)); err != nil || v != 25 {
			t.Fatalf("%d, %v", v, err)
		}
		owner := c.Peer(3).FollowedOwner(job, 2-i)
		if owner == c.IDs()[3] {
			break
		}
		c.Peer(slices.Index(c.IDs(), owner)).Kill()
		if i == 1 { // the last of two goes on only on a person's word
			recoverAt(t, c.Peer(3), job)
		}
	}
	actx, _ := c.Peer(3).Session(t, raygo.Attach(job))
	if v, err := raygo.Get(actx, again(actx, slow)); err != nil || v != int64(12*time.Second) {
		t.Fatalf("%d, %v", v, err)
	}
}

// behaviours 96, 144: SIGTERM of the owner.
func TestADrainingOwnerHandsItsJobOver(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 3, peertest.Options{CPUs: 2})
	ctx, s := c.Peer(0).Session(t, raygo.Detached())
	for _, peer := range c.IDs() { // its program is there, too: whoever takes the job can run it
		peertest.Await(ctx, t, square.Options(peertest.On(peer)).Remote(ctx, 1))
	}
	var refs []raygo.Ref[int64]
	for range 30 {
		refs = append(refs, childOf.Remote(ctx, 300*time.Millisecond))
	}
	blob, err := raygo.Put(ctx, bytes.Repeat([]byte{4}, 1<<20))
	if err != nil {
		t.Fatal(err)
	}
	peertest.Await(ctx, t, refs[0])
	job := s.JobID()
	c.Peer(0).Drain()
	actx, _ := c.Peer(1).Session(t, raygo.Attach(job))
	for _, r := range refs {
		if v, err := raygo.Get(actx, again(actx, r)); err != nil || v != int64(300*time.Millisecond) {
			t.Fatalf("%d, %v", v, err)
		}
	}
	if v, err := raygo.Get(actx, again(actx, blob)); err != nil || len(v) != 1<<20 || v[0] != 4 {
		t.Fatalf("%d bytes, %v", len(v), err)
	}
}

// The owner of a detached job and the peer that alone has a value get SIGTERM at the
// same moment: the value is copied to one that stays. It is not made again, which
// MaxRetries(0) rules out.
func TestOwnerAndHolderDrainTogether(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 4, peertest.Options{Args: []string{"--drain-timeout", "5m"}})
	ctx, s := c.Peer(0).Session(t, raygo.Detached())
	value := seeded.Options(peertest.On(c.IDs()[1]), raygo.MaxRetries(0)).Remote(ctx, 1)
	if _, _, err := raygo.Wait(ctx, []raygo.Ref[[]byte]{value}, 1, raygo.FetchLocal(false)); err != nil {
		t.Fatal(err)
	}
	job := s.JobID()
	peertest.DrainTogether(c.Peer(0), c.Peer(1))
	actx, _ := c.Peer(2).Session(t, raygo.Attach(job))
	if v, err := raygo.Get(actx, again(actx, value)); err != nil || len(v) != seededSize {
		t.Fatalf("%d bytes, %v", len(v), err)
	}
}
