package failover

import (
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
)

// This file has what an owner does about executors that it cannot reach.

// mayExpire reports whether this owner may give peers up. One that lacks a majority may be the one that is lost.
func (r *Roster) mayExpire() bool {
	return r.mode().EndsWithOwner() || (r.replica.log.CanCommit() && !r.replica.Stalled())
}

// checkLiveness acts on the state of an executor without a link. It gives up one that is gone, and takes
// the tasks that can run elsewhere from one that is suspect.
func (r *Roster) checkLiveness(peer string) {
	x := r.executors[peer]
	if x == nil || r.f.links[peer] != nil || !r.mayExpire() {
		return
	}
	p := r.f.peers.Watch(peer)
	mark := r.marks.Heard(peer)
	hasSession := mark.Session != 0 && mark.N != expiredSeq
	if hasSession && p.WaitedFor() {
		if p.Suspect {
			r.markSuspect(p)
		}
		return
	}
	var wait time.Duration
	if hasSession {
		wait = r.returnTimeLeft(p)
	}
	stopsBy := r.scriptStopsBy(p)
	if left := stopsBy.Sub(r.f.step.Now); left > max(wait, 0) {
		wait = left
		r.awaitScript(p, left)
	}
	if wait <= 0 {
		if stopsBy.IsZero() || r.scriptHasStopped(x, stopsBy) {
			r.expire(peer, p.Reason)
		}
		return
	}
	r.f.step.AfterIf(wait, func() bool { return r.executors[peer] == x }, func() { r.checkLiveness(peer) })
}

// markSuspect takes the tasks that can run elsewhere from an executor that is still waited for.
func (r *Roster) markSuspect(p msg.Presence) {
	if x := r.executors[p.Peer]; x.absence == notSuspect {
		x.absence = suspect
		r.owner.Absent(p.Peer, p.Reason)
	}
}

// returnTimeLeft says how much longer a peer is waited for whose silence may have been this owner's own. Links come
// back one after the other, so the majority's may be first. A new owner may have been cut off as well, so it also waits
// for a peer that it lost well before it took over. The former owner's loss has been confirmed by a majority,
// so that peer is waited for only if the majority has just come back.
func (r *Roster) returnTimeLeft(p msg.Presence) time.Duration {
	if !r.mode().HasLog() || !p.MayRun() {
		return 0
	}
	since := r.replica.backSince
	wasLostEarlier := r.replica.tookOver.Sub(p.Since) > warnAfter && p.Peer != r.replica.formerOwner
	if wasLostEarlier && r.replica.tookOver.After(since) {
		since = r.replica.tookOver
	}
	return max(since.Add(p.ReturnWait()).Sub(r.f.step.Now), 0)
}

// expire closes a peer's session for good.
func (r *Roster) expire(peer, reason string) {
	delete(r.executors, peer)
	if mark := r.marks.Heard(peer); mark.Session != 0 {
		r.marks.SetHeard(peer, replica.AppliedSeq{Session: mark.Session, N: expiredSeq})
	}
	r.owner.Lose(peer, reason)
}
