package place

import (
	"cmp"
	"fmt"
	"math"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// A machine with a stale mount fails every task, and a busy service fails some tasks everywhere. To tell the
// two apart, a run of failures at a peer is compared with the rate at which the function usually fails:
//
//   - The peer is suspect if its own earlier rate cannot explain the run. It may then get few retries (retry.go).
//   - It is sick if one of those tasks has succeeded elsewhere, and the rate there cannot explain the run either.
//     It then gets no tasks for a while (refusal.go).
//
// One success ends both.
const (
	// shortestRun is the fewest failures in a row that say something about a peer.
	shortestRun = 3
	// hopelessRun failures in a row that have taken hopelessAfter in all show that a peer is not worth a wait.
	hopelessRun   = 32
	hopelessAfter = 5 * time.Second
	// byChance is the probability below which a run of failures is not put down to chance.
	byChance = 1e-4
	// recordLength is about how many attempts a peer's rate of failures covers.
	recordLength = 64
)

// record is what has come of a function's attempts at one peer, since the function first failed anywhere.
type record struct {
	// failures and successes count the attempts up to the last success.
	failures, successes float64

	// run is what has happened since.
	run failureRun

	// succeededAt and failedAt are the times of the last such attempts. returnedAt is when a task last came back for
	// its last attempt, after a long wait for other peers.
	succeededAt, failedAt, returnedAt time.Time
}

// failureRun is the failures in a row at a peer. The zero value is a peer whose last attempt has succeeded.
type failureRun struct {
	length int
	// took is how long those attempts have run in all.
	took time.Duration

	// probedAt is when a task last came back to the suspect peer, and probePause how long the next must wait.
	probedAt   time.Time
	probePause time.Duration

	// witness is the record of a peer at which one of the failed tasks has succeeded, or nil.
	witness *record
	isSick  bool
}

// recordAt returns the function's record at a peer, and makes it if need be.
func (f *function) recordAt(p *peer) *record {
	if f.records[p] == nil {
		f.records[p] = &record{}
	}
	return f.records[p]
}

// recordOf returns the function's record at a peer, or an empty one, for reading.
func (f *function) recordOf(p *peer) *record { return cmp.Or(f.records[p], &record{}) }

// failuresAt is the length of the function's run of failures at a peer.
func (f *function) failuresAt(p *peer) int { return f.recordOf(p).run.length }

// exceeds reports whether the run is too long for a function that fails at this rate.
func (run *failureRun) exceeds(rate float64) bool {
	return run.length >= shortestRun && math.Pow(rate, float64(run.length)) < byChance
}

// mean is how long one of the attempts has run.
func (run *failureRun) mean() time.Duration { return run.took / time.Duration(max(run.length, 1)) }

// isHopeless reports whether the run is more than a few bad inputs. Those that fail at once cost no time to wait for.
func (run *failureRun) isHopeless() bool {
	return run.length >= hopelessRun && run.took >= hopelessAfter
}

// isSuspect assumes little failure at a peer without a history, so that the shortest run is enough there.
func (r *record) isSuspect() bool {
	const assumedFailures, assumedAttempts = 0.1, 2.5
	return r.run.exceeds((r.failures + assumedFailures) / (r.failures + r.successes + assumedAttempts))
}

// isBetterThan reports whether a peer gives more hope than another. It must have the shorter run, so that some peer
// defers to no other. If a function keeps failing alike everywhere, the runs differ as the peers' CPUs do, and only a
// far shorter one counts.
func (r *record) isBetterThan(other *record) bool {
	const shorter, farShorter = 2, 16
	failsAlike := r.run.mean() <= shorter*other.run.mean()
	if r.run.isHopeless() && failsAlike {
		return farShorter*r.run.length < other.run.length
	}
	return shorter*r.run.length < other.run.length
}

// rate is the share of attempts that fail. It is near one half while there are few, as in Laplace's rule.
func (r *record) rate() float64 {
	failures := r.failures + float64(r.run.length)
	return (failures + 1) / (failures + r.successes + 2)
}

// mayBePeersFault reports whether an attempt has failed in a way that may not happen at another peer.
// Failures of the set-up are refusals, and are not counted twice.
func mayBePeersFault(r *msg.TaskResult) bool {
	if r.Status == raygo.StatusDied && r.Failure != nil {
		return r.Failure.Code == raygo.CodeWorkerCrashed || r.Failure.Code == raygo.CodeTaskTimeout
	}
	return r.Status == raygo.StatusRetry && r.Failure == nil
}

// noteFailure counts a failed attempt against a peer, which is nil if it has gone since.
func (cl *Class) noteFailure(t *ready.Ticket, p *peer, ran time.Duration) {
	isRemembered := cl.rememberFailure(t, p)
	if !isRemembered {
		return
	}
	if t.Failures.Count > 0 {
		t.Failures.Waited += max(cl.age(t)-ran, 0)
	}
	t.Failures.Count++
	run := &cl.timing.recordAt(p).run
	run.length++
	run.took += ran
	cl.timing.records[p].failedAt = cl.pl.step.Now
	if !run.isSick && run.witness != nil && run.exceeds(run.witness.rate()) {
		run.isSick = true
		cl.pl.step.Warn(cl.job, "%s fails at peer %s and succeeds at others, so that peer is paused for it",
			cl.function, p.id)
	}
	if run.isSick {
		cl.pauseSick(t, p)
	}
}

// noteSuccess ends a peer's run of failures, and makes it a witness against those at which the task has failed.
func (cl *Class) noteSuccess(t *ready.Ticket, p *peer) {
	f := cl.timing
	if len(f.records) == 0 || p == nil {
		return
	}
	r := f.recordAt(p)
	if r.run.isSick { // A task that began before the pause has succeeded.
		delete(cl.refusals, p)
		cl.chooseAvoided()
	}
	r.failures += float64(r.run.length)
	r.successes++
	r.run, r.succeededAt = failureRun{}, cl.pl.step.Now
	if r.failures+r.successes > 2*recordLength {
		r.failures, r.successes = r.failures/2, r.successes/2
	}
	if t.Failures == nil {
		return
	}
	for _, id := range t.Failures.Peers {
		if other := f.records[cl.pl.peerOrSelf(id)]; other != nil && other.run.length > 0 {
			other.run.witness = r
		}
	}
}

// pauseSick treats a peer as if it had refused the class, and tells it so, for raygo status.
func (cl *Class) pauseSick(t *ready.Ticket, p *peer) {
	reason := fmt.Sprintf("%d attempts in a row have failed there, and such tasks succeed at other peers",
		cl.timing.failuresAt(p))
	cl.Refuse(t, Refusal{Peer: p.id, Reason: reason})
	if p == &cl.pl.self {
		cl.home.Blame(reason)
	} else {
		cl.pl.send(p, &msg.Free{Class: cl.id, Blame: reason})
	}
}
