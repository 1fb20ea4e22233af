package dht

import (
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"
	ma "github.com/multiformats/go-multiaddr"
)

func TestANewcomerIsOfferedAloneAndTheDeadAreReplaced(t *testing.T) {
	members := make([]peer.AddrInfo, 200)
	for i := range members {
		members[i].ID = test.RandPeerIDFatal(t)
	}
	var listed atomic.Bool // Members has an answer only once the newcomers are in, so they cannot come from it.
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.Addrs = func(peer.ID) []ma.Multiaddr { return []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/1")} }
		cfg.Members = func() []peer.AddrInfo {
			if !listed.Load() {
				return nil
			}
			return members
		}
	})
	d := c.peers[0]
	for _, m := range members {
		d.MemberChanged(m.ID)
	}
	first := d.kad.RoutingTable().ListPeers()
	if len(first) < 2*d.cfg.bucket() || len(d.cfg.Host.Peerstore().Addrs(first[0])) == 0 {
		t.Fatalf("the table has %d of %d members, or lacks their addresses", len(first), len(members))
	}

	listed.Store(true)
	for _, p := range first {
		c.mu.Lock()
		c.dead[p] = true
		c.mu.Unlock()
		d.MemberChanged(p)
		if d.kad.RoutingTable().Find(p) != "" {
			t.Fatal("a dead member stays in the table")
		}
	}
	eventually(t, "others take the places of the dead", func() bool { return d.Stats().Peers >= 2*d.cfg.bucket() })
}
