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
	"github.com/raygo/raygo/sched/msg"
)

// Timing and limits of probes.
const (
	knockFirst = 100 * time.Millisecond // lets a peer that only lost its link redial first
	knockEvery = 200 * time.Millisecond
	knockFor   = 2 * time.Second // the failure detector has decided by then
	maxKnocks  = 64              // at once; losing more links suggests that our own network is down
	tryWithin  = time.Second     // random delay after a link comes up, since many do at once
	manyLinks  = 64              // with fewer, that delay is shorter in proportion
	tryFor     = time.Second
	maxTries   = 8 // at once
)

// absence is the time between the end of a link and the next one to that peer.
type absence struct {
	cancel context.CancelFunc
	mu     sync.Mutex // held while the gossip core is told, so that no report follows end
	over   bool
}

func (a *absence) end() {
	a.mu.Lock()
	a.over = true
	a.mu.Unlock()
	a.cancel()
}

// doors picks those of a peer's advertised TCP addresses that have the IP of its connection. The
// sure ones are those at which we dialled it. Other IPs are useless: behind a router the same
// address may belong to another machine.
func (m *Mesh) doors(id string, addrs []string) (sure, others []ma.Multiaddr) {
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
			door := info.Addrs[0]
			if _, err := door.ValueForProtocol(ma.P_TCP); err != nil || len(door) != 2 || !door[0].Equal(&far[0]) {
				continue
			}
			if c.Stat().Direction == network.DirOutbound && door.Equal(far) {
				sure = append(sure, door)
			} else {
				others = append(others, door)
			}
		}
	}
	return sure, others
}

// tryDoors checks which of these addresses accept a TCP connection while the peer lives. Only those
// count later, because a router also refuses connections for living peers. This is needed for links
// that the other end opened.
func (w *roster) tryDoors(l *linkedPeer, doors []ma.Multiaddr) {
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
	for _, door := range doors {
		tryCtx, cancel := context.WithTimeout(ctx, tryFor)
		c, err := (&manet.Dialer{}).DialContext(tryCtx, door)
		cancel()
		if err != nil {
			continue
		}
		_ = c.Close()
		w.mu.Lock()
		l.doors = append(l.doors, door)
		w.mu.Unlock()
	}
}

// knock dials a peer whose link has ended. If its machine refuses, the process is most likely gone
// and the failure detector need not wait. That is no proof: a firewall or a tunnel refuses too.
func (w *roster) knock(ctx context.Context, id string, a *absence, doors []ma.Multiaddr) {
	defer func() { <-w.knocks }()
	p, err := peer.Decode(id)
	if err != nil {
		return
	}
	timer := time.NewTimer(knockFirst)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			timer.Reset(knockEvery)
		}
		w.m.host.ClearBackoff(p)
		_, err := w.m.host.Network().DialPeer(network.WithForceDirectDial(ctx, "is anything there"), p)
		switch {
		case err == nil:
			return
		case !allRefuse(err, doors):
			continue
		}
		a.mu.Lock()
		if !a.over {
			w.tell(&gossip.LinkDown{Peer: id, Refused: true})
		}
		a.mu.Unlock()
		return
	}
}

// dialFailed notices when a peer that was given up for its silence begins to refuse connections, as one does
// that is killed while frozen. Its actors are waited for until then.
func (w *roster) dialFailed(id string, err error) {
	w.mu.Lock()
	o := w.others[id]
	refuses := o != nil && !o.died.IsZero() && allRefuse(err, o.doors)
	if refuses {
		o.doors = nil
	}
	w.mu.Unlock()
	if refuses {
		w.m.cfg.Handler.PeerDead(&msg.PeerDead{Peer: id, Reason: "nothing listens where it was", Refused: true})
	}
}

// allRefuse reports whether the dial tried at least one of these addresses and was refused at each
// that it tried. A timeout is not a refusal.
func allRefuse(err error, doors []ma.Multiaddr) bool {
	var failed *swarm.DialError
	if !errors.As(err, &failed) || failed.Skipped > 0 {
		return false
	}
	refused := false
	for _, e := range failed.DialErrors {
		switch {
		case !slices.ContainsFunc(doors, e.Address.Equal):
		case !errors.Is(e.Cause, syscall.ECONNREFUSED):
			return false
		default:
			refused = true
		}
	}
	return refused
}
