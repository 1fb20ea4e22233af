//go:build slow

package behaviours

import (
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// Each peer tells of what its own workers ran, and of what was brought to it.
func TestStreamOfAllPeers(t *testing.T) {
	c := peertest.Cluster(t, 3)
	ctx := c.Peer(0).Driver()
	blob, err := raygo.Put(ctx, make([]byte, 1<<20))
	if err != nil {
		t.Fatal(err)
	}
	var refs []raygo.Ref[int]
	for i := range 60 {
		// Spread would not have such short tasks wait for a peer whose bid is late.
		there := raygo.Strategy(raygo.NodeAffinity(c.IDs()[i%3], false))
		refs = append(refs, length.Options(there).RemoteArgs(ctx, blob))
	}
	if _, err := raygo.GetAll(ctx, refs); err != nil {
		t.Fatal(err)
	}
	s, bars := drawn(t, c.Peer(2), ipc.Query{Width: 1000})
	count, peers := 0, map[string]bool{}
	for _, b := range bars["ran lengthFn"] {
		count += max(b.Count, 1)
	}
	for _, l := range s.Lanes {
		peers[l.PeerID] = true
	}
	if count != 60 || len(peers) != 3 || s.Peers.Answered != 3 {
		t.Errorf("%d runs at %d peers", count, len(peers))
	}
	if b := bars["transfer"]; len(b) != 2 || b[0].Bytes < 1<<20 {
		t.Errorf("what was brought is %+v", b)
	}
}
