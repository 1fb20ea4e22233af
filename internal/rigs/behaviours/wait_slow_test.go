//go:build slow

package behaviours

import (
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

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
