package place

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// health is how a function fares at a peer. Less is better, and one success makes the peer healthy again.
type health int

const (
	healthy health = iota
	// failing: failingAfter different calls have failed there in a row. The cause may be their inputs.
	failing
	// sick: a call that failed there has also succeeded elsewhere. Each further failure pauses the peer for the
	// function, as long as a healthier peer runs that.
	sick
)

const (
	failingAfter    = 3
	runningCallWait = time.Hour

	// sickPauseFirst is the first pause of a sick peer. It is short because errors that are equally likely
	// everywhere make a peer look sick now and then. The pause doubles as that of a refusal does.
	sickPauseFirst = pauseFirst / 16
)

// record is what has come of a function's attempts at one peer since its last success there.
type record struct {
	// failed identifies the first failingAfter different calls that have failed.
	failed []*ready.Failures
	// succeedsElsewhere is true once a call that failed at the peer has succeeded at another.
	succeedsElsewhere bool
	// endedAt is when the latest attempt failed or succeeded.
	endedAt time.Time
}

func (r record) health() health {
	switch {
	case len(r.failed) < failingAfter:
		return healthy
	case r.succeedsElsewhere:
		return sick
	}
	return failing
}

// runsAtHealthierPeer reports whether a healthier peer than p runs a task's function. One that did so less than
// lastAttemptWait ago counts too, since it may be between two calls.
//
// A running call may be waiting for the task. So only those of the task's depth count, which excludes its ancestors,
// and only until none has ended there for runningCallWait.
func (cl *Class) runsAtHealthierPeer(t *ready.Ticket, p *peer) bool {
	f := cl.timing
	here := f.records[p].health()
	return here != healthy && cl.hasPeer(func(q *peer) bool {
		there := f.records[q]
		sinceEnd := cl.pl.step.Now.Sub(there.endedAt)
		runs := f.running[runningAt{q.id, t.Depth}] > 0 && min(sinceEnd, cl.age(t)) < runningCallWait
		return there.health() < here && (runs || sinceEnd < lastAttemptWait)
	})
}

// mayBePeersFault reports whether an attempt has failed in a way that may not happen at another peer.
// Failures of the set-up are refusals, and are not counted twice.
func mayBePeersFault(r *msg.TaskResult) bool {
	if r.Status == model.StatusDied && r.Failure != nil {
		return r.Failure.Code == model.CodeWorkerCrashed || r.Failure.Code == model.CodeTaskTimeout
	}
	return r.Status == model.StatusRetry && r.Failure == nil
}

// noteFailure counts a failed attempt against a peer, which is nil if it has gone since.
func (cl *Class) noteFailure(t *ready.Ticket, p *peer) {
	isRemembered := cl.rememberFailure(t, p)
	if !isRemembered {
		return
	}
	t.Failures.Count++
	r := cl.timing.records[p]
	if len(r.failed) < failingAfter && !slices.Contains(r.failed, t.Failures) {
		r.failed = append(r.failed, t.Failures)
	}
	r.endedAt = cl.pl.step.Now
	cl.timing.records[p] = r
	if r.health() == sick && cl.runsAtHealthierPeer(t, p) {
		cl.pauseSick(t, p)
	}
}

// noteSuccess clears a peer's record, and counts against the peers at which the task has failed.
func (cl *Class) noteSuccess(t *ready.Ticket, p *peer) {
	records := cl.timing.records
	if len(records) == 0 || p == nil {
		return
	}
	if records[p].health() == sick {
		delete(cl.refusals, p)
		cl.chooseAvoided()
	}
	records[p] = record{endedAt: cl.pl.step.Now}
	if t.Failures == nil {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(t.Failures.At)) {
		q := cl.pl.peerOrSelf(id)
		if r := records[q]; len(r.failed) > 0 {
			r.succeedsElsewhere = true
			records[q] = r
		}
	}
}

// pauseSick treats a peer as if it had refused the class. Once the pause has grown to that of a refusal, the job's
// user is warned, and the peer is told for raygo status.
func (cl *Class) pauseSick(t *ready.Ticket, p *peer) {
	const reason = "its calls keep failing there, and succeed at other peers"
	hadLongPause := cl.hasLongPause(p)
	cl.Refuse(t, Refusal{Peer: p.id, Reason: reason, firstPause: sickPauseFirst})
	if !cl.hasLongPause(p) {
		return
	}
	if !hadLongPause {
		cl.pl.step.Warn(cl.job, "%s fails at peer %s and succeeds at others, so that peer is paused for it",
			cl.function, p.id)
	}
	if p == &cl.pl.self {
		cl.home.Blame(reason)
	} else {
		cl.pl.send(p, &msg.Free{Class: cl.id, Blame: reason})
	}
}

func (cl *Class) hasLongPause(p *peer) bool {
	r := cl.refusals[p]
	return r != nil && r.pause >= pauseFirst
}
