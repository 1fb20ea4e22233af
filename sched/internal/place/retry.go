package place

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// A broken machine fails tasks at once, so it always has room, and would use up the retries of a whole batch.
// Three rules prevent that. For a task, a peer is less tried than another if the task has failed there less often.
//
//  1. A retry prefers the least tried peers, unless its inputs would take long to move. It goes to another once
//     those have had time to bid. That time doubles with each failure at the other peer, so that a task with
//     many retries does not spin at a broken one.
//  2. A last attempt waits up to lastAttemptWait for a less tried peer, whatever fills that peer.
//  3. A peer gets no last attempts of a function while a healthier peer runs that function (health.go).
const (
	returnDelayMost = time.Second
	lastAttemptWait = 30 * time.Second

	// maxFailedAt bounds the peers that a task remembers. At further ones it counts no failures.
	maxFailedAt = 16
	// searchRetries bounds the tasks of a queue that one turn looks at.
	searchRetries = 16
)

// retryQueue holds the ready tasks that have failed before. Last attempts may wait long, so they have their own
// queue, where they do not hide the earlier retries from a bounded search.
type retryQueue struct{ last, earlier ready.Queue }

func (q *retryQueue) Len() int { return q.last.Len() + q.earlier.Len() }

// Head returns one of the deepest tasks, or nil.
func (q *retryQueue) Head() *ready.Ticket {
	last, earlier := q.last.Head(), q.earlier.Head()
	if last != nil && earlier != nil && standsBefore(earlier, last) {
		return earlier
	}
	return cmp.Or(last, earlier)
}

// retryQueueOf returns the queue for a task that has failed. Its count of failures must not change while it is queued.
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

// rememberFailure notes on a task where an attempt has failed, or was killed for memory. The task then goes before
// those that have not begun. It reports false for a task that is placed as if it were new.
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

// enqueueRetry queues a task that has failed, and gives the other peers time to bid for it.
func (cl *Class) enqueueRetry(t *ready.Ticket) {
	pl := cl.pl
	cl.retryQueueOf(t).Push(t, false)
	t.Failures.QueuedAt = pl.step.Now
	t.Failures.BidTime = min(max(2*pl.answerTime, 2*pl.slowestRTT, answerLeast), answerMost)
	if cl.Shared() {
		for _, failures := range slices.Compact(slices.Sorted(maps.Values(t.Failures.At))) {
			pl.wake(returnDelay(t, failures))
		}
	}
}

// returnDelay is how long a retry waits by rule 1 for a peer at which it has failed so many times.
func returnDelay(t *ready.Ticket, failures int) time.Duration {
	const doublingsMost = 16
	return min(t.Failures.BidTime<<min(failures-1, doublingsMost), returnDelayMost)
}

// hasPeer reports whether some such peer could run the class, and has not refused it.
func (cl *Class) hasPeer(such func(*peer) bool) bool {
	serves := func(p *peer) bool { return such(p) && cl.refusals[p] == nil }
	return cl.atHome() && serves(&cl.pl.self) || slices.ContainsFunc(cl.feasible(), serves)
}

// awaitsBidsOfLessTried reports whether rule 1 keeps a retry from p for now.
func (cl *Class) awaitsBidsOfLessTried(t *ready.Ticket, p *peer) bool {
	at := t.Failures.At
	return hasFailedAt(t, p) && cl.pl.step.Now.Sub(t.Failures.QueuedAt) < returnDelay(t, at[p.id]) &&
		cl.hasPeer(func(q *peer) bool { return at[q.id] < at[p.id] })
}

// staysWithInputs reports whether a retry would take long to bring its inputs to p, while a healthy peer has them.
func (cl *Class) staysWithInputs(t *ready.Ticket, p *peer) bool {
	if !t.Reads || t.Failures.Count == 0 || cl.isLastAttempt(t) || hasFailedAt(t, p) {
		return false
	}
	return cl.pl.transferTime(cl.inputs(t), p) > idleMost &&
		cl.hasPeer(func(q *peer) bool { return hasFailedAt(t, q) && cl.timing.records[q].health() == healthy })
}

// awaitsLessTried reports whether rule 2 keeps a last attempt from p. A short outage must not fail the task, so the
// wait for an unreachable peer lasts until that is declared dead, and begins anew when it returns.
func (cl *Class) awaitsLessTried(t *ready.Ticket, p *peer) bool {
	at := t.Failures.At
	mayReturn := func(id string) bool { return at[id] < at[p.id] && cl.pl.awaits(id) }
	return hasFailedAt(t, p) && (slices.ContainsFunc(cl.unreachable, mayReturn) || cl.hasPeer(func(q *peer) bool {
		wait := lastAttemptWait
		if hasFailedAt(t, q) { // q may itself have been waiting for an untried peer, and needs time to bid after that.
			wait += idleMost
		}
		return at[q.id] < at[p.id] && min(cl.age(t), cl.pl.step.Now.Sub(q.backAt)) < wait
	}))
}

// withholdsLastAttempt reports whether rule 2 or 3 keeps a task from a peer, even if that peer is idle.
func (cl *Class) withholdsLastAttempt(t *ready.Ticket, p *peer) bool {
	return cl.isLastAttempt(t) && (cl.awaitsLessTried(t, p) || cl.runsAtHealthierPeer(t, p))
}

// mayRetryAt reports whether the three rules let a retry go to a peer now.
func (cl *Class) mayRetryAt(t *ready.Ticket, p *peer) bool {
	return !cl.awaitsBidsOfLessTried(t, p) && !cl.staysWithInputs(t, p) && !cl.withholdsLastAttempt(t, p)
}

// retryFor is the first waiting retry that may go to a peer, or nil.
func (cl *Class) retryFor(p *peer) *ready.Ticket {
	for _, q := range [...]*ready.Queue{&cl.retries.last, &cl.retries.earlier} {
		t := q.Head()
		for i := 0; t != nil && i < searchRetries; i++ {
			if cl.mayRetryAt(t, p) {
				return t
			}
			t = t.Behind()
		}
	}
	return nil
}

// placeRetry gives a retry to a peer with room, or else calls the peers that could take one.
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
	peers := cl.feasible()
	// A large cluster is asked a part at a time, and the next part when those calls have run out.
	first := int(cl.pl.step.Now.UnixNano() / int64(msg.StandFor) % int64(max(len(peers), 1)))
	for i := range min(len(peers), askAtMost) {
		p := peers[(first*askAtMost+i)%len(peers)]
		if to := cl.targetAt(p); !to.callStands() && cl.retryFor(p) != nil {
			to.call(&msg.Call{Want: min(cl.Len(), msg.MaxWant), Quiet: true})
		}
	}
	return false
}
