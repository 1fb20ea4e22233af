package failover

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
	"github.com/raygo/raygo/sched/internal/job"
)

// Electing an owner is separate from declaring a machine dead. The followers replace a *replaceable* owner as soon
// as it is suspect. Its peer is then waited for like any executor, and rejoins as one if it returns.
//
// So that a short outage changes no result, a replaceable owner acts as if its own peer were another:
//
//   - What its processes and its executor tell it is numbered, and kept in Roster.self until it is committed.
//   - Its answers to them wait for the log.
//   - A task that must not run twice starts only when its award is committed: see msg.Proceed.
//
// The log says whether an owner does all this, because otherwise its entry for that peer is noSelfSession.

const (
	// earlyVoters is the least number of voters with which a majority remains without the owner.
	earlyVoters = 3

	// A voter that has seen maxEarlyElections within earlyWindow waits for the next owner until that is declared
	// dead. So peers that stall in turns do not pass a job round and round.
	maxEarlyElections = 3
	earlyWindow       = 5 * time.Minute
)

// IsReplaceable reports whether this peer owns the job, and could be deposed in a short outage.
func (c *Replica) IsReplaceable() bool { return c.roster != nil && c.roster.KeepsOwnMessages() }

// goesOnWithout reports whether the job could safely have another owner while its present one is away, and would
// gain by that. One whose program ends with the owner's peer would not.
func (c *Replica) goesOnWithout(owner string, runsScript bool) bool {
	switch mode := c.Mode(); {
	case c.log.Voters() < earlyVoters, mode.EndsWithOwner():
		return false
	case mode.ProgramHasEnded():
		return true
	case mode.IsDetached():
		return !runsScript
	}
	return c.driverPeer() != owner
}

// shouldBeReplaceable is goesOnWithout for the owner itself.
func (c *Replica) shouldBeReplaceable() bool { return c.goesOnWithout(c.f.self, c.runsScript) }

// noteScript follows where the job's script is placed, so that the owner need not search its tasks for it.
func (c *Replica) noteScript(e job.Entry) {
	give, ok := e.(*job.Give)
	if !ok {
		return
	}
	if t := c.state.Task(give.Task); t != nil && msg.IsScript(&t.Class().Options) {
		c.runsScript = give.Peer == c.f.self
	}
}

// reviewReplaceable makes the owner replaceable as soon as it should be. It ends that only once the reason is
// committed, because until then the followers may elect.
func (c *Replica) reviewReplaceable() {
	r := c.roster
	switch should := c.shouldBeReplaceable(); {
	case should && !r.self.keepsMessages():
		c.becomeReplaceable()
	case !should && r.self.allows(revertBegun) && c.Mode().AllLasts():
		// In other modes, answers that skip the log from then on could overtake those that still wait for it.
		r.self.apply(revertBegun)
		c.Hold(func() {
			if c.roster == r && !c.shouldBeReplaceable() {
				c.becomeIrreplaceable()
			} else {
				r.self.apply(revertCancelled)
			}
		})
	}
}

// becomeReplaceable gives the owner a new session with itself. An earlier one could not go on, since it lacks the
// messages that have been applied without numbers.
func (c *Replica) becomeReplaceable() {
	r := c.roster
	if r.self.session == nil {
		c.beginSelfSession()
	} else {
		r.renewSelfSession()
	}
	r.self.apply(becameReplaceable)
	r.self.session.sentUnnumbered = true
	c.logSelfProgress()
}

// becomeIrreplaceable spares the owner's processes the cost of the session. A handover still needs to know their waits.
func (c *Replica) becomeIrreplaceable() {
	r := c.roster
	r.self.apply(revertDone)
	c.SetHeard(c.f.self, noSelfSession)
	if c.f.transient || r.successor != "" {
		r.renewSelfSession()
	} else {
		r.self.session = nil
		r.self.apply(discarded)
	}
}

// renewSelfSession replaces the owner's session by one that no log knows.
func (r *Roster) renewSelfSession() {
	earlier := r.self.session
	r.self.session = r.f.newSession(r.id, r.f.self)
	r.self.session.inherit(earlier)
}

// keepSession makes the session that a new owner had with the last one its session with itself. Until its first
// batch is committed, yet another owner would need those messages again.
func (c *Replica) keepSession(s *Session) {
	s.owner, s.joined = c.f.self, false
	s.ownerless, s.until, s.noCommitSince = time.Time{}, time.Time{}, time.Time{}
	clear(s.offers)
	c.roster.self.session = s
	c.roster.self.apply(becameReplaceable)
}

// logSelfProgress logs that all messages of the owner's session have been applied, unless that is catching up.
func (c *Replica) logSelfProgress() {
	if r := c.roster; r.self.isResumable() {
		c.SetHeard(c.f.self, replica.AppliedSeq{Session: r.self.session.id, N: r.self.session.lastNumber})
	}
}

// KeepsOwnMessages reports whether the owner's own peer must pass its messages to Keep.
func (r *Roster) KeepsOwnMessages() bool { return r.self.keepsMessages() }

// Keep is [Session.Say] for a message of the owner's own peer. The caller then applies the message.
func (r *Roster) Keep(m msg.Message, options *model.Options) {
	s := r.self.session
	s.objects.Note(m)
	s.keep(m, m, options)
	r.replica.logSelfProgress()
	if n := s.lastNumber; n%ackEvery == 0 {
		r.replica.log.AfterCommit(func() { s.outbox.Commit(n) })
	}
}

// Freed says that the bytes of an object are no longer at the owner's peer. r may be nil.
func (r *Roster) Freed(id model.ObjectID) {
	if r != nil && r.self.session != nil {
		r.self.session.Freed(id)
	}
}

// mayReplace reports whether this voter would replace a suspect leader now.
func (c *Replica) mayReplace(leader string) bool {
	mark := c.log.Heard(leader)
	if c.state == nil || mark.Session == 0 || mark.N == expiredSeq {
		return false
	}
	c.forgetOldElections()
	return len(c.elections) < maxEarlyElections && c.goesOnWithout(leader, c.scriptAt(leader) != nil)
}

// noteLeader counts an election if the log has a new leader, and the last one is out of reach.
func (c *Replica) noteLeader() {
	leader := c.log.Leader()
	if leader == "" || leader == c.lastLeader {
		return
	}
	if last := c.lastLeader; last != "" && last != c.f.self && c.f.links[last] == nil {
		c.noteElection()
	}
	c.lastLeader = leader
}

func (c *Replica) noteElection() {
	c.elections = append(c.elections, c.f.step.Now)
	c.elections = c.elections[max(len(c.elections)-maxEarlyElections, 0):]
}

func (c *Replica) forgetOldElections() {
	c.elections = slices.DeleteFunc(c.elections, func(at time.Time) bool { return c.f.step.Now.Sub(at) > earlyWindow })
}

// rejoinAsExecutor is what a replaceable owner does when it learns that it has been deposed.
func (c *Replica) rejoinAsExecutor() {
	r := c.roster
	c.noteElection()
	wasStalled := c.Stalled()
	next := c.log.Leader()
	if next == "" || next == c.f.self { // Any will do: it is believed only once it says so itself.
		next = r.announced.Followers[0]
	}
	c.becomeExecutor(next)
	s := r.self.session
	s.choose()
	if wasStalled && !s.ownerless.IsZero() { // The lease of a script here has been running since then.
		s.ownerless, s.noCommitSince = c.stalledSince, c.stalledSince
	}
}
