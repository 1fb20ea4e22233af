package behaviours

import (
	"context"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var waitsForChild = raygo.Func1(waitsForChildFn)

// waitsForChildFn waits for a child in Wait, not in Get.
func waitsForChildFn(ctx context.Context, x int) (int, error) {
	ready, _, err := raygo.Wait(ctx, []raygo.Ref[int]{square.Remote(ctx, x)}, 1)
	if err != nil {
		return 0, err
	}
	return raygo.Get(ctx, ready[0])
}

// behaviour 49
func TestWaitGivesTheCPUBack(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 1})
	got, err := raygo.GetAll(ctx, raygo.Map(ctx, waitsForChild, []int{2, 3, 4}))
	if err != nil || len(got) != 3 || got[2] != 16 {
		t.Errorf("parents on one CPU: %v, %v", got, err)
	}
}

// behaviour 45: on one machine what exists is here.
func TestFetchLocal(t *testing.T) {
	ctx := peertest.Run(t, node.Config{})
	for _, local := range []bool{true, false} {
		big := bigBlob.Remote(ctx, 3<<20)
		ready, pending, err := raygo.Wait(ctx, []raygo.Ref[[]byte]{big}, 1, raygo.FetchLocal(local))
		if err != nil || len(ready) != 1 || len(pending) != 0 {
			t.Fatalf("FetchLocal(%t): %d ready, %d pending, %v", local, len(ready), len(pending), err)
		}
		if b, err := raygo.Get(ctx, big); err != nil || len(b) != 3<<20 {
			t.Errorf("FetchLocal(%t): %d bytes, %v", local, len(b), err)
		}
	}
}

// behaviour 46
func TestWhatAnEarlyWaitLeftGoesOn(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 2})
	d := newDesk(t)
	refs := []raygo.Ref[string]{visit.Remote(ctx, d.path, "first"), visit.Remote(ctx, d.path, "second")}
	vs := d.several(t, 2)
	if vs[0].Name != "first" { // their workers start in no order
		vs[0], vs[1] = vs[1], vs[0]
	}
	vs[0].leave(t, "")
	ready, pending, err := raygo.Wait(ctx, refs, 1)
	if err != nil || len(ready) != 1 || len(pending) != 1 || ready[0] != refs[0] {
		t.Fatalf("%d ready, %d pending, %v", len(ready), len(pending), err)
	}
	vs[1].leave(t, "")
	eventually(t, "what was pending becomes ready unasked", func() bool {
		late, _, err := raygo.Wait(ctx, pending, 1, raygo.WithTimeout(0))
		return err == nil && len(late) == 1
	})
}

// behaviour 45: Wait once left the bytes where they were, whatever it was told.
func TestWaitBringsTheBytesHere(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2)
	ctx := c.Peer(0).Driver()
	there := bigBlob.Options(raygo.Strategy(raygo.NodeAffinity(c.IDs()[1], false)), raygo.MaxRetries(0))
	wait := func(ref raygo.Ref[[]byte], local bool) raygo.Ref[[]byte] {
		t.Helper()
		if _, _, err := raygo.Wait(ctx, []raygo.Ref[[]byte]{ref}, 1, raygo.FetchLocal(local)); err != nil {
			t.Fatal(err)
		}
		return ref
	}
	left := wait(there.Remote(ctx, 1<<20), false)
	atOnce, later := wait(there.Remote(ctx, 2<<20), true), wait(wait(there.Remote(ctx, 3<<20), false), true)
	c.Peer(1).Kill()
	if _, err := raygo.GetAll(ctx, []raygo.Ref[[]byte]{atOnce, later}); err != nil {
		t.Errorf("what Wait brought went with the peer that made it: %v", err)
	}
	if _, err := raygo.Get(ctx, left); err == nil {
		t.Error("FetchLocal(false) brought the bytes")
	}
}
