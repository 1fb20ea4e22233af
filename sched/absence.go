package sched

import (
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/failover"
	"github.com/raygo/raygo/sched/msg"
)

// A job with actors or placement groups outlasts a broken link: see package failover.

// invite asks the peer for a session of a job without a log, once the job has actors.
func (p *peer) invite(j *jobHere) {
	if j.hasActors && j.log == nil && p.features.Has(msg.FeatureRejoin) {
		p.c.detached.Invite(j.id, detachedOwner{j}, p.id)
	}
}

func (h failoverHost) Begin(id raygo.JobID, owner string) *failover.Session {
	j := h.c.peers[owner].itsJob(id)
	if j == nil || j.ended {
		return nil
	}
	j.openLateSession()
	return j.session
}

func (h failoverHost) HasActors(id raygo.JobID) bool {
	j := h.c.jobs[id]
	return j.hasActors || len(j.run.Holdings()) > 0
}

// openLateSession begins the session of another peer's job that is open here already.
func (j *jobHere) openLateSession() {
	for _, p := range j.c.procs {
		if p.job == j && p.asked {
			p.untracked = true
		}
	}
	j.session = j.c.detached.OpenLate(j.id, j.owner.id, j.stored)
	clear(j.stored)
}

// awaitOwner follows the end of the link to the owner of a job with a session. What runs goes on, but for
// the tasks that the owner starts again elsewhere at this moment.
func (j *jobHere) awaitOwner() {
	j.run.SetOwner(j.owner.id)
	j.killUntracked()
	if j.session.HasNoLog() {
		j.run.StopMovable()
	}
}

// killUntracked ends the workers that may wait for an answer that was lost with the link to the owner. The
// session asks again only what it has seen asked.
func (j *jobHere) killUntracked() {
	for _, p := range j.c.sortedProcs() {
		if p.job == j && p.untracked {
			j.run.KillWorker(p.id, raygo.Fail(raygo.CodePeerDied, "the link to its job's owner has ended"))
		}
	}
}

// warnAbsenceAfter leaves time to find out that a peer is gone for good, which has a warning of its own.
const warnAbsenceAfter = 2 * time.Second

func (j detachedOwner) Absent(peer, reason string) {
	own := j.own
	own.Absent(peer, reason)
	waits := func() bool { return j.own == own && own.IsAbsent(peer) }
	j.c.step.AfterIf(warnAbsenceAfter, waits, func() {
		if len(own.State.GivenTo(peer)) > 0 {
			j.c.step.Warn(j.id, "peer %s is unreachable (%s): calls of its actors wait up to %s for it, "+
				"and what they print meanwhile is only in raygo logs %s", peer, reason, msg.MaxAbsence, j.id)
		}
	})
}
