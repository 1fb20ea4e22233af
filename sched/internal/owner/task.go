package owner

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/ready"
)

// CancelGrace is how long a cancelled task may ignore its context before its refs fail without it. A
// task at another peer gets twice as long.
const CancelGrace = 2 * time.Second

// task is the owner's own record of a task. It is not replicated, and the next owner makes a new
// one.
type task struct {
	ready.Ticket
	state *job.Task
	class *Class

	// peer is the executor of the current attempt. Unlike state.At it stays set after the attempt
	// has ended, until the task waits again, so that the attempt's record can name it.
	peer string

	// call is nil unless the task is an unfinished call of an actor.
	call *call

	memo memo
	// miss is nil unless the caches on disk were asked for the result, and the task has to be placed.
	miss *cacheMiss

	// lineage says whether the medium results of the current attempt need a copy.
	lineage verdict

	// inherited says that an earlier owner may have started the task without a trace in the log.
	inherited bool

	// stray is the award of such an attempt while it is being stopped, or 0: see noteStray.
	// Meanwhile a cancel cannot answer that the task runs nowhere (invariant 8).
	stray uint32

	// killed is the award of the last attempt that was stopped by force. If the order has to be
	// repeated, it is by force again.
	killed uint32

	// unsent is the award of an actor's call that is not sent until the log has committed that award. A
	// roll call (trust.go) does not expect the executor to have it.
	unsent uint32

	// wasPrivate says that the first attempt may have begun before the task was published. isRecorded says that this
	// peer's executor has recorded the attempt that has just ended, for that reason.
	wasPrivate, isRecorded bool
	// isAdopted says that an executor has the task as a private attempt. endedPrivately says that it has recorded the
	// end of that attempt as the one that counts: see msg.Ended.Keeper.
	isAdopted, endedPrivately bool

	// trueParent is set while the state has the task under the actor of its parent: see foster.
	trueParent *model.TaskID
}

// task returns the owner's record of a task, and makes it if need be.
func (o *Owner) task(state *job.Task) *task {
	t, ok := state.Soft.(*task)
	if !ok {
		t = o.tasks.New()
		t.Task, t.Depth, t.state, t.class = t, state.Depth, state, classOf(state)
		state.Soft = t
	}
	return t
}

// later does something after a while, if the task is still at the same attempt.
func (t *task) later(d time.Duration, do func()) {
	o, attempt := t.class.o, t.state.Attempt
	o.g.step.AfterIf(d, func() bool { return !o.ended && !t.state.Settled && t.state.Attempt == attempt }, do)
}

// enqueue hands a task to its class's dispatcher to be placed, if it still needs a place. A memoized task
// first asks for a known result. front puts it before the tasks that wait already.
func (t *task) enqueue(front bool) {
	s, cl, step := t.state, t.class, t.class.o.g.step
	if s.Phase() != job.Placing || t.Queued() || t.memo == asked || cl.o.backups.heldCalls[s.ID] {
		return
	}
	t.peer, t.Sent = "", 0
	if t.askForResult() {
		return
	}
	if why := cl.dispatcher.Unschedulable(); why != nil {
		t.abort(why)
		return
	}
	switch limit, now := cl.state.Options.PendingTimeout, step.Now.UnixNano(); {
	case t.Since == 0:
		t.Since = now
		if limit > 0 {
			t.later(limit, t.pendingTimeout)
		}
	case limit > 0 && time.Duration(now-t.Since) >= limit: // its timer found it at an executor
		t.abort(model.Fail(model.CodePendingTimeout,
			"it was not scheduled within %s: it was queued behind other tasks at a peer, which returned it", limit))
		return
	}
	t.Reads, t.Unawaited = readsStored(s), isUnawaited(s)
	cl.dispatcher.Push(&t.Ticket, front)
	if len(step.Drains) > 0 {
		cl.o.reviewDrainsIn(0)
	}
}

// sourcesOf says where a task's stored arguments are.
func sourcesOf(t *job.Task) (sources []msg.Source) {
	for obj := range t.Arguments {
		if stored := obj.Bytes(); stored != nil {
			sources = append(sources, stored.Source())
		}
	}
	return sources
}

// readsStored reports whether any argument of a task is in an object store.
func readsStored(t *job.Task) bool {
	for obj := range t.Arguments {
		if obj.Bytes() != nil {
			return true
		}
	}
	return false
}

// pendingTimeout is a timer. It fails the task unless that has been placed.
func (t *task) pendingTimeout() {
	if o := t.class.o; !o.View(t.state).Placed() {
		t.abort(model.Fail(model.CodePendingTimeout, "it was not scheduled within %s: %s",
			t.class.state.Options.PendingTimeout, o.Why(t.state)))
	}
}

func (t *task) abort(why *model.Failure) { t.class.o.Apply(&job.Abort{Task: t.state.ID, Why: *why}) }

// retry puts a task back among the ready ones, after a wait.
func (t *task) retry(wait time.Duration) {
	if t.Failures != nil { // Placement has not seen the attempts under earlier owners.
		t.Failures.Count = max(t.Failures.Count, int(t.state.Errors))
	}
	if !t.state.Settled && t.mayLackArgument() {
		wait = max(wait, holderPause)
	}
	// The peer of a script kills it while its job has no owner that can commit. Such an owner would
	// use up all restarts at once, so the next copy waits until the log has the end of the last.
	needsLog := t.class.o.Mode().HasLog() && msg.IsScript(&t.class.state.Options)
	if wait <= 0 && !needsLog || t.state.Settled {
		t.enqueue(true)
		return
	}
	t.peer, t.Sent = "", 0
	t.class.backingOff[t] = true
	if needsLog {
		t.class.o.log.Later(func() { t.later(wait, t.endBackoff) })
		return
	}
	t.later(wait, t.endBackoff)
}

// endBackoff is a timer. It queues the task again, unless an argument is still out of reach.
func (t *task) endBackoff() {
	if t.awaitsHolder() {
		t.later(holderPause, t.endBackoff)
		return
	}
	delete(t.class.backingOff, t)
	t.enqueue(false)
}

// sent notes that an executor has the task from now on.
func (t *task) sent() {
	g := t.class.o.g
	t.peer, t.memo = t.state.At, answered
	if t.peer != g.cfg.Self {
		t.Sent = g.step.Now.UnixNano()
		g.rollLater()
	}
}

// Report takes a peer's report that an attempt has ended.
func (o *Owner) Report(peer string, r *msg.TaskResult) {
	wasPrivate := r.Award == msg.FirstAward
	if award := o.awardOf(peer, r.Task, r.Award); award != r.Award {
		own := *r
		own.Award, r = award, &own
		if t := o.State.Task(r.Task); t != nil {
			hasRun := r.Status != model.StatusNotStarted
			o.task(t).isRecorded = hasRun && peer == o.g.cfg.Self
			o.task(t).endedPrivately = hasRun && wasPrivate && r.Status != model.StatusDied
		}
	}
	r = o.takeConfirmation(peer, r)
	if o.hasRoutes {
		o.fenceCallsOf(o.State.Task(r.Task))
	}
	if o.State.Term > 1 {
		if t := o.State.Task(r.Task); t != nil && o.task(t).stray == r.Award {
			o.task(t).stray = 0
		}
		o.restoreCancel(peer, r)
	}
	if slices.ContainsFunc(r.Outcomes, msg.Outcome.IsStoredMedium) {
		defer o.backups.noteResults(o.State.Awarded(r.Task, r.Award), r.Outcomes...)
	}
	e := &o.end
	e.Peer, e.TaskResult = peer, *r
	e.Outcomes = o.admit(r.Outcomes, wasPrivate)
	if _, state := msg.CutCheckpoint(r.Outcomes); state != nil {
		e.Time = o.g.step.Now.UnixNano()
	}
	if r.Failure != nil && r.Failure.Code == model.CodeStoreFull {
		if t := o.State.Awarded(r.Task, r.Award); t != nil {
			router, ok := classOf(t).dispatcher.(Rerouter)
			e.Elsewhere = ok && router.StoreFull(peer)
		}
	}
	if len(r.Missing) > 0 {
		o.discountFailedFetch(e)
	}
	if isRefusal(&e.TaskResult) && !o.isOnTrial(e) { // An actor's calls must not wait while other peers are tried.
		o.reportRefusal(e)
	} else {
		o.Apply(e)
	}
	*e = job.End{}
}

// Yielded takes a peer's report of a generator's item.
func (o *Owner) Yielded(peer string, m *msg.Yielded) {
	wasPrivate := m.Award == msg.FirstAward
	if award := o.awardOf(peer, m.Task, m.Award); award != m.Award {
		own := *m
		own.Award, m = award, &own
	}
	if m.PID != 0 { // A constructor has returned.
		o.fenceCallsOf(o.State.Task(m.Task))
	}
	if o.refusesChangedItem(peer, m) {
		return
	}
	e := job.NewYield(peer, m)
	if m.Outcome.IsCheckpoint() {
		if !o.keepsCheckpoint(m.Task) {
			return
		}
		e.Time = o.g.step.Now.UnixNano()
	}
	if !o.takes(job.InlineBytes(&e.Outcome.Value), wasPrivate) {
		e.Outcome.Value = o.noRoom()
	}
	o.Apply(e)
	if m.Outcome.IsStoredMedium() {
		o.backups.noteResults(o.State.Awarded(m.Task, m.Award), m.Outcome)
	}
}

// report is the executor's report of this attempt, while it is being applied; else nil.
func (t *task) report() *msg.TaskResult {
	if r := &t.class.o.end.TaskResult; r.Task == t.state.ID && r.Award == t.state.Award {
		return r
	}
	return nil
}

// left tells the dispatcher that the task's executor no longer has it.
func (t *task) left() {
	t.isAdopted = false
	if t.memo != loaded { // The dispatcher has never had that one.
		t.class.dispatcher.Left(&t.Ticket, t.state.ID, t.peer, t.report())
	}
}

// over completes the record of an attempt that has ended with what only the owner knows, and emits it.
// It also takes the task out of its dispatcher.
func (t *task) over(e *msg.Ended) {
	o, started := t.class.o, t.Sent
	e.Class, e.Ended = t.class.id, o.g.step.Now
	switch r := t.report(); {
	case t.peer != o.g.cfg.Self:
		e.Peer = t.peer
		if r != nil {
			e.PID = r.PID
		}
		if r != nil && r.Run > 0 { // it began when its turn came there
			started = max(started, e.Ended.UnixNano()-int64(r.Run))
		}
		e.Started = msg.When(started)
	case r != nil:
		e.PID, e.Worker, e.Started = r.PID, r.Worker, msg.When(r.Started)
	default:
		a, _ := o.here.Attempt(e.Task)
		e.PID, e.Worker, e.Started = a.PID, a.Worker, a.Started
	}
	if t.call != nil && e.Final && t.call.actor.state.Saves() {
		t.copyResults()
	}
	t.Since, t.miss = 0, nil
	delete(t.class.backingOff, t)
	t.class.dispatcher.Remove(&t.Ticket)
	if t.trueParent != nil {
		e.Parent = *t.trueParent
		if t.state.Settled {
			t.unfoster()
		}
	}
	if t.endedPrivately {
		e.Keeper = e.Peer
	}
	if !t.isRecorded {
		o.g.step.Emit(e)
	}
	t.isRecorded, t.endedPrivately = false, false
}

// stop tells a task's executor to stop it. If the executor has not reported within CancelGrace, or
// twice that at another peer, the stop is overdue and the job goes on without the report.
func (o *Owner) stop(r *job.Stop) {
	if t := o.State.Awarded(r.Task, r.Award); t != nil && r.Force {
		o.task(t).killed = r.Award
	}
	if t := o.State.Task(r.Task); t != nil && t.Cancel != nil && !t.Cancel.Alone {
		for _, child := range o.fosteredBy(t.ID) {
			o.task(t).cancelLateChild(child)
		}
	}
	grace := CancelGrace
	if r.Peer == o.g.cfg.Self {
		o.here.Stop(&r.StopTask)
	} else {
		o.g.send(r.Peer, &r.StopTask)
		grace *= 2
	}
	t := o.State.Task(r.Task)
	if !r.Grace || t != nil && msg.IsScript(&t.Class().Options) { // a script's peer times its stop
		return
	}
	o.after(grace, func() {
		// A worker that is being killed will be gone soon, and then the outcome is certain.
		if _, ending := o.here.Process(r.Task); !ending && o.State.Awarded(r.Task, r.Award) != nil {
			o.Apply(&job.Overdue{Task: r.Task, Award: r.Award})
		}
	})
}
