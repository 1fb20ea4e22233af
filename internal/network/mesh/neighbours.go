package mesh

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/link"
	"github.com/raygo/raygo/internal/network/member"
)

// In a cluster that is larger than Config.FullMesh, a peer keeps connections only to its neighbours. All peers
// stand on a few rings, each in another order, and its neighbours are those next to it. So both sides choose
// each other without a message, and a newcomer changes only two links of each ring. Its links to the other
// peers are idle (package link): the core takes them to be up, and they are dialled when it sends something.

// DefaultFullMesh is the default of Config.FullMesh.
const DefaultFullMesh = model.DefaultFullMesh

func (m *Mesh) fullMesh() model.FullMesh { return model.FullMesh(m.cfg.FullMesh) }

// cutOffWithin is the time in which a peer must lose its neighbours twice over to conclude that it is
// cut off from most of the cluster.
const cutOffWithin = 40 * time.Second

// allowsIdle reports whether a member may count as linked without a connection. One of another version may not, since
// only a handshake would refuse it.
func (o *otherPeer) allowsIdle() bool { return o.advert.AllowsIdle && o.advert.Wire == wireVersions }

// standsOnRings reports whether a member is a peer that lets its links go idle, and that others can dial.
func (o *otherPeer) standsOnRings() bool {
	return o.allowsIdle() && len(o.advert.Addrs) > 0 && o.advert.Client == nil
}

// hasChanged reports whether a peer has come, gone or changed since the last call of choose.
func (w *roster) hasChanged() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.index.changed) > 0
}

// choose picks the neighbours anew. It returns the peers to review: those that have changed or become neighbours, or
// all if that is asked for. unmet are those of them that are known only from gossip, and should get an idle link.
// In a small cluster every peer is a neighbour.
func (w *roster) choose(all bool) (changed, unmet []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before, due := w.neighbours, w.index.changed
	w.neighbours, w.index.changed = nil, map[string]bool{}
	if w.hasNeighbours() {
		w.neighbours = w.index.rings.neighbours()
		w.addKeyHolder()
	}
	if all || (before == nil) != (w.neighbours == nil) {
		for id := range w.others {
			due[id] = true
		}
	}
	for id := range w.neighbours {
		if !before[id] {
			due[id] = true
		}
	}
	for id := range due {
		changed = append(changed, id)
		o := w.others[id]
		canGoIdle := o != nil && (w.neighbours != nil && o.standsOnRings() || w.callsBack(o))
		if canGoIdle && w.linked[id] == nil && o.isHearsay() {
			unmet = append(unmet, id)
		}
	}
	return changed, unmet
}

// hasNeighbours reports whether this member keeps connections only to some of the peers. The mutex is held.
func (w *roster) hasNeighbours() bool {
	if w.m.cfg.Client { // It is not on the rings, and so does not count.
		return w.m.fullMesh().IsLarge(len(w.index.rings.places)-1) && !w.m.reads
	}
	return w.m.fullMesh().IsLarge(len(w.index.rings.places)) && w.own.AllowsIdle
}

// isLarge reports whether the cluster is too large for a full mesh, here or at other peers. The dead count while they
// are listed: an overload may leave this peer so few links that the cluster looks small. The mutex is held.
func (w *roster) isLarge() bool {
	return w.m.fullMesh().IsLarge(len(w.index.peers)) || w.idleLinks() > 0
}

// IsLarge reports whether the cluster is too large for every peer to be connected to every other.
func (m *Mesh) IsLarge() bool {
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	return m.roster.isLarge()
}

// idleLinks counts the links that are idle. The mutex is held.
func (w *roster) idleLinks() int { return len(w.linked) - len(w.index.connected) }

// IdleLinks counts the links that are idle. It is 0 in a small cluster.
func (m *Mesh) IdleLinks() int {
	if m == nil {
		return 0
	}
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	return m.roster.idleLinks()
}

// hasTurn decides at random whether this peer makes a periodic dial that any peer could make for the cluster. In a
// small cluster it always does. In a large one, about as many peers do as a full mesh has.
func (w *roster) hasTurn() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return rand.N(len(w.linked)+1) < max(w.m.cfg.FullMesh, DefaultFullMesh)
}

// isNeighbour reports whether this peer keeps a connection to another. The mutex is held.
func (w *roster) isNeighbour(id string) bool {
	o := w.others[id]
	if o != nil && w.callsBack(o) {
		return false
	}
	return w.neighbours == nil || w.neighbours[id] || o == nil || !o.standsOnRings()
}

// mayGoIdle reports whether a peer has a link, and is no neighbour.
func (w *roster) mayGoIdle(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.linked[id] != nil && !w.isNeighbour(id)
}

// assume gives an idle link to a peer that is known only from gossip, and tells the Handler that it is up. Nothing is
// dialled.
func (w *roster) assume(id string) {
	w.mu.Lock()
	o := w.others[id]
	if o == nil {
		w.mu.Unlock()
		return
	}
	a := o.advert
	w.mu.Unlock()
	role := roleIn(a.Client)
	l := &linkedPeer{isPeer: role == member.RolePeer, isIdle: true, incarnation: a.Incarnation}
	done := w.m.Links.Assume(id, a.Incarnation, func() {
		w.mu.Lock()
		w.linked[id] = l
		o.note(onAssumed, time.Now())
		w.reindex(id)
		changed := o.advert != a || o.isAccused()
		w.mu.Unlock()
		w.markIdle(id)
		up := upOf(a)
		up.IdleLink = true
		w.m.cfg.Handler.LinkUp(id, role, up)
		if changed {
			w.offerAnew(id)
		}
	})
	if !done {
		w.mu.Lock()
		w.index.changed[id] = true // the next reconcile tries again
		w.mu.Unlock()
	}
}

// offerAnew tells the core what a linked peer offers now. An idle link to an earlier run of it ends.
func (w *roster) offerAnew(id string) {
	w.offering.Lock()
	defer w.offering.Unlock()
	w.mu.Lock()
	l, o := w.linked[id], w.others[id]
	if l == nil || o == nil {
		w.mu.Unlock()
		return
	}
	up := upOf(o.advert)
	up.IdleLink = l.isIdle
	up.Doubted = l.isIdle && o.isAccused()
	restarted := l.isIdle && l.incarnation != o.advert.Incarnation
	w.mu.Unlock()
	if restarted {
		w.m.Drop(id, "it has restarted")
		return
	}
	w.m.cfg.Handler.PeerChanged(up)
}

// lostNeighbour records the end of a neighbour's link. Many such losses in a short time suggest a partition, with too
// few peers on this side to spread rumours about the rest. All idle links are then checked by a dial. Under strain
// the losses say little while others are still connected, and those dials would add to them. The caller holds the
// mutex.
func (w *roster) lostNeighbour(now time.Time) {
	w.losses = slices.DeleteFunc(w.losses, func(at time.Time) bool { return now.Sub(at) > cutOffWithin })
	w.losses = append(w.losses, now)
	enough := 4 * rings(w.m.cfg.FullMesh)
	if len(w.index.connected) > 1 { // The link that has ended may still be among them.
		enough *= w.strain()
	}
	if len(w.losses) < enough {
		return
	}
	w.losses = nil
	for id, l := range w.linked {
		if l.isIdle {
			w.checks[id] = now
		}
	}
}

// visitKeyHolder wakes the link to some holder of the cluster's key, once half of the lifetime of this peer's
// certificate has passed. A key holder renews only the certificates of members that are connected to it.
func (m *Mesh) visitKeyHolder(now time.Time) {
	cert := m.membership.Certificate()
	if m.membership.Authority != nil || now.Sub(cert.NotBefore) < cert.NotAfter.Sub(now) {
		return
	}
	w, holder := m.roster, ""
	w.mu.Lock()
	for holder = range w.index.keyHolders {
		break
	}
	w.mu.Unlock()
	m.Links.Wake(holder)
}

// Connected lists the peers whose links are not idle, sorted.
func (m *Mesh) Connected() []string {
	if m == nil {
		return nil
	}
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	return slices.Sorted(maps.Keys(m.roster.index.connected))
}

// IsIdle reports whether a message to a linked peer has to wait for a dial.
func (m *Mesh) IsIdle(peer string) bool {
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	l := m.roster.linked[peer]
	return l != nil && l.isIdle
}

// Needs implements link.IdlePolicy.
func (h *linkHandler) Needs(peer string) bool {
	return !h.roster.mayGoIdle(peer) || h.roster.isHidden(peer) || !(*Mesh)(h).isAsAdvertised(peer) ||
		h.cfg.Handler.Needs(peer)
}

// isAsAdvertised reports whether a connected member's certificate has the role and the user of its advert.
func (m *Mesh) isAsAdvertised(id string) bool {
	c := m.roster.clientAdvert(id)
	return m.RoleOf(id) == roleIn(c) && (c == nil || c.User == m.CallerAt(id).User())
}

// Addrs implements link.IdlePolicy.
func (h *linkHandler) Addrs(peer string) []string {
	h.roster.mu.Lock()
	defer h.roster.mu.Unlock()
	if o := h.roster.others[peer]; o != nil && !h.roster.callsBack(o) {
		return o.advert.Addrs
	}
	return nil
}

// Resumes implements link.IdlePolicy. An advert does not prove a role, so nothing is sent before the handshake has.
func (h *linkHandler) Resumes(peer string, hello link.Hello) bool {
	m := (*Mesh)(h)
	_, err := advertIn(peer, &hello)
	return err == nil && m.isAsAdvertised(peer)
}

// WentIdle implements link.IdlePolicy.
func (h *linkHandler) WentIdle(peer string) {
	w := h.roster
	w.mu.Lock()
	w.linked[peer].isIdle = true
	w.reindex(peer)
	w.mu.Unlock()
	w.markIdle(peer)
	w.offerAnew(peer)
}

// Woke implements link.IdlePolicy.
func (h *linkHandler) Woke(peer string, hello link.Hello) {
	if _, err := h.roster.up(peer, (*Mesh)(h).RoleOf(peer), &hello); err != nil {
		(*Mesh)(h).Drop(peer, err.Error())
		return
	}
	h.roster.offerAnew(peer)
}
