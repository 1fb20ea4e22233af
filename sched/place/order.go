package place

import (
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/sched/internal/ready"
)

const (
	// criticalShare says when a chain is long enough to go first: if it takes this share of the time that
	// the whole cluster needs for the job's remaining work.
	criticalShare = 0.75

	// Every oldestEvery tasks, the oldest one goes before those that were submitted at least oldestAge
	// later. So an endless stream of calls cannot keep a task waiting.
	oldestEvery = 16
	oldestAge   = time.Second

	// readersPerSlot is how many readers may wait for each slot before the loads that feed them pause.
	readersPerSlot = 2
	// pauseDepth is how many steps after a load its readers are looked for.
	pauseDepth = 4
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
	n := best(own.first(), po.anywhere.first(), runsBefore)
	if n == nil {
		return call
	}
	urgent := best(own.mostUrgent(), po.anywhere.mostUrgent(), isMoreUrgent)
	if cl.isUrgent(urgent) && (urgent.reads || cl.hasFewReaders(n)) {
		n = urgent
	}
	if oldest := best(own.oldest(), po.anywhere.oldest(), isOlder); po.isOverdue(oldest.submitted, n) {
		n = oldest
	}
	if cl.pauses(n) || call != nil && cl.callGoesFirst(call, n) {
		return call
	}
	return n.ticket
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
func (cl *Class) isUrgent(n *node) bool {
	if n.awaited {
		return true
	}
	work := float64(cl.plan.work) + float64(cl.queue.Len())*float64(cl.expectedRun())
	return n.order != unsurveyed && float64(n.path) >= criticalShare*work/cl.clusterSlots()
}

// isOverdue reports whether it is the turn of a task that was submitted at that time, and not that of next.
func (po *pool) isOverdue(submitted int64, next *node) bool {
	return po.starts%oldestEvery == oldestEvery-1 && time.Duration(next.submitted-submitted) >= oldestAge
}

// callGoesFirst compares the class's next independent call with a task of the pool.
func (cl *Class) callGoesFirst(call *ready.Ticket, n *node) bool {
	_, submitted := cl.owner.Describe(call)
	switch {
	case call.Depth != n.ticket.Depth:
		return call.Depth > n.ticket.Depth
	case cl.pool.isOverdue(submitted, n):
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

// loadPause is the state of a pool whose sources wait for their readers to catch up.
type loadPause struct {
	// until is when one source starts anyway, in case the readers wait for it in a way that the graph does
	// not show. length is the time from one such source to the next, and 0 while there is no pause.
	until  time.Time
	length time.Duration

	// passed is the pool's starts when until was set.
	passed int
}

// pauses reports whether a source has to wait, because its result would only pile up. Readers of its own
// pool need no pause: they go first.
func (cl *Class) pauses(n *node) bool {
	if n.reads || n.awaited {
		return false
	}
	p, now := &cl.pool.pause, cl.pl.step.Now
	if !n.feedsBusyReaders() {
		p.length = 0
		return false
	}
	if p.length == 0 || !now.Before(p.until) && p.passed != cl.pool.starts {
		p.length = backoff.Next(p.length, overdueAfter, pauseMost)
		p.until, p.passed = now.Add(p.length), cl.pool.starts
	}
	return now.Before(p.until)
}

// feedsBusyReaders reports whether a task's stored result leads to another pool, in which readers run and
// plenty more wait. While a store is crowded, one for each running reader is plenty.
func (n *node) feedsBusyReaders() bool {
	cl, t := n.class, n.ticket
	if len(cl.plan.pools) == 1 || cl.timing.size <= largeInputs {
		return false
	}
	for range pauseDepth {
		consumers := cl.owner.Consumers(t, nil, 1)
		if len(consumers) == 0 {
			return false
		}
		t = consumers[0]
		reader, _ := cl.owner.Describe(t)
		po := reader.pool
		if po == nil || po == cl.pool || po.given == 0 || po.readers < po.given {
			continue
		}
		if cl.storeIsCrowded(n) || float64(po.readers) >= readersPerSlot*max(cl.clusterSlots(), reader.clusterSlots()) {
			return true
		}
	}
	return false
}

// storeIsCrowded reports whether the store is crowded at the task's site, or at all peers that have room.
func (cl *Class) storeIsCrowded(n *node) bool {
	if n.site != nil {
		return n.site.peer.stored > storeCrowded
	}
	crowded := cl.atHome() && cl.pl.self.stored > storeCrowded
	for _, to := range cl.open {
		if to.peer.stored <= storeCrowded {
			return false
		}
		crowded = true
	}
	return crowded
}
