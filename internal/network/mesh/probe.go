package mesh

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/msg"
)

// Timing and limits of probes.
const (
	// probeFirst is the pause before the first probe. It lets a peer that has only lost its link
	// redial first.
	probeFirst = 100 * time.Millisecond
	probeEvery = 200 * time.Millisecond
	// probeFor is how long a peer is probed, unless there is strain. The failure detector has decided by then.
	probeFor = 2 * time.Second
	// maxProbes bounds the peers that are probed at once. If more links end together, it is
	// probably this peer's own network that is down.
	maxProbes = 64
	// tryWithin bounds the random delay before a new link's addresses are tried, since many links
	// come up at once.
	tryWithin = time.Second
	// manyLinks is the number of links below which that delay is shorter in proportion.
	manyLinks = 64
	// tryFor is the timeout for trying one address.
	tryFor = time.Second
	// maxTries bounds the peers whose addresses are tried at once.
	maxTries = 8
)

// absence is the state of the probe of one peer, from the end of its link until it has a new one.
type absence struct {
	cancel context.CancelFunc
	// mu is held while the probe reports to the gossip core, so that no report comes after end.
	mu sync.Mutex
	// over says that the peer has a new link.
	over bool
}

// end stops the probe. It reports nothing after end has returned.
func (a *absence) end() {
	a.mu.Lock()
	a.over = true
	a.mu.Unlock()
	a.cancel()
}

// listenAddrs picks those of a peer's advertised TCP addresses that have the IP of its connection.
// The sure ones are those at which we dialled it. Other IPs are useless: behind a router the same
// address may belong to another machine.
func (m *Mesh) listenAddrs(id string, addrs []string) (sure, others []ma.Multiaddr) {
	p, err := peer.Decode(id)
	if err != nil {
		return nil, nil
	}
	for _, c := range m.host.Network().ConnsToPeer(p) {
		far := c.RemoteMultiaddr()
		if _, err := far.ValueForProtocol(ma.P_CIRCUIT); err == nil || len(far) == 0 {
			continue // what is at the other end is a relay
		}
		for _, s := range addrs[:min(len(addrs), maxAddrs)] {
			info, err := peer.AddrInfoFromString(s)
			if err != nil || len(info.Addrs) == 0 {
				continue
			}
			addr := info.Addrs[0]
			if _, err := addr.ValueForProtocol(ma.P_TCP); err != nil || len(addr) != 2 || !addr[0].Equal(&far[0]) {
				continue
			}
			if c.Stat().Direction == network.DirOutbound && addr.Equal(far) {
				sure = append(sure, addr)
			} else {
				others = append(others, addr)
			}
		}
	}
	return sure, others
}

// tryAddrs checks which of these addresses accept a TCP connection while the peer lives. Only those
// count later, because a router also refuses connections for living peers. This is needed for links
// that the other end opened.
func (w *roster) tryAddrs(l *linkedPeer, listenAddrs []ma.Multiaddr) {
	ctx := w.m.ctx
	w.mu.Lock()
	within := tryWithin * time.Duration(min(1+len(w.linked), manyLinks)) / manyLinks
	w.mu.Unlock()
	if !beat.Sleep(ctx, rand.N(within)) {
		return
	}
	select {
	case <-ctx.Done():
		return
	case w.tries <- struct{}{}:
	}
	defer func() { <-w.tries }()
	for _, addr := range listenAddrs {
		tryCtx, cancel := context.WithTimeout(ctx, tryFor)
		c, err := (&manet.Dialer{}).DialContext(tryCtx, addr)
		cancel()
		if err != nil {
			continue
		}
		_ = c.Close()
		w.mu.Lock()
		l.listenAddrs = append(l.listenAddrs, addr)
		w.mu.Unlock()
	}
}

// startProbe starts to probe a peer whose link has ended.
func (w *roster) startProbe(id string, listenAddrs []ma.Multiaddr) {
	if w.m.ctx.Err() != nil || w.m.reads {
		return
	}
	select {
	case w.probes <- struct{}{}:
	default:
		return // the detector waits a little longer
	}
	ctx, cancel := context.WithTimeout(w.m.ctx, probeFor*time.Duration(w.strain()))
	a := &absence{cancel: cancel}
	w.mu.Lock()
	w.absent[id] = a
	w.mu.Unlock()
	w.m.work.Go(func() {
		defer cancel()
		w.probe(ctx, id, a, listenAddrs)
		w.mu.Lock()
		if w.absent[id] == a {
			delete(w.absent, id)
		}
		w.mu.Unlock()
	})
}

// probe dials a peer whose link has ended. If its machine refuses, the process is most likely gone,
// and the failure detector need not wait. That is no proof: a firewall or a tunnel refuses too.
func (w *roster) probe(ctx context.Context, id string, a *absence, listenAddrs []ma.Multiaddr) {
	defer func() { <-w.probes }()
	p, err := peer.Decode(id)
	if err != nil {
		return
	}
	if !w.m.refuses(ctx, p, listenAddrs) || w.livesDespiteRefusal(p) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.over {
		w.tell(&gossip.LinkDown{Peer: id, Refused: true})
		w.reportLateRefusal(id) // The detector may have given the peer up while the relays were asked.
	}
}

// livesDespiteRefusal reports whether a relay still reaches a peer, whose later refusals then do not count, or whether
// the peer is connecting.
func (w *roster) livesDespiteRefusal(p peer.ID) bool {
	if !w.m.host.AnswersRelay(w.m.ctx, p) {
		return w.m.host.IsAnswering(p) || w.m.ctx.Err() != nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if o := w.others[p.String()]; o != nil {
		o.last.listenAddrs = nil
	}
	return true
}

// reportLateRefusal ends the wait for a peer that the detector has given up, once.
func (w *roster) reportLateRefusal(id string) {
	w.mu.Lock()
	o := w.others[id]
	isNews := o != nil && o.isDead() && len(o.last.listenAddrs) > 0
	if isNews {
		o.last.listenAddrs = nil
	}
	w.mu.Unlock()
	if isNews {
		w.m.cfg.Handler.PeerDead(&msg.PeerDead{Peer: id, Reason: "nothing listens where it was", Refused: true})
	}
}

// refuses dials a peer until it answers or refuses, or ctx ends. A dial fails only once all addresses have. A silent
// one thus leaves the verdict to dialFailed, and gives a firewall's brief reset the time to pass.
func (m *Mesh) refuses(ctx context.Context, p peer.ID, listenAddrs []ma.Multiaddr) bool {
	for pause := probeFirst; beat.Sleep(ctx, pause); pause = probeEvery {
		m.host.ClearBackoff(p)
		_, err := m.host.Network().DialPeer(network.WithForceDirectDial(ctx, "is anything there"), p)
		if err == nil || allRefuse(err, listenAddrs) {
			return err != nil
		}
	}
	return false
}

// dialFailed notices when a peer that was declared dead for its silence begins to refuse connections, as one does
// that is killed while frozen. Its actors are waited for until then.
func (w *roster) dialFailed(id string, err error) {
	w.mu.Lock()
	o := w.others[id]
	refuses := o != nil && o.isDead() && allRefuse(err, o.last.listenAddrs)
	w.mu.Unlock()
	if !refuses {
		return
	}
	if p, err := peer.Decode(id); err == nil && !w.livesDespiteRefusal(p) {
		w.reportLateRefusal(id)
	}
}

// allRefuse reports whether the dial tried at least one of these addresses and was refused at each
// that it tried. A timeout is not a refusal.
func allRefuse(err error, listenAddrs []ma.Multiaddr) bool {
	var failed *swarm.DialError
	if !errors.As(err, &failed) || failed.Skipped > 0 {
		return false
	}
	refused := false
	for _, e := range failed.DialErrors {
		switch {
		case !slices.ContainsFunc(listenAddrs, e.Address.Equal):
		case !errors.Is(e.Cause, syscall.ECONNREFUSED):
			return false
		default:
			refused = true
		}
	}
	return refused
}
