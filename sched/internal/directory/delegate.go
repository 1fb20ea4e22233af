package directory

import (
	"slices"

	"github.com/raygo/raygo/sched/msg"
)

// This file says who holds a poll. A poll dials every peer whose link rests. So where links rest, it is left to the
// voters, or else to the peer that has run longest, and the voters first try an election.

// isVoter reports whether this peer has a copy of the log, or should have one.
func (d *Directory) isVoter() bool {
	return d.voter != nil || slices.Contains(d.charter.Voters, d.self)
}

// mayPoll reports whether this peer holds polls itself.
func (d *Directory) mayPoll() bool {
	switch {
	case d.isClient:
		return false
	case d.resting == 0 || d.isVoter():
		return true
	}
	return len(d.votersInReach()) == 0 && d.eldest() == d.self
}

// eldest returns the peer in reach that has run longest and does not drain, which may be this one. If all drain it is
// any of them. It is "" at a client without peers.
func (d *Directory) eldest() (eldest string) {
	var since uint64
	drains := true
	if !d.isClient {
		eldest, since, drains = d.self, d.incarnation, d.draining
	}
	for _, peer := range d.linkedPeers() {
		l, started := d.links[peer], d.known[peer].incarnation
		isOlder := started < since || started == since && peer < eldest
		if eldest == "" || drains && !l.draining || drains == l.draining && isOlder {
			eldest, since, drains = peer, started, l.draining
		}
	}
	return eldest
}

// delegate asks other peers to poll in this one's place.
func (d *Directory) delegate() {
	d.wanted = false
	d.pollLater()
	peers := d.delegates()
	if len(peers) == 0 {
		d.obstacle = "no peer is in reach whose release has a directory"
	}
	for _, peer := range peers {
		d.send(peer, &msg.Directory{Wanted: true})
	}
}

func (d *Directory) delegates() []string {
	if voters := d.votersInReach(); d.resting > 0 && len(voters) > 0 {
		return voters
	}
	switch peers := d.linkedPeers(); {
	case len(peers) == 0:
		return nil
	case d.resting > 0:
		return []string{d.eldest()}
	default:
		return []string{peers[d.rand.IntN(len(peers))]}
	}
}

// awaitsElection reports whether this voter puts a poll off, because most voters are in reach and electionTime has not
// passed. It starts that time.
func (d *Directory) awaitsElection() bool {
	if d.resting == 0 || d.voter == nil || 2*(1+len(d.votersInReach())) <= len(d.charter.Voters) {
		return false
	}
	if d.electing.IsZero() {
		d.electing = d.step.Now
	}
	return d.step.Now.Sub(d.electing) < electionTime
}
