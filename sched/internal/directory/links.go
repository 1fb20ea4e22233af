package directory

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/sched/msg"
)

// This file keeps track of the peers in reach, and of what each has been told. In a large cluster most links rest,
// and a message on one costs a dial. So a status goes only to the connected peers, which pass a new charter on. Any
// other peer gets it when its link wakes.

// link is a peer or a client in reach.
type link struct {
	isClient, transient, draining bool

	// rests says that the link has no connection. waking says that it has been sent a message since.
	rests, waking bool

	// told is the edition of this peer's status that the other was last sent.
	told uint64
}

// peerUp notes a link to a peer, or a change of it.
func (d *Directory) peerUp(e *msg.PeerUp) {
	if e.Peer == d.self {
		return
	}
	d.meet(e)
	l := d.links[e.Peer]
	if l == nil {
		l = &link{isClient: e.Totals == nil, transient: e.Transient}
		d.links[e.Peer] = l
		if d.poll != nil {
			d.poll.hasAskedAll = false
		}
	}
	d.setResting(l, e.Resting)
	l.draining = l.draining || e.Draining
	if d.isOwedStatus(l) {
		d.tell(e.Peer)
	}
	d.peerChanged(e.Peer)
}

func (d *Directory) setResting(l *link, rests bool) {
	switch {
	case rests == l.rests:
		return
	case rests:
		d.resting++
	default:
		d.resting--
	}
	l.rests, l.waking = rests, false
}

// PresenceChanged says that a peer has lost its link, is suspect, or is gone.
func (d *Directory) PresenceChanged(peer string) {
	if !d.running {
		return
	}
	if l := d.links[peer]; l != nil {
		d.setResting(l, false)
	}
	delete(d.links, peer)
	delete(d.serving, peer)
	d.lose(peer)
	if d.leader != nil {
		d.leader.lose(peer)
	}
	d.peerChanged(peer)
}

func (d *Directory) peerChanged(peer string) {
	d.dirty = true
	if d.voter != nil {
		d.voter.log.PeerChanged(peer)
	}
}

func (d *Directory) reaches(peer string) bool { return peer == d.self || d.links[peer] != nil }

// linkedPeers lists the other peers in reach that take part in the directory, sorted and without
// clients.
func (d *Directory) linkedPeers() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.links)), func(p string) bool { return d.links[p].isClient })
}

// votersInReach lists those of the charter's voters to which there is a link.
func (d *Directory) votersInReach() []string {
	return slices.DeleteFunc(slices.Clone(d.charter.Voters), func(p string) bool { return d.links[p] == nil })
}

// Needs reports whether the link to a peer must keep its connection. Voters need each other. A peer with names or
// requests needs the leader, and the voters while it knows of none. So it hears of each new leader at once, and a
// leader that gives it up has watched it. A peer that has promised its help to a poll needs the one that holds it.
func (d *Directory) Needs(peer string) bool {
	isVoter := slices.Contains(d.charter.Voters, peer)
	if peer == d.promised || isVoter && slices.Contains(d.charter.Voters, d.self) {
		return true
	}
	leader := d.leaderInReach().peer
	return (peer == leader || leader == "" && isVoter) && d.isInUse()
}

func (d *Directory) isInUse() bool { return len(d.requests) > 0 || d.hasNames() }

// seek wakes the links that this peer needs, and on which it may have missed a status.
func (d *Directory) seek() {
	d.wake(d.promised)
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

func (l *link) isAsleep() bool { return l.rests && !l.waking }

// wake gives a resting link a connection, so that the peer sends its status if that has changed.
func (d *Directory) wake(peer string) {
	if l := d.links[peer]; l != nil && l.isAsleep() {
		d.send(peer, &msg.Directory{Wakes: true})
	}
}

// send sends a message to a peer, which may be this one. Another peer has this one's present status before it. A
// message to a peer out of reach is dropped: what was lost is repeated after the status on the next link.
func (d *Directory) send(to string, m *msg.Directory) {
	switch {
	case to == d.self:
		d.inbox, d.dirty = append(d.inbox, m), true
	case d.links[to] != nil:
		d.tell(to)
		d.emit(to, m)
	}
}

func (d *Directory) emit(to string, m *msg.Directory) {
	d.links[to].waking = true
	d.step.Emit(&msg.Send{To: to, Msg: m})
}

// isOwedStatus reports whether a peer gets each new status at once. A new directory is worth a dial to every peer,
// because most of them must store its charter before it serves.
func (d *Directory) isOwedStatus(l *link) bool {
	return !l.rests || d.leader != nil && !d.leader.state.ratified && !l.isClient
}

// announce notes that this peer's status has changed, and sends it to the peers that are owed it.
func (d *Directory) announce() {
	d.edition++
	for _, peer := range slices.Sorted(maps.Keys(d.links)) {
		if d.isOwedStatus(d.links[peer]) {
			d.tell(peer)
		}
	}
}

// tell sends this peer's status to another, unless that has it or is out of reach.
func (d *Directory) tell(peer string) {
	if l := d.links[peer]; l != nil && l.told != d.edition {
		d.sendStatus(peer)
	}
}

func (d *Directory) sendStatus(peer string) {
	if d.isClient {
		return
	}
	l := d.links[peer]
	l.told = d.edition
	status := &msg.DirectoryStatus{Charter: d.charter, Polls: d.poll != nil}
	if d.leader != nil {
		status.Serves = d.leader.leadership
		if !l.isClient && !d.leader.reported[peer] {
			d.leader.awaited[peer] = true
		}
	}
	d.emit(peer, &msg.Directory{Status: status})
}

// hearStatus takes a peer's status: its charter, whether it leads, and whether it still polls.
func (d *Directory) hearStatus(from string, s *msg.DirectoryStatus) {
	d.learn(s.Charter)
	delete(d.serving, from)
	switch {
	case s.Charter.Founding.ID != d.charter.Founding.ID:
		d.sendStatus(from)
	case s.Serves != 0 && s.Charter.Term == d.charter.Term:
		d.serving[from] = s.Serves
	}
	if d.promised == from && !s.Polls {
		d.promised = ""
	}
}
