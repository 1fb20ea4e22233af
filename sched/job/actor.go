package job

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// An actor is a task that does not end when its constructor returns. That task is the actor's
// creation task. Each of its attempts is one incarnation, so awards fence old incarnations as they
// do old attempts, and a restart is a retry. The actor's handle is an object without content, so
// handles are counted as refs are.

// How long an actor waits for its next start after it has crashed in its constructor.
const (
	restartBackoff    = 100 * time.Millisecond
	restartBackoffMax = 10 * time.Second
)

// Actor is the record of an actor. It stays while its creation task is unfinished or its handle has
// a record, so that late calls are told the cause of death.
type Actor struct {
	// ID is the ID of the actor's creation task.
	ID raygo.TaskID

	// Number is the number of that task's class.
	Number uint32

	// Creator is the actor that created this one, or zero if this one does not depend on another.
	// This actor is killed when its creator dies, or restarts without checkpoints.
	Creator raygo.TaskID

	// Created is when the actor was submitted, in Unix nanoseconds.
	Created int64

	// Restarts counts the restarts so far, which the option MaxRetries limits. Those of a Retired
	// incarnation do not count.
	Restarts uint32

	// Peer, PID and Repr describe the last incarnation whose constructor has returned: where it
	// runs, its process, and the text by which it describes itself.
	Peer string
	PID  int
	Repr string

	// Crash is the cause of the latest restart, which may still be under way. It is nil before the
	// first one, and is not cleared afterwards.
	Crash *raygo.Failure

	// Dying is true from the order to kill the incarnation for a restart until its executor reports
	// the end. The incarnation gets no calls meanwhile.
	Dying bool

	// Death is nil while the actor lives or may restart. Once set it is final, and all calls of the
	// actor fail with it.
	Death *raygo.Failure

	// Checkpoint is the state from which the next incarnation starts. If it is nil, that one runs
	// the constructor.
	Checkpoint *Checkpoint

	// Unsafe queues the reports that do not count yet, oldest first. The first depends on bytes
	// that may be only at the actor's peer. Secure takes reports from the front once those bytes
	// are copied. All are dropped if the incarnation ends first.
	Unsafe []Report

	// Retired says that the current incarnation has sent its last report, because its peer is
	// leaving or its state could not be saved. Its end uses up no restart.
	Retired bool

	// Soft is where the owner attaches its own record of the actor. It is not logged, and Apply
	// never reads it.
	Soft any

	job *State

	// creation is the actor's creation task. It is nil once that is settled, and then Death is set.
	creation *Task

	// calls are the actor's unfinished calls. A dead actor has none.
	calls map[*Task]struct{}
}

type actorName struct{ namespace, name string }

// maxRepr bounds Actor.Repr, in bytes.
const maxRepr = 256

// Class is the class of the actor's constructor.
func (a *Actor) Class() *Class { return a.job.class(a.Number) }

// Options are the actor's own.
func (a *Actor) Options() *raygo.ActorOptions { return a.Class().Options.Actor }

// Life returns the actor's creation task. It is nil only for a dead actor.
func (a *Actor) Life() *Task { return a.creation }

// Alive reports whether an incarnation takes calls.
func (a *Actor) Alive() bool { return a.Death == nil && !a.Dying && a.creation.Serves }

// Restarting reports whether the actor is between two incarnations.
func (a *Actor) Restarting() bool { return a.Death == nil && a.Crash != nil && !a.Alive() }

// Pending counts the actor's unfinished calls.
func (a *Actor) Pending() int { return len(a.calls) }

// Calls are the actor's unfinished calls, each caller's from the oldest on.
func (a *Actor) Calls() []*Task {
	return slices.SortedFunc(maps.Keys(a.calls), func(x, y *Task) int { return byTaskID(x.ID, y.ID) })
}

// String names the actor in messages.
func (a *Actor) String() string {
	o := a.Options()
	if o.Name != "" {
		return fmt.Sprintf("actor %s %q (%s)", o.Class, o.Name, a.ID)
	}
	return fmt.Sprintf("actor %s (%s)", cmp.Or(o.Class, a.Class().Function), a.ID)
}

func (a *Actor) name() actorName { return actorName{a.Options().Namespace, a.Options().Name} }

func (a *Actor) handle() *Object { return a.job.Object(a.ID.Object(raygo.HandleIndex)) }

// Actor finds an actor's record; nil if there is none.
func (s *State) Actor(id raygo.TaskID) *Actor { return s.actors[id] }

// actorBehind is the actor whose handle an object is; nil for other objects.
func (s *State) actorBehind(id raygo.ObjectID) *Actor {
	if id.Index() != raygo.HandleIndex {
		return nil
	}
	return s.actors[id.Task()]
}

// Actors are the job's actors by ID, with the dead ones that still have a record.
func (s *State) Actors() []*Actor {
	return slices.SortedFunc(maps.Values(s.actors), func(a, b *Actor) int { return byTaskID(a.ID, b.ID) })
}

// Named finds the living actor that has a name; nil if there is none.
func (s *State) Named(namespace, name string) *Actor { return s.named[actorName{namespace, name}] }

// AllNamed are the living actors that have a name, by ID.
func (s *State) AllNamed() []*Actor {
	return slices.SortedFunc(maps.Values(s.named), func(a, b *Actor) int { return byTaskID(a.ID, b.ID) })
}

// Actor is the actor that the task is or calls; nil for other tasks.
func (t *Task) Actor() *Actor { return t.actor }

// addActor enters a record into the tables. It is also how a snapshot restores one.
func (s *State) addActor(record Actor) *Actor {
	a := &record
	a.job, a.calls = s, map[*Task]struct{}{}
	s.actors[a.ID] = a
	if a.Death != nil {
		return a
	}
	if a.Options().Name != "" {
		s.named[a.name()] = a
	}
	if a.Options().KeepAlive {
		s.keepAlive(1)
	}
	if !a.Creator.IsZero() {
		s.created[a.Creator] = append(s.created[a.Creator], a)
	}
	return a
}

func (a *Actor) apply(s *State) {
	if cl := s.class(a.Number); cl != nil && cl.Options.Actor != nil && s.actors[a.ID] == nil {
		s.addActor(*a)
	}
}

// mayGo drops the actor's record once neither its creation task nor its handle is left.
func (a *Actor) mayGo() {
	if a.creation == nil && a.handle() == nil {
		delete(a.job.actors, a.ID)
		delete(a.job.groups.askers, a.ID)
	}
}

// constructor is the role of an actor's creation task.
type constructor struct{}

func (constructor) submit(s *State, e *Submit, from *Proc) {
	opts := s.class(uint32(e.Class)).Options.Actor
	switch other := s.named[actorName{opts.Namespace, opts.Name}]; {
	case other != nil && opts.GetIfExists:
		s.answerWith(e, from, other)
		return
	case other != nil:
		s.answer(e, from, failure(raygo.CodeNameTaken, "the name %q is taken by %s", opts.Name, other))
		return
	}
	record := Actor{ID: e.Task, Number: uint32(e.Class), Created: e.Created}
	if parent := s.Task(e.Parent); parent != nil && parent.actor != nil && !opts.KeepAlive {
		record.Creator = parent.actor.ID
	}
	a := s.addActor(record)
	handle := s.newObject(a.ID.Object(raygo.HandleIndex), 0)
	handle.set(msg.Value{Kind: msg.Inline})
	handle.Anchored = opts.KeepAlive
	from.hold(handle, 1)

	t := s.accept(e, from)
	t.unlink() // cancelling its creator does not kill it
	s.answerWith(e, from, a)
	t.begin(e)
}

func (constructor) link(t *Task) {
	t.actor = t.job.actors[t.ID]
	t.actor.creation = t
}

func (constructor) rerun(*Task) {}
func (constructor) tied() bool  { return false }

// cancel kills the actor. The end of the context in which it was made does not.
func (constructor) cancel(t *Task, e *Cancel) {
	if e.Why != nil {
		return
	}
	t.cancellation().ask(e)
	t.actor.kill(raygo.ReasonKilled, "it was killed by "+t.job.whoAsks(e.Proc, raygo.TaskID{}))
	if t.At == "" {
		t.answerCancels(raygo.CancelNeverStarted)
	}
}

func (constructor) ended(t *Task, e *End) {
	a, f := t.actor, e.Failure
	switch {
	case a.Dying:
		a.crashed(a.Crash)
	case a.Death != nil:
		t.finishCreation(msg.Fail(a.Death))
	case e.Status == raygo.StatusDied && f != nil && f.Code.Retriable() && len(e.Missing) == 0:
		a.crashed(f)
	case e.Status == raygo.StatusFailed && len(e.Outcomes) > 0 && a.Checkpoint != nil && !t.Serves:
		a.notRestored(msg.Sound(t.ID.Object(0), e.Outcomes[0].Value))
	case e.Status == raygo.StatusFailed && len(e.Outcomes) > 0 && e.Outcomes[0].Value.Kind == msg.Failed:
		t.finishCreation(e.Outcomes[0].Value)
	case t.Serves:
		a.crashed(raygo.Fail(raygo.CodePeerDied, "peer %s does not have it any more", e.Peer))
	default:
		t.reported(e)
	}
}

// settled makes the actor die with its creation task, unless it is dead already.
func (constructor) settled(t *Task, why msg.Value) {
	a := t.actor
	switch {
	case why.Failure != nil && why.Failure.Actor == "" && why.Failure.TaskID == t.ID.String():
		a.die(reasonOfDeath(why.Failure), why.Failure.Message, nil)
	case t.Serves:
		a.die(raygo.ReasonExited, "it ended itself", encoded(why))
	case why.Failure != nil:
		a.die(raygo.ReasonConstructor, "an argument of its constructor failed: "+why.Failure.Error(), nil)
	case why.Code == raygo.CodeActorDied:
		a.die(raygo.ReasonExited, "it ended itself in its constructor, or an argument came from a dead actor",
			encoded(why))
	default:
		a.die(raygo.ReasonConstructor, "its constructor, or an argument of it, failed", encoded(why))
	}
	a.creation = nil
	a.mayGo()
}

// reasonOfDeath gives the reason for an actor's death when a peer, and not the program, has failed
// its creation task.
func reasonOfDeath(why *raygo.Failure) raygo.Reason {
	switch why.Code {
	case raygo.CodePeerDied:
		return raygo.ReasonPeerGone
	case raygo.CodeUnschedulable, raygo.CodePendingTimeout:
		return cmp.Or(why.Reason, raygo.ReasonNoPlace)
	case raygo.CodeSetup:
		return raygo.ReasonSetup
	case raygo.CodeGroupRemoved:
		return raygo.ReasonGroupRemoved
	case raygo.CodeWorkerCrashed, raygo.CodeOutOfMemory, raygo.CodeActorDied:
		return raygo.ReasonCrashed
	}
	return raygo.ReasonConstructor
}

// encoded is a failure as a worker has sent it; nil for one that a peer has made.
func encoded(v msg.Value) []byte {
	if v.Failure != nil {
		return nil
	}
	return v.Bytes
}

// finishCreation settles an actor's creation task. That counts as a failed task only if the
// constructor has not returned.
func (t *Task) finishCreation(why msg.Value) {
	if t.Serves {
		t.settle(why)
		t.leaveTree()
	} else {
		t.failWith(why)
	}
}

// serve takes the task out of the job's load while it only keeps a worker, or puts it back.
func (t *Task) serve(on bool) {
	t.count(-1)
	t.Serves = on
	t.count(1)
}

// constructed notes that the constructor of the current incarnation has returned.
func (a *Actor) constructed(repr []byte) {
	s, t := a.job, a.creation
	t.recordEnd(msg.Value{}, true)
	s.Finished++
	t.serve(true)
	a.Peer, a.Repr = t.At, string(repr[:min(len(repr), maxRepr)])
	if t.options().MaxRetries == 0 && !a.saves() { // the worker has borrowed what it keeps
		s.unpin(t.Pins)
		t.Pins = nil
	}
	if a.Death != nil {
		a.stopCreation(false)
	}
	s.emit(ActorChanged{a})
}

func (a *Actor) mayRestart() bool {
	return a.Retired || within(a.Restarts, a.Class().Options.MaxRetries)
}

// crashed handles the end of an incarnation that its executor has reported.
func (a *Actor) crashed(why *raygo.Failure) {
	t := a.creation
	if a.Death != nil || !a.mayRestart() {
		a.die(reasonOfDeath(why), why.Message+a.restartsUsed(), nil)
		a.failGroupWaits()
		t.finishCreation(msg.Fail(t.blame(why)))
		return
	}
	if !a.Dying {
		a.interrupt(why)
	}
	if !a.Retired {
		a.Restarts++
	}
	a.Dying, a.Retired = false, false
	var wait time.Duration
	if !t.Serves {
		wait = restartBackoff
	}
	t.retry(msg.Fail(why), &t.Crashes, wait, restartBackoffMax)
	t.serve(false)
}

func (a *Actor) restartsUsed() string {
	if a.Restarts == 0 {
		return ""
	}
	return fmt.Sprintf("; it had used up its %s", msg.Many(int(a.Restarts), "restart"))
}

// restart kills the current incarnation, so that another one starts. If no restart is left, it
// kills the actor.
func (a *Actor) restart(cause string) {
	switch {
	case a.Death != nil || a.Dying:
	case !a.mayRestart():
		a.kill(raygo.ReasonKilled, cause+a.restartsUsed())
	case a.creation.At != "":
		a.Dying = true
		a.interrupt(raygo.Fail(raygo.CodeWorkerCrashed, "%s", cause))
		a.creation.stop(true)
	}
}

// interrupt takes back the calls that the current incarnation has, and kills the actors that it
// created unless it has checkpoints. Calls that were not sent to it go on waiting.
func (a *Actor) interrupt(why *raygo.Failure) {
	a.Crash = why
	a.dropUnsafe()
	for _, t := range a.Calls() {
		if t.At != "" {
			t.interrupt(a.Unavailable("the call may or may not have run"))
		}
	}
	if !a.saves() { // Else its checkpoint may have their handles.
		a.killCreated()
	}
	a.job.emit(ActorChanged{a})
}

// Unavailable is the failure of a call that met a restart.
func (a *Actor) Unavailable(what string) *raygo.Failure {
	f := raygo.Fail(raygo.CodeActorUnavailable, "%s is restarting, and %s; the cause: %s", a, what, a.Crash.Message)
	f.Actor, f.PID = a.ID.String(), a.Crash.PID
	return f
}

// kill ends the actor and its process at once.
func (a *Actor) kill(reason raygo.Reason, cause string) {
	a.die(reason, cause, nil)
	a.failGroupWaits()
	a.stopCreation(true)
}

// unwanted ends an actor whose last handle has gone. A program may create an actor only for the
// effects of its constructor, so a first constructor that has not returned may still run. The owner
// limits how long that takes: see Unwanted.
func (a *Actor) unwanted() {
	if a.Death != nil {
		return
	}
	wasAlive := a.Alive()
	a.die(raygo.ReasonUnwanted, "no handle to it was left", nil)
	if wasAlive || a.Crash != nil {
		a.stopCreation(false)
	} else {
		a.job.emit(Unwanted{a.creation})
	}
}

// stopCreation settles the creation task of a dead actor. The task lingers until its executor has
// stopped it.
func (a *Actor) stopCreation(force bool) {
	if t := a.creation; t != nil {
		t.stop(force)
		t.finishCreation(msg.Fail(t.blame(a.Death)))
	}
}

// die marks the actor as dead, unless it is already. It frees the actor's name, fails its calls and
// kills the actors that it created. It does not stop the actor's process.
func (a *Actor) die(reason raygo.Reason, cause string, inner []byte) {
	if a.Death != nil {
		return
	}
	s := a.job
	a.Death = raygo.Fail(raygo.CodeActorDied, "%s died: %s", a, cause).For(reason)
	a.Death.Actor, a.Death.PID, a.Death.Inner = a.ID.String(), a.PID, inner
	a.dropUnsafe()
	s.dropCheckpoint(a.Checkpoint)
	a.Checkpoint = nil
	delete(s.named, a.name())
	if rest := without(s.created[a.Creator], a); len(rest) > 0 {
		s.created[a.Creator] = rest
	} else {
		delete(s.created, a.Creator)
	}
	if handle := a.handle(); handle != nil {
		handle.Anchored = false
		handle.mayGo()
	}
	s.emit(ActorChanged{a})
	for _, t := range a.Calls() {
		t.interrupt(a.Death)
	}
	a.killCreated()
	if a.Options().KeepAlive {
		s.keepAlive(-1)
	}
}

func (a *Actor) killCreated() {
	created := slices.Clone(a.job.created[a.ID])
	slices.SortFunc(created, func(x, y *Actor) int { return byTaskID(x.ID, y.ID) })
	for _, child := range created {
		child.kill(raygo.ReasonCreatorEnded, fmt.Sprintf("the process of %s, which created it, has ended", a))
	}
}

// creationResult is the resultKind of an actor's creation task. Its result 0 and its handle have
// their values from the start, and its one item says that the constructor has returned.
type creationResult struct{}

func (creationResult) promise(*Task, *Proc)                {}
func (creationResult) refer(*Task, raygo.ObjectID) *Object { return nil }
func (creationResult) finish(*Task, string, []msg.Outcome) {}
func (creationResult) fail(*Task, msg.Value)               {}

func (creationResult) yield(t *Task, from string, item msg.Outcome) {
	t.job.discard(from, t.ID, item)
	if !t.Serves && !t.actor.Dying {
		t.actor.constructed(item.Value.Bytes)
	}
}

func (creationResult) check(*Task, []msg.Outcome) *raygo.Failure {
	return raygo.Fail(raygo.CodeRefused, "its worker ran the constructor as an ordinary task")
}
