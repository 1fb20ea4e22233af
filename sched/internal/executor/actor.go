package executor

import (
	"cmp"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// MaxActors bounds the actors on one machine. Further ones wait, or go elsewhere.
const MaxActors = 4096

// whyActors, like the other why constants, ends the sentence "it waits for": see Class.lacks.
const whyActors = "a process for another actor (limit reached)"

// actor is a worker that has been sent a constructor. That attempt, its creation task, keeps the
// slot until the process has gone. The worker has left the pool: it does not count against
// MaxWorkers, and no choice of a worker looks at it.
//
// Calls need no slot. They go to the worker as they come, since their owner has put them in order.
type actor struct {
	// w is the actor's worker, and creation is the attempt that runs its constructor.
	w        *worker
	creation *attempt

	// fetching has the calls whose stored arguments are being fetched, and those behind them in their
	// pipelines, oldest first. Each then moves into its concurrency group.
	fetching []*attempt

	// broken has the pipelines of which a call was handed back, until they begin anew.
	broken map[pipeline]bool

	// groups has the concurrency groups that have had a call.
	groups []*concurrencyGroup

	// retiring says that the actor was asked for its last checkpoint.
	retiring bool
	// retired says that the actor has saved its last checkpoint, and begins no more calls.
	retired bool
}

// concurrencyGroup has the calls of one of an actor's concurrency groups that were sent to its
// worker, oldest first. The first limit of them run, and the others wait in the worker.
type concurrencyGroup struct {
	name  string
	limit int
	calls []*attempt
}

// suits reports whether a worker may run the class. An actor gets a process in which nothing has run,
// and which has not imported the packages of another class.
func (cl *Class) suits(w *worker) bool {
	if cl.opts.Actor == nil {
		return w.calls == 0 || !cl.needsNewWorker()
	}
	imports := w.startedFor.opts.Env[model.ImportsVariable]
	return w.calls == 0 && (imports == "" || imports == cl.opts.Env[model.ImportsVariable])
}

// becomeActor takes the worker out of the pool, once it has been sent a constructor.
func (w *worker) becomeActor() {
	x, creation := w.x, w.queue[0]
	w.leaveClass()
	w.actor = &actor{w: w, creation: creation, broken: map[pipeline]bool{}}
	x.order, x.actors = without(x.order, w), append(x.actors, w)
	creation.reservedAt = 0 // how long an actor lives says nothing about tasks
}

// holdsDrain reports whether a draining peer has to stay until the actor's program has ended the actor.
// It need not if the job ends with this peer.
func (h *actor) holdsDrain() bool {
	return h.w.job.handsOver && h.creation.class.opts.Actor.HoldsDrain && !h.creation.over
}

// actorID is the actor that the worker is; zero for a worker of the pool.
func (w *worker) actorID() model.TaskID {
	if w.actor == nil {
		return model.TaskID{}
	}
	return w.actor.creation.Task
}

// current is the attempt that a worker executes; nil if there is none.
func (w *worker) current() *attempt {
	switch {
	case w.actor != nil:
		return w.actor.running()
	case len(w.queue) > 0:
		return w.queue[0]
	}
	return nil
}

// maxCallers bounds the answer of Callers.
const maxCallers = 32

// Callers returns running calls of a worker's actor, one for each calling process and at most
// maxCallers. Within a concurrency group the latest comes first.
func (x *Executor) Callers(id msg.WorkerID) (calls []model.TaskID) {
	w := x.workers[id]
	if w == nil || w.actor == nil {
		return nil
	}
	for _, g := range w.actor.groups {
		for _, a := range slices.Backward(g.calls[:min(len(g.calls), g.limit)]) {
			if len(calls) == maxCallers {
				return calls
			}
			if !slices.ContainsFunc(calls, a.Task.Proc().Gave) {
				calls = append(calls, a.Task)
			}
		}
	}
	return calls
}

// allWorkers yields the pool and then the actors.
func (x *Executor) allWorkers(yield func(*worker) bool) {
	for _, list := range [...][]*worker{x.order, x.actors} {
		for _, w := range list {
			if !yield(w) {
				return
			}
		}
	}
}

// AssignCalls takes calls of an actor from another peer.
func (cl *Class) AssignCalls(m *msg.Assign) {
	cl.number = m.Class
	for i := range m.Tasks {
		if m.Tasks[i].Task.Job() == cl.job.id {
			cl.Call(m.Actor[0], &m.Tasks[i])
		}
	}
}

// Call passes a call to the incarnation of an actor that to names. If that has ended, the call is
// reported as undeliverable. Its owner hears of the actor's end first, and has taken the call back by
// the time of that report.
func (cl *Class) Call(to msg.Mark, call *msg.Assigned) {
	x, j := cl.x, cl.job
	if j.private != nil && !cl.isPrivate() && j.private.Claim(to, call) {
		return
	}
	creation := j.attempts[to.Task]
	here := creation != nil && creation.Award == to.Award && creation.worker != nil && creation.worker.actor != nil
	if !here || creation.worker.actor.creation != creation || cl.opts.Method == nil || x.guests >= x.cfg.MaxTasks {
		x.host.Report(Undeliverable(x.cfg.Self, call))
		return
	}
	if old := j.attempts[call.Task]; old != nil { // a generator begins anew
		old.forget()
		old.stop(false)
	}
	h, a := creation.worker.actor, cl.newAttempt()
	a.Assigned = *call
	a.admit()
	a.worker = h.w
	h.take(a)
}

// Undeliverable is the report of a call that a peer cannot pass to its actor.
func Undeliverable(self string, call *msg.Assigned) msg.TaskResult {
	return msg.TaskResult{
		Task: call.Task, Award: call.Award, Status: model.StatusDied,
		Failure: model.Fail(model.CodeActorUnavailable, "peer %s has no such actor, or cannot queue the call", self),
	}
}

// group returns the concurrency group of a call, and makes it if need be.
func (h *actor) group(a *attempt) *concurrencyGroup {
	name := a.class.opts.Method.Group
	for _, g := range h.groups {
		if g.name == name {
			return g
		}
	}
	g := &concurrencyGroup{name: name, limit: h.creation.class.opts.Actor.ConcurrencyOf(name)}
	h.groups = append(h.groups, g)
	return g
}

// execute sends a call to the actor's worker, where it runs at once if its concurrency group has
// room.
func (h *actor) execute(a *attempt) {
	g := h.group(a)
	a.state = model.SubmittedToWorker
	g.calls = append(g.calls, a)
	if len(g.calls) <= g.limit {
		a.state, a.started = model.Running, h.w.x.step.Now.UnixNano()
	}
	if len(g.calls) == g.limit+1 { // It is the first to wait for the others: see also yield.
		for _, running := range g.calls[:g.limit] {
			running.goAhead()
		}
	}
	h.w.calls++
	h.w.send(a)
}

// find returns the creation task or the call that the worker speaks of, or nil if the news is
// stale.
func (h *actor) find(task model.TaskID, mark uint32) *attempt {
	for _, g := range h.groups {
		for _, a := range g.calls {
			if a.Task == task && a.mark == mark {
				return a
			}
		}
	}
	if h.creation.Task == task && h.creation.mark == mark {
		return h.creation
	}
	return nil
}

// remove takes a call off the actor.
func (h *actor) remove(a *attempt) {
	a.unpin()
	if a.state == model.PendingArgsFetch {
		h.fetching = without(h.fetching, a)
		return
	}
	g := h.group(a)
	if g.calls[0] == a && len(g.calls) > 1 {
		g.calls[0], g.calls = nil, g.calls[1:]
	} else {
		g.calls = without(g.calls, a)
	}
	if len(g.calls) >= g.limit && g.calls[g.limit-1].state != model.Running {
		g.calls[g.limit-1].state, g.calls[g.limit-1].started = model.Running, h.w.x.step.Now.UnixNano()
	}
}

// running returns the oldest running call of the first group that has one, or else the creation
// task.
func (h *actor) running() *attempt {
	for _, g := range h.groups {
		if len(g.calls) > 0 {
			return g.calls[0]
		}
	}
	return h.creation
}

// handleForActor takes an event if it is about an actor's worker or one of its calls.
func (x *Executor) handleForActor(ev msg.Event) bool {
	switch e := ev.(type) {
	case *msg.Result:
		return x.atActor(e.Worker, func(h *actor) { h.result(e) })
	case *msg.Yield:
		return x.atActor(e.Worker, func(h *actor) { h.yield(e) })
	case *msg.WorkerGone:
		return x.atActor(e.Worker, func(h *actor) { h.gone(e) })
	case *msg.Blocked: // an actor keeps its CPU
		return x.atActor(e.Worker, func(*actor) {})
	case *msg.Returned:
		return x.atActor(e.Worker, func(*actor) {})
	case *msg.ArgsWait:
		return x.atFetchingCall(e.Task, e.Award, func(*actor, *attempt) {})
	case *msg.ArgsReady:
		return x.atFetchingCall(e.Task, e.Award, (*actor).argsReady)
	case *msg.ArgsFailed:
		return x.atFetchingCall(e.Task, e.Award, func(h *actor, a *attempt) { h.argsFailed(a, e) })
	}
	return false
}

// atActor calls do if a worker is an actor, and reports whether it is.
func (x *Executor) atActor(id msg.WorkerID, do func(*actor)) bool {
	w := x.workers[id]
	if w == nil || w.actor == nil {
		return false
	}
	do(w.actor)
	return true
}

// atFetchingCall calls do if an attempt is an actor's call that fetches its arguments, and reports
// whether it is.
func (x *Executor) atFetchingCall(task model.TaskID, mark uint32, do func(*actor, *attempt)) bool {
	a := x.fetching(task, mark)
	if a == nil || a.worker.actor == nil {
		return false
	}
	do(a.worker.actor, a)
	return true
}

// yield passes an item from the actor's worker to the owner. An item of the creation task is a
// checkpoint, or says that the constructor has returned.
func (h *actor) yield(e *msg.Yield) {
	x, a := h.w.x, h.find(e.Task, e.Award)
	if a == h.creation && !a.over && e.Outcome.IsCheckpoint() {
		h.saved(&e.Outcome)
		return
	}
	if a == nil || a.over || a.serves {
		x.host.Discard(e.Task, []msg.Outcome{e.Outcome})
		return
	}
	item := e.Report(a.Award)
	if a == h.creation {
		if a.guest {
			a.record(model.Finished, msg.Value{}, nil)
		}
		a.serves, item.PID = true, h.w.pid
		a.class.job.serving++
		h.scheduleCheckpoint()
	} else {
		a.noteItem(&e.Outcome)
		if g := h.group(a); len(g.calls) > g.limit {
			a.goAhead()
		}
	}
	x.host.Send(a.class.job.id, item)
}

// result takes the worker's result of a call, or that of the creation task, which ends the actor.
func (h *actor) result(e *msg.Result) {
	x, a := h.w.x, h.find(e.Task, e.Award)
	switch {
	case a == nil:
		x.host.Discard(e.Task, e.Outcomes)
	case a == h.creation:
		h.ended(e)
	case e.Status == model.StatusNotStarted && a.cancelled:
		h.dropUnbegun(a)
	case e.Status == model.StatusNotStarted: // the actor is ending, and the call will fail with the cause
	default:
		h.remove(a)
		ran := a.ran(e.Run)
		if a.over || a.cancelled {
			results, state := msg.CutCheckpoint(e.Outcomes)
			x.host.Discard(e.Task, results)
			r := msg.TaskResult{Status: model.StatusCancelled, Cancel: model.CancelStopped}
			if state != nil { // What the call has changed stays.
				r.Outcomes = e.Outcomes[len(results):]
			}
			a.end(r)
			return
		}
		a.end(msg.TaskResult{Status: ofWorker(e.Status), Run: cmp.Or(e.Run, ran), Items: e.Items, Outcomes: e.Outcomes})
		a.recycle()
	}
}

// dropUnbegun ends a cancelled call that the worker has not run.
func (h *actor) dropUnbegun(a *attempt) {
	h.remove(a)
	a.started = 0
	a.end(msg.TaskResult{Status: model.StatusCancelled, Cancel: model.CancelNeverStarted})
}

// ended handles the Result of the creation task: the constructor has failed, or the actor has ended
// in order.
func (h *actor) ended(e *msg.Result) {
	x, creation := h.w.x, h.creation
	switch failed := e.Status == model.StatusFailed || e.Status == model.StatusRetry; {
	case creation.over || creation.cancelled:
		x.host.Discard(e.Task, e.Outcomes)
		creation.end(msg.TaskResult{Status: model.StatusCancelled, Cancel: model.CancelStopped})
	case failed && creation.serves:
		creation.end(msg.TaskResult{Status: model.StatusFailed, Outcomes: e.Outcomes})
	case failed:
		r := msg.TaskResult{Status: model.StatusFailed, Outcomes: e.Outcomes}
		if e.Refusal != nil {
			r.Failure = creation.class.noteHealth(e)
		}
		creation.end(r)
	default:
		x.host.Discard(e.Task, e.Outcomes)
		why := msg.Fail(model.Fail(model.CodeActorDied, "its worker stopped it unexpectedly"))
		why.Failure.TaskID = creation.Task.String()
		creation.end(msg.TaskResult{Status: model.StatusFailed, Outcomes: []msg.Outcome{{Value: why}}})
	}
	if h.w.state != stopping {
		h.w.stop(false)
	}
}

// stop cancels a call, which never kills the process, or ends the actor.
func (h *actor) stop(a *attempt, force bool) {
	w, x := h.w, h.w.x
	switch {
	case a == h.creation && force:
		w.stop(true)
	case a.state == model.PendingArgsFetch:
		h.dropUnbegun(a)
		h.advance(a.pipeline())
	default:
		x.step.Emit(&msg.Stop{Worker: w.id, Task: a.Task, Award: a.mark})
		if a == h.creation {
			x.step.AfterIf(model.ActorShutdown, w.executes, func() { w.stop(true) })
		}
	}
}

// gone handles the end of the process. The owner takes the calls back when it hears that the
// creation task has ended, and counts a try for each. So calls with retries that surely have not
// begun are returned before that.
func (h *actor) gone(e *msg.WorkerGone) {
	w, x, creation := h.w, h.w.x, h.creation
	calls, unbegun := slices.Clone(h.fetching), slices.Clone(h.fetching)
	for _, g := range h.groups {
		calls = append(calls, g.calls...)
		if g.limit == 1 && len(g.calls) > 0 && !creation.class.opts.Actor.Unordered {
			unbegun = append(unbegun, g.calls[1:]...)
		} else if creation.class.opts.Checkpoints() { // They are sent again, so it does no harm if one had begun.
			unbegun = append(unbegun, g.calls[min(g.limit, len(g.calls)):]...)
		}
	}
	for _, a := range unbegun {
		if a.class.opts.MaxRetries != 0 || creation.class.opts.Checkpoints() {
			a.end(msg.TaskResult{Status: model.StatusNotStarted})
		}
	}
	w.queue, w.state = nil, stopping
	creation.release()
	if creation.over || creation.cancelled {
		creation.end(msg.TaskResult{Status: model.StatusCancelled, Cancel: model.CancelStopped})
	} else {
		f := *w.causeOfDeath(creation, e)
		f.PID, f.Message = w.pid, f.Message+", at peer "+x.cfg.Self
		creation.end(msg.TaskResult{Status: model.StatusDied, Failure: &f})
	}
	why := model.Fail(model.CodeActorUnavailable, "the process of its actor has ended")
	for _, a := range calls {
		a.unpin()
		a.end(msg.TaskResult{Status: model.StatusDied, Failure: why})
	}
	x.host.Detach(w.proc)
	x.actors = without(x.actors, w)
	w.forget()
}

// unreported counts the calls that are not over, for Check.
func (h *actor) unreported() (n int) {
	lists := [][]*attempt{h.fetching}
	for _, g := range h.groups {
		lists = append(lists, g.calls)
	}
	for _, a := range slices.Concat(lists...) {
		if !a.over {
			n++
		}
	}
	return n
}
