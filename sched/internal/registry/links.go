package registry

import (
	"cmp"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/msg"
)

// This file keeps track of the peers in reach, and of what each has been told. In a large cluster most links are idle,
// and a message on one costs a dial. So a status goes only to the connected peers, which pass a new charter on. Any
// other peer gets it when its link wakes.

// link is a peer or a client in reach.
type link struct {
	isClient, transient bool

	// incarnation is about the time at which the peer started.
	incarnation uint64

	// status is the last one that came on this link, or nil.
	status *msg.RegistryStatus

	// isIdle says that the link has no connection. waking says that it has been sent a message since.
	isIdle, waking bool

	// told is the edition of this peer's status that the other was last sent.
	told uint64
}

// peerUp notes a link to a peer, or a change of it.
func (d *Registry) peerUp(e *msg.PeerUp) {
	if e.Peer == d.self {
		return
	}
	l := d.links[e.Peer]
	isNew := l == nil
	if isNew {
		l = &link{isClient: e.Totals == nil, transient: e.Transient, incarnation: e.Incarnation}
		d.links[e.Peer] = l
		if !l.isClient && d.leaderInReach().peer == "" {
			d.rejoinedAt = d.step.Now
		}
	}
	if l.isIdle != e.IdleLink {
		l.isIdle = e.IdleLink
		l.waking = false
	}
	if d.isOwedStatus(l) {
		d.tell(e.Peer)
	}
	if isNew {
		d.peerChanged(e.Peer)
	} else if d.voter != nil { // PeerChanged would send a heartbeat, and wake a link that has just gone idle.
		d.voter.log.Review()
	}
}

// PresenceChanged says that a peer has lost its link, is suspect, or is gone.
func (d *Registry) PresenceChanged(peer string) {
	if !d.running {
		return
	}
	delete(d.links, peer)
	delete(d.serving, peer)
	if d.leader != nil {
		d.leader.lose(peer)
	}
	d.peerChanged(peer)
}

func (d *Registry) peerChanged(peer string) {
	d.dirty = true
	if d.voter != nil {
		d.voter.log.PeerChanged(peer)
	}
}

func (d *Registry) reaches(peer string) bool { return peer == d.self || d.links[peer] != nil }

// linkedPeers lists the other peers in reach that take part in the registry, sorted and without
// clients.
func (d *Registry) linkedPeers() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.links)), func(p string) bool { return d.links[p].isClient })
}

// byAge orders peers in reach, of which this one may be one. The one that has run longest comes first.
func (d *Registry) byAge(a, b string) int {
	started := func(peer string) uint64 {
		if peer == d.self {
			return d.incarnation
		}
		return d.links[peer].incarnation
	}
	return cmp.Or(cmp.Compare(started(a), started(b)), cmp.Compare(a, b))
}

// union returns a new list of the peers in a, and then those that only b has.
func union(a, b []string) []string {
	all := slices.Clone(a)
	for _, peer := range b {
		if !slices.Contains(all, peer) {
			all = append(all, peer)
		}
	}
	return all
}

// votersInReach lists those of the charter's voters to which there is a link.
func (d *Registry) votersInReach() []string {
	return slices.DeleteFunc(slices.Clone(d.charter.Voters), func(p string) bool { return d.links[p] == nil })
}

// Needs reports whether the link to a peer must keep its connection. Voters need each other once they have stored
// something. A peer with names or requests needs the leader, and the voters while it knows of none. So it hears of each
// new leader at once, and a leader that declares it dead has watched it. A stranger is needed until one of the two
// moves.
func (d *Registry) Needs(peer string) bool {
	isVoter := slices.Contains(d.charter.Voters, peer)
	if d.strangers[peer] != nil || (isVoter && d.isNamedVoter() && d.charter.Founding.IsUsed()) {
		return true
	}
	leader := d.leaderInReach().peer
	return (peer == leader || (leader == "" && isVoter)) && d.isInUse()
}

func (d *Registry) isInUse() bool {
	return len(d.requests)+len(d.unreported)+len(d.strangers) > 0 || (d.charter.Founding.IsUsed() && d.hasNames())
}

// seek wakes the links that this peer needs, and on which it may have missed a status.
func (d *Registry) seek() {
	if d.leaderInReach().peer != "" {
		return
	}
	asleep := slices.DeleteFunc(d.votersInReach(), func(p string) bool { return !d.links[p].isAsleep() })
	if len(asleep) == 0 || !d.isInUse() {
		return
	}
	for _, peer := range asleep {
		d.wake(peer)
	}
}

func (l *link) isAsleep() bool { return l.isIdle && !l.waking }

// wake gives an idle link a connection, so that the peer sends its status if that has changed.
func (d *Registry) wake(peer string) {
	if l := d.links[peer]; l != nil && l.isAsleep() {
		d.send(peer, &msg.Registry{Wakes: true})
	}
}

// send sends a message to a peer, which may be this one. Another peer has this one's present status before it. A
// message to a peer out of reach is dropped: what was lost is repeated after the status on the next link.
func (d *Registry) send(to string, m *msg.Registry) {
	switch {
	case to == d.self:
		d.inbox, d.dirty = append(d.inbox, m), true
	case d.links[to] != nil:
		d.tell(to)
		d.emit(to, m)
	}
}

func (d *Registry) emit(to string, m *msg.Registry) {
	d.links[to].waking = true
	d.step.Emit(&msg.Send{To: to, Msg: m})
}

// isOwedStatus reports whether a peer gets each new status at once. A new registry is worth a dial to every peer,
// because any of them may have names that it lacks.
func (d *Registry) isOwedStatus(l *link) bool {
	return !l.isIdle || (d.leader != nil && !d.leader.state.ratified && !l.isClient)
}

// announce notes that this peer's status has changed, and sends it to the peers that are owed it.
func (d *Registry) announce() {
	d.edition++
	for _, peer := range slices.Sorted(maps.Keys(d.links)) {
		if d.isOwedStatus(d.links[peer]) {
			d.tell(peer)
		}
	}
}

// tell sends this peer's status to another, unless that has it or is out of reach.
func (d *Registry) tell(peer string) {
	if l := d.links[peer]; l != nil && l.told != d.edition {
		d.sendStatus(peer)
	}
}

func (d *Registry) sendStatus(peer string) {
	if d.isClient {
		return
	}
	l := d.links[peer]
	l.told = d.edition
	if d.leader != nil && !l.isClient && !d.leader.reported[peer] {
		d.leader.awaited[peer] = true
	}
	d.emit(peer, &msg.Registry{Status: d.status()})
}

func (d *Registry) status() *msg.RegistryStatus {
	s := &msg.RegistryStatus{Charter: d.charter, Standing: d.standing, Temporary: d.isTemporary}
	if d.leader != nil {
		s.Serves = d.leader.leadership
	}
	if d.hasCopy() {
		s.Fence = d.voter.state.fence
		s.Names = d.voter.state.total.names
		s.Keys = d.voter.state.total.keys
	}
	if len(d.strangers) > 0 {
		s.Fence = d.lastFence()
	}
	return s
}

// hearStatus takes what a peer says of its part in the registry.
func (d *Registry) hearStatus(from string, s *msg.RegistryStatus) {
	couldVote := d.canVote(from)
	d.links[from].status = s
	delete(d.serving, from)
	switch s.Charter.Founding.ID {
	case 0:
		delete(d.strangers, from)
	case d.charter.Founding.ID:
		d.hearFellow(from, s)
	default:
		d.hearStranger(from, s)
	}
	if d.voter != nil && couldVote != d.canVote(from) {
		d.voter.log.Review()
	}
}

// hearFellow takes the status of a peer of this one's registry.
func (d *Registry) hearFellow(peer string, s *msg.RegistryStatus) {
	delete(d.strangers, peer)
	d.learn(s.Charter)
	if s.Serves != 0 && s.Charter.Term == d.charter.Term && d.reaches(peer) {
		d.serving[peer] = s.Serves
	}
}
