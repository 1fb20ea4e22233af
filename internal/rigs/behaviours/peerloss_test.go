package behaviours

import (
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// The main job, on real processes. Package faults has the other kinds of loss.
func TestAJobGoesOnWhenAPeerIsKilled(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 3, peertest.Options{CPUs: 2})
	ctx := c.Peer(0).Driver()
	atVictim := peertest.On(c.IDs()[1])
	var blobs []raygo.Ref[[]byte]
	for seed := range 12 {
		blobs = append(blobs, makeBlob.Options(atVictim).Remote(ctx, seed, blobSize))
	}
	peertest.Await(ctx, t, blobs...)

	c.Peer(1).Kill()
	for seed, blob := range blobs {
		got, err := raygo.Get(ctx, digest.RemoteArgs(ctx, blob, raygo.Val(seed)))
		if want := digestOf(blobOf(seed, blobSize), seed); got != want || err != nil {
			t.Errorf("the digest of value %d is %x, %v; want %x", seed, got, err, want)
		}
	}
}
