package mesh

import (
	"slices"
	"time"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/topic"
	"github.com/raygo/raygo/internal/network/wire"
)

// Nobody watches an idle link. So a peer that finds another dead tells the cluster. That rumour only takes
// the other out of placement, and a new advert refutes it. If none comes, the idle links to that peer end
// without a dial. Nothing depends on them: a link that is in use ends only by this peer's own evidence.
//
// A link that ended so begins again without a dial, by a late refutation or other news of its peer. Otherwise each peer
// would dial all of the other side after a partition.

const (
	// accuseTurn is how long each neighbour of a dead peer has to spread the rumour, before it is the next one's turn.
	// They all notice at once, and those that hear another's rumour first need not send their own.
	accuseTurn = 250 * time.Millisecond
	// refuteWithin is how long a peer has to refute a rumour before it is believed.
	refuteWithin = 4 * time.Second
	// maxAccused bounds the peers of one rumour. The rest go into the next.
	maxAccused = 256
	// lastLoadsFor is how long gossip may still carry a dead peer's last load reports. They are no sign of life.
	lastLoadsFor = 10 * time.Second
)

// markIdle tells the failure detector that a peer's link is idle, so that it stops watching the peer.
func (w *roster) markIdle(id string) { w.tell(&gossip.LinkIdle{Peer: id}) }

// check dials the peer of an idle link, to see whether it lives. It leaves one alone that still has time to refute a
// rumour.
func (w *roster) check(id string) {
	w.mu.Lock()
	_, isDoubted := w.checks[id]
	if o := w.others[id]; o != nil && !isDoubted {
		o.doubt = max(o.doubt, doubtChecked)
	}
	w.mu.Unlock()
	if !isDoubted {
		w.m.Links.Wake(id)
	}
}

// mayRevive reports whether hearsay may give a dead peer a new link. If it could again and again, a peer that
// only others reach would never be declared dead.
func (o *otherPeer) mayRevive(now time.Time) bool {
	return o.last.byRumour && !o.saidGoodbye() && o.isDead() && now.Sub(o.last.revived) > deadShown
}

// Want says that work waits for some peers. One whose link has ended while nothing depended on it is dialled from now
// on like any other unreachable peer. So no work fails on a rumour alone.
func (m *Mesh) Want(peers []string) {
	w := m.roster
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range peers {
		if o := w.others[id]; o != nil && w.isUnwanted(id, o) {
			o.last.byRumour = false
			o.last.spare = false
			o.last.sighted = time.Now()
			w.reindex(id)
		}
	}
}

// isUnwanted reports whether a peer without a link could be dialled, but is so rarely or never. The mutex is held.
func (w *roster) isUnwanted(id string, o *otherPeer) bool {
	return w.linked[id] == nil && o.standsOnRings() && !o.saidGoodbye() && (o.last.byRumour || o.last.spare)
}

// wantNeeded calls Want for the dead peers that the core still waits for, and has come to need.
func (w *roster) wantNeeded(now time.Time) {
	var lost []string
	w.mu.Lock()
	for id := range w.index.died {
		if o := w.others[id]; w.isUnwanted(id, o) && now.Sub(o.died) < msg.DeadAfter(w.grace) {
			lost = append(lost, id)
		}
	}
	w.mu.Unlock()
	w.m.Want(slices.DeleteFunc(lost, func(id string) bool { return !w.m.cfg.Handler.Needs(id) }))
}

// splitRumoured separates the peers that hearsay may revive from the others, and keeps their order.
func (w *roster) splitRumoured(lost []string) (rumoured, others []string) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range lost {
		if o := w.others[id]; o != nil && o.mayRevive(now) {
			rumoured = append(rumoured, id)
		} else {
			others = append(others, id)
		}
	}
	return rumoured, others
}

// accuseAfter is how long this peer waits before it tells the cluster of a death. The mutex is held.
func (w *roster) accuseAfter(id string) time.Duration {
	return accuseTurn * time.Duration(w.index.rings.turn(id)*w.strain())
}

// heardRumour handles another peer's broadcast that some peers are dead. Each is marked as accused and checked later,
// unless a newer advert of it is known. A rumour about this peer is refuted.
func (w *roster) heardRumour(from string, body []byte) {
	var accused []gossip.Stamp
	if err := wire.Decoded(body, &accused); err != nil || len(accused) > maxAccused {
		w.m.log.Warn("a peer's rumour is malformed", "peer", from, "err", err)
		return
	}
	now := time.Now()
	for _, s := range accused {
		if s.Peer == w.m.id {
			w.refute(from, s)
			continue
		}
		w.mu.Lock()
		o := w.others[s.Peer]
		isNews := o != nil && !o.isAccused() && o.advert.Incarnation == s.Incarnation && o.advert.Seq <= s.Seq
		if isNews {
			o.doubt = doubtAccused
			w.checks[s.Peer] = now.Add(refuteWithin)
		}
		w.mu.Unlock()
		if isNews {
			w.rumours.Add(1)
			w.reviews.Stir()
			w.offerAnew(s.Peer)
		}
	}
}

// refute answers a rumour about this peer. It also dials the accuser, which may be unable to dial it.
func (w *roster) refute(accuser string, s gossip.Stamp) {
	own := w.ownAdvert()
	if s.Incarnation != own.Incarnation {
		return
	}
	if s.Seq >= own.Seq {
		w.m.log.Info("another peer takes this one for dead", "peer", accuser)
		w.m.Advertise(false)
		for _, owner := range w.m.cfg.Handler.Owners() { // They may have ended their links, and then their jobs.
			w.m.Links.Wake(owner)
		}
	}
	w.m.Links.Wake(accuser)
}

// followUp spreads the rumours that are due, and acts on those that were not refuted.
func (w *roster) followUp(now time.Time) {
	var doubted []string
	w.mu.Lock()
	if len(w.rumoursDue)+len(w.checks) > 0 {
		w.reviews.Stir()
	}
	accused := w.takeRumours(now)
	for id, at := range w.checks {
		if !now.Before(at) {
			delete(w.checks, id)
			doubted = append(doubted, id)
		}
	}
	w.mu.Unlock()
	for _, id := range doubted {
		w.settleDoubt(id)
	}
	if len(accused) > 0 {
		w.m.tell(topic.Notice{Kind: topic.Suspects, Body: wire.Encoded(accused)})
	}
}

// takeRumours returns the peers to tell the cluster of. Once one is due, those that still wait go along, which costs
// nothing and spares others a broadcast. The mutex is held.
func (w *roster) takeRumours(now time.Time) (accused []gossip.Stamp) {
	anyDue := false
	for id, at := range w.rumoursDue {
		o := w.others[id]
		isUnmet := o == nil || o.state == stateHearsay || o.state == stateRevivable
		if isUnmet || o.isAccused() || (w.linked[id] != nil && !o.isDead()) {
			delete(w.rumoursDue, id)
			continue
		}
		anyDue = anyDue || !now.Before(at)
	}
	for id := range w.rumoursDue {
		if anyDue && len(accused) < maxAccused && w.linked[id] == nil { // A link ends a moment after the verdict.
			delete(w.rumoursDue, id)
			accused = append(accused, w.others[id].advert.Stamp())
		}
	}
	return accused
}

// settleDoubt believes a rumour about a peer whose link is idle and is not needed. If the link is needed, or the doubt
// is this peer's own, a dial decides. A peer that is still connected may have missed the rumour, and is told of it.
func (w *roster) settleDoubt(id string) {
	needed := w.m.cfg.Handler.Needs(id)
	w.mu.Lock()
	l, o := w.linked[id], w.others[id]
	if l == nil || o == nil {
		w.mu.Unlock()
		return
	}
	isIdle := l.isIdle
	isAccused := o.isAccused()
	stamp := o.advert.Stamp()
	believed := isIdle && isAccused && !needed
	o.doubt = min(o.doubt, doubtAccused)
	if believed {
		o.doubt = doubtBelieved
	}
	w.mu.Unlock()
	switch {
	case believed:
		w.m.Links.DropUnused(id, gossip.Unrefuted)
	case isIdle:
		w.check(id)
	case isAccused:
		w.tell(&gossip.Warn{Stamp: stamp})
	}
}
