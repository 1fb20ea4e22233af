package executor

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const (
	// hintBlocked is the number of blocked workers for each CPU at which a program gets a hint, once.
	hintBlocked = 8
	// crowdReads multiplies the limit of Class.crowded for tasks that read stored values.
	crowdReads = 4

	whyCrowded = "free space in the object store: other tasks of its job are already waiting for it"
	whyPaused  = "CPU (paused generators keep it from other generators until their items are taken)"
)

// blocked lends the CPU of a task that waits. The worker has dropped what was sent ahead.
func (x *Executor) blocked(e *msg.Blocked) {
	a := x.onWorker(e.Worker, e.Task, e.Award)
	if a == nil || a.worker.state != busy || a.state < model.Running {
		return
	}
	w := a.worker
	for len(w.queue) > 1 {
		w.takeBack(w.queue[len(w.queue)-1])
	}
	w.block(e.InRoom)
	a.class.hasBlocked = a.class.hasBlocked || !e.InRoom
	w.paused = e.Paused || e.Ahead
	if e.Ahead && a.lead != nil {
		a.notePause()
	}
	if !e.InRoom && !w.paused {
		w.job.adviseOnBlocking()
	}
	if a.guest && !e.InRoom && !w.paused {
		w.awaitChild()
	}
	a.state = model.RunningInGet
	if e.InWait || e.InRoom {
		a.state = model.RunningInWait
	}
}

// argsWait lends the CPU of a task whose arguments find no room in the object store yet. If it was sent ahead, it
// has no CPU, and goes back to its queue.
func (x *Executor) argsWait(e *msg.ArgsWait) {
	a := x.fetching(e.Task, e.Award)
	if a == nil || a.worker.state != busy {
		return
	}
	w := a.worker
	w.noAhead = true
	w.takeBackHeld()
	if w.queue[0] == a {
		w.block(true)
	}
}

// block marks the worker as blocked, and lends its task's CPU back to the ledger. awaitsStore says that
// it waits for room in the object store.
func (w *worker) block(awaitsStore bool) {
	w.leaveClass()
	w.queue[0].slot.lend()
	w.state, w.childUntil, w.paused = blocked, time.Time{}, false
	setCounted(&w.awaitsStore, &w.x.storeWaiters, awaitsStore)
}

// unblocked queues a task whose wait is over to get its CPU back: see Resume.
func (x *Executor) unblocked(e *msg.Unblocked) {
	a := x.onWorker(e.Worker, e.Task, e.Award)
	if a != nil && a.worker.state == blocked && !slices.Contains(x.resume, a) {
		x.resume, x.paused = append(x.resume, a), without(x.paused, a)
	}
}

// Resume lets blocked tasks go on in order, as CPUs are free. While one waits, no new task gets a CPU from
// its ledger. Then it is the turn of bundles that wait.
func (x *Executor) Resume() {
	if len(x.resume) > 0 {
		x.resumeTasks()
	}
	if len(x.requests) > 0 {
		x.tryRequests()
	}
}

// resumesIn reports whether a blocked task waits for a CPU of a ledger.
func (x *Executor) resumesIn(l *ledger) bool {
	return slices.ContainsFunc(x.resume, func(a *attempt) bool { return a.slot.ledger == l })
}

// takeCPUBack gives a blocked task its CPU back if that is free, and reports whether the task may go on.
// If bundles or actors have taken the CPU, it goes on without one, since it may be the task that is to
// end them.
func (a *attempt) takeCPUBack() bool {
	x, l, lent := a.class.x, a.slot.ledger, a.class.demand.cpuOnly()
	if fits, _ := x.makeRoom(l, &lent, nil); fits {
		a.slot.reclaim()
		return true
	}
	return x.cpuForTasks(l) < lent.cpu
}

// cpuForTasks is the CPU of a ledger that neither bundles nor actors hold, so that waiting can bring it.
func (x *Executor) cpuForTasks(l *ledger) model.Quantity {
	left := l.unbundled.free[cpu]
	for _, w := range x.actors {
		if slot := &w.actor.creation.slot; slot.ledger == l && w.state != stopping {
			left -= slot.demand.cpu
		}
	}
	return left
}

// resumeTasks gives tasks that were blocked their CPU back, in the order in which they asked. One
// that has to wait holds back the later ones of its ledger.
func (x *Executor) resumeTasks() {
	waiting := x.resume
	x.resume = waiting[:0]
	for _, a := range waiting {
		w := a.worker
		if w.state != blocked {
			continue
		}
		if x.resumesIn(a.slot.ledger) {
			x.resume = append(x.resume, a)
			continue
		}
		if taken := a.takeCPUBack(); !taken {
			x.resume = append(x.resume, a)
			continue
		}
		a.goOn()
	}
}

// goOn ends the wait of a blocked task that has its CPU back.
func (a *attempt) goOn() {
	w := a.worker
	w.state, w.noAhead = busy, true
	setCounted(&w.awaitsStore, &w.x.storeWaiters, false)
	a.class.workers = append(a.class.workers, w)
	if a.state == model.PendingArgsFetch {
		w.execute(a)
		return
	}
	a.state = model.Running
	w.x.step.Emit(&msg.Resume{Worker: w.id, Task: a.Task, Award: a.mark})
}

// crowded reports whether too many tasks of the job wait for room in the object store to start one
// more. Each has a process and what it made, so more would fill the machine's memory. The limit is
// higher for a task that reads stored values, because its end can give room back.
func (cl *Class) crowded(next msg.NextTask) bool {
	if cl.x.storeWaiters == 0 {
		return false
	}
	n := cl.x.count(func(w *worker) bool { return w.awaitsStore && w.job == cl.job })
	return n >= crowdReads*cl.x.cpus() || n >= cl.x.cpus() && !next.Reads
}

// adviseOnBlocking gives the program a hint, once, if many of its workers are blocked on results.
func (j *Job) adviseOnBlocking() {
	limit := hintBlocked * j.x.cpus()
	if j.advisedBlocked || j.workers < limit {
		return
	}
	if n := j.x.count(func(w *worker) bool { return w.state == blocked && !w.awaitsStore && w.job == j }); n >= limit {
		j.advisedBlocked = true
		j.hint("%d worker processes are blocked on results of other tasks: "+
			"pass refs on as arguments, or reduce the depth of recursion", n)
	}
}
