package place

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// This file decides where and when a failed task is retried.
//
// A broken machine fails tasks at once, so it always has a free slot, and would use up the retries of a whole batch.
// Call a peer less tried than p if the task has failed there fewer times than at p. A retry may go to p unless one
// of these rules applies, which mayRetryAt checks in this order:
//
//  1. Backoff. The task has failed at p, and a less tried peer has not yet had time to bid. That time doubles with
//     each failure at p, so that a task with many retries neither spins at a broken peer nor uses them up there.
//  2. Locality. The task has not failed at p, but its inputs would take long to move there, and a peer at which it
//     has failed is not sick. A last attempt is exempt.
//  3. A last attempt waits up to lastAttemptWait for a less tried peer, even if that peer is busy. It does not
//     wait for a peer that rule 4 excludes, or the two rules together would leave it no peer.
//  4. A last attempt does not go to p while a healthier peer runs the same function (health.go).
//
// Rule 2 is a heuristic, which idle.go overrides. The others hold even if p stays idle.
const (
	// lastAttemptWait is the wait of rule 3, and caps that of rule 1.
	lastAttemptWait = 30 * time.Second

	// maxFailedAt bounds len(Failures.At). Failures at further peers are not recorded by peer.
	maxFailedAt = 16
	// maxRetrySearch bounds the tasks of each queue that retryFor examines.
	maxRetrySearch = 16
)

// retryQueue holds the ready tasks of a class that have failed before. Last attempts may wait long, so they have
// their own queue, where they do not hide the earlier retries from a bounded search.
//
// Invariant: every task in it has Failures != nil.
// Invariant: a task is in last if isLastAttempt holds, and otherwise in earlier. So Failures.Count must not change
// while the task is queued.
type retryQueue struct{ last, earlier ready.Queue }

func (q *retryQueue) Len() int { return q.last.Len() + q.earlier.Len() }

// Head returns one of the most deeply nested tasks, or nil.
func (q *retryQueue) Head() *ready.Ticket {
	last, earlier := q.last.Head(), q.earlier.Head()
	if last != nil && earlier != nil && standsBefore(earlier, last) {
		return earlier
	}
	return cmp.Or(last, earlier)
}

// retryQueueOf returns the queue for a task that has failed.
func (cl *Class) retryQueueOf(t *ready.Ticket) *ready.Queue {
	if cl.isLastAttempt(t) {
		return &cl.retries.last
	}
	return &cl.retries.earlier
}

// isLastAttempt reports whether a task has failed before, and has no retry left after its next attempt.
func (cl *Class) isLastAttempt(t *ready.Ticket) bool {
	return t.Failures != nil && cl.opts.MaxRetries >= 0 && t.Failures.Count >= cl.opts.MaxRetries
}

func hasFailedAt(t *ready.Ticket, p *peer) bool { return t.Failures != nil && t.Failures.At[p.id] > 0 }

// rememberFailure records that an attempt has failed at p, or was killed there for memory. The task is then placed
// before tasks that have not started. It records nothing and reports false if p has gone, or if the task belongs to an
// actor or runs a submitted program. Such a task is placed as if it were new.
func (cl *Class) rememberFailure(t *ready.Ticket, p *peer) bool {
	if p == nil || cl.opts.Actor != nil || msg.IsScript(&cl.opts) {
		return false
	}
	if t.Failures == nil {
		t.Failures = &ready.Failures{At: map[string]int{}}
	}
	if hasFailedAt(t, p) || len(t.Failures.At) < maxFailedAt {
		t.Failures.At[p.id]++
	} else {
		cl.pl.step.Reached[msg.BoundRetryPeers]++
	}
	return true
}

// enqueueRetry queues a task that has failed, and sets a timer for the end of each of its backoffs.
func (cl *Class) enqueueRetry(t *ready.Ticket) {
	pl := cl.pl
	cl.retryQueueOf(t).Push(t, false)
	t.Failures.QueuedAt = pl.step.Now
	t.Failures.BidTime = min(max(2*pl.answerTime, 2*pl.slowestRTT, answerLeast), answerMost)
	if cl.Shared() {
		for _, failures := range slices.Compact(slices.Sorted(maps.Values(t.Failures.At))) {
			pl.wake(retryBackoff(t, failures))
		}
	}
}

// retryBackoff is how long rule 1 keeps a retry from a peer at which it has failed this many times.
func retryBackoff(t *ready.Ticket, failures int) time.Duration {
	const maxDoublings = 16 // keeps the shift from overflowing
	return min(t.Failures.BidTime<<min(failures-1, maxDoublings), lastAttemptWait)
}

// hasPeer reports whether any peer that satisfies match could run the class, and has not refused it.
func (cl *Class) hasPeer(match func(*peer) bool) bool {
	serves := func(p *peer) bool { return match(p) && cl.refusals[p] == nil }
	return cl.atHome() && serves(&cl.pl.self) || slices.ContainsFunc(cl.feasible(), serves)
}

// awaitsBidsOfLessTried reports whether rule 1 keeps a retry from p for now.
func (cl *Class) awaitsBidsOfLessTried(t *ready.Ticket, p *peer) bool {
	if !hasFailedAt(t, p) {
		return false
	}
	at := t.Failures.At
	return cl.pl.step.Now.Sub(t.Failures.QueuedAt) < retryBackoff(t, at[p.id]) &&
		cl.hasPeer(func(q *peer) bool { return at[q.id] < at[p.id] })
}

// staysWithInputs reports whether rule 2 keeps a retry from p.
func (cl *Class) staysWithInputs(t *ready.Ticket, p *peer) bool {
	if !t.Reads || t.Failures.Count == 0 || cl.isLastAttempt(t) || hasFailedAt(t, p) {
		return false
	}
	return cl.pl.transferTime(cl.inputs(t), p) > idleMost &&
		cl.hasPeer(func(q *peer) bool { return hasFailedAt(t, q) && cl.timing.records[q].health() != sick })
}

// awaitsLessTried reports whether rule 3 keeps a last attempt from p. A short outage must not fail the task, so the
// wait for an unreachable peer lasts until it is declared dead, and restarts when it returns.
func (cl *Class) awaitsLessTried(t *ready.Ticket, p *peer) bool {
	if !hasFailedAt(t, p) {
		return false
	}
	isLessTried := func(id string) bool { return t.Failures.At[id] < t.Failures.At[p.id] }
	mayReturn := func(id string) bool { return isLessTried(id) && cl.pl.awaits(id) }
	if slices.ContainsFunc(cl.unreachable, mayReturn) {
		return true
	}
	return cl.hasPeer(func(q *peer) bool {
		limit := lastAttemptWait
		if hasFailedAt(t, q) { // q may itself have been waiting for an untried peer, and needs time to bid after that.
			limit += idleMost
		}
		waited := min(cl.age(t), cl.pl.step.Now.Sub(q.backAt))
		return isLessTried(q.id) && waited < limit && !cl.runsAtHealthierPeer(t, q)
	})
}

// withholdsRetry reports whether rule 1, 3 or 4 keeps a task from p, even if p is idle.
func (cl *Class) withholdsRetry(t *ready.Ticket, p *peer) bool {
	return cl.awaitsBidsOfLessTried(t, p) ||
		cl.isLastAttempt(t) && (cl.awaitsLessTried(t, p) || cl.runsAtHealthierPeer(t, p))
}

// mayRetryAt reports whether all four rules let a retry go to p now.
func (cl *Class) mayRetryAt(t *ready.Ticket, p *peer) bool {
	return !cl.staysWithInputs(t, p) && !cl.withholdsRetry(t, p)
}

// retryFor returns the first queued retry that may go to p, or nil. Last attempts come first.
func (cl *Class) retryFor(p *peer) *ready.Ticket {
	for _, q := range [...]*ready.Queue{&cl.retries.last, &cl.retries.earlier} {
		t := q.Head()
		for i := 0; t != nil && i < maxRetrySearch; i++ {
			if cl.mayRetryAt(t, p) {
				return t
			}
			t = t.Behind()
		}
	}
	return nil
}

// placeRetry assigns one retry, and reports whether it did. Of the peers with a free slot, it chooses the one whose
// retry has the lowest estimated cost. If there is none, it calls for bids.
func (cl *Class) placeRetry(fits bool) bool {
	var task *ready.Ticket
	var chosen *target
	for _, to := range cl.freeTargets(fits) {
		t := cl.retryFor(to.peer)
		if t != nil && (chosen == nil || cl.estimate(t, to).Total < cl.estimate(task, chosen).Total) {
			task, chosen = t, to
		}
	}
	if chosen != nil {
		cl.decide(task, chosen, whyRetry)
		return cl.give(task, chosen)
	}
	cl.pl.withOffers = append(cl.pl.withOffers, cl)
	cl.callForRetries()
	return false
}

// callForRetries calls for bids from the peers that could take a queued retry. A large cluster is asked in batches of
// askAtMost peers. The batch advances every msg.StandFor, which is when the calls to the previous one expire.
func (cl *Class) callForRetries() {
	peers := cl.feasible()
	batch := int(cl.pl.step.Now.UnixNano() / int64(msg.StandFor) % int64(max(len(peers), 1)))
	for i := range min(len(peers), askAtMost) {
		p := peers[(batch*askAtMost+i)%len(peers)]
		if to := cl.targetAt(p); !to.callStands() && cl.retryFor(p) != nil {
			to.call(&msg.Call{Want: min(cl.Len(), msg.MaxWant), Quiet: true})
		}
	}
}
