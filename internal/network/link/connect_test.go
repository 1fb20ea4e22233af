package link

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/peer"
	libp2pquic "github.com/libp2p/go-libp2p/p2p/transport/quic"
)

// A mesh holds no more links than it may.
func TestLinksAreBounded(t *testing.T) {
	k := keys(t, 3)
	a := newNode(t, k[2], 0, func(c *Config) { c.MaxLinks = 1 })
	b, c := newNode(t, k[0], 0, nil), newNode(t, k[1], 0, nil)
	connect(t, b, a)
	if err := c.mesh.Connect(t.Context(), a.addr); !errors.Is(err, ErrFull) ||
		!strings.Contains(err.Error(), "at most 1") {
		t.Fatalf("a second link: %v", err)
	}
	if err := a.mesh.Keep(b.name); err != nil {
		t.Fatal(err)
	}
	if err := a.mesh.Keep(c.name); !errors.Is(err, ErrFull) {
		t.Fatalf("keeping more than may be: %v", err)
	}
}

// An address without an ID, of nobody, or of this peer is refused in words.
func TestConnectSaysWhatWasTried(t *testing.T) {
	k := keys(t, 2)
	a := newNode(t, k[0], 0, func(c *Config) { c.Dial = time.Second })
	if err := a.mesh.Connect(t.Context(), "/ip4/127.0.0.1/tcp/1"); err == nil ||
		!strings.Contains(err.Error(), "/p2p/") {
		t.Errorf("without an ID: %v", err)
	}
	if err := a.mesh.Connect(t.Context(), a.addr); err == nil || !strings.Contains(err.Error(), "this peer") {
		t.Errorf("itself: %v", err)
	}
	id, err := peer.IDFromPrivateKey(k[1])
	if err != nil {
		t.Fatal(err)
	}
	err = a.mesh.Connect(t.Context(), "/ip4/127.0.0.1/tcp/1/p2p/"+id.String())
	if err == nil || !strings.Contains(err.Error(), "/ip4/127.0.0.1/tcp/1") {
		t.Errorf("nobody: %v", err)
	}
}

// Peers that all keep each other have one link per pair, soon, and keep it.
func TestAFullMeshHasOneLinkPerPair(t *testing.T) {
	const peers = 10
	var nodes []*node
	for _, k := range keys(t, peers) {
		nodes = append(nodes, newNode(t, k, 0, nil))
	}
	began := time.Now()
	for _, a := range nodes {
		for _, b := range nodes {
			if err := a.mesh.Keep(b.name, b.addr); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, a := range nodes {
		for _, b := range nodes {
			until(t, "all links are up", func() bool { return a == b || a.isUp(b.name) })
		}
	}
	t.Logf("after %s", time.Since(began))
	for _, a := range nodes {
		if _, ups := a.last(true); ups != peers-1 {
			t.Errorf("%d links came up for %d peers", ups, peers-1)
		}
		if e, downs := a.last(false); downs != 0 {
			t.Errorf("%d links went down, the last because %s", downs, e.reason)
		}
		// Two peers that dial each other at the same moment keep both connections.
		if n := len(a.host.Network().Conns()); n > 2*(peers-1) {
			t.Errorf("%d connections for %d links", n, peers-1)
		}
	}
}

// Links are the same over QUIC.
func TestLinksWorkOverQUIC(t *testing.T) {
	var n [2]*node
	for i, key := range keys(t, 2) {
		h, err := libp2p.New(libp2p.Identity(key), libp2p.Transport(libp2pquic.NewTransport), libp2p.DisableRelay(),
			libp2p.DisableMetrics(), libp2p.ListenAddrStrings("/ip4/127.0.0.1/udp/0/quic-v1"),
			libp2p.ForceReachabilityPublic(), libp2p.DisableIdentifyAddressDiscovery())
		if err != nil {
			t.Fatal(err)
		}
		n[i] = newNodeOn(t, testHost{h}, nil)
	}
	connect(t, n[1], n[0])
	for from, a := range n {
		b := n[1-from]
		for i := range 2000 {
			if err := a.mesh.Send(b.name, Task, fmt.Appendf(nil, "%d %s", i, strings.Repeat("x", 500))); err != nil {
				t.Fatal(err)
			}
			a.mesh.Flush(b.name)
		}
		until(t, "all arrive", func() bool { return len(b.got(a.name, Task)) == 2000 })
	}
	n[0].mesh.Drop(n[1].name, "enough")
	until(t, "both are down", func() bool { return !n[0].isUp(n[1].name) && !n[1].isUp(n[0].name) })
	// The reason is the last thing said; QUIC may reset the stream before it is read.
	if e, _ := n[1].last(false); !strings.Contains(e.reason, "enough") &&
		!strings.Contains(e.reason, "the link broke") {
		t.Errorf("it is down because %q", e.reason)
	}
}
