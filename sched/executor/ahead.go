package executor

import (
	"cmp"
	"math"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

const (
	aheadWork    = 4 * time.Millisecond  // work that may wait on one worker
	aheadMax     = 256                   // tasks that may
	aheadLongest = time.Millisecond      // slower classes are not sent ahead
	aheadTurn    = 10 * time.Millisecond // a class keeps a worker so long while its equals wait
	recallAfter  = 5 * time.Millisecond  // what waits behind a task that runs so long is recalled
	calmRuns     = 64                    // after a task has printed, so many of its class go one by one
)

// sendAhead fills workers with more tasks of the class that they execute, if those are shorter than
// the round trip to the worker.
func (x *Executor) sendAhead(starved *Class) (sent bool) {
	if len(x.resume) > 0 {
		return false
	}
	for _, cl := range x.ready {
		if o := &cl.opts; cl.mean == 0 || cl.mean > aheadLongest || o.MaxCalls > 0 || o.Generator || o.Timeout > 0 {
			continue
		}
		if cl.runs < cl.calmFrom || len(cl.workers) == 0 || cl.waiting() == 0 || cl.yields(starved) {
			continue
		}
		turn := cl.turnLength()
		// The last few tasks are shared, and do not pile up on one worker.
		depth := min(aheadMax, int(aheadWork/cl.mean), 1+cl.waiting()/len(cl.workers))
		for _, w := range cl.workers {
			if len(w.queue)*2 > depth+1 || !w.takesAhead() || x.step.Now.Sub(w.since) > turn {
				continue
			}
			for len(w.queue) <= depth && cl.nextGoesAhead() {
				w.give(cl.take())
				sent = true
			}
			if len(w.queue) > 1 && !w.recallTimed {
				w.recallTimed = true
				x.step.After(recallAfter, w.recallDue)
			}
		}
	}
	return sent
}

// printed keeps the next tasks of a class from being sent ahead. Output is filed under the task that
// seems to run, and that is certain only while a worker has just one.
func (x *Executor) printed(e *msg.Printed) {
	if w := x.workers[e.Worker]; w != nil && len(w.queue) > 0 {
		cl := w.queue[0].class
		cl.calmFrom = cl.runs + len(w.queue) + calmRuns
	}
}

func (w *worker) takesAhead() bool {
	return !w.noAhead && w.state == busy && w.queue[0].state == raygo.Running && w.maxCalls == 0
}

// nextGoesAhead is false for a task that needs a fetch, so that tasks begin in the order given.
func (cl *Class) nextGoesAhead() bool {
	return cl.waiting() > 0 && !cl.reads() && (cl.caller == nil || cl.caller.Ahead())
}

// turnLength is how long a worker may go on with the class before it is ranked again: without end
// if nobody else waits for the same resources, and not at all if somebody of a higher rank does.
func (cl *Class) turnLength() time.Duration {
	turn := time.Duration(math.MaxInt64)
	for _, o := range cl.x.ready {
		if o == cl || o.skip != cl.x.pass || o.waiting() == 0 || !overlap(&cl.demand, &o.demand) {
			continue
		}
		switch cmp.Or(cmp.Compare(o.opts.Priority, cl.opts.Priority), cmp.Compare(o.depth(), cl.depth())) {
		case 1:
			return -1
		case 0:
			turn = aheadTurn
		}
	}
	return turn
}

// recallDue asks for what waits behind a task that turned out to be long.
func (w *worker) recallDue() {
	w.recallTimed = false
	if len(w.queue) < 2 || w.state != busy {
		return
	}
	if ran := time.Duration(w.x.step.Now.UnixNano() - w.queue[0].started); ran < recallAfter {
		w.recallTimed = true
		w.x.step.After(recallAfter-ran, w.recallDue)
		return
	}
	w.noAhead = true
	if !w.recalled {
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

func (w *worker) takeBack(a *attempt) {
	w.detach(a)
	w.calls--
	a.giveBack()
}
