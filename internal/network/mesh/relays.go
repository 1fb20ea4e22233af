package mesh

import (
	"context"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/internal/network/member"
)

// soughtFor is how long after the last news of a peer a relay to it is sought. Gossip renews the news of one that any
// member still hears, so a machine that is off costs the others no questions.
const soughtFor = 15 * time.Second

// dialBackWait is how long a peer's addresses have to answer before it counts as hidden.
const dialBackWait = 3 * time.Second

// useRelays lets the host go through other peers. A reader asks only the peer that it has dialled, and needs none.
func (m *Mesh) useRelays() error {
	if m.reads {
		return nil
	}
	serves := !m.cfg.Client && !m.cfg.Advert.Transient && !m.host.IsPrivate()
	return m.host.UseRelays((*relayView)(m), serves)
}

// relayView implements host.Cluster.
type relayView Mesh

// MayCall implements host.Cluster.
func (v *relayView) MayCall(p peer.ID) bool {
	cert, ok := v.membership.CertificateOf(p)
	return ok && cert.Role.Allows(member.RoleClient)
}

// IsPeer implements host.Cluster.
func (v *relayView) IsPeer(p peer.ID) bool {
	id := p.String()
	return (*Mesh)(v).RoleOf(id) == member.RolePeer && v.roster.clientAdvert(id) == nil && !v.membership.Denied(p)
}

// Sought implements host.Cluster.
func (v *relayView) Sought(p peer.ID) (relays []peer.ID, ok bool) {
	refuses := v.known.get(p.String()).Gone
	v.roster.mu.Lock()
	defer v.roster.mu.Unlock()
	o := v.roster.others[p.String()]
	switch {
	case o == nil || o.saidGoodbye() || o.advert.Client != nil:
		return nil, false
	case o.isDead() && time.Since(o.lastNews()) > soughtFor:
		return nil, false
	case o.isDead() && refuses && !o.last.sighted.After(o.died):
		return nil, false
	}
	for _, id := range o.advert.Relays {
		if relay, err := peer.Decode(id); err == nil {
			relays = append(relays, relay)
		}
	}
	return relays, true
}

// Addrs implements host.Cluster.
func (v *relayView) Addrs(p peer.ID) []ma.Multiaddr {
	w, id := v.roster, p.String()
	w.mu.Lock()
	o := w.others[id]
	runs := o != nil && !o.isAccused() && (w.linked[id] != nil || o.isHearsay())
	w.mu.Unlock()
	if !runs {
		return nil
	}
	return w.addrsOf(p)
}

// IsStrained implements host.Cluster.
func (v *relayView) IsStrained() bool { return v.roster.strain() > 1 }

// checkDialBack finds out whether a peer that has dialled this one could be dialled in turn. likely are its addresses
// with the IP that it came from. If it cannot, their link never goes idle, and this peer offers to be its relay.
func (w *roster) checkDialBack(id string, l *linkedPeer, likely []ma.Multiaddr) {
	if len(likely) > 0 {
		w.tryAddrs(l, likely)
	}
	w.mu.Lock()
	isOpen := len(l.listenAddrs) > 0
	w.mu.Unlock()
	mayBeSlow := len(likely) > 0 && w.strain() > 1
	m := w.m
	p, err := peer.Decode(id)
	if err != nil || isOpen || mayBeSlow || !(*relayView)(m).IsPeer(p) || !m.wasOnlyDialledBy(p) || m.answersDial(p) {
		return
	}
	w.mu.Lock()
	l.hidden = true
	w.mu.Unlock()
	m.host.OfferRelay(m.ctx, p)
}

// wasOnlyDialledBy reports whether a peer has dialled a listening port of this one, and not the other way round.
func (m *Mesh) wasOnlyDialledBy(p peer.ID) (dialled bool) {
	for _, c := range m.host.Network().ConnsToPeer(p) {
		switch {
		case relayIn(c.RemoteMultiaddr().String()) != "" || m.host.IsPunched(c):
		case c.Stat().Direction == network.DirOutbound:
			return false
		default:
			dialled = true
		}
	}
	return dialled
}

// answersDial reports whether a peer answers at one of its TCP addresses. One that has only others is believed to.
func (m *Mesh) answersDial(p peer.ID) bool {
	all := m.roster.addrsOf(p)
	tcp := slices.DeleteFunc(slices.Clone(all), func(a ma.Multiaddr) bool { return !member.WithoutID(a.String()) })
	if len(tcp) == 0 {
		return len(all) > 0
	}
	ctx, cancel := context.WithTimeout(m.ctx, dialBackWait)
	defer cancel()
	var answers atomic.Bool
	var dials sync.WaitGroup
	for _, addr := range tcp {
		dials.Go(func() {
			for _, ids := range m.identifyAt(ctx, addr.String()) {
				if slices.Contains(ids, p.String()) {
					answers.Store(true)
					cancel()
				}
			}
		})
	}
	dials.Wait()
	return answers.Load()
}

// isHidden reports whether a linked peer was found to accept no connections from this one.
func (w *roster) isHidden(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.linked[id] != nil && w.linked[id].hidden
}

// relayIn returns the ID of the relay in the remote multiaddr of a connection, or "" if that is direct.
func relayIn(addr string) string {
	before, _, isRelayed := strings.Cut(addr, "/p2p-circuit")
	if !isRelayed {
		return ""
	}
	return path.Base(before)
}

// needsRelayTo reports whether a peer without addresses has to be called through a relay. If this member has an
// address, that peer does the dialling.
func (w *roster) needsRelayTo(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	o := w.others[id]
	return len(w.own.Addrs) == 0 && o != nil && len(o.advert.Totals) > 0
}
