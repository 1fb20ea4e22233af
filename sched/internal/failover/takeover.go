package failover

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
	"github.com/raygo/raygo/sched/internal/job"
)

// noSelfSession is the mark of an owner that is not replaceable. No session has its number, so what that owner had is
// lost with it, unless it hands the job over.
var noSelfSession = replica.AppliedSeq{Session: math.MaxUint64, N: expiredSeq}

// takeOver makes this peer the owner. It rejoins itself as any executor would.
func (c *Replica) takeOver() {
	f := c.f
	s, mark := f.sessions[c.id], c.log.Heard(f.self)
	if s != nil { // An owner that hands over may reach a script that this peer has long been cut off from.
		c.scriptMayRunFrom(cmp.Or(s.ownerless, f.step.Now))
	}
	if s != nil && !s.canResume(mark) {
		f.core.Close(c.id, "its last owner had declared this peer dead", false)
		s = nil
	}
	c.tookOver, c.formerOwner = f.step.Now, c.state.Owner
	c.noteLateVoters()
	if !f.core.Own(c, c.state) {
		return
	}
	r := c.roster
	c.elected, c.recheck, c.unlisted = false, true, c.log.Senders()
	delete(f.sessions, c.id)
	if s == nil || s.id != mark.Session && mark.Session != 0 {
		r.owner.Lose(f.self, "it has reopened the job")
	}
	c.runsScript = c.scriptAt(f.self) != nil
	if s != nil {
		if c.shouldBeReplaceable() {
			c.keepSession(s)
		} else if r.self.session != nil {
			r.self.session.inherit(s)
		}
		s.repeat(mark, func(_ uint64, m msg.Message) { r.owner.Hear(f.self, m) })
	}
	if c.forced {
		c.forced = false
		f.step.Warn(c.id, "the other peers with this job's log are permanently lost: the job continues from this "+
			"peer's copy; calls missing from that copy are lost, and tasks whose results are missing run again")
	}
	c.listed(f.self)
	c.SetHeard(f.self, noSelfSession)
	c.logSelfProgress()
}

// noteLateVoters sets backSince if a voter's link began well after the former owner's had ended. The majority was then
// cut off itself, and the former owner may be on its way back too.
func (c *Replica) noteLateVoters() {
	former := c.f.peers.Get(c.formerOwner)
	if former.ReturnWait() < msg.RelayedReturnWait {
		return // More than its silence says that it is gone.
	}
	for _, voter := range c.View().Voters {
		p := c.f.peers.Get(voter)
		if p.Alive() && p.Since.Sub(former.Since) > warnAfter && p.Since.After(c.backSince) {
			c.backSince = p.Since
		}
	}
}

// Proclaim tells the peers about a new owner. It must come before all else that the owner says.
func (c *Replica) Proclaim(owner Owner) *Roster {
	f := c.f
	r := f.Start(c.state, owner)
	c.roster, r.replica, r.marks = r, c, c
	for _, peer := range slices.Concat(c.state.Peers(), c.audience()) {
		if peer != f.self {
			r.executors[peer] = &executor{}
		}
	}
	c.announce()
	return r
}

// announce sends the executors Owns if the followers, or the owner's ability to commit, have changed.
func (c *Replica) announce() {
	r, v := c.roster, c.View()
	was := r.announced
	now := msg.Owns{
		Job: c.id, Term: c.Term(), Followers: slices.Concat(v.Voters, v.Joining),
		Stalled: v.Stalled || c.awaitsVoters(), GoesOn: v.Stalled && c.Mode().EndsWithOwner(),
	}
	if was.NoLog || !slices.Equal(now.Followers, was.Followers) {
		c.f.step.Emit(&msg.JobFollowed{Job: c.id, Term: now.Term, Followers: now.Followers})
	} else if now.Stalled == was.Stalled && now.GoesOn == was.GoesOn {
		return
	}
	r.announced = now
	switch {
	case now.Stalled && !was.Stalled:
		c.beginStall()
	case was.Stalled && !now.Stalled && c.f.step.Now.Sub(c.stalledSince) > warnAfter:
		c.backSince = c.f.step.Now
	}
	for _, peer := range r.sortedPeers() {
		r.greet(peer)
	}
}

// awaitsVoters reports whether a stalled owner has yet to hear from the voters that are back. They may have elected
// another, so their links alone must not give the job's script new time.
func (c *Replica) awaitsVoters() bool {
	return c.Stalled() && !c.Mode().EndsWithOwner() && !c.log.HasHeardMajority()
}

// beginStall notes that the owner has lost its majority, and soon tells the job's programs why they wait.
func (c *Replica) beginStall() {
	step, r := c.f.step, c.roster
	since := step.Now
	c.stalledSince = since
	lasts := func() bool { return c.roster == r && c.Stalled() && c.stalledSince.Equal(since) }
	step.AfterIf(warnAfter, lasts, func() {
		var effect string
		switch c.Mode() {
		case job.Unprotected:
			effect = "the detached actors of this job would not outlive this peer"
		case job.Tied:
			effect = "calls of this job's detached actors wait"
		default:
			effect = "this job waits"
		}
		if len(c.log.WaitsFor()) == 0 {
			step.Warn(c.id, "%s, because its log has no quorum until the reachable replicas have answered", effect)
			return
		}
		step.Warn(c.id, "%s, because its log has no quorum; these peers are unreachable: %s; if they are permanently "+
			"lost, run raygo recover", effect, strings.Join(c.log.WaitsFor(), ", "))
	})
}

// stepDown ends this peer's time as the owner, and tells the others to expect a new one.
func (c *Replica) stepDown() {
	last := c.roster.announced
	last.Stalled, last.GoesOn = true, false
	for _, peer := range c.audience() { // Any may be about to rejoin.
		mark := c.log.Heard(peer)
		last.Session, last.Heard = mark.Session, mark.N
		c.f.send(peer, new(last))
	}
	c.keepFarewell(last)
	c.roster.Close()
	c.dropRoster()
	c.held, c.recheck = nil, true
}

// dropRoster parts the copy from its owner. The core has that owner until later in the step, and what its own peer
// tells it meanwhile can reach no log.
func (c *Replica) dropRoster() {
	c.roster.self.state = selfDeposed
	c.roster = nil
}

// keepFarewell has the last Owns of this owner repeated on its executors' next links. One that is unreachable now may
// not know the present followers, and so would believe none of them.
func (c *Replica) keepFarewell(last msg.Owns) {
	f, id, kept := c.f, c.id, &farewell{to: map[string]*msg.Owns{}}
	for _, peer := range c.roster.sortedPeers() {
		mark := c.log.Heard(peer)
		last.Session, last.Heard = mark.Session, mark.N
		kept.to[peer] = new(last)
	}
	f.farewells[id] = kept
	f.step.AfterIf(f.ownerWait(), func() bool { return f.farewells[id] == kept }, func() { delete(f.farewells, id) })
}

// farewell has the last Owns of a former owner, for each of its executors.
type farewell struct{ to map[string]*msg.Owns }

// Resign ends this peer's time as the owner. Its processes go on only if it can tell the next owner all that they have
// asked. Otherwise the job closes here, as it does if it was about to end.
func (h host) Resign() {
	h.elected = false
	h.state.ChangeMode(job.OwnerMayChange)
	switch {
	case h.roster == nil:
	case errors.Is(h.log.Err(), replica.ErrEnded): // Then drop ends the job.
		h.dropRoster()
	case h.roster.self.isResumable() && !h.roster.isEnding && len(h.roster.announced.Followers) > 0:
		h.rejoinAsExecutor()
	default:
		h.stepDown()
		h.f.core.Close(h.id, "another peer has taken it over", false)
	}
}
