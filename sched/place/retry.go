package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// A retry prefers a peer at which it has not failed. If none of those offers room, it returns to one at which it
// has. Only repeated failures keep it away, because a broken machine fails at once and so always has room:
//
//   - A suspect peer (health.go) gets one retry at a time, as a probe. The pause doubles when a probe fails.
//   - A task's last attempt is never a probe. It waits for a better peer.
const (
	// probeFirst is the first pause between probes.
	probeFirst = time.Second

	// lastTryLeast is how long a last attempt waits if no other peer runs the function, so that none may ever have
	// room. Otherwise it waits until lastTryMost after the last success: the running tasks may be waiting for it.
	lastTryLeast = 30 * time.Second
	lastTryMost  = 10 * time.Minute

	// maxFailedAt bounds the peers that a task remembers, and searchRetries the tasks that a turn looks at.
	maxFailedAt   = 16
	searchRetries = 16
)

// probes paces the retries at a suspect peer.
type probes struct {
	// last is the latest probe, until it has failed. None starts before next.
	last *ready.Ticket
	next time.Time

	// failures counts the probes that have failed.
	failures int
}

func (p *probes) pause() time.Duration { return backoff.After(p.failures, probeFirst, lastTryMost) }

// failed takes a failed attempt at the peer, which need not have been a probe.
func (p *probes) failed(t *ready.Ticket, now time.Time) {
	if t == p.last {
		p.last, p.next = nil, now.Add(p.pause())
		p.failures++
	}
}

// noteRetry is called when a peer gets a task that has failed before.
func (cl *Class) noteRetry(t *ready.Ticket, p *peer) {
	if r := cl.timing.records[p]; r != nil && r.isSuspect() && cl.hasBetterPeer(p) {
		probes := &r.run.probes
		probes.last, probes.next = t, cl.pl.step.Now.Add(probes.pause())
	}
}

// rememberFailure notes on a task where an attempt has failed, or was killed for memory. The task then goes before
// those that have not begun. It reports false for a task that is placed as if it were new.
func (cl *Class) rememberFailure(t *ready.Ticket, p *peer) bool {
	if p == nil || cl.opts.Actor != nil || msg.IsScript(&cl.opts) {
		return false
	}
	if t.Failures == nil {
		t.Failures = &ready.Failures{}
	}
	switch {
	case hasFailedAt(t, p):
	case len(t.Failures.Peers) == maxFailedAt:
		cl.pl.step.Reached[msg.BoundRetryPeers]++
	default:
		t.Failures.Peers = append(t.Failures.Peers, p.id)
	}
	return true
}

// enqueueRetry queues a task that has failed, and gives the other peers the time to bid for it.
func (cl *Class) enqueueRetry(t *ready.Ticket) {
	pl := cl.pl
	cl.retries.Push(t, false)
	if cl.hasUntriedPeer(t) {
		wait := min(max(2*pl.answerTime, 2*pl.slowestRTT, answerLeast), answerMost)
		t.Failures.ReturnsAt = pl.step.Now.Add(wait)
		pl.wake(wait)
	}
}

func hasFailedAt(t *ready.Ticket, p *peer) bool {
	return t.Failures != nil && slices.Contains(t.Failures.Peers, p.id)
}

// isLastTry reports whether a task that has failed may have no retry left after the next.
func (cl *Class) isLastTry(t *ready.Ticket) bool {
	return cl.opts.MaxRetries >= 0 && t.Failures.Count >= cl.opts.MaxRetries
}

// hasPeer reports whether some such peer could run the class, and has not refused it.
func (cl *Class) hasPeer(such func(*peer) bool) bool {
	serves := func(p *peer) bool { return such(p) && cl.refusals[p] == nil }
	return cl.atHome() && serves(&cl.pl.self) || slices.ContainsFunc(cl.feasible(), serves)
}

func (cl *Class) hasUntriedPeer(t *ready.Ticket) bool {
	return cl.hasPeer(func(p *peer) bool { return !hasFailedAt(t, p) })
}

// hasBetterPeer reports whether some peer has a much shorter run of failures than p, or may return with none.
func (cl *Class) hasBetterPeer(p *peer) bool {
	failures := cl.timing.failuresAt(p)
	return cl.hasPeer(func(q *peer) bool { return 2*cl.timing.failuresAt(q) < failures }) ||
		slices.ContainsFunc(cl.silent, cl.pl.awaits)
}

// awaitsUntriedPeer reports whether a peer at which a task has not failed is unreachable, and not yet declared dead.
func (cl *Class) awaitsUntriedPeer(t *ready.Ticket) bool {
	isAwaited := func(id string) bool { return cl.pl.awaits(id) && !slices.Contains(t.Failures.Peers, id) }
	return slices.ContainsFunc(cl.silent, isAwaited)
}

// runsElsewhere reports whether other peers than p run calls of the function.
func (cl *Class) runsElsewhere(p *peer) bool {
	if to := cl.targets[p]; to != nil {
		return cl.timing.running > to.inflight
	}
	return cl.away > 0
}

// failuresBar reports whether failures at a peer keep a task away from it, even if the peer is idle.
func (cl *Class) failuresBar(t *ready.Ticket, p *peer) bool {
	r, now := cl.timing.records[p], cl.pl.step.Now
	switch {
	case t.Failures == nil || r == nil || r.run.length == 0:
		return false
	case !cl.isLastTry(t):
		return now.Before(r.run.probes.next) && cl.hasBetterPeer(p)
	case cl.awaitsUntriedPeer(t): // A short outage must not fail the task. The grace period bounds this wait.
		return true
	case r.run.length < shortestRun || !cl.hasBetterPeer(p):
		return false
	}
	waited, sinceSuccess := cl.age(t), now.Sub(cl.timing.succeededAt)
	if cl.runsElsewhere(p) || sinceSuccess < lastTryLeast {
		return min(waited, sinceSuccess) < max(lastTryMost, 2*cl.mean)
	}
	return waited < lastTryLeast
}

// mayRetryAt reports whether a retry should go to a peer now. A last attempt returns only to a peer that has
// stood idle: see idle.go.
func (cl *Class) mayRetryAt(t *ready.Ticket, p *peer) bool {
	hasHeardOthers := !cl.isLastTry(t) && !cl.pl.step.Now.Before(t.Failures.ReturnsAt)
	return (!hasFailedAt(t, p) || hasHeardOthers || !cl.hasUntriedPeer(t)) && !cl.failuresBar(t, p)
}

// retryFor is the first waiting retry that may go to a peer, or nil.
func (cl *Class) retryFor(p *peer) *ready.Ticket {
	t := cl.retries.Head()
	for i := 0; t != nil && i < searchRetries; i++ {
		if cl.mayRetryAt(t, p) {
			return t
		}
		t = t.Behind()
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
