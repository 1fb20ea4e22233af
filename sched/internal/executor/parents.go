package executor

import (
	"iter"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// A task that blocks lends its CPU to the next one, which may block too, until each waiting task has a
// process. So only some blocked calls of a function are allowed for each slot: they form a pile.
//
// That is right while what they wait for stands in a queue, which more callers would only lengthen.
// Otherwise the program may need more of them at once, so a full pile is reviewed, and the allowance grows:
//
//   - at each review, if a CPU is idle and the calls that the pile waits for have begun, up to MaxWorkers;
//   - in any case, if no call has joined the pile for a longer time.
const (
	blockedPerSlot = 8
	pileReview     = time.Second

	// A pile that stands still doubles the allowance after pileWaitFirst, and later makes it grow by
	// pileGrowth after pileWait.
	pileWaitFirst = 5 * time.Second
	pileWait      = 30 * time.Second
	pileGrowth    = 4

	whyPiledUp = "a worker process (many calls of the function are blocked already; more start after a pause)"
)

// pileLimit is how many calls of the class's function may be blocked at one depth.
func (cl *Class) pileLimit() int {
	return cl.job.pileFactor * blockedPerSlot * max(1, int(cl.x.led.total[cpu]/cl.demand.cpu))
}

// piled yields the blocked calls of the class's function at a depth.
func (cl *Class) piled(depth int32) iter.Seq[*attempt] {
	return func(yield func(*attempt) bool) {
		for _, w := range cl.x.order {
			if w.state != blocked || w.awaitsStore || w.paused || w.job != cl.job {
				continue
			}
			if a := w.queue[0]; a.Depth == depth && a.class.family == cl.family && !yield(a) {
				return
			}
		}
	}
}

// pile counts those calls, and says how long the newest has run.
func (cl *Class) pile(depth int32) (calls int, newest time.Duration) {
	for a := range cl.piled(depth) {
		if calls == 0 || a.age() < newest {
			newest = a.age()
		}
		calls++
	}
	return calls, newest
}

// pilesUp reports whether another call of the function would only add to too many blocked ones. Deeper
// calls are let through, since those are what parents wait for.
func (cl *Class) pilesUp(next msg.NextTask) bool {
	if cl.job.workers < blockedPerSlot || cl.demand.cpu == 0 || cl.job.workers < cl.pileLimit() {
		return false
	}
	if calls, _ := cl.pile(next.Depth); calls < cl.pileLimit() {
		return false
	}
	if !cl.pileTimed {
		cl.pileTimed = true
		cl.x.step.Reached[msg.BoundBlockedParents]++
		cl.x.step.After(pileReview, func() { cl.reviewPile(next.Depth) })
		if cl.job.private != nil {
			cl.job.private.AskActors()
		}
	}
	return true
}

// reviewPile is a timer. It lets the job's allowance grow if a pile is still full.
func (cl *Class) reviewPile(depth int32) {
	x, j := cl.x, cl.job
	cl.pileTimed = false
	calls, newest := cl.pile(depth)
	hasIdleCPU := cl.led.free[cpu] >= cl.demand.cpu
	switch {
	case j.ended || calls < cl.pileLimit():
	case hasIdleCPU && calls < x.cfg.MaxWorkers && cl.childrenRun(depth) && 2*cl.queuedPrivately(depth) <= calls:
		j.pileFactor *= 2
	case j.pileFactor == 1 && newest >= pileWaitFirst:
		j.pileFactor = 2
	case newest >= pileWait:
		j.pileFactor *= pileGrowth
	}
}

// childrenRun is the owner's word that the calls which the job's tasks of a depth wait for have begun.
func (cl *Class) childrenRun(depth int32) bool {
	if cl.job.local {
		return cl.x.host.ChildrenRun(cl.job.id, depth)
	}
	isFresh := cl.x.step.Now.Sub(cl.calledAt) <= pileReview // An older word may be from before the pile.
	return isFresh && cl.call.Depth == depth && cl.call.ChildrenRun
}

// queuedPrivately counts the calls of a pile that wait for a queued call of which the owner does not know.
func (cl *Class) queuedPrivately(depth int32) (calls int) {
	for a := range cl.piled(depth) {
		if cl.job.private != nil && cl.job.private.IsChildQueued(a.Task) {
			calls++
		}
	}
	return calls
}
