package place

import (
	"fmt"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// A machine with a stale mount fails every task at once, and so always has room. Therefore a retry waits for
// a peer at which it has not failed. It returns to one at which it has only after a wait:
const (
	// retryWaitHealthy, if the function has succeeded there since, or right before;
	retryWaitHealthy = time.Second
	// retryWaitBlocked, if no other peer runs a task of the function, so that none may ever have room;
	retryWaitBlocked = 30 * time.Second
	// and retryWaitMost after the last success, because the running tasks may be waiting for this one.
	retryWaitMost = 10 * time.Minute

	// sickAfter is how many failures in a row make a peer sick, once one of those tasks has succeeded elsewhere.
	sickAfter = 3
	// maxFailedAt bounds the peers that a task remembers, and searchRetries the tasks that a turn looks at.
	maxFailedAt   = 16
	searchRetries = 16
)

// failures counts the attempts of a function that have failed at a peer since its last success there.
type failures struct {
	count int
	sick  bool
}

// mayBePeersFault reports whether an attempt has failed in a way that may not happen at another peer.
// Failures of the set-up are refusals, and are not counted twice.
func mayBePeersFault(r *msg.TaskResult) bool {
	if r.Status == raygo.StatusDied && r.Failure != nil {
		return r.Failure.Code == raygo.CodeWorkerCrashed || r.Failure.Code == raygo.CodeTaskTimeout
	}
	return r.Status == raygo.StatusRetry && r.Failure == nil
}

// noteFailure remembers where an attempt has failed.
func (cl *Class) noteFailure(t *ready.Ticket, p *peer) {
	if p == nil || cl.opts.Actor != nil || msg.IsScript(&cl.opts) {
		return
	}
	if t.FailedAt == nil {
		t.FailedAt = new([]string)
	}
	switch {
	case hasFailedAt(t, p):
	case len(*t.FailedAt) == maxFailedAt:
		cl.pl.step.Reached[msg.BoundRetryPeers]++
	default:
		*t.FailedAt = append(*t.FailedAt, p.id)
	}
	f := cl.timing.failures[p]
	f.count++
	cl.timing.failures[p] = f
	if f.sick {
		cl.pauseSick(t, p)
	}
}

// noteSuccess clears a peer's failures, and blames those at which the same task has failed.
func (cl *Class) noteSuccess(t *ready.Ticket, at *peer) {
	if len(cl.timing.failures) == 0 {
		return
	}
	cl.timing.succeededAt = cl.pl.step.Now
	delete(cl.timing.failures, at)
	if t.FailedAt == nil {
		return
	}
	for _, id := range *t.FailedAt {
		p := cl.pl.peerOrSelf(id)
		if f := cl.timing.failures[p]; f.count >= sickAfter && !f.sick {
			cl.timing.failures[p] = failures{f.count, true}
			cl.pl.step.Warn(cl.job, "%s fails at peer %s and succeeds at others, so that peer is paused for it",
				cl.function, id)
			cl.pauseSick(t, p)
		}
	}
}

// pauseSick treats a peer as if it had refused the class, and tells it so, for raygo status.
func (cl *Class) pauseSick(t *ready.Ticket, p *peer) {
	reason := fmt.Sprintf("%d attempts in a row have failed there, and such tasks succeed at other peers",
		cl.timing.failures[p].count)
	cl.Refuse(t, Refusal{Peer: p.id, Reason: reason})
	if p == &cl.pl.self {
		cl.home.Blame(reason)
	} else {
		cl.pl.send(p, &msg.Free{Class: cl.id, Blame: reason})
	}
}

func hasFailedAt(t *ready.Ticket, p *peer) bool {
	return t.FailedAt != nil && slices.Contains(*t.FailedAt, p.id)
}

// hasUntriedPeer reports whether some peer could run a task and has neither failed nor refused it.
func (cl *Class) hasUntriedPeer(t *ready.Ticket) bool {
	untried := func(p *peer) bool { return !hasFailedAt(t, p) && cl.refusals[p] == nil }
	return cl.atHome() && untried(&cl.pl.self) || slices.ContainsFunc(cl.feasible(), untried)
}

// awaitsUntriedPeer reports whether such a peer is unreachable, and not yet declared dead.
func (cl *Class) awaitsUntriedPeer(t *ready.Ticket) bool {
	isAwaited := func(id string) bool { return cl.pl.awaits(id) && !slices.Contains(*t.FailedAt, id) }
	return slices.ContainsFunc(cl.silent, isAwaited)
}

// mayRetryAt reports whether a retry may go to a peer now.
func (cl *Class) mayRetryAt(t *ready.Ticket, p *peer) bool {
	if !hasFailedAt(t, p) {
		return true
	}
	awaitsPeer := cl.awaitsUntriedPeer(t)
	if !awaitsPeer && !cl.hasUntriedPeer(t) {
		return true
	}
	waited := time.Duration(cl.pl.step.Now.UnixNano() - t.Since)
	_, hasSucceeded := cl.timing.logRuns[p]
	switch failed := cl.timing.failures[p].count; {
	case failed == 0, failed == 1 && hasSucceeded:
		return waited >= retryWaitHealthy
	case awaitsPeer: // A short outage must not use up the retries. The grace period bounds this wait.
		return false
	case cl.timing.running > 0 || cl.pl.step.Now.Sub(cl.timing.succeededAt) < retryWaitBlocked:
		return min(waited, cl.pl.step.Now.Sub(cl.timing.succeededAt)) >= max(retryWaitMost, 2*cl.mean)
	}
	return waited >= retryWaitBlocked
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
