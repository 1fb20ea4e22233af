package mesh

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/msg"
)

// This file records what gossip finds out about other peers: who is new, who is dead, and who is back.

// news records a peer's new advert, which refutes any rumour about it, and tells the Handler what it offers.
func (w *roster) news(a *gossip.Advert) {
	if a.Peer == w.m.id {
		return
	}
	now := time.Now()
	a = w.m.offerOf(a, w.m.RoleOf(a.Peer))
	w.mu.Lock()
	o := w.others[a.Peer]
	if o == nil {
		o = &otherPeer{}
		w.others[a.Peer] = o
	}
	if o.advert != nil && a.Incarnation < o.advert.Incarnation { // Gossip does not know each run of a client.
		w.mu.Unlock()
		return
	}
	if o.advert == nil || a.Incarnation != o.advert.Incarnation {
		o.note(onNewRun, now)
	} else {
		o.note(onAdvert, now)
	}
	if o.isHearsay() {
		o.last.byRumour = false
	}
	o.doubt = doubtNone
	delete(w.checks, a.Peer)
	o.advert = a
	o.learnt = now
	w.reindex(a.Peer)
	w.mu.Unlock()
	w.m.known.saw(a.Peer, a.Incarnation, a.Addrs, now)
	w.offerAnew(a.Peer)
}

// judged handles a verdict of the failure detector.
func (w *roster) judged(e *gossip.Judged) {
	now := time.Now()
	w.mu.Lock()
	if e.Broken && w.linked[e.Peer] != nil { // it has a new link, which the gossip core has not seen yet
		w.mu.Unlock()
		return
	}
	o := w.others[e.Peer]
	if o == nil {
		o = &otherPeer{advert: &gossip.Advert{Peer: e.Peer}, learnt: now}
		w.others[e.Peer] = o
	}
	if o.advert.Client != nil && e.Incarnation < o.advert.Incarnation { // No dial could correct that.
		w.mu.Unlock()
		return
	}
	switch e.Health {
	case gossip.Gone:
		o.note(onDropped, now)
		if w.isLarge() && o.allowsIdle() { // Anybody else is watched by all that know of it.
			w.rumoursDue[e.Peer] = now.Add(w.accuseAfter(e.Peer))
		}
	case gossip.Suspected:
		o.note(onSuspected, now)
	case gossip.Alive:
		o.note(onAlive, now)
	}
	w.reindex(e.Peer)
	w.limitDead(now)
	w.mu.Unlock()
	w.m.log.Info("a peer's health",
		"peer", e.Peer, "health", [...]string{"alive", "suspected", "dead"}[e.Health], "why", e.Reason)
	if e.Health != gossip.Gone {
		return
	}
	if e.Refused {
		w.dead.Add(1)
		w.m.known.gone(e.Peer)
	}
	w.m.Drop(e.Peer, "it is dead: "+e.Reason)
	// A firewall or a tunnel also refuses connections, so only a goodbye proves that a process has ended.
	w.m.cfg.Handler.PeerDead(&msg.PeerDead{Peer: e.Peer, Reason: e.Reason, Refused: e.Refused})
	if id, err := peer.Decode(e.Peer); err == nil {
		w.m.DHT.Remove(id)
	}
}

// sighted records that others hear a peer that was found dead here. It reports whether that is enough for a new idle
// link. If hearsay may not revive the peer, the dialer tries it again. refuted says that the news is an advert.
func (w *roster) sighted(id string, refuted bool) (revived bool) {
	now := time.Now()
	known := w.m.known.get(id)
	addrs := known.Addrs
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.rumoured[id] && !known.Left {
		delete(w.rumoured, id)
		return true
	}
	defer w.reindex(id)
	if w.others[id] == nil && len(addrs) > 0 {
		w.others[id] = &otherPeer{advert: &gossip.Advert{Peer: id, Addrs: addrs}, state: stateRevivable, died: now}
	}
	switch o := w.others[id]; {
	case o == nil:
	case !o.mayRevive(now) || known.Left:
		o.last.sighted = now
	case refuted || now.Sub(o.died) > lastLoadsFor:
		o.note(onSighted, now)
		if o.doubt != doubtBelieved {
			o.last.revived = now
		}
		return true
	}
	return false
}

// forgotten marks as dead a peer without a link that gossip has dropped.
func (w *roster) forgotten(id string) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	if o := w.others[id]; o != nil && !o.isDead() && w.linked[id] == nil {
		o.note(onDropped, now)
		w.reindex(id)
	}
	w.limitDead(now)
}

// limitDead keeps the dead peers within maxDead. The mutex is held.
func (w *roster) limitDead(now time.Time) {
	if len(w.index.died) > maxDead {
		w.forgetDead(now)
	}
}

// forgetDead drops those that died long ago, and any beyond maxDead. The mutex is held.
func (w *roster) forgetDead(now time.Time) {
	dead := 0
	for id := range w.index.died {
		dead++
		o := w.others[id]
		if now.Sub(o.lastNews()) > max(deadShown, msg.DeadAfter(w.grace)) || dead > maxDead {
			if o.mayRevive(now) {
				w.keepRumoured(id)
			}
			delete(w.others, id)
			delete(w.newLoads, id)
			w.noteHoldings(id, nil)
			w.reindex(id)
		}
	}
}

// keepRumoured adds a peer to roster.rumoured. At the bound it takes the place of any other, which then needs a dial.
// The mutex is held.
func (w *roster) keepRumoured(id string) {
	for other := range w.rumoured {
		if len(w.rumoured) < maxDead {
			break
		}
		delete(w.rumoured, other)
	}
	w.rumoured[id] = true
}

// forgetOld takes the mutex and calls forgetDead. It runs periodically.
func (w *roster) forgetOld(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.forgetDead(now)
}
