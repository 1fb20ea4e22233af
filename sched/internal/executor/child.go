package executor

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/timers"
)

// When a task blocks at its owner's peer, the child that it has just submitted is ready, and gets the
// CPU that it lends. Anywhere else the child's call comes a round trip later. A long task that took the
// CPU meanwhile would keep the child waiting, so the CPU is kept from such tasks for a moment.
const childWait = 10 * time.Millisecond

// worthAProcess is how long a class's short tasks must have run, for each blocked worker, before they may start another
// process on such a CPU. It is about what the start of a process costs.
const worthAProcess = 500 * time.Millisecond

// awaitChild keeps the CPU of a worker that has just blocked.
func (w *worker) awaitChild() {
	x := w.x
	w.childUntil = x.step.Now.Add(childWait)
	x.childUntil = w.childUntil
}

// awaitsChild reports whether the CPU that the worker has lent is still kept for a child.
func (w *worker) awaitsChild() bool { return w.state == blocked && w.x.step.Now.Before(w.childUntil) }

// mayBeChild reports whether a task of a class is deeper in the same job than the worker's.
func (w *worker) mayBeChild(cl *Class, next msg.NextTask) bool {
	return w.job == cl.job && next.Depth > w.queue[0].Depth
}

// mayTakeKeptCPU reports whether the class's tasks are short enough for a CPU that is kept for a child. One that finds
// no idle worker is not: it holds the CPU while a process starts, and the blocked tasks cannot resume. When they do,
// they block again and the next process starts. That pays only for a class with much work.
func (cl *Class) mayTakeKeptCPU() bool {
	if cl.runs == 0 || cl.mean >= childWait {
		return false
	}
	if cl.job.hasWorker(cl.workerKind(), idle) {
		return true
	}
	waiting := cl.x.count(func(w *worker) bool { return w.state == blocked && w.job == cl.job })
	return time.Duration(cl.runs)*cl.mean >= time.Duration(waiting)*worthAProcess
}

// delaysChild reports whether a task of the class, which fits, would take a CPU that is kept for a
// child. It then asks for a step at the time when that ends.
func (cl *Class) delaysChild(next msg.NextTask) bool {
	x := cl.x
	if cl.demand.cpu == 0 || !x.step.Now.Before(x.childUntil) || cl.mayTakeKeptCPU() {
		return false
	}
	var kept model.Quantity
	until := x.childUntil
	for _, w := range x.order {
		if !w.awaitsChild() || w.queue[0].slot.ledger != cl.led {
			continue
		}
		if !w.mayBeChild(cl, next) && !cl.entry.Outranks(&w.queue[0].class.entry) {
			kept += w.queue[0].class.demand.cpu
			until = timers.Earlier(until, w.childUntil)
		}
	}
	if cl.led.free[cpu]-cl.demand.cpu >= kept {
		return false
	}
	if !x.childAlarm.After(x.step.Now) {
		x.childAlarm = until
		x.step.After(until.Sub(x.step.Now), func() {})
	}
	return true
}

// childCame ends the wait of one worker whose child this may be, now that the class has a slot for it.
func (cl *Class) childCame(next msg.NextTask) {
	x := cl.x
	if !x.step.Now.Before(x.childUntil) {
		return
	}
	for _, w := range x.order {
		if w.awaitsChild() && w.mayBeChild(cl, next) {
			w.childUntil = time.Time{}
			x.ranking.Retry()
			return
		}
	}
}
