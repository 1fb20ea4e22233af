package failover

import (
	"github.com/raygo/raygo/internal/replica"
	"github.com/raygo/raygo/sched/internal/job"
)

// An owner that hands its job over becomes one of the job's executors, so what runs there goes on. For that it needs a
// session that knows what its processes wait for: Roster.self. A transient peer keeps one from the job's start. Any
// other spares its calls that cost, and derives the session from the job's state when it drains or becomes replaceable.

// handOver gives the job to a voter, as soon as Roster.self is complete.
func (c *Replica) handOver(to string) {
	r := c.roster
	if r == nil || !c.log.CanHandOver(to) {
		return
	}
	if r.self.session == nil {
		c.beginSelfSession()
	}
	r.successor = to
	c.yieldIfDue()
}

// beginSelfSession makes Roster.self in the middle of a job.
func (c *Replica) beginSelfSession() {
	r := c.roster
	c.state.ChangeMode(job.OwnerMayChange)
	r.self.session = c.f.newSession(c.id, c.f.self)
	for _, q := range r.owner.Questions(c.f.self) {
		r.self.session.Asked(q, nil)
	}
	r.self.apply(begunLate)
	c.scheduleRun()
	c.log.Hold(func() {
		r.self.apply(caughtUp)
		c.logSelfProgress()
	})
}

// yieldIfDue carries out a handover that was asked for. This peer stops acting as the owner in the same step in which
// it proposes its last entries, so the next owner knows of every task that was started.
func (c *Replica) yieldIfDue() {
	r := c.roster
	if r == nil || r.successor == "" || r.self.isCatchingUp() {
		return
	}
	to := r.successor
	r.successor = ""
	if !c.log.CanHandOver(to) {
		return
	}
	s := r.self.session
	s.sentUnnumbered = true
	c.SetHeard(c.f.self, replica.AppliedSeq{Session: s.id, N: s.lastNumber})
	c.scheduleRun()
	c.log.HandOver(to)
	c.becomeExecutor(to)
	s.choose()
}

// becomeExecutor ends this peer's time as the owner, and goes on with Roster.self as its session. next is the peer
// that is expected to own the job.
func (c *Replica) becomeExecutor(next string) {
	r := c.roster
	s := r.self.session
	for _, obj := range c.state.CopiesAt(c.f.self) {
		s.objects[obj.ID] = struct{}{}
	}
	c.stepDown()
	c.f.sessions[c.id] = s
	s.last = r.announced
	c.f.core.Yield(c.id, next, s)
}
