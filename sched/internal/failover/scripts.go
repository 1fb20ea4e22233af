package failover

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// The peer that runs a submitted program, the script, owns its job. The script then needs only a quorum of the log. In
// a cluster of two, its own machine is enough. A job does not move to a draining or transient peer, whose script
// depends on another owner.
//
// Two copies of a script must never run at once, so it runs under a lease. Its peer kills it after msg.DeadAfter
// without an owner that can commit, and an owner waits out the lease before it starts the next copy.

// handOverPause is how long an owner keeps a job after a handover has failed, since each failure stalls the job.
const handOverPause = time.Minute

// askForJob asks the owner to hand the job over, since its script runs here. s may be nil.
func (s *Session) askForJob() {
	if s != nil {
		s.f.send(s.owner, &msg.ScriptRuns{Job: s.job})
	}
}

// followScript hands the job to the peer that runs its script. A peer that is no voter first gets a copy of the
// log, and has the job when it asks again. c may be nil.
func (c *Replica) followScript(peer string) {
	if c == nil || c.roster == nil || !c.belongsAt(peer) {
		return
	}
	c.roster.scriptPeer = peer
	c.preferFollower()
	c.handOver(peer)
}

// belongsAt reports whether a peer runs the job's script, and should be given the job now. A job that is being
// cancelled stays, since its owner is to end it.
func (c *Replica) belongsAt(peer string) bool {
	l := c.f.links[peer]
	if l == nil || l.Leaving || l.Transient || c.f.step.Now.Before(c.keepUntil) {
		return false
	}
	script := c.scriptAt(peer)
	return script != nil && script.Cancel == nil
}

// scriptAt returns the job's script if a peer has it, or nil.
func (c *Replica) scriptAt(peer string) *job.Task {
	for _, t := range c.state.GivenTo(peer) {
		if msg.IsScript(&t.Class().Options) {
			return t
		}
	}
	return nil
}

// noticeSkew is by how much two peers may differ in noticing a silence, with the time for a vote.
const noticeSkew = 12 * time.Second

// electionTime is how long after the grace period a job with an unreachable owner has the next one.
func electionTime(grace time.Duration) time.Duration {
	return msg.DeadAfter(grace) - grace + noticeSkew
}

// scriptWait is how long an owner waits for a script that it cannot reach. The script's peer may have noticed the loss
// later, and have had a follower in reach since.
func scriptWait(grace time.Duration) time.Duration {
	return msg.SlowestNotice + msg.DeadAfter(grace) + electionTime(grace)
}

// OwnerlessSince says since when a job has had no owner in reach that can commit; zero if it has one. The time
// that followers in reach need to elect one does not count, so the answer may lie ahead.
func (f *Jobs) OwnerlessSince(id model.JobID) time.Time {
	switch s, c := f.sessions[id], f.copies[id]; {
	case s != nil && !s.ownerless.IsZero():
		return s.ownerless.Add(s.timeWithFollowers())
	case s == nil && c != nil && c.Stalled():
		return c.stalledSince
	}
	return time.Time{}
}

// timeWithFollowers is the part of noticeSkew for which a session without an owner has a follower in reach.
func (s *Session) timeWithFollowers() time.Duration {
	var longest time.Duration
	for _, peer := range s.last.Followers {
		if s.f.links[peer] != nil {
			return noticeSkew
		}
		longest = max(longest, s.f.peers.Get(peer).Since.Sub(s.ownerless))
	}
	return min(longest, noticeSkew)
}

// scriptStopsBy says until when the job's script may be running at a peer without a link, or is zero if it cannot be.
// That includes a peer whose machine refuses connections, as a firewall does, and the job's last owner.
func (r *Roster) scriptStopsBy(p msg.Presence) time.Time {
	if !r.mode().HasLog() || !p.MayRun() || p.TookLeave || r.replica.scriptAt(p.Peer) == nil {
		return time.Time{}
	}
	since := p.Since
	if r.replica.leaseRenewed.After(since) {
		since = r.replica.leaseRenewed
	}
	return since.Add(scriptWait(r.f.step.Grace))
}

// ScriptStopsBy is until when the job's script is waited for at a peer without a link. It may be zero, or have passed.
func (r *Roster) ScriptStopsBy(peer string) time.Time { return r.scriptStopsBy(r.f.peers.Get(peer)) }

// scriptMayRunFrom notes a moment at which the script's lease may have been renewed.
func (c *Replica) scriptMayRunFrom(at time.Time) {
	if at.After(c.leaseRenewed) {
		c.leaseRenewed = at
	}
}

// leaseAge says how long ago that was, or is 0 if it no longer matters. Every message about the log carries it,
// because the last owner may have kept its quorum with another voter long after it lost its link to the next owner.
func (c *Replica) leaseAge() time.Duration {
	age := c.f.step.Now.Sub(c.leaseRenewed)
	if age >= scriptWait(c.f.step.Grace) {
		return 0
	}
	return max(age, 1)
}

// hearLeaseAge takes the leaseAge of another copy. A renewal seems later by its time on the way. So one that is only a
// little later than the known one is taken for the same, or two busy peers would keep it young for ever.
func (c *Replica) hearLeaseAge(age time.Duration) {
	at := c.f.step.Now.Add(-age)
	if age > 0 && at.Sub(c.leaseRenewed) > c.f.step.Grace/12 {
		c.leaseRenewed = at
	}
}

// scriptHasStopped reports whether a majority has answered since stopsBy, which has passed. Else it asks, and the
// executor is checked again. An owner that was frozen may count on links that have ended, and have missed renewals.
func (r *Roster) scriptHasStopped(x *executor, stopsBy time.Time) bool {
	if !x.confirmed.Before(stopsBy) {
		return true
	}
	asked := r.f.step.Now
	r.replica.Later(func() { x.confirmed = asked })
	return false
}

// awaitScript goes on without the peer of the job's script as far as that is safe, and says why the rest waits.
func (r *Roster) awaitScript(p msg.Presence, left time.Duration) {
	r.markSuspect(p)
	if x := r.executors[p.Peer]; x != nil && x.absence != awaitedForScript {
		x.absence = awaitedForScript
		r.f.step.Warn(r.id, "the program of this job may still run at peer %s (%s), so it is waited for %s more; if "+
			"that machine is permanently lost, run raygo recover peers", p.Peer, p.Reason, left.Round(time.Second))
	}
}
