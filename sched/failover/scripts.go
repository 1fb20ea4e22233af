package failover

import (
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// Two copies of a submitted script must never run at once, so its peer stops it after a grace period without
// an owner. But a silent owner is replaced only after that time. So a script outlasts the election if its
// peer still reaches a follower, and owners wait that much longer for the peer of a script.

// noticeSkew is by how much two peers may differ in noticing a silence, with the time for a vote.
const noticeSkew = 12 * time.Second

// electionTime is how long after the grace period a job with a silent owner has the next one.
func electionTime(grace time.Duration) time.Duration {
	return msg.GiveUpAfter(grace) - grace + noticeSkew
}

// OwnerlessSince says since when a job has had no owner in reach that can commit; zero if it has one. The time
// that followers in reach need to elect one does not count, so the answer may lie ahead.
func (f *Jobs) OwnerlessSince(id raygo.JobID) time.Time {
	switch s, c := f.sessions[id], f.copies[id]; {
	case s != nil && s.awaitsElection():
		return s.ownerless.Add(electionTime(f.step.Grace))
	case s != nil:
		return s.ownerless
	case c != nil && c.Stalled():
		return c.stalledSince
	}
	return time.Time{}
}

// awaitsElection reports whether the job has no owner that can commit, and a follower is in reach.
func (s *Session) awaitsElection() bool {
	inReach := func(peer string) bool { return s.f.links[peer] != nil }
	return !s.ownerless.IsZero() && slices.ContainsFunc(s.last.Followers, inReach)
}

// scriptTimeLeft says how much longer the job's script may be running at a peer without a link. That includes a
// peer whose machine refuses connections, as a firewall does, and the job's last owner.
func (r *Roster) scriptTimeLeft(p msg.Presence) time.Duration {
	if r.log == nil || !p.MayRun() || p.TookLeave {
		return 0
	}
	step := r.f.step
	for _, t := range r.log.state.GivenTo(p.Peer) {
		if msg.IsScript(&t.Class().Options) {
			return p.Since.Add(msg.GiveUpAfter(step.Grace) + electionTime(step.Grace)).Sub(step.Now)
		}
	}
	return 0
}

// awaitScript goes on without the peer of the job's script as far as that is safe, and says why the rest waits.
func (r *Roster) awaitScript(p msg.Presence, left time.Duration) {
	r.doWithout(p)
	if x := r.executors[p.Peer]; x != nil && !x.fenced {
		x.fenced = true
		r.f.step.Warn(r.id, "the program of this job may still run at peer %s (%s), so it is waited for %s more; "+
			"if that machine is gone for good, run raygo recover peers", p.Peer, p.Reason, left.Round(time.Second))
	}
}
