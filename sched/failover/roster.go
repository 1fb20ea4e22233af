package failover

import (
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sched/replica"
)

// onlyTerm is the term of a job without a log. A log that it gets later begins in the same.
const onlyTerm = 1

// roster is the sessions of a job without a log, at its owner. It stands in the place of a Copy. Since
// there is no next owner, what has been heard counts as committed.
type roster struct {
	f       *Jobs
	id      raygo.JobID
	owner   Owner
	members map[string]*invitee
}

// invitee is an executor that was invited.
type invitee struct {
	heard  replica.Mark // it has no Session until the executor accepts
	joined bool         // on the present link
	until  time.Time    // it must be back by then; zero while it is not missed
}

// Invite asks a peer that has been told of a job to begin a session, unless it has one. The job is one of
// this peer's, and has no log.
func (f *Jobs) Invite(id raygo.JobID, owner Owner, peer string) {
	r := f.rosters[id]
	if r == nil {
		r = &roster{f: f, id: id, owner: owner, members: map[string]*invitee{}}
		f.rosters[id] = r
	}
	if !f.HasSession(id, peer) {
		r.members[peer] = &invitee{}
		r.greet(peer)
	}
}

// HasSession reports whether a peer has accepted an invitation, and has not been given up since.
func (f *Jobs) HasSession(id raygo.JobID, peer string) bool {
	r := f.rosters[id]
	return r != nil && r.members[peer] != nil && r.members[peer].heard.Session != 0
}

// Forget drops the sessions of a job that has ended. Executors that are out of reach ask when they are back.
func (f *Jobs) Forget(id raygo.JobID) { delete(f.rosters, id) }

func (r *roster) greet(peer string) {
	heard := r.members[peer].heard
	r.f.send(peer, &msg.Owns{Job: r.id, Term: onlyTerm, Session: heard.Session, Heard: heard.N, NoLog: true})
}

// invited begins a session. Invitations are repeated, so one that comes at a bad time needs no answer.
func (f *Jobs) invited(from string, m *msg.Owns) {
	if m.Term != onlyTerm || f.sessions[m.Job] != nil {
		return
	}
	if s := f.core.Begin(m.Job, from); s != nil {
		s.offers[from] = m
		s.choose()
	}
}

// linkedAgain is the first that a peer hears on a new link, from the owner and from the executor.
func (f *Jobs) linkedAgain(peer string) {
	for _, r := range inOrder(f.rosters) {
		if r.members[peer] != nil {
			r.greet(peer)
		}
	}
	for _, s := range inOrder(f.sessions) {
		if s.HasNoLog() && s.owner == peer {
			f.send(peer, &msg.Rejoin{Job: s.job, Session: s.id, NoLog: true})
		}
	}
}

// rejoinWithoutLog handles a Rejoin for a job of which this peer has no log.
func (f *Jobs) rejoinWithoutLog(from string, m *msg.Rejoin) {
	switch r := f.rosters[m.Job]; {
	case r != nil && m.Term == onlyTerm:
		r.rejoin(from, m.Session)
	case !m.NoLog || m.Session == 0:
	case r == nil:
		f.send(from, &msg.JobOver{Job: m.Job, Session: m.Session, Reason: "it has ended at its owner"})
	case r.members[from] == nil || r.members[from].heard.Session != m.Session:
		f.send(from, &msg.JobOver{Job: m.Job, Session: m.Session, Reason: GivenUp, Force: true})
	}
}

// rejoin handles a peer's answer to Owns.
func (r *roster) rejoin(peer string, session uint64) {
	x := r.members[peer]
	switch {
	case x == nil || session == 0 && x.heard.Session == 0:
	case session == 0:
		r.lose(peer, "it no longer has the job")
		if x.joined {
			r.owner.Joined(peer, false)
		} else { // the job may have been opened there anew, on this link
			r.f.Invite(r.id, r.owner, peer)
		}
	case x.heard.Session == 0 || x.heard.Session == session:
		x.heard.Session, x.joined, x.until = session, true, time.Time{}
		r.owner.Joined(peer, true)
	}
}

// accept reports whether number n is the next of a peer's session, and counts it if so.
func (r *roster) accept(peer string, n uint64) bool {
	x := r.members[peer]
	if x == nil || !x.joined || n != x.heard.N+1 {
		return false
	}
	x.heard.N = n
	if n%ackEvery == 0 {
		r.f.send(peer, &msg.Committed{Job: r.id, Session: x.heard.Session, N: n})
	}
	return true
}

func (r *roster) hear(peer string, m msg.Message) {
	if x := r.members[peer]; x != nil && x.joined {
		r.owner.Hear(peer, m)
	}
}

// peerDown begins the wait for a peer. A link on which it does not rejoin does not make the wait longer.
func (r *roster) peerDown(peer string) {
	if !r.f.HasSession(r.id, peer) {
		delete(r.members, peer)
		return
	}
	x, step := r.members[peer], r.f.step
	if x.joined {
		x.joined, x.until = false, step.Now.Add(msg.MaxAbsence)
	}
	until := x.until
	missed := func() bool { return r.f.rosters[r.id] == r && r.members[peer] == x && x.until.Equal(until) }
	step.AfterIf(until.Sub(step.Now), missed, func() {
		if r.f.links[peer] == nil { // else its answer is on the way
			r.lose(peer, "it has been unreachable for "+msg.MaxAbsence.String())
		}
	})
}

func (r *roster) lose(peer, reason string) {
	delete(r.members, peer)
	r.owner.Lose(peer, reason)
}

// stopWaitingFor gives a peer up, as an executor and as an owner of jobs without a log.
func (f *Jobs) stopWaitingFor(peer, reason string) {
	for _, r := range inOrder(f.rosters) {
		if r.members[peer] != nil {
			r.lose(peer, reason)
		}
	}
	for _, s := range inOrder(f.sessions) {
		if s.HasNoLog() && s.owner == peer {
			s.giveUp("its owner, peer " + peer + ", is gone: " + reason)
		}
	}
}

// adoptRoster moves the sessions of a job into the log that it has just got.
func (c *Copy) adoptRoster() {
	r := c.f.rosters[c.id]
	if r == nil {
		return
	}
	c.f.Forget(c.id)
	for _, peer := range slices.Sorted(maps.Keys(r.members)) {
		x := r.members[peer]
		if x.heard.Session == 0 {
			continue
		}
		c.log.SetHeard(peer, x.heard)
		if x.joined {
			c.admit(peer)
		} else {
			c.executors[peer] = &executor{absent: true, until: x.until}
		}
	}
}
