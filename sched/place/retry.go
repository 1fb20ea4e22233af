package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// A retry prefers a peer at which it has not failed. If none of those offers room, it returns to one at which it has.
//
// A broken machine fails at once, so it always has room, and would use up the retries of a whole batch. Two rules
// prevent that, but only while the job is making progress at a peer with far fewer failures in a row:
//
//   - A last attempt does not go to a peer that has a run of failures.
//   - Earlier retries return to a suspect peer (health.go) one at a time, as probes.
const (
	// The pause between probes doubles from probeFirst to probeMost, which is within the bound of law 4.
	probeFirst, probeMost = time.Second, 3 * time.Second
	// hostedWait is how long a retry waits for a peer at which its job has any process. A last attempt may add as much.
	hostedWait = 2 * time.Second
	// unansweredMost is how long a last attempt waits for a peer's answer. It is twice the longest time after which a
	// silent one counts as unreachable.
	unansweredMost = 30 * time.Second

	// These bound a task's wait over all its attempts, because the running tasks may be waiting for it. The first
	// applies if another peer runs its function, and the second if another peer runs other tasks of its job.
	// At a suspect peer, both grow by a third for each retry that a function has beyond usualRetries.
	functionWaitMost = time.Hour
	jobWaitMost      = 30 * time.Second
	usualRetries     = 6

	// recently is for how long a success, or a wait in vain, predicts the next.
	recently = 30 * time.Second

	// maxFailedAt bounds the peers that a task remembers, and searchRetries the tasks that a turn looks at.
	maxFailedAt   = 16
	searchRetries = 16
)

// noteRetry is called when a peer gets a task that has failed before.
func (cl *Class) noteRetry(t *ready.Ticket, p *peer) {
	r, now := cl.timing.records[p], cl.pl.step.Now
	if r == nil || !hasFailedAt(t, p) {
		return
	}
	if r.isSuspect() {
		r.run.probePause = backoff.Next(r.run.probePause, probeFirst, probeMost)
		r.run.probedAt = now
		cl.pl.wake(r.run.probePause)
	}
	if !cl.isLastTry(t) || !cl.hasUntriedPeer(t) {
		return
	}
	// A last attempt that returns after its wait has waited in vain. The next ones skip that wait, or a program that
	// makes a few calls at a time would pay it for each.
	if cl.age(t) >= idleMost {
		cl.plan.returnedAt = now
	}
	if cl.retryWait(t) >= jobWaitMost {
		r.returnedAt = now
	}
}

// retryWait is for how long a task has been ready since its first failure, without running.
func (cl *Class) retryWait(t *ready.Ticket) time.Duration { return t.Failures.Waited + cl.age(t) }

func (cl *Class) isRecent(t time.Time) bool { return cl.pl.step.Now.Sub(t) < recently }

// rememberFailure notes on a task where an attempt has failed, or was killed for memory. The task then goes before
// those that have not begun. It reports false for a task that is placed as if it were new.
func (cl *Class) rememberFailure(t *ready.Ticket, p *peer) bool {
	if p == nil || cl.opts.Actor != nil || msg.IsScript(&cl.opts) {
		return false
	}
	if t.Failures == nil {
		t.Failures = &ready.Failures{FirstAt: cl.pl.step.Now}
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
	bidTime := min(max(2*pl.answerTime, 2*pl.slowestRTT, answerLeast), answerMost)
	var wait time.Duration
	if cl.hasUntriedPeer(t) {
		wait = bidTime
		pl.wake(wait)
		if cl.isLastTry(t) {
			cl.askUntriedPeers(t)
		}
	}
	t.Failures.ReturnsAt = pl.step.Now.Add(wait)
	if len(t.Failures.Peers) > 1 {
		wait += bidTime
		pl.wake(wait)
	}
	t.Failures.ReturnsAnywhereAt = pl.step.Now.Add(wait)
}

// askUntriedPeers has the peers at which a task has not failed answer, even if they have no room. Its failures may come
// from an outage, which takes seconds to notice.
func (cl *Class) askUntriedPeers(t *ready.Ticket) {
	peers := cl.feasible()
	for _, p := range peers[:min(len(peers), askAtMost)] {
		to := cl.targetAt(p)
		if hasFailedAt(t, p) || to.owesAnswer() || to.bidAt.After(t.Failures.FirstAt) {
			continue
		}
		to.askedAt = cl.pl.step.Now
		to.call(&msg.Call{Want: min(cl.Len(), msg.MaxWant), Overdue: to.claimed && to.callStands()})
	}
}

// owesAnswer reports whether the peer has not answered askUntriedPeers, and may still do so.
func (to *target) owesAnswer() bool { return to.class.pl.step.Now.Sub(to.askedAt) < unansweredMost }

func hasFailedAt(t *ready.Ticket, p *peer) bool {
	return t.Failures != nil && slices.Contains(t.Failures.Peers, p.id)
}

// isLastTry reports whether a task that has failed may have no retry left after the next.
func (cl *Class) isLastTry(t *ready.Ticket) bool {
	return cl.opts.MaxRetries >= 0 && t.Failures.Count >= cl.opts.MaxRetries
}

// hasRetriesToSpare reports whether a task has used only a few of many retries. Its author expects failures in a row.
func (cl *Class) hasRetriesToSpare(t *ready.Ticket) bool {
	const spareShare, spareMost = 4, 16
	return t.Failures.Count < min(cl.opts.MaxRetries/spareShare, spareMost)
}

// hasPeer reports whether some such peer could run the class, and has not refused it.
func (cl *Class) hasPeer(such func(*peer) bool) bool {
	serves := func(p *peer) bool { return such(p) && cl.refusals[p] == nil }
	return cl.atHome() && serves(&cl.pl.self) || slices.ContainsFunc(cl.feasible(), serves)
}

func (cl *Class) hasUntriedPeer(t *ready.Ticket) bool {
	return cl.hasPeer(func(p *peer) bool { return !hasFailedAt(t, p) })
}

// awaitsUntriedPeer reports whether a peer at which a task has not failed is unreachable, and not yet declared dead.
// One that has not answered askUntriedPeers counts too. So does one that has just returned and has not bid yet,
// since it must rejoin the job first.
func (cl *Class) awaitsUntriedPeer(t *ready.Ticket) bool {
	isAwaited := func(id string) bool { return cl.pl.awaits(id) && !slices.Contains(t.Failures.Peers, id) }
	isRejoining := func(p *peer) bool {
		to := cl.targets[p]
		hasBid := to != nil && to.bidAt.After(p.backAt)
		return cl.isRecent(p.backAt) && !hasBid && !hasFailedAt(t, p)
	}
	mayBeSilent := func(p *peer) bool {
		to := cl.targets[p]
		return to != nil && to.owesAnswer() && !to.bidAt.After(t.Failures.FirstAt) && !hasFailedAt(t, p)
	}
	return slices.ContainsFunc(cl.silent, isAwaited) || cl.hasPeer(isRejoining) || cl.hasPeer(mayBeSilent)
}

// looksBroken reports whether the failures at a peer are a reason for a retry to wait for another.
func (cl *Class) looksBroken(t *ready.Ticket, p *peer) bool {
	r := cl.timing.recordOf(p)
	if cl.isLastTry(t) {
		return r.run.length >= shortestRun
	}
	// Each task may try each peer once, since its input may work only there.
	isPaced := hasFailedAt(t, p) && r.isSuspect() && !cl.hasRetriesToSpare(t)
	return isPaced && cl.pl.step.Now.Sub(r.run.probedAt) < r.run.probePause
}

// awaitsBetterPeer reports whether p looks broken, and a retry can expect a slot at a better peer. A peer that
// actors or other jobs fill may never have one. While calls succeed elsewhere, the retries are first in line there.
func (cl *Class) awaitsBetterPeer(t *ready.Ticket, p *peer) bool {
	if !cl.looksBroken(t, p) {
		return false
	}
	failing, now := cl.timing.records[p], cl.pl.step.Now
	waited := cl.retryWait(t)
	return cl.hasPeer(func(q *peer) bool {
		r := cl.timing.recordOf(q)
		switch {
		case !r.isBetterThan(failing):
			return false
		case cl.isRecent(r.succeededAt), cl.mayRunJob(q, waited):
			return true
		case cl.isCalledAt(q):
			return cl.mayWait(failing, min(waited, now.Sub(r.succeededAt)), max(functionWaitMost, 2*cl.mean))
		}
		return cl.runsJob(q) && cl.mayWait(failing, waited, jobWaitMost) && !cl.isRecent(failing.returnedAt)
	})
}

// runsJob reports whether a peer runs tasks of the class's job.
func (cl *Class) runsJob(p *peer) bool {
	return cl.plan.running[p.id] > 0 || cl.pl.HasPrivateTasks != nil && cl.pl.HasPrivateTasks(cl.job, p.id)
}

// mayRunJob reports whether a peer has a process of the job, and a task's wait for it has only begun. That process may
// have called private tasks, of which the owner learns a second later.
func (cl *Class) mayRunJob(p *peer, waited time.Duration) bool {
	return cl.plan.hosted[p.id] > 0 && waited < hostedWait
}

// isCalledAt reports whether a peer runs the function, or may be between a failed call and the next.
func (cl *Class) isCalledAt(p *peer) bool {
	r := cl.timing.records[p]
	return cl.timing.running[p.id] > 0 || r != nil && cl.pl.step.Now.Sub(r.failedAt) < answerMost
}

// expectsUntriedPeer reports whether a peer at which a task has not failed may soon have room for it.
func (cl *Class) expectsUntriedPeer(t *ready.Ticket) bool {
	return !cl.isRecent(cl.plan.returnedAt) || cl.hasPeer(func(p *peer) bool {
		mayHaveRoom := cl.isCalledAt(p) || cl.mayRunJob(p, cl.age(t))
		return mayHaveRoom && !hasFailedAt(t, p) && !cl.timing.recordOf(p).run.isHopeless()
	})
}

// mayWait reports whether a wait is within a bound. That grows with the class's retries if the failing peer is suspect.
func (cl *Class) mayWait(failing *record, waited, most time.Duration) bool {
	const parts = 3
	if !failing.isSuspect() {
		return waited < most
	}
	further := max(cl.opts.MaxRetries-usualRetries, 0)
	return cl.opts.MaxRetries < 0 || waited/time.Duration(parts+further) < most/parts
}

// failuresBar reports whether failures at a peer keep a task away from it, even if the peer is idle.
func (cl *Class) failuresBar(t *ready.Ticket, p *peer) bool {
	if t.Failures == nil || cl.timing.failuresAt(p) == 0 {
		return false
	}
	// A short outage must not fail the task. The grace period bounds that wait.
	return cl.isLastTry(t) && cl.awaitsUntriedPeer(t) || cl.awaitsBetterPeer(t, p)
}

// staysWithInputs reports whether moving a retry's inputs to p would take long, while nothing but its own failure
// speaks against a peer that has fetched them.
func (cl *Class) staysWithInputs(t *ready.Ticket, p *peer) bool {
	if !t.Reads || cl.isLastTry(t) || hasFailedAt(t, p) || cl.pl.transferTime(cl.inputs(t), p) <= idleMost {
		return false
	}
	return cl.hasPeer(func(q *peer) bool {
		r := cl.timing.records[q]
		return hasFailedAt(t, q) && t.Failures.Count > 0 && r != nil && !r.isSuspect()
	})
}

// mayReturnTo reports whether the better choices have had their time, so that a task may return to a peer at which it
// has failed. The untried peers come first, and then the tried ones with far fewer failures in a row.
func (cl *Class) mayReturnTo(t *ready.Ticket, p *peer) bool {
	now := cl.pl.step.Now
	awaitsUntried := now.Before(t.Failures.ReturnsAt) || cl.isLastTry(t) && cl.expectsUntriedPeer(t)
	if awaitsUntried && cl.hasUntriedPeer(t) {
		return false
	}
	here := cl.timing.recordOf(p)
	isBetter := func(q *peer) bool { return hasFailedAt(t, q) && cl.timing.recordOf(q).isBetterThan(here) }
	return !now.Before(t.Failures.ReturnsAnywhereAt) || !cl.hasPeer(isBetter)
}

// mayRetryAt reports whether a retry should go to a peer now. If not, it may still go once the peer has stood idle.
func (cl *Class) mayRetryAt(t *ready.Ticket, p *peer) bool {
	isChoice := !hasFailedAt(t, p) || cl.mayReturnTo(t, p)
	return isChoice && !cl.staysWithInputs(t, p) && !cl.failuresBar(t, p)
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
