package failover

import (
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// Two copies of a submitted script must never run at once, so its peer stops it after a grace period without
// an owner. But a silent owner is replaced only after that time. So a script outlasts the election if its
// peer still reaches a follower, and owners wait that much longer for the peer of a script. For an election that takes
// longer, see vouch.go.

// noticeSkew is by how much two peers may differ in noticing a silence, with the time for a vote.
const noticeSkew = 12 * time.Second

// electionTime is how long after the grace period a job with a silent owner has the next one.
func electionTime(grace time.Duration) time.Duration {
	return msg.GiveUpAfter(grace) - grace + noticeSkew
}

// scriptWait is how long an owner waits for a script that it cannot reach.
func scriptWait(grace time.Duration) time.Duration {
	return msg.GiveUpAfter(grace) + electionTime(grace)
}

// OwnerlessSince says since when a job has had no owner in reach that can commit; zero if it has one. The time
// that followers in reach need to elect one does not count, so the answer may lie ahead.
func (f *Jobs) OwnerlessSince(id raygo.JobID) time.Time {
	switch s, c := f.sessions[id], f.copies[id]; {
	case s != nil && !s.ownerless.IsZero():
		return s.ownerless.Add(s.timeWithFollowers())
	case s == nil && c != nil && c.Stalled():
		return c.stalledSince
	}
	return time.Time{}
}

// timeWithFollowers is the part of electionTime for which a session without an owner has a follower in reach.
func (s *Session) timeWithFollowers() time.Duration {
	whole := electionTime(s.f.step.Grace)
	var longest time.Duration
	for _, peer := range s.last.Followers {
		if s.f.links[peer] != nil {
			return whole
		}
		longest = max(longest, s.f.peers.Get(peer).Since.Sub(s.ownerless))
	}
	return min(longest, whole)
}

// scriptStopsBy says until when the job's script may be running at a peer without a link, or is zero if it cannot be.
// That includes a peer whose machine refuses connections, as a firewall does, and the job's last owner.
func (r *Roster) scriptStopsBy(p msg.Presence) time.Time {
	if !r.mode().HasLog() || !p.MayRun() || p.TookLeave {
		return time.Time{}
	}
	since := p.Since
	if r.log.vouched.After(since) {
		since = r.log.vouched
	}
	for _, t := range r.log.state.GivenTo(p.Peer) {
		if msg.IsScript(&t.Class().Options) {
			return since.Add(scriptWait(r.f.step.Grace))
		}
	}
	return time.Time{}
}

// scriptHasStopped reports whether a majority has answered since stopsBy, which has passed. Else it asks, and the
// executor is judged again. An owner that was frozen may still count on links that have ended, and have missed vouches.
func (r *Roster) scriptHasStopped(x *executor, stopsBy time.Time) bool {
	if !x.confirmed.Before(stopsBy) {
		return true
	}
	asked := r.f.step.Now
	r.log.Later(func() { x.confirmed = asked })
	return false
}

// awaitScript goes on without the peer of the job's script as far as that is safe, and says why the rest waits.
func (r *Roster) awaitScript(p msg.Presence, left time.Duration) {
	r.doWithout(p)
	if x := r.executors[p.Peer]; x != nil && !x.fenced {
		x.fenced = true
		r.f.step.Warn(r.id, "the program of this job may still run at peer %s (%s), so it is waited for %s more; if "+
			"that machine is permanently lost, run raygo recover peers", p.Peer, p.Reason, left.Round(time.Second))
	}
}
