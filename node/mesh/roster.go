package mesh

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/link"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/python"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
)

// Bounds of what is known of others.
const (
	gossipInbox = 1024             // queued events; senders block beyond that
	deadShown   = 10 * time.Minute // how long a peer that died is listed
	maxDead     = 4096
)

// roster tracks the other peers. One goroutine owns its gossip core. Others send it events, and
// read the results under the mutex.
type roster struct {
	m *Mesh
	// core is the failure detector and gossip state machine. Only the goroutine of run touches it.
	core *gossip.Core
	// events queues the input for core.
	events chan gossip.Event
	// ended is closed when run has returned, so that senders to events do not block.
	ended  chan struct{}
	probes chan struct{} // semaphore for probe
	tries  chan struct{} // semaphore for tryAddrs
	// dead counts the peers that were declared dead early, because they refused connections.
	dead atomic.Uint64
	// rumours counts the peers that others have reported dead.
	rumours atomic.Uint64
	// offering keeps the calls of Handler.PeerChanged in order. It is taken before mu.
	offering sync.Mutex

	mu sync.Mutex // guards all below
	// own is this peer's latest signed advert.
	own gossip.Advert
	// linked has the peers and clients whose link is up or resting, by peer ID. Readers are not among them.
	linked map[string]*linkedPeer
	absent map[string]*absence // peers that lost their link and are being probed
	// others has every other member that is known, with or without a link.
	others map[string]*otherPeer
	// heard lists the linked peers whose field heard is set, so that a tick need not walk all of them.
	heard []string
	// newLoads has the latest load of each peer that the scheduler has not been told of yet.
	newLoads map[string]*gossip.Load
	// firstUp is when the first link came up.
	firstUp time.Time
	grace   time.Duration // the cluster's grace period; 0 is the default

	// neighbours is the set of peers that are next to this one on the rings. It is nil while no link may rest, and
	// every peer is then a neighbour.
	neighbours map[string]bool
	// changed says that a peer has come, gone or changed since the dialer last chose the neighbours.
	changed bool
	// losses has the times at which links to neighbours ended lately. See lostNeighbour.
	losses []time.Time
	// rumoursDue says, for each peer that was found dead here, when to tell the cluster. checks says, for each peer
	// that may be dead, when to dial it. An entry is removed when its time has come.
	rumoursDue, checks map[string]time.Time
}

// linkedPeer is a peer to which there is a link. The roster's mutex guards it.
type linkedPeer struct {
	// heard says that a frame has arrived on the task stream since the last tick.
	heard bool
	// listenAddrs are the addresses at which the peer was seen to accept connections. Only a
	// refusal at one of these is evidence that its process has ended.
	listenAddrs []ma.Multiaddr
	// isPeer says that the member has the role of a peer, and is no client.
	isPeer bool
	// features are the protocol features that both sides have.
	features msg.Features
	// rests says that the link has no connection at present.
	rests bool
	// incarnation is the run of the peer that the link leads to.
	incarnation uint64
}

// otherPeer is a peer of the cluster.
type otherPeer struct {
	// advert is the peer's latest advert, and is never nil. It is only a stub if no advert has arrived, and lacks the
	// resources if they do not count (see offerOf).
	advert *gossip.Advert
	learnt time.Time // when its advert arrived
	host   string    // its machine's name, from its last answer
	// suspect says that the failure detector suspects the peer.
	suspect bool
	// leaves says that the peer has said goodbye.
	leaves bool
	// died is when gossip dropped the peer, or zero. It only limits how long the peer is dialled
	// and listed: the core's table decides who is gone.
	died time.Time
	// sighted is when others last had news of the peer, after it was declared dead here.
	sighted time.Time
	// met says that this run of the peer has had a link here. Once that link has ended, gossip alone does not give it
	// another, unless sighted clears the flag.
	met bool
	// accusedAt is when a rumour said that the peer is dead, or it said goodbye over a resting link. It is zero
	// otherwise, and again after a new advert or connection.
	accusedAt time.Time
	// checked says that its resting link is dialled only to see whether it lives.
	checked bool
	// lostByRumour says that the peer's link was resting, and ended after a rumour or a check. Nothing depended on that
	// link, so the peer is dialled again only when others have news of it.
	lostByRumour bool
	// revived is when gossip alone last gave the peer a new link after its death. It is zero if that has not happened
	// since the last connection.
	revived time.Time

	// listenAddrs are those of its last link. They are cleared once a refusal there has been
	// reported.
	listenAddrs []ma.Multiaddr
}

// lastNews is when a dead peer died, or was heard by others after that.
func (o *otherPeer) lastNews() time.Time {
	if o.sighted.After(o.died) {
		return o.sighted
	}
	return o.died
}

func newRoster(m *Mesh) (*roster, error) {
	w := &roster{
		m: m, events: make(chan gossip.Event, gossipInbox), ended: make(chan struct{}),
		probes: make(chan struct{}, maxProbes), tries: make(chan struct{}, maxTries), linked: map[string]*linkedPeer{},
		absent: map[string]*absence{}, others: map[string]*otherPeer{}, grace: m.cfg.Grace,
		rumoursDue: map[string]time.Time{}, checks: map[string]time.Time{}, newLoads: map[string]*gossip.Load{},
	}
	w.core = gossip.New(gossip.Config{
		Self: m.id, Incarnation: m.incarnation, Seed: m.incarnation, Verify: verified, UntilTick: beat.Until,
	})
	return w, w.signAdvert(false)
}

// verified checks a peer's signature. Its ID contains its public key.
func verified(id string, message, sig []byte) bool {
	p, err := peer.Decode(id)
	if err != nil {
		return false
	}
	key, err := p.ExtractPublicKey()
	if err != nil {
		return false
	}
	ok, err := key.Verify(message, sig)
	return err == nil && ok
}

// signAdvert builds and signs this peer's next advert. Once one has said that the peer drains, all later ones do.
func (w *roster) signAdvert(draining bool) error {
	m, a := w.m, w.m.cfg.Advert
	a.Incarnation, a.Addrs = m.incarnation, m.Addrs()
	a.Wire = [2]uint16{wire.Version, wire.Version}
	if m.letsRest(a.Addrs) {
		a.Rests, a.Renews = uint64(msg.AllFeatures), m.membership.Authority != nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	a.Seq, a.Draining = w.own.Seq+1, draining || w.own.Draining
	if !m.cfg.Client {
		a.Grace, a.SetsGrace = cmp.Or(m.cfg.Grace, w.grace), m.cfg.Grace > 0
	}
	if err := a.Sign(m.cfg.Host.Key.Sign); err != nil {
		return fmt.Errorf("sign this peer's advert: %w", err)
	}
	w.own, w.changed = a, true
	return nil
}

// ownAdvert returns this peer's advert.
func (w *roster) ownAdvert() gossip.Advert {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.own
}

// tell gives the gossip core an event.
func (w *roster) tell(ev gossip.Event) {
	select {
	case w.events <- ev:
	case <-w.ended:
	}
}

// run drives the gossip core until ctx ends.
func (w *roster) run(ctx context.Context) error {
	defer close(w.ended)
	own := w.ownAdvert()
	w.step(&gossip.SelfAdvert{Advert: own})
	w.m.announce(&own)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case ev := <-w.events:
			w.step(ev)
			for more := len(w.events); more > 0; more-- {
				w.step(<-w.events)
			}
		case <-timer.C:
			for _, p := range w.takeHeard() {
				w.step(&gossip.Heard{Peer: p})
			}
			w.step(&gossip.Tick{})
			timer.Reset(max(time.Until(w.core.Next()), time.Millisecond))
		}
	}
}

// step feeds one event to the gossip core and carries out its effects. Only run may call it.
func (w *roster) step(ev gossip.Event) {
	var revived []*gossip.Revive
	for _, e := range w.core.Step(time.Now(), ev) {
		switch e := e.(type) {
		case *gossip.Send:
			if w.m.Links.Mention(e.To, wire.Gossip(e.Bytes)) == nil {
				w.m.Links.Flush(e.To)
			}
		case *gossip.News:
			w.news(e.Advert)
		case *gossip.Loads:
			w.noteLoads(e.List)
		case *gossip.Judged:
			w.judged(e)
		case *gossip.Sighted:
			if w.sighted(e.Peer) {
				revived = append(revived, &gossip.Revive{Sighted: *e})
			}
		case *gossip.Forgotten:
			w.forgotten(e.Peer)
		case *gossip.Quiet:
			w.check(e.Peer)
		case *gossip.Bad:
			w.m.log.Warn("a peer's gossip", "peer", e.Peer, "err", e.Err)
			w.m.Links.Ban(e.Peer, e.Err.Error())
		}
	}
	for _, ev := range revived { // only now, because a Step overwrites the effects of the last
		w.step(ev)
	}
}

// takeHeard lists the peers that sent something since the last call.
func (w *roster) takeHeard() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []string
	for _, id := range w.heard {
		if p := w.linked[id]; p != nil && p.heard {
			p.heard = false
			out = append(out, id)
		}
	}
	w.heard = w.heard[:0]
	return out
}

// markHeard records that a frame came from a peer. The next tick passes that to the failure detector.
func (w *roster) markHeard(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.linked[id]; p != nil && !p.heard {
		p.heard, w.heard = true, append(w.heard, id)
	}
}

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
	if o.advert == nil || a.Incarnation != o.advert.Incarnation {
		o.met = false
	}
	o.lostByRumour = o.lostByRumour && o.met
	o.accusedAt, o.checked, w.changed = time.Time{}, false, true
	delete(w.checks, a.Peer)
	if !o.leaves || a.Incarnation != o.advert.Incarnation { // a late advert must not revive a peer that left
		o.leaves, o.died = false, time.Time{}
	}
	o.advert, o.learnt = a, now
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
	o.suspect = e.Health == gossip.Suspected
	switch {
	case e.Health == gossip.Gone:
		o.died, w.changed = now, true
		if w.large() {
			w.rumoursDue[e.Peer] = now.Add(rand.N(accuseWithin))
		}
	case !o.leaves || w.linked[e.Peer] != nil:
		o.died = time.Time{}
	}
	w.forgetDead(now)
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

// sighted records that others hear a peer that was found dead here. It reports whether that is enough for a new resting
// link. If hearsay may not revive the peer, the dialer tries it again.
func (w *roster) sighted(id string) (revived bool) {
	now := time.Now()
	known := w.m.known.get(id)
	addrs := known.Addrs
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.others[id] == nil && len(addrs) > 0 {
		w.others[id] = &otherPeer{advert: &gossip.Advert{Peer: id, Addrs: addrs}, died: now}
	}
	switch o := w.others[id]; {
	case o == nil:
	case !o.mayRevive(now) || known.Left:
		o.sighted, w.changed = now, true
	case now.Sub(o.died) > lastLoadsFor:
		o.met, o.revived = false, now
		return true
	}
	return false
}

// forgotten marks as dead a peer without a link that gossip has dropped.
func (w *roster) forgotten(id string) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	if o := w.others[id]; o != nil && o.died.IsZero() && w.linked[id] == nil {
		o.died, w.changed = now, true
	}
	w.forgetDead(now)
}

// forgetDead drops those that died long ago. The mutex is held.
func (w *roster) forgetDead(now time.Time) {
	dead := 0
	for id, o := range w.others {
		if o.died.IsZero() {
			continue
		}
		dead++
		if now.Sub(o.lastNews()) > max(deadShown, msg.GiveUpAfter(w.grace)) || dead > maxDead {
			delete(w.others, id)
			delete(w.newLoads, id)
		}
	}
}

// forgetOld takes the mutex and calls forgetDead. It runs periodically, for a cluster in which nothing happens.
func (w *roster) forgetOld(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.forgetDead(now)
}

// advertIn returns the advert in a peer's Hello.
func advertIn(id string, h *link.Hello) (gossip.Advert, error) {
	a, err := gossip.ParseAdvert(h.Advert)
	if err == nil && (a.Peer != id || a.Incarnation != h.Incarnation) {
		err = fmt.Errorf("its advert is of peer %s, incarnation %d", a.Peer, a.Incarnation)
	}
	return a, err
}

// up records a new link, or a resting one's new connection. It returns the event for the scheduler, or an error if the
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
	if w.m.cfg.Host.Transport != nil { // a simulated network has no routers, and tryAddrs cannot reach it
		sure, others = append(sure, others...), nil
	}
	l := &linkedPeer{
		listenAddrs: sure, isPeer: role == member.RolePeer, features: msg.Features(h.Features) & msg.AllFeatures,
		incarnation: h.Incarnation,
	}
	w.mu.Lock()
	gone := w.absent[id]
	delete(w.absent, id)
	o := &otherPeer{advert: offer, learnt: now, met: true}
	if was := w.others[id]; was != nil && w.linked[id] != nil { // The link wakes, and gossip may be ahead of it.
		o.host = was.host
		if was.advert.Incarnation == a.Incarnation && was.advert.Seq > a.Seq {
			o.advert = was.advert
		}
	}
	w.linked[id], w.changed = l, true
	if w.firstUp.IsZero() {
		w.firstUp = now
	}
	w.others[id] = o
	w.mu.Unlock()
	w.m.known.returned(id)
	w.m.known.saw(id, a.Incarnation, a.Addrs, now)
	if gone != nil {
		gone.end()
	}
	if len(sure) == 0 && len(others) > 0 && !w.m.reads {
		w.m.work.Go(func() { w.tryAddrs(l, others) })
	}
	if !w.m.reads { // a reader takes no part in gossip
		w.tell(&gossip.LinkUp{Peer: id, Incarnation: h.Incarnation, Advert: &a})
	}
	return upOf(offer, l.features), nil
}

// upOf is what the scheduler is told of a peer.
func upOf(a *gossip.Advert, features msg.Features) *msg.PeerUp {
	up := &msg.PeerUp{
		Peer: a.Peer, Incarnation: a.Incarnation, Totals: a.Totals, Labels: a.Labels, Tier: a.Tier,
		Draining: a.Draining, Transient: a.Transient, Features: features,
	}
	up.Platform = python.Platform(a.Platform, a.Pythons)
	if id, err := peer.Decode(a.Peer); err == nil {
		up.Tag = TagOf([]byte(id))
	}
	return up
}

// down records the end of a link. It reports whether the peer had said that it leaves.
func (w *roster) down(id string) (left bool) {
	w.mu.Lock()
	var listenAddrs []ma.Multiaddr
	down := &gossip.LinkDown{Peer: id}
	if l := w.linked[id]; l != nil {
		listenAddrs = l.listenAddrs
		if o := w.others[id]; l.rests && o != nil && o.advert.Incarnation == l.incarnation {
			down.Resting, o.lostByRumour = l.incarnation, (o.checked || !o.accusedAt.IsZero()) && !w.isNeighbour(id)
		} else if l.rests { // its next run is known already
			listenAddrs = nil
		}
	}
	if w.neighbours[id] {
		w.lostNeighbour(time.Now())
	}
	delete(w.linked, id)
	w.changed = true
	if o := w.others[id]; o != nil {
		o.listenAddrs = listenAddrs
	}
	if o := w.others[id]; o != nil && o.leaves {
		o.died, left = time.Now(), true
	}
	w.mu.Unlock()
	w.tell(down)
	if len(listenAddrs) > 0 && !left {
		w.startProbe(id, listenAddrs)
	}
	return left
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
	ctx, cancel := context.WithTimeout(w.m.ctx, probeFor)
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

// left handles a peer's notice that it leaves. It counts as gone as soon as its link ends.
func (w *roster) left(id string, incarnation uint64) {
	w.m.known.left(id, incarnation)
	w.mu.Lock()
	late := false // the notice arrived after its link ended
	rests := false
	if o := w.others[id]; o != nil && o.advert.Incarnation == incarnation {
		w.m.known.gone(id)
		o.leaves, late = true, w.linked[id] == nil
		if late {
			o.died, w.changed = time.Now(), true
		} else if w.linked[id].rests {
			rests, o.accusedAt = true, time.Now() // the peer itself has told all
		}
	}
	w.mu.Unlock()
	if rests {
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

// Joined reports whether this peer has a link to any other.
func (m *Mesh) Joined() bool {
	linked, _ := m.roster.met()
	return linked > 0
}

// IsLinked reports whether there is a link to a peer.
func (m *Mesh) IsLinked(peer string) bool {
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	return m.roster.linked[peer] != nil
}

// Linked lists the peers that there is a link to, sorted.
func (m *Mesh) Linked() []string {
	if m == nil {
		return nil
	}
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	return slices.Sorted(maps.Keys(m.roster.linked))
}
