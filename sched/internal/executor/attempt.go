package executor

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

const (
	// timeoutGrace is how long a task may run past its Timeout before its worker is killed.
	timeoutGrace = time.Second
	// spareMost bounds the records of attempts that are kept for reuse.
	spareMost = 1024
)

// attempt is one award of a task to this machine. It is in one place at a time: in its class's
// queue, bound to a worker that starts, or in a worker's queue.
type attempt struct {
	msg.Assigned
	class *Class
	// ticket is the attempt's element in its class's queue, where it waits for a slot.
	ticket ready.Ticket
	state  model.TaskState

	// worker has the attempt in its queue, or is the actor that it calls. It is nil before that,
	// also while the attempt is bound to a worker that starts.
	worker *worker

	// lead is nil until a generator with default limits has yielded.
	lead *lead

	// stored are the arguments whose bytes must be fetched before the task can run.
	stored []model.ObjectID

	// weight is what its arguments cost while it waits on a worker: see aheadWeight.
	weight uint64

	// started is when the task began to run, in Unix nanoseconds, or 0 if it has not.
	started int64

	// peak is the most memory that its worker was measured to use: see footprint.go.
	peak int64

	// slot is held exactly while the attempt is bound to a starting worker, or is first in a
	// worker's queue. reservedAt is when it got the slot, in Unix nanoseconds. It is 0 without a
	// slot, and for an actor.
	slot       reservation
	reservedAt int64

	// mark is the number by which workers and fetches know the attempt. It begins as the award, and
	// rises when the attempt is taken off a worker to wait here again, so that late news from that
	// worker does not count.
	mark uint32

	// guest says that another peer owns the task or that it began privately, and that it has not been reported.
	// Executor.guests counts these.
	guest bool

	// pinned is true from the Fetch of the stored arguments until their Unpin.
	pinned bool

	// hasArgs says that an actor's call only waits for earlier ones of its pipeline.
	hasArgs bool

	// held says that the attempt is in its worker's queue, and was not sent to the process: see unlogged.go.
	// awaitsArgs says that it was sent ahead, and is held until its stored arguments are pinned.
	held       bool
	awaitsArgs bool

	// cancelled says that the attempt was told to stop. forced says that its worker is to be killed
	// for that, once it is certain that this attempt is the one that runs: see killSoon.
	cancelled bool
	forced    bool

	// serves marks an actor's creation task whose constructor has returned. It was recorded as
	// finished then.
	serves bool

	// over says that the attempt was reported or replaced, or that its job has ended. It may still
	// be on a worker, but its results are discarded.
	over bool
}

func attemptOf(t *ready.Ticket) *attempt {
	a, _ := t.Task.(*attempt)
	return a
}

func (cl *Class) newAttempt() *attempt {
	x := cl.x
	if n := len(x.spare); n > 0 {
		a := x.spare[n-1]
		x.spare, a.class = x.spare[:n-1], cl
		return a
	}
	return &attempt{class: cl}
}

// admit adds an attempt, whose Assigned is filled in, to its job. It replaces an earlier attempt of the
// same task.
func (a *attempt) admit() {
	j := a.class.job
	a.state, a.mark = model.PendingNodeAssignment, a.Award
	if a.class.isPrivate() { // A task that was given back returns under the same award.
		j.x.privateAttempts++
		a.mark += uint32(j.x.privateAttempts)
	}
	a.ticket = ready.Ticket{Task: a, Depth: a.Depth, Since: j.x.step.Now.UnixNano()}
	a.weight = inlineWeight * uint64(len(a.Args))
	for i := range a.Values {
		v := &a.Values[i].Value
		a.weight += inlineWeight * uint64(len(v.Bytes))
		if v.Kind == msg.Stored {
			a.stored = append(a.stored, v.Store)
			a.weight += v.Size
		}
	}
	a.ticket.Reads = len(a.stored) > 0
	if old := j.attempts[a.Task]; old != nil { // its owner has given up on that one
		old.forget()
		j.x.step.After(0, old.abandon)
	}
	j.attempts[a.Task] = a
	setCounted(&a.guest, &a.class.x.guests, a.class.hasGuests())
}

// abandon stops an attempt that a later one has replaced, if nobody has. It runs from a timer,
// because the later one arrives while workers are being chosen.
func (a *attempt) abandon() {
	if !a.cancelled && (a.worker == nil || slices.Contains(a.worker.queue, a)) {
		a.stop(false)
	}
}

// give puts an attempt at the end of the worker's queue.
func (w *worker) give(a *attempt) {
	a.worker = w
	w.queue = append(w.queue, a)
	w.calls++
	if n := a.class.opts.MaxCalls; n > 0 && (w.maxCalls == 0 || n < w.maxCalls) {
		w.maxCalls = n
	}
	if len(w.queue) == 1 {
		w.state, w.since = busy, w.x.step.Now
		a.class.workers = append(a.class.workers, w)
	}
	if len(a.stored) == 0 {
		w.execute(a)
		return
	}
	if len(w.queue) > 1 {
		a.held, a.awaitsArgs = true, true
	}
	a.fetch()
}

// execute runs an attempt whose arguments are here, now or when its owner allows it.
func (w *worker) execute(a *attempt) {
	switch {
	case a.awaitsArgs:
		a.awaitsArgs = false
		a.hold()
		w.sendHeld()
	case w.mustHold(a):
		a.hold()
	default:
		w.dispatch(a)
	}
}

// dispatch sends an attempt to the worker's process.
func (w *worker) dispatch(a *attempt) {
	a.state = model.SubmittedToWorker
	if w.queue[0] == a {
		w.begin()
	}
	w.send(a)
	if a.class.opts.Actor != nil {
		w.becomeActor()
	}
}

func (w *worker) send(a *attempt) {
	e := w.x.executes.New()
	e.Worker, e.Task, e.Attempt, e.Award, e.Class = w.id, a.Task, a.Attempt, a.mark, a.class.id
	e.Args, e.Values, e.Stream, e.From, e.Taken = a.Args, a.Values, a.Stream, a.From, a.Taken
	w.x.step.Emit(e)
}

// begin notes that the first attempt of the worker's queue runs now.
func (w *worker) begin() {
	x, a := w.x, w.queue[0]
	a.state, a.started = model.Running, x.step.Now.UnixNano()
	w.noAhead, w.recalled = false, false
	a.killSoon()
	w.deadline = time.Time{}
	if a.class.opts.Timeout > 0 {
		w.deadline = x.step.Now.Add(a.class.opts.Timeout).Add(timeoutGrace) // their sum could overflow
		w.watchDeadline()
	}
}

// watchDeadline kills a worker whose attempt runs past its deadline. One timer serves many attempts.
func (w *worker) watchDeadline() {
	switch x, at := w.x, w.deadline; {
	case at.IsZero() || len(w.queue) == 0 || w.queue[0].state < model.Running || w.job.ended:
	case !x.step.Now.Before(at):
		limit := w.queue[0].class.opts.Timeout
		w.killedFor = model.Fail(model.CodeTaskTimeout, "ran longer than %s and ignored its context", limit)
		w.killedFor.Reason = model.ReasonKilled
		w.stop(true)
	case !w.alarm.After(x.step.Now) || at.Before(w.alarm):
		w.alarm = at
		matters := func() bool { return w.alarm.Equal(at) && x.workers[w.id] == w }
		x.step.AfterIf(at.Sub(x.step.Now), matters, w.watchDeadline)
	}
}

// recycle keeps the attempt's record for reuse. Nothing may point to it any more.
func (a *attempt) recycle() {
	if x := a.class.x; len(x.spare) < spareMost {
		*a = attempt{}
		x.spare = append(x.spare, a)
	}
}

// detach takes an attempt off the worker. The next one is of the same class, and takes its slot.
func (w *worker) detach(a *attempt) {
	i, wasHeld := slices.Index(w.queue, a), a.held
	if i == 0 && len(w.queue) > 1 {
		w.queue[1].slot, w.queue[1].reservedAt = a.slot.move(), w.x.step.Now.UnixNano()
		w.queue[0], w.queue = nil, w.queue[1:]
		if !w.queue[0].held {
			w.begin()
		}
	} else {
		if i == 0 {
			w.leaveClass()
			setCounted(&w.awaitsStore, &w.x.storeWaiters, false)
		}
		w.queue = slices.Delete(w.queue, i, i+1)
	}
	a.release()
	if wasHeld {
		w.sendHeld()
	}
}

// unbind takes the attempt off the worker that is being started for it, if there is one.
func (a *attempt) unbind() {
	for _, w := range a.class.x.order {
		if w.bound == a {
			w.bound = nil
			a.release()
		}
	}
}

// release gives back the attempt's slot and its pinned arguments.
func (a *attempt) release() {
	cl := a.class
	if a.reservedAt != 0 {
		cl.slotWasHeld(time.Duration(cl.x.step.Now.UnixNano() - a.reservedAt))
		a.reservedAt = 0
	}
	if cl.isActor() && a.slot.held() && cl.demand.uses != 0 {
		cl.x.noteStay(msg.When(a.ticket.Since))
	}
	cl.freeSlot(&a.slot)
	a.unpin()
	a.held, a.awaitsArgs = false, false
	cl.job.running--
	cl.active--
	cl.x.resume = without(cl.x.resume, a)
	if a.lead != nil {
		cl.x.paused = without(cl.x.paused, a)
	}
}

// giveBack returns an attempt that has not begun to the nearest queue: its owner's if that is on
// this machine, else its class's.
func (a *attempt) giveBack() {
	a.worker, a.started = nil, 0
	switch {
	case a.cancelled:
		a.end(msg.TaskResult{Status: model.StatusCancelled, Cancel: model.CancelNeverStarted})
	case a.guest && !a.class.isPrivate():
		a.mark++
		a.class.enqueue(a, true)
		a.class.reportSlotsLater() // Its owner may have room for it elsewhere.
	default:
		a.end(msg.TaskResult{Status: model.StatusNotStarted})
	}
}

// end reports the attempt to its owner, once.
func (a *attempt) end(r msg.TaskResult) {
	if a.over {
		return
	}
	r.Task, r.Award = a.Task, a.Award
	if w := a.worker; w != nil {
		r.PID = w.pid
		if !a.guest {
			r.Worker, r.Started = w.id, a.started
		}
	}
	if a.guest {
		a.class.reportSlotsLater()
		switch r.Status {
		case model.StatusNotStarted:
		case model.StatusOK:
			a.record(model.Finished, msg.Value{}, nil)
		default:
			a.record(model.Failed, failureOf(&r), &r)
		}
	}
	a.class.x.host.Report(r) // It may ask which process has the attempt.
	a.forget()
}

// forget marks the attempt as over, and takes it out of its job and its class's queue. It reports
// nothing, and leaves the attempt on its worker.
func (a *attempt) forget() {
	if a.serves && !a.over {
		a.class.job.serving--
	}
	a.over = true
	setCounted(&a.guest, &a.class.x.guests, false)
	if a.ticket.Queued() {
		a.class.queue.Remove(&a.ticket)
		a.class.rerank()
	}
	delete(a.class.job.attempts, a.Task)
}
