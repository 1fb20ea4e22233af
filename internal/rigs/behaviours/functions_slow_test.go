//go:build slow

package behaviours

import (
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// An attempt that one peer owns and another ran is counted once, also when the other is gone.
func TestFunctionsOfAllPeersAreCountedOnce(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 3)
	ctx := c.Peer(0).Driver()
	var refs []raygo.Ref[int]
	for i := range 300 {
		refs = append(refs, square.Options(raygo.Strategy(raygo.Spread())).Remote(ctx, i))
	}
	if _, err := raygo.GetAll(ctx, refs); err != nil {
		t.Fatal(err)
	}
	for _, i := range []int{0, 2} {
		if r := functionRow(t, c.Peer(i), "squareFn"); r.States["FINISHED"] != 300 || len(r.States) != 1 {
			t.Errorf("peer %d counts %v", i, r.States)
		}
	}
	c.Peer(1).Kill()
	eventually(t, "the owner tells of what a dead peer ran", func() bool {
		return functionRow(t, c.Peer(2), "squareFn").States["FINISHED"] == 300
	})
}
