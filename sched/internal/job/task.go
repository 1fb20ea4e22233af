package job

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Call is what a task was submitted with, and how often it has been tried.
type Call struct {
	ID model.TaskID

	// Parent is the task that submitted this one. It is zero if a driver did.
	Parent model.TaskID

	// Args are the encoded arguments, which the core never decodes.
	Args []byte

	// Deps are the objects whose values the function needs, so the task waits for them. Pins are
	// the refs and streams inside the arguments, for which it does not wait. An unfinished task
	// keeps both kinds from being freed: see Object.TaskPins.
	Deps []model.ObjectID
	Pins []model.ObjectID

	// Created is when the task was submitted, in Unix nanoseconds.
	Created int64

	// Number is the number of the task's class.
	Number uint32

	// Depth is how deeply the task is nested in other tasks. It is 0 for a task of a driver.
	Depth int32

	// Attempt numbers the current execution, from 0. It rises with each retry, and when the task
	// runs again for a lost object.
	Attempt uint32

	// Award identifies the task's latest placement, and changes whenever the task is given to a
	// peer. A report that names another award is stale and is ignored. Its high bits are the
	// owner's term: see termShift.
	Award uint32
}

// Task is a call whose outcome is open. Its record goes once it is settled and no executor has it.
type Task struct {
	Call

	// At is the peer whose executor has the task under Award, or "" if none has. The task is in
	// State.given exactly while At is set.
	At string

	// Cancel is nil unless the task was cancelled. A cancelled task is never placed again: it is
	// either settled, or waits for its executor to stop it.
	Cancel *Cancellation

	// These count the failed attempts by cause, because each cause has its own limit of retries.
	// Crashes counts lost workers, peers and results. Errors counts the program's own errors and
	// timeouts. Kills counts kills by the memory guard, and Fetches counts arguments that could not
	// be fetched and stores that were full. Calls of actors use them differently: see
	// Task.interrupt and Task.resend.
	Crashes, Errors, Kills, Fetches uint32

	// Reached counts the items that the current attempt has yielded or skipped.
	Reached uint32
	// Until is the number of items after which the task is stopped, or 0. It is set only with Regen.
	Until uint32
	// Rebuilt says that the task had been settled before, and runs again for objects that were lost.
	Rebuilt bool
	// Regen marks a generator that is Rebuilt. Redo marks one that began anew for a lost item before its
	// stream had ended. They exclude each other, and are never cleared: see resumeStream.
	Regen, Redo bool

	// Excess says that the task was submitted while the job had too many calls. It then counts in
	// State.Excess too.
	Excess bool

	// Settled says that the task's outcome is decided. It is never cleared: a task that runs again
	// for a lost object gets a new record.
	Settled bool

	// Serves marks an actor's creation task whose constructor has returned. Such a task only keeps
	// its worker, so it counts as finished, and not in the job's Load, until the actor restarts.
	Serves bool

	// Lasts says that the task goes on when the job's program ends: see ProgramEnded.
	Lasts bool
	// Unsafe marks a call that has ended at its executor, and waits for a checkpoint: see Actor.Unsafe.
	Unsafe bool

	// Soft is where the owner attaches its own record of the task. It is not logged, and Apply
	// never reads it.
	Soft any

	job *State

	// stream is the generator's stream. It is set while a generator is not settled, unless that is
	// Regen. For other tasks it may be nil.
	stream *stream

	// actor is the actor that the task creates or calls. It is nil for other tasks, and may be nil
	// once the task is settled.
	actor *Actor

	// waiting counts the Deps that have no value yet. The task is in the dependents of each, and is
	// ready when this falls to 0.
	waiting int32

	// slot is the task's index in State.given, while At is set.
	slot int32

	// These link the unfinished tasks into a tree, along which a cancel spreads. child is the
	// youngest child, and next and prev are the older and the younger sibling.
	parent, child, next, prev *Task
}

// Phase is where a task stands.
type Phase uint8

// A task goes through the phases in this order, and back when it is tried again.
const (
	Waiting Phase = iota // Some of its arguments have no value yet.
	Placing              // It is ready, and needs an executor.
	Given                // An executor has it.
	Settled
)

// Phase is where the task stands.
func (t *Task) Phase() Phase {
	switch {
	case t.Settled:
		return Settled
	case t.At != "":
		return Given
	case t.waiting > 0:
		return Waiting
	}
	return Placing
}

// Class is the task's class.
func (t *Task) Class() *Class { return t.job.classes[t.Number-1] }

// Awaits counts the arguments that have no value yet.
func (t *Task) Awaits() int { return int(t.waiting) }

// HasChildren reports whether tasks that it submitted are unfinished.
func (t *Task) HasChildren() bool { return t.child != nil }

func (t *Task) options() *model.Options { return &t.Class().Options }

func (e *Submit) apply(s *State) {
	p := s.asker(e.Proc)
	if p == nil || s.class(uint32(e.Class)) == nil || e.Task.Job() != s.ID {
		return
	}
	if p.Visitor != 0 && !s.MayGive(p.ID, e.Task) { // A later guest has superseded it.
		return
	}
	if s.knows(e.Task) && !s.precedesItsCall(e) {
		s.submittedAgain(p, e.Task)
		return
	}
	s.class(uint32(e.Class)).role.submit(s, e, s.received(p, e.Task))
	s.retain(p, e.Task)
}

// accept makes the record of a call, and keeps its arguments.
func (s *State) accept(e *Submit, p *Proc) *Task {
	t := &Task{Excess: e.Excess, Call: Call{
		ID: e.Task, Parent: e.Parent, Args: e.Args, Pins: e.Nested, Created: e.Created, Number: uint32(e.Class),
	}}
	if !e.Parent.IsZero() {
		t.Depth = 1
		if parent := s.Task(e.Parent); parent != nil {
			t.link(parent)
			t.Depth += parent.Depth
		}
	}
	s.addTask(t)
	t.inherit()
	t.results().promise(t, p)
	for _, id := range e.Streams {
		t.Pins = append(slices.Clip(t.Pins), id.Object(model.StreamIndex))
	}
	t.Deps, t.Pins = s.pin(e.Deps), s.pin(t.Pins)
	return t
}

// begin has an accepted call wait for its arguments, unless it is to fail at once.
func (t *Task) begin(e *Submit) {
	switch {
	case e.Refused != nil:
		t.fail(e.Refused)
	case len(t.Deps) < len(e.Deps):
		t.fail(model.Fail(model.CodeObjectFreed, "an argument was released before the call was made"))
	default:
		t.awaitArgs()
	}
}

// knows reports whether a task or a put has that ID already.
func (s *State) knows(id model.TaskID) bool {
	return s.Task(id) != nil || s.objects.task(&id) != nil || s.streams[id] != nil || s.actors[id] != nil
}

func (s *State) addTask(t *Task) {
	t.job = s
	s.tasks.setTask(&t.ID, t)
	t.count(1)
	t.role().link(t)
	if m := t.options().Group; m != nil {
		s.groups.addMember(m.ID, t)
	}
}

// count adds the task to the job's totals, or with -1 takes it away.
func (t *Task) count(n int) {
	if t.Serves {
		return
	}
	s, args := t.job, int64(n*len(t.Args))
	t.Class().Pending += n
	s.Load.Calls += n
	s.Load.Args += args
	if t.Rebuilt {
		s.noteRerun(t, n > 0)
	}
	if t.Excess {
		s.Excess.Calls += n
		s.Excess.Args += args
	}
}

// pin adds one to the TaskPins of each object. It returns the IDs of those that exist, and does not
// change ids.
func (s *State) pin(ids []model.ObjectID) []model.ObjectID {
	all := true
	for _, id := range ids {
		if o := s.refer(id); o != nil {
			o.TaskPins++
		} else {
			all = false
		}
	}
	if all {
		return ids
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id model.ObjectID) bool { return s.Object(id) == nil })
}

func (s *State) unpin(ids []model.ObjectID) {
	for _, id := range ids {
		if o := s.Object(id); o != nil {
			o.TaskPins--
			o.mayGo()
		}
	}
}

// awaitArgs makes the task wait for the arguments that have no value. One that failed fails it.
func (t *Task) awaitArgs() {
	for _, id := range t.Deps {
		o := t.job.Object(id)
		o.rebuildIfLost()
		if b := o.Bytes(); b != nil {
			o = b // the bytes of a reused result may be being made again
		}
		o.noteReader(t)
		switch {
		case id.Task() == t.ID:
			t.fail(model.Fail(model.CodeRefused, "its argument %s is its own result", id))
			return
		case o.Value.Kind == msg.Failed:
			t.failWith(o.Value)
			return
		case o.Value.Kind == msg.None:
			t.waiting++
			o.addDependent(t)
		}
	}
	if t.waiting == 0 {
		t.job.emit(Ready{t})
	}
}

// Arguments yields the objects whose values the task needs, and the parts of composite ones.
func (t *Task) Arguments(yield func(*Object) bool) {
	for _, id := range t.Deps {
		o := t.job.Object(id)
		if o == nil {
			continue
		}
		if !yield(o) {
			return
		}
		for i := uint32(0); o.Value.Kind == msg.Composite && i < o.Value.Parts; i++ {
			if part := t.job.Object(id.Task().Object(i + 1)); part != nil && !yield(part) {
				return
			}
		}
	}
}

// Dependents yields the tasks that wait for a result of this one, once for each such argument. Some may be
// settled. It leaves out those that wait for later items of a generator.
func (t *Task) Dependents(yield func(*Task) bool) {
	for i := range t.options().Parts() + 1 {
		o := t.job.Object(t.ID.Object(uint32(i)))
		if o == nil {
			continue
		}
		for _, dependent := range o.dependents {
			if !yield(dependent) {
				return
			}
		}
	}
}

// Values are the values of Arguments.
func (t *Task) Values() (vs []msg.Resolved) {
	for o := range t.Arguments {
		vs = append(vs, msg.Resolved{ID: o.ID, Value: o.Value})
	}
	return vs
}

// Record describes the current attempt as one that ended with the failure v, or with none.
func (t *Task) Record(r *msg.Ended, v msg.Value) {
	r.Task, r.Parent, r.Job, r.Function = t.ID, t.Parent, t.job.ID, t.Class().Function
	r.Attempt, r.Depth, r.Created, r.Args = t.Attempt, int(t.Depth), msg.When(t.Created), t.Args
	r.State, r.Final, r.Rerun = model.Finished, t.Settled, t.Rebuilt
	if t.actor != nil {
		r.Actor = t.actor.ID
	}
	if v.Kind != msg.None {
		r.State, r.Failure = model.Failed, v
	}
	if len(t.Deps) > 0 && t.waiting == 0 {
		r.Values = t.Values()
	}
}

// attemptOver emits the record of the current attempt, which is final if the task is settled.
func (t *Task) attemptOver(v msg.Value) { t.recordEnd(v, t.Settled) }

// recordEnd emits an Over for the current attempt, with the failure v or none. An actor whose
// constructor has returned had its record then, and gets no other.
func (t *Task) recordEnd(v msg.Value, final bool) {
	if !t.job.quiet && !t.Serves {
		r := t.job.overs.New()
		r.Task = t
		t.Record(&r.Record, v)
		r.Record.Final, r.Record.Retried = final, !final
		t.job.emit(r)
	}
}

func (e *Abort) apply(s *State) {
	switch t := s.Task(e.Task); {
	case t == nil:
	case t.IsOnTrial() && t.actor.Death == nil && e.Why.Code != model.CodeActorDied:
		t.actor.abortTrial(&e.Why)
	default:
		t.stop(false)
		t.fail(&e.Why)
	}
}

// fail settles the task with a failure that is not the program's own.
func (t *Task) fail(why *model.Failure) {
	f := t.attribute(why)
	f.Peer = t.job.Owner
	t.failWith(msg.Fail(f))
}

// attribute returns a copy of a failure with the task's ID, function and attempt filled in.
func (t *Task) attribute(why *model.Failure) *model.Failure {
	f := *why
	f.TaskID, f.Function, f.Attempt = t.ID.String(), t.Class().Function, int(t.Attempt)
	return &f
}

// failWith settles the task, fails every object that it was to make, and cancels the calls that it has made.
func (t *Task) failWith(v msg.Value) { t.endInFailure(v, cancelChildren) }

// childrenFate says what becomes of the calls that a failed attempt has made.
type childrenFate int

const (
	cancelChildren childrenFate = iota
	keepChildren
)

func (t *Task) endInFailure(v msg.Value, fate childrenFate) {
	if t.Settled {
		return
	}
	t.recovery().keepLineage(t, nil, v)
	t.settle(v)
	t.countEnd(&t.job.Failed)
	t.results().fail(t, v)
	if t.child != nil && fate == cancelChildren && (t.Cancel == nil || !t.Cancel.Alone) {
		t.abandonChildren(model.Fail(model.CodeCancelled, "its parent %s failed", t.Class().Function))
	}
	t.leaveTree()
}

// settle decides the task's outcome: the failure v, or success if v is zero. It takes the task out
// of the tables and releases its arguments. If an executor still has the task, it stays in
// State.lingering until that executor reports.
func (t *Task) settle(v msg.Value) {
	s := t.job
	t.Settled = true
	t.attemptOver(v)
	s.tasks.setTask(&t.ID, nil)
	t.count(-1)
	if m := t.options().Group; m != nil {
		s.groups.dropMember(m.ID, t)
	}
	s.unpin(t.Deps)
	s.unpin(t.Pins)
	if t.At != "" {
		s.lingering = append(s.lingering, t)
	}
	if ln := s.lineage[t.ID]; ln != nil { // its next run must not be taken for this one
		ln.Attempt, ln.Award = t.Attempt, t.Award
	}
	t.role().settled(t, v)
}

// link makes the task the youngest child of parent.
func (t *Task) link(parent *Task) {
	t.parent, t.next = parent, parent.child
	if t.next != nil {
		t.next.prev = t
	}
	parent.child = t
}

// unlink takes the task out of its parent's list of children, so that a cancel of the parent does
// not reach it.
func (t *Task) unlink() {
	switch {
	case t.parent == nil:
		return
	case t.prev != nil:
		t.prev.next = t.next
	default:
		t.parent.child = t.next
	}
	if t.next != nil {
		t.next.prev = t.prev
	}
	t.next, t.prev = nil, nil
	t.parent = nil
}

// children are the unfinished tasks under this one, the oldest first.
func (t *Task) children() (all []*Task) {
	for k := t.child; k != nil; k = k.next {
		all = append(all, k)
	}
	slices.Reverse(all)
	return all
}

// leaveTree takes a settled task out of the tree. Its unfinished children pass to its parent if failures
// spread through the task (see role), and otherwise have no parent any more.
func (t *Task) leaveTree() {
	for k := t.child; k != nil; k = t.child {
		k.unlink()
		if t.parent != nil && t.role().sharesFailure() {
			k.link(t.parent)
		}
	}
	t.unlink()
}
