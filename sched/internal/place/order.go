package place

import (
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

const (
	// criticalShare says when a chain is long enough to go first: if it takes this share of the time that
	// the whole cluster needs for the job's remaining work.
	criticalShare = 0.75

	// Every oldestEvery tasks, the oldest one goes before those that became ready at least oldestAge
	// later. So an endless stream of calls cannot keep a task waiting. See also stealStranded.
	oldestEvery = 16
	oldestAge   = time.Second
)

// pick chooses the task that a free slot should run: one of own, which may be nil, or one that can run
// anywhere, or the class's next independent call. It is nil if there is none.
func (cl *Class) pick(own *taskQueue) *ready.Ticket {
	po, call := cl.pool, cl.queue.Head()
	if po == nil || po.waiting == 0 {
		return call
	}
	if own == nil {
		own = &taskQueue{}
	}
	for range maxRefiled {
		n := cl.firstOf(own)
		switch {
		case n == nil:
			return call
		case n.pause():
		case call != nil && cl.callGoesFirst(call, n):
			return call
		default:
			return n.ticket
		}
	}
	cl.pl.wake(0) // The next step pauses more.
	return call
}

// firstOf is the pool's task that goes first, of own and those that can run anywhere; nil if there is none.
func (cl *Class) firstOf(own *taskQueue) *node {
	po := cl.pool
	n := best(own.first(), po.anywhere.first(), runsBefore)
	if n == nil {
		return nil
	}
	urgent := best(own.mostUrgent(), po.anywhere.mostUrgent(), isMoreUrgent)
	if cl.isUrgent(urgent) && (urgent.reads || cl.hasFewReaders(n)) {
		n = urgent
	}
	if oldest := best(own.oldest(), po.anywhere.oldest(), isOlder); po.isOverdue(oldest.ticket, n) {
		return oldest
	}
	// The head of the queue has not released the tasks that overstay. A latecomer to their barrier is at its end.
	if po.isStalled() {
		last := own.last()
		if last != nil && last.reads && time.Duration(last.ticket.Since-n.ticket.Since) >= oldestAge {
			return last
		}
	}
	return n
}

// hasFewReaders reports whether a source may go before first without piling up stored values.
func (cl *Class) hasFewReaders(first *node) bool {
	if first.reads && cl.storeIsCrowded(first) {
		return false
	}
	if first.site == nil {
		return float64(first.queue.readers) <= cl.clusterSlots()
	}
	return float64(first.queue.readers) <= first.site.slots
}

// isUrgent reports whether a program waits for a task, or whether the job would end later if the task
// waited for its turn.
func (cl *Class) isUrgent(n *node) bool { return n.awaited || cl.isCritical(n) }

// isCritical reports whether a task begins a chain that takes about as long as all of the job's work.
func (cl *Class) isCritical(n *node) bool {
	work := float64(cl.plan.work) + float64(cl.queue.Len())*float64(cl.expectedRun())
	return n.order != unsurveyed && float64(n.path) >= criticalShare*work/cl.clusterSlots()
}

// isOverdue reports whether it is the turn of an old task, and not that of next.
func (po *pool) isOverdue(old *ready.Ticket, next *node) bool {
	if old.Unawaited && next.awaited { // The slot may be one that the old task cannot have.
		return false
	}
	return time.Duration(next.ticket.Since-old.Since) >= oldestAge && po.isOldestsTurn()
}

// isOldestsTurn reports whether oldestEvery tasks have started since the last such turn, or would have if the running
// ones had ended in time. Tasks that overstay may be waiting for an old one, as at a barrier, and leave few slots.
func (po *pool) isOldestsTurn() bool {
	if po.starts == oldestEvery-1 {
		return true
	}
	if po.given == 0 {
		return false
	}
	meanRun := po.givenRun / time.Duration(po.given)
	return po.plan.pl.step.Now.Sub(po.oldestAt) >= oldestEvery*meanRun/time.Duration(po.given)
}

// isStalled reports whether the oldest's turn has come after less than a quarter of the expected starts.
func (po *pool) isStalled() bool { return po.starts < oldestEvery/4 && po.isOldestsTurn() }

// countStart notes that a task of the pool's classes is given to a peer.
func (po *pool) countStart() {
	if po.isOldestsTurn() {
		po.starts, po.oldestAt = 0, po.plan.pl.step.Now
	} else {
		po.starts++
	}
}

// callGoesFirst compares the class's next independent call with a task of the pool.
func (cl *Class) callGoesFirst(call *ready.Ticket, n *node) bool {
	_, submitted := cl.owner.Describe(call)
	switch {
	case call.Depth != n.ticket.Depth:
		return call.Depth > n.ticket.Depth
	case cl.opts.Generator && call.Unawaited != n.ticket.Unawaited:
		return n.ticket.Unawaited
	case cl.pool.isOverdue(call, n):
		return true
	case n.reads || n.awaited || cl.isUrgent(n) && n.path > cl.expectedRun():
		return false
	case n.class != cl: // Functions take turns, and this turn is the class's own.
		return true
	case submitted == n.submitted:
		return cl.owner.ID(call).Seq() < n.sequence
	}
	return submitted < n.submitted
}

// storeIsCrowded reports whether the store is crowded at the task's site, or at all peers that have room.
func (cl *Class) storeIsCrowded(n *node) bool {
	if n.site != nil {
		return n.site.peer.stored > msg.StoreCrowded
	}
	crowded := cl.atHome() && cl.pl.self.stored > msg.StoreCrowded
	for _, to := range cl.open {
		if to.peer.stored <= msg.StoreCrowded {
			return false
		}
		crowded = true
	}
	return crowded
}
