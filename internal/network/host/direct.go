package host

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multistream"
)

const (
	// directEvery is how often the peers that are reached through relays are dialled directly.
	directEvery = 20 * time.Second
	// directWait bounds such a dial. Most get no answer.
	directWait = 3 * time.Second
	// staleWait is how long a direct connection has to answer once its peer has called through a relay.
	staleWait = 2 * time.Second
	// maxDirectDials bounds these dials, so that they leave libp2p's slots for dials to the urgent ones.
	maxDirectDials = 24
)

// Run looks for direct connections to the peers that are reached through relays, until ctx ends. Package link moves to
// such a connection, and closes the relayed one.
func (h *Host) Run(ctx context.Context) error {
	p := h.paths.Load()
	if p == nil {
		return nil
	}
	fresh := make(chan network.Conn, maxDirectDials)
	events := &network.NotifyBundle{ConnectedF: func(_ network.Network, c network.Conn) {
		if relayedConn(c) {
			select {
			case fresh <- c:
			default: // It waits for the next round.
			}
		}
	}}
	h.Network().Notify(events)
	defer h.Network().StopNotify(events)
	var dials sync.WaitGroup
	defer dials.Wait()
	slots := make(chan struct{}, maxDirectDials)
	start := func(work func()) {
		slots <- struct{}{}
		dials.Go(func() {
			defer func() { <-slots }()
			work()
		})
	}
	try := func(id peer.ID) {
		if h.directConn(id) != nil {
			return
		}
		start(func() {
			if err := h.dialDirect(ctx, id, p.cluster.Addrs(id)); err != nil {
				h.puncher.retry(h.Network().ConnsToPeer(id))
			}
		})
	}
	for round := time.After(rand.N(directEvery)); ; {
		select {
		case <-ctx.Done():
			return nil
		case relayed := <-fresh:
			try(relayed.RemotePeer())
			for _, c := range h.doubtedBy(relayed) {
				start(func() { closeIfSilent(ctx, c) })
			}
		case <-round:
			round = time.After(directEvery)
			p.forgetSearches()
			for _, id := range h.Network().Peers() {
				try(id)
			}
		}
	}
}

// doubtedBy returns the direct connections that a peer seems to have lost, since it has called through a relay. A
// firewall may reset only one end, and libp2p would go on preferring what is left at the other.
func (h *Host) doubtedBy(relayed network.Conn) []network.Conn {
	if relayed.Stat().Direction != network.DirInbound {
		return nil
	}
	return slices.DeleteFunc(h.Network().ConnsToPeer(relayed.RemotePeer()), func(c network.Conn) bool {
		return relayedConn(c) || time.Since(c.Stat().Opened) < staleWait // The two dials may have crossed.
	})
}

// closeIfSilent closes a connection on which a new stream gets no answer. A refusal is an answer too.
func closeIfSilent(ctx context.Context, c network.Conn) {
	closing := time.AfterFunc(staleWait, func() { _ = c.Close() })
	defer closing.Stop()
	s, err := c.NewStream(ctx)
	if err != nil {
		return
	}
	_ = multistream.SelectProtoOrFail(pathProtocol, s)
	_ = s.Reset()
}

// forgetSearches drops the searches that nobody repeats.
func (p *paths) forgetSearches() {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.searches, func(_ peer.ID, s *search) bool { return time.Since(s.next) > directEvery })
}

// dialDirect dials a peer without a relay.
func (h *Host) dialDirect(ctx context.Context, p peer.ID, addrs []ma.Multiaddr) error {
	ctx, cancel := context.WithTimeout(network.WithForceDirectDial(ctx, "no relay"), directWait)
	defer cancel()
	return h.Host.Connect(ctx, peer.AddrInfo{ID: p, Addrs: addrs})
}

// IsAnswering reports whether a direct connection to a peer exists, or is being secured.
func (h *Host) IsAnswering(p peer.ID) bool { return h.handshakes.with(p) || h.directConn(p) != nil }

// directConn returns a connection to a peer that goes through no relay, or nil.
func (h *Host) directConn(p peer.ID) network.Conn {
	for _, c := range h.Network().ConnsToPeer(p) {
		if !relayedConn(c) {
			return c
		}
	}
	return nil
}

func relayedConn(c network.Conn) bool { return has(c.RemoteMultiaddr(), ma.P_CIRCUIT) }
