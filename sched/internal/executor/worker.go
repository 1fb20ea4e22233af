package executor

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const (
	// idleOverLimit is how long a worker may be idle if more are idle than are kept warm.
	idleOverLimit = time.Second
	// warmShare says that one in so many of MaxWorkers are kept warm, over all pools.
	warmShare = 4
	// warmMost bounds the workers that are started ahead of need for one job.
	warmMost = 64
)

// poolKey says which tasks a worker can serve. The job is part of it, so that no program can map
// another's objects or meet its leftovers.
type poolKey struct {
	job     model.JobID
	env     string
	devices msg.DeviceChoice

	// memory is the limit of the worker's memory in bytes, or 0 for none.
	memory int64
}

type workerState uint8

const (
	starting workerState = iota
	idle
	busy
	blocked
	stopping
)

// worker is a process of the user's program.
type worker struct {
	x   *Executor
	id  msg.WorkerID
	key poolKey
	job *Job

	// proc and pid identify the process in its job and on this machine. They are 0 until it has
	// started.
	proc model.ProcID
	pid  int

	state workerState

	// since is when the worker last became idle, or busy after being idle.
	since time.Time

	// startedFor and devices are what the worker was started with, so that a failed start can be tried
	// again.
	startedFor *Class
	devices    workerDevices

	// actor is nil while the worker is in the pool. It never returns there.
	actor *actor

	// bound is an attempt that has a slot and waits for this worker to start, or nil.
	bound *attempt

	// queue has the attempts that the worker was given, all of one class. It executes the first,
	// which alone holds a slot. The others were sent ahead. Unless the worker is stopping, the
	// queue has attempts exactly while it is busy or blocked.
	queue []*attempt

	// calls counts the tasks that the worker was given and has not returned. It is stopped when
	// that reaches maxCalls, which is the smallest MaxCalls of the classes that it has served, or 0
	// for no limit.
	calls    int
	maxCalls int

	// evicted says that it was stopped to free the memory of its devices: see freeDevices.
	evicted bool

	// lastSlot is what its last task has held, if the worker retires with devices: see keepDevices.
	lastSlot reservation

	// noAhead says that the current task has turned out to be long, or has blocked, so no more are
	// sent ahead. recalled says that the worker was asked to return those that it has. Both are
	// cleared when the next task begins.
	noAhead  bool
	recalled bool

	// paused says that the worker last blocked because its generator waited for consumers: see
	// keptForPaused.
	paused bool

	// awaitsStore says that it is blocked until there is room in the object store.
	awaitsStore bool

	// spared says that it is being killed for a task that is cancelled or has ended meanwhile, so the next
	// one is not to blame.
	spared bool

	// sawDrain says that it existed when the peer began to drain, so the same signal may end it:
	// see preempted.
	sawDrain bool

	// killedFor is the failure to report for its task, if this peer kills it for a timeout, for
	// memory or for a lost bundle.
	killedFor *model.Failure

	// childUntil is until when the CPU that the blocked worker has lent is kept for a child of its
	// task: see child.go.
	childUntil time.Time

	// deadline is when the worker is killed if it still runs the attempt that began last. It is
	// zero if that has no Timeout. alarm is the time for which a timer is set to check that.
	deadline time.Time
	alarm    time.Time

	// recallTimed and idleTimed are true while the timers for recallDue and idleDue are set.
	recallTimed, idleTimed bool
}

// executes reports whether the worker has begun a task and is not stopping. It may be blocked.
func (w *worker) executes() bool { return w.state == busy || w.state == blocked }

// count counts the workers of the pool for which is returns true. It leaves out actors.
func (x *Executor) count(is func(*worker) bool) (n int) {
	for _, w := range x.order {
		if is(w) {
			n++
		}
	}
	return n
}

// cpus is the number of whole CPUs, at least 1. So many idle workers of one poolKey are kept warm.
func (x *Executor) cpus() int { return max(1, int(x.led.total[cpu]/model.Unit)) }

// keptWarm is how many idle workers are kept warm in all.
func (x *Executor) keptWarm() int { return max(x.cpus(), x.cfg.MaxWorkers/warmShare) }

// pool returns the key of the workers that can run the class on the given devices.
func (cl *Class) pool(devices workerDevices) poolKey {
	key := poolKey{job: cl.job.id, env: cl.env}
	if devices != nil {
		key.devices = msg.ChoiceOf(devices)
	}
	if cl.x.cfg.HoldMemory {
		key.memory = cl.opts.Memory
	}
	return key
}

// warmUp starts workers ahead of need, once a job has shown that it has ordinary tasks. Another
// peer's job shows that with its first task, since most peers that are called get none.
func (cl *Class) warmUp() {
	x, j := cl.x, cl.job
	needsNoWorker := cl.opts.Method != nil || cl.opts.Request != nil
	if needsNoWorker || j.warmed || cl.env != "" || len(cl.demand.devices) > 0 || cl.refusal != "" {
		return
	}
	j.warmed = true
	n := min(x.cpus(), x.cfg.MaxWorkers-len(x.order), warmMost)
	if !j.local {
		n = min(n, x.keptWarm()-len(x.order)) // there may be many such jobs
	}
	for range n - j.workers {
		cl.startWorker(nil)
	}
}

// findWorker prefers the worker that became idle last, then one that is starting.
func (cl *Class) findWorker(key poolKey) (found *worker) {
	for _, w := range cl.x.order {
		switch {
		case w.state > idle || w.key != key || !cl.suits(w):
		case w.state == idle && (found == nil || found.state == starting || w.since.After(found.since)):
			found = w
		case w.state == starting && w.bound == nil && found == nil:
			found = w
		}
	}
	return found
}

// canStartWorker reports whether a worker may be started for a task of that depth. At MaxWorkers it
// stops an idle worker to make room, one without refs if possible. If none is idle, a task may exceed
// the bound only if it is deeper than all that have begun, or all are blocked. So work goes on however
// many parents wait.
func (x *Executor) canStartWorker(depth int32) bool {
	live, deepest, stuck := 0, int32(-1), true
	var spare *worker
	for _, w := range x.order {
		if w.state == stopping {
			continue
		}
		live++
		stuck = stuck && w.state == blocked
		if w.state == idle && (spare == nil || x.host.HoldsRefs(spare.proc) && !x.host.HoldsRefs(w.proc)) {
			spare = w
		}
		for _, a := range w.queue {
			deepest = max(deepest, a.Depth)
		}
		if w.bound != nil {
			deepest = max(deepest, w.bound.Depth)
		}
	}
	if x.hasManyStopping() {
		return false
	}
	if live < x.cfg.MaxWorkers {
		return true
	}
	if spare != nil {
		spare.stop(false)
		return true
	}
	return depth > deepest || stuck && len(x.resume) == 0
}

// hasManyStopping bounds the workers that take their time to end. No other starts meanwhile.
func (x *Executor) hasManyStopping() bool {
	return x.count(func(w *worker) bool { return w.state == stopping }) > x.cfg.MaxWorkers
}

func (cl *Class) startWorker(devices workerDevices) *worker {
	x, j, key := cl.x, cl.job, cl.pool(devices)
	cl.freeDevices(devices)
	x.lastWorker++
	w := &worker{x: x, id: x.lastWorker, key: key, job: j, startedFor: cl, devices: devices}
	x.workers[w.id] = w
	x.order = append(x.order, w)
	j.workers++
	x.step.Emit(&msg.StartWorker{
		Worker: w.id, Job: j.id, Env: cl.opts.Env, Memory: key.memory,
		GPUs: devices[model.GPU], Accelerators: devices.accelerators(),
	})
	w.watchProgram()
	return w
}

// workerStarted takes a worker that has connected, and gives it the attempt for which it was
// started.
func (x *Executor) workerStarted(e *msg.WorkerStarted) {
	w := x.workers[e.Worker]
	if w == nil || w.state != starting || e.Proc == 0 || !x.host.Attach(w.job.id, e.Proc) {
		return
	}
	w.proc, w.pid = e.Proc, e.PID
	x.byProc[w.proc] = w
	w.startSucceeded()
	w.endStart()
}

// endStart puts a worker that has connected to work, unless an evicted one still has the memory of its devices.
func (w *worker) endStart() {
	if slices.ContainsFunc(w.x.order, func(o *worker) bool { return o.evicted && o.devices.overlap(w.devices) }) {
		return
	}
	if a := w.bound; a != nil {
		w.bound = nil
		w.give(a)
	}
	w.next()
}

// next moves on a worker whose queue may be empty. It stops the worker if that has reached MaxCalls,
// gives it a task that waits for another worker's start, or else leaves it idle.
func (w *worker) next() {
	x := w.x
	if len(w.queue) > 0 || w.state == stopping {
		return
	}
	if w.isUsedUp() {
		w.stop(false)
		return
	}
	for _, o := range x.order { // a task need not wait for another worker's start
		if a := o.bound; a != nil && o.key == w.key && a.class.suits(w) {
			o.bound = nil
			w.give(a)
			return
		}
	}
	w.state, w.since = idle, x.step.Now
	if !w.idleTimed {
		w.idleTimed = true
		x.step.After(min(idleOverLimit, x.idleLimit()), w.idleDue)
	}
}

func (w *worker) isUsedUp() bool { return w.maxCalls > 0 && w.calls >= w.maxCalls }

// keepDevices takes over the slot of a worker's last task, without its CPU. The memory of a device is free only when
// the process has ended, and that may wait for threads which the task has left.
func (w *worker) keepDevices(last *attempt) {
	if w.isUsedUp() && len(w.queue) == 1 && len(last.slot.devices) > 0 {
		w.lastSlot = last.slot.move()
		w.lastSlot.lend()
	}
}

func (w *worker) stop(kill bool) {
	w.leaveClass()
	w.state = stopping
	w.x.step.Emit(&msg.StopWorker{Worker: w.id, Kill: kill})
}

// leaveClass takes the worker off the list of those that execute its class.
func (w *worker) leaveClass() {
	if len(w.queue) > 0 {
		cl := w.queue[0].class
		cl.workers = without(cl.workers, w)
	}
}

// workerFailed forgets a worker that ended before it connected, and gives its attempt back to the
// owner.
func (x *Executor) workerFailed(e *msg.WorkerFailed) {
	w := x.workers[e.Worker]
	if w == nil || w.proc != 0 {
		return
	}
	if w.state == starting {
		w.startFailed(e.Reason)
	}
	if a := w.bound; a != nil {
		a.unbind()
		a.giveBack()
	}
	w.forget()
}

// workerGone handles the end of a process. Only now do its resources come back (invariant 3).
func (x *Executor) workerGone(e *msg.WorkerGone) {
	w := x.workers[e.Worker]
	if w == nil || w.proc == 0 {
		x.workerFailed(&msg.WorkerFailed{Worker: e.Worker, Reason: e.Reason})
		return
	}
	if a := w.bound; a != nil {
		a.unbind()
		a.giveBack()
	}
	w.leaveClass()
	queue := w.queue
	w.queue, w.state = nil, stopping
	for i, a := range queue {
		hasBegun := i == 0 && !a.held
		a.release()
		switch {
		case !hasBegun:
			a.giveBack()
		case a.over || a.cancelled:
			a.end(msg.TaskResult{Status: model.StatusCancelled, Cancel: model.CancelStopped})
		case w.spared: // the task that was meant has ended just in time
			a.giveBack()
		case w.preempted(a, e):
			a.end(msg.TaskResult{Status: model.StatusNotStarted})
		default:
			f := w.causeOfDeath(a, e)
			f.PID = w.pid
			a.end(msg.TaskResult{Status: model.StatusDied, Failure: f})
		}
	}
	x.host.Detach(w.proc)
	w.forget()
	if w.evicted {
		x.beginWaiting()
	}
}

// preempted reports whether a worker's death is put down to the signal that drains the peer, so that its
// task runs again at no cost to its retries. A task without retries must not run twice.
func (w *worker) preempted(a *attempt, e *msg.WorkerGone) bool {
	return w.sawDrain && w.killedFor == nil && e.OOM == "" && a.class.opts.MaxRetries != 0
}

// causeOfDeath returns the failure of the attempt that a worker ran when its process ended. It also
// counts a kill for memory by the kernel.
func (w *worker) causeOfDeath(a *attempt, e *msg.WorkerGone) *model.Failure {
	switch {
	case w.killedFor != nil:
		return w.killedFor
	case e.OOM != "":
		w.killedForMemory(a, e.OOM)
		return model.Fail(model.CodeOutOfMemory, "its worker was killed: %s", e.OOM)
	}
	return model.Fail(model.CodeWorkerCrashed, "its worker process %d ended: %s", w.pid, e.Reason)
}

// forget drops the record of a worker whose process has ended.
func (w *worker) forget() {
	setCounted(&w.awaitsStore, &w.x.storeWaiters, false)
	w.lastSlot.release()
	delete(w.x.workers, w.id)
	delete(w.x.byProc, w.proc)
	w.x.order = without(w.x.order, w)
	w.job.workers--
	w.job.mayBeVacated()
}
