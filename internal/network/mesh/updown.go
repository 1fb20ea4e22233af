package mesh

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/link"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/process/python"
)

// This file records in the roster that a link has begun or ended.

// advertIn returns the advert in a peer's Hello.
func advertIn(id string, h *link.Hello) (gossip.Advert, error) {
	a, err := gossip.ParseAdvert(h.Advert)
	if err == nil && (a.Peer != id || a.Incarnation != h.Incarnation) {
		err = fmt.Errorf("its advert is of peer %s, incarnation %d", a.Peer, a.Incarnation)
	}
	return a, err
}

// up records a new link, or an idle one's new connection. It returns the event for the scheduler, or an error if the
// Hello has no valid advert.
func (w *roster) up(id string, role member.Role, h *link.Hello) (*msg.PeerUp, error) {
	a, err := advertIn(id, h)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	offer := w.m.offerOf(&a, role)
	if role == member.RolePeer && offer != &a {
		w.m.log.Warn("a peer's isolation is weaker than required: this peer's jobs do not run there",
			"peer", id, "tier", a.Tier, "least", w.m.cfg.RequireIsolation)
	}
	sure, others := w.m.listenAddrs(id, a.Addrs)
	if w.m.cfg.Host.Transport != nil { // a simulated router changes the IP, and tryAddrs cannot reach that network
		sure, others = append(sure, others...), nil
	}
	l := &linkedPeer{listenAddrs: sure, isPeer: role == member.RolePeer, incarnation: h.Incarnation}
	w.mu.Lock()
	gone := w.absent[id]
	delete(w.absent, id)
	o := &otherPeer{advert: offer, learnt: now, state: stateMet}
	if was := w.others[id]; was != nil && w.linked[id] != nil { // The link wakes, and gossip may be ahead of it.
		o.host = was.host
		if was.advert.Incarnation == a.Incarnation && was.advert.Seq > a.Seq {
			o.advert = was.advert
		}
	}
	w.linked[id] = l
	if w.firstUp.IsZero() {
		w.firstUp = now
	}
	w.others[id] = o
	w.reindex(id)
	w.mu.Unlock()
	w.m.known.returned(id)
	w.m.known.saw(id, a.Incarnation, a.Addrs, now)
	w.m.known.connected()
	if gone != nil {
		gone.end()
	}
	if len(sure) == 0 && !w.m.reads {
		w.m.work.Go(func() { w.checkDialBack(id, l, others) })
	}
	if !w.m.reads { // a reader takes no part in gossip
		w.tell(&gossip.LinkUp{Peer: id, Incarnation: h.Incarnation, Advert: &a})
	}
	return upOf(offer), nil
}

// upOf is what the scheduler is told of a peer.
func upOf(a *gossip.Advert) *msg.PeerUp {
	up := &msg.PeerUp{
		Peer: a.Peer, Incarnation: a.Incarnation, Totals: a.Totals, Labels: a.Labels, Tier: a.Tier,
		Draining: a.Draining, Transient: a.Transient,
	}
	up.Platform = python.Platform(a.Platform, a.Pythons)
	if id, err := peer.Decode(a.Peer); err == nil {
		up.Tag = TagOf([]byte(id))
	}
	return up
}

// down records the end of a link. It reports whether the peer had said that it leaves.
func (w *roster) down(id string) (left bool) {
	needed := w.needs(id)
	w.mu.Lock()
	var listenAddrs []ma.Multiaddr
	down := &gossip.LinkDown{Peer: id}
	if l := w.linked[id]; l != nil {
		listenAddrs = l.listenAddrs
		if o := w.others[id]; l.isIdle && o != nil && o.advert.Incarnation == l.incarnation {
			down.IdleIncarnation = l.incarnation
			down.Rumoured = o.doubt == doubtBelieved
			doubted := o.doubt != doubtNone && !w.isNeighbour(id)
			o.last.byRumour = doubted || w.callsBack(o) // No dial can bring a client back.
		} else if l.isIdle { // its next run is known already
			listenAddrs = nil
		}
	}
	if w.neighbours[id] {
		w.lostNeighbour(time.Now())
	}
	delete(w.linked, id)
	if o := w.others[id]; o != nil {
		o.last.listenAddrs = listenAddrs
		o.last.spare = !needed && w.isLarge()
		o.note(onUnlinked, time.Now())
		left = o.saidGoodbye()
	}
	w.reindex(id)
	w.mu.Unlock()
	w.tell(down)
	if len(listenAddrs) > 0 && !left && !down.Rumoured {
		w.startProbe(id, listenAddrs)
	}
	return left
}

// left handles a peer's notice that it leaves. It counts as gone as soon as its link ends.
func (w *roster) left(id string, incarnation uint64) {
	w.m.known.left(id, incarnation)
	w.mu.Lock()
	late := false // the notice arrived after its link ended
	isIdle := false
	if o := w.others[id]; o != nil && o.advert.Incarnation == incarnation {
		w.m.known.gone(id)
		o.note(onGoodbye, time.Now())
		late = w.linked[id] == nil
		if late {
			o.note(onUnlinked, time.Now())
		} else if w.linked[id].isIdle {
			isIdle = true
			o.doubt = max(o.doubt, doubtAccused) // the peer itself has told all
		}
		w.reindex(id)
	}
	w.mu.Unlock()
	if isIdle {
		w.m.Drop(id, "it left")
	}
	if late {
		w.m.cfg.Handler.PeerDead(&msg.PeerDead{Peer: id, Reason: "it left", Exited: true, Incarnation: incarnation})
	}
}

// TagOf derives a nonzero 32-bit tag from the bytes of a peer's ID. The IDs of the peer's processes carry it.
func TagOf(raw []byte) uint32 {
	if len(raw) < 4 {
		return 1
	}
	return binary.BigEndian.Uint32(raw[len(raw)-4:]) | 1
}
