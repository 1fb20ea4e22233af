package executor

import (
	"math"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
)

// A worker that asked for each task would idle for a round trip after it. So the next tasks of its class are sent
// ahead, and wait in the worker. They are recalled when the one in front runs long, or a higher priority wants room.

const (
	// aheadWork bounds the expected time of the tasks that wait on one worker. One may always wait.
	aheadWork = 8 * time.Millisecond
	// aheadMax bounds their number.
	aheadMax = 256
	// aheadWeight bounds the bytes of their arguments. A stored one is only pinned. An inline one must fit the
	// worker's socket, or the peer has to buffer it, so each of its bytes counts inlineWeight times.
	aheadWeight  = 16 << 20
	inlineWeight = 64
	// aheadTurn is how long a class may keep a worker while classes of equal rank wait.
	aheadTurn = 10 * time.Millisecond
	// recallAfter is the least time that a task may run before those that wait behind it are recalled.
	recallAfter = 5 * time.Millisecond
	// trustedRuns is how many tasks must have succeeded before a class's mean is trusted.
	trustedRuns = 8
	// singleRuns is how many tasks of a class are sent one by one after one has printed.
	singleRuns = 64
)

// SendAhead fills the workers that execute the class with more of a backlog's tasks, if those are
// short. entry is the backlog's place in the ranking.
func (cl *Class) SendAhead(entry *rank.Entry, from msg.Backlog) {
	x := cl.x
	x.recallOutranked(entry)
	waiting, next := cl.waiting(from)
	if waiting == 0 || !cl.goesAhead() {
		return
	}
	// turn is how long a worker may go on with the class before it is ranked again.
	work, turn := aheadWork, time.Duration(math.MaxInt64)
	switch x.ranking.Rival(entry, cl.demand.uses) {
	case rank.Higher:
		return
	case rank.Equal:
		work, turn = aheadWork/2, aheadTurn
	case rank.Lower, rank.NoRival:
	}
	if cl.yields(next, true) {
		return
	}
	if !cl.isTrusted() {
		work = aheadWork / 2
	}
	// The last few tasks are shared, and do not pile up on one worker.
	depth := min(aheadMax, max(1, int(work/cl.mean)), 1+waiting/len(cl.workers))
	for _, w := range cl.workers {
		if len(w.queue)*2 > depth+1 || !w.takesAhead() || x.step.Now.Sub(w.since) > turn {
			continue
		}
		weight := w.weightAhead()
		if weight*2 > aheadWeight || w.isWantedAbove(entry) {
			continue
		}
		for len(w.queue) <= depth && weight < aheadWeight && cl.nextGoesAhead(from) {
			a := cl.take(from)
			weight += a.weight
			w.give(a)
		}
		if len(w.queue) > 1 && !w.recallTimed {
			w.recallTimed = true
			x.step.After(cl.patience(), w.recallDue)
		}
	}
}

// goesAhead reports whether tasks of the class may now be queued on busy workers: they are short, have
// no option that forbids it, and no blocked task waits for a CPU.
func (cl *Class) goesAhead() bool {
	if o := &cl.opts; o.MaxCalls > 0 || o.Generator || o.Timeout > 0 || o.Actor != nil {
		return false
	}
	// A parent that was sent ahead would begin before the children of others, and need one more process.
	isShort := cl.mean <= msg.ShortRun && cl.isTrusted() && !cl.hasBlocked
	isTiny := cl.mean > 0 && cl.mean <= msg.TinyRun
	return (isTiny || isShort) && cl.runs >= cl.aheadFrom && len(cl.workers) > 0 && len(cl.x.resume) == 0
}

// printed keeps the next tasks of a class from being sent ahead, because one has written output. A worker that does
// not say whose output it is (see package ipc) has it filed under the first task of its queue.
func (x *Executor) printed(e *msg.Printed) {
	if w := x.workers[e.Worker]; w != nil && len(w.queue) > 0 {
		cl := w.queue[0].class
		cl.aheadFrom = cl.runs + len(w.queue) + singleRuns
	}
}

// isTrusted reports whether the mean can be relied on. A few quick runs may be chance, and a sick machine fails all
// tasks quickly. Until then only tiny tasks without stored arguments are sent ahead, and half as many.
func (cl *Class) isTrusted() bool { return cl.successes >= trustedRuns }

// takesAhead reports whether more tasks may be queued behind the one that the worker runs.
func (w *worker) takesAhead() bool {
	return !w.noAhead && w.state == busy && w.queue[0].state == model.Running && w.maxCalls == 0
}

// isWantedAbove reports whether a task with a higher priority than the entry's waits for another worker's start, and
// could run on this one. It gets this one only when its queue is empty: see next.
func (w *worker) isWantedAbove(entry *rank.Entry) bool {
	return slices.ContainsFunc(w.x.order, func(o *worker) bool {
		return o.bound != nil && o.key == w.key && o.bound.class.entry.Outranks(entry) && o.bound.class.suits(w)
	})
}

// weightAhead is the weight of the tasks that wait on the worker.
func (w *worker) weightAhead() (weight uint64) {
	for _, a := range w.queue[1:] {
		weight += a.weight
	}
	return weight
}

// nextGoesAhead reports whether the backlog has a next task that may be sent ahead.
func (cl *Class) nextGoesAhead(from msg.Backlog) bool {
	waiting, next := cl.waiting(from)
	if waiting == 0 || next.Reads && (!cl.isTrusted() || cl.x.isShortOfStore()) {
		return false
	}
	// The last task for each slot goes to whichever worker is free first. Another peer has kept those back already.
	isTiny, slots := cl.mean <= msg.TinyRun, max(len(cl.workers), cl.x.cpus())
	if from == nil {
		return (isTiny || waiting >= slots) && attemptOf(cl.queue.Head()).hasSourcesHere()
	}
	return (isTiny || waiting > slots) && from.MayGoAhead()
}

// isShortOfStore reports whether the store cannot spare the room to pin a task's arguments early.
func (x *Executor) isShortOfStore() bool { return x.storeWaiters > 0 || x.storeUsed > msg.StoreCrowded }

// hasSourcesHere reports whether this peer had all stored arguments when the task was assigned.
func (a *attempt) hasSourcesHere() bool {
	isElsewhere := func(s msg.Source) bool { return !slices.Contains(s.Holders, a.class.x.cfg.Self) }
	return !slices.ContainsFunc(a.Sources, isElsewhere)
}

// patience is how long a task of the class may keep those that were sent ahead waiting.
func (cl *Class) patience() time.Duration { return max(recallAfter, 2*min(cl.mean, msg.ShortRun)) }

// recallDue is a timer. It recalls the worker's queued tasks if the one in front has taken too long. That one may
// also be waiting for its arguments, but not for its owner: those behind it would have to wait as well.
func (w *worker) recallDue() {
	w.recallTimed = false
	if len(w.queue) < 2 || w.state != busy {
		return
	}
	first, now := w.queue[0], w.x.step.Now.UnixNano()
	left := first.class.patience()
	switch {
	case !first.held:
		left -= time.Duration(now - first.started)
	case first.awaitsArgs:
		left -= time.Duration(now - first.reservedAt)
	}
	if left > 0 {
		w.recallTimed = true
		w.x.step.After(left, w.recallDue)
		return
	}
	w.recall()
}

// recallOutranked recalls the tasks that would begin before those of an entry with a higher priority.
func (x *Executor) recallOutranked(entry *rank.Entry) {
	for _, w := range x.order {
		if len(w.queue) < 2 || w.state != busy || w.recalled {
			continue
		}
		if cl := w.queue[0].class; entry.Outranks(&cl.entry) && entry.Wants(cl.demand.uses) {
			w.recall()
		}
	}
}

// recall takes back the tasks that wait behind the first, or asks the worker for them.
func (w *worker) recall() {
	w.noAhead = true
	w.takeBackHeld()
	if !w.recalled && len(w.queue) > 1 {
		w.recalled = true
		w.x.step.Emit(&msg.Recall{Worker: w.id})
	}
}

// returned takes back what a worker has not begun. That may be all it has, if the long task ended
// while the worker was asked.
func (x *Executor) returned(e *msg.Returned) {
	for _, m := range slices.Backward(e.Tasks) {
		if a := x.onWorker(e.Worker, m.Task, m.Award); a != nil {
			w := a.worker
			w.takeBack(a)
			w.next()
		}
	}
}

// takeBack takes an attempt that has not begun off the worker, to be queued again.
func (w *worker) takeBack(a *attempt) {
	w.detach(a)
	w.calls--
	a.giveBack()
}
