package executor

import (
	"math"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/msg"
)

const (
	// aheadWork bounds the expected time of the tasks that wait on one worker.
	aheadWork = 4 * time.Millisecond
	// aheadMax bounds their number.
	aheadMax = 256
	// aheadLongest is the longest mean time of a class whose tasks are sent ahead.
	aheadLongest = time.Millisecond
	// aheadTurn is how long a class may keep a worker while classes of equal rank wait.
	aheadTurn = 10 * time.Millisecond
	// recallAfter is how long a task may run before those that wait behind it are recalled.
	recallAfter = 5 * time.Millisecond
	// singleRuns is how many tasks of a class are sent one by one after one has printed.
	singleRuns = 64
)

// SendAhead fills the workers that execute the class with more of a backlog's tasks, if those are
// shorter than the round trip to a worker. entry is the backlog's place in the ranking.
func (cl *Class) SendAhead(entry *rank.Entry, from msg.Backlog) {
	x := cl.x
	if !cl.goesAhead() {
		return
	}
	turn := time.Duration(math.MaxInt64) // how long a worker may go on with the class before it is ranked again
	switch x.ranking.Rival(entry, cl.demand.uses) {
	case rank.Higher:
		return
	case rank.Equal:
		turn = aheadTurn
	case rank.Lower, rank.NoRival:
	}
	waiting, next := cl.waiting(from)
	if cl.yields(next, true) {
		return
	}
	// The last few tasks are shared, and do not pile up on one worker.
	depth := min(aheadMax, int(aheadWork/cl.mean), 1+waiting/len(cl.workers))
	for _, w := range cl.workers {
		if len(w.queue)*2 > depth+1 || !w.takesAhead() || x.step.Now.Sub(w.since) > turn {
			continue
		}
		for len(w.queue) <= depth && cl.nextGoesAhead(from) {
			w.give(cl.take(from))
		}
		if len(w.queue) > 1 && !w.recallTimed {
			w.recallTimed = true
			x.step.After(recallAfter, w.recallDue)
		}
	}
}

// goesAhead reports whether tasks of the class may now be queued on busy workers: they are short, have
// no option that forbids it, and no blocked task waits for a CPU.
func (cl *Class) goesAhead() bool {
	if o := &cl.opts; o.MaxCalls > 0 || o.Generator || o.Timeout > 0 || o.Actor != nil {
		return false
	}
	short := cl.mean > 0 && cl.mean <= aheadLongest
	return short && cl.runs >= cl.aheadFrom && len(cl.workers) > 0 && len(cl.x.resume) == 0
}

// printed keeps the next tasks of a class from being sent ahead, because one has written output. Output
// is filed under the task that seems to run, and that is certain only while a worker has just one.
func (x *Executor) printed(e *msg.Printed) {
	if w := x.workers[e.Worker]; w != nil && len(w.queue) > 0 {
		cl := w.queue[0].class
		cl.aheadFrom = cl.runs + len(w.queue) + singleRuns
	}
}

// takesAhead reports whether more tasks may be queued behind the one that the worker runs.
func (w *worker) takesAhead() bool {
	return !w.noAhead && w.state == busy && w.queue[0].state == raygo.Running && w.maxCalls == 0
}

// nextGoesAhead reports whether the backlog has a next task that may be sent ahead. One that needs a
// fetch may not, so that tasks begin in the order given.
func (cl *Class) nextGoesAhead(from msg.Backlog) bool {
	waiting, next := cl.waiting(from)
	return waiting > 0 && !next.Reads && (from == nil || from.MayGoAhead())
}

// recallDue is a timer. It asks the worker to return its queued tasks if the one in front has run for
// recallAfter.
func (w *worker) recallDue() {
	w.recallTimed = false
	if len(w.queue) < 2 || w.state != busy {
		return
	}
	var ran time.Duration
	if !w.queue[0].held {
		ran = time.Duration(w.x.step.Now.UnixNano() - w.queue[0].started)
	}
	if ran < recallAfter {
		w.recallTimed = true
		w.x.step.After(recallAfter-ran, w.recallDue)
		return
	}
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
