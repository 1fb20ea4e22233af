package job

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// constructor is the role of an actor's creation task.
type constructor struct{}

// submit makes the actor's record, its handle and its creation task. If a living actor has the
// name, it makes nothing, and answers with that actor or with a failure.
func (constructor) submit(s *State, e *Submit, from *Proc) {
	if e.Upgrades != nil {
		s.upgrade(e, from)
		return
	}
	opts := s.class(uint32(e.Class)).Options.Actor
	switch other := s.named[actorName{opts.Namespace, opts.Name}]; {
	case other != nil && opts.GetIfExists:
		s.answerWith(e, from, other)
		return
	case other != nil:
		s.answer(e, from, failure(model.CodeNameTaken, "the name %q is taken by %s", opts.Name, other))
		return
	}
	record := Actor{ID: e.Task, Number: uint32(e.Class), Created: e.Created}
	if parent := s.Task(e.Parent); parent != nil && parent.actor != nil && !opts.KeepAlive {
		record.Creator = parent.actor.ID
	}
	a := s.addActor(record)
	handle := s.newObject(a.ID.Object(model.HandleIndex), 0)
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

func (constructor) rerun(*Task)         {}
func (constructor) sharesFailure() bool { return false }

// cancel kills the actor. The end of the context in which it was made does not.
func (constructor) cancel(t *Task, e *Cancel) {
	if e.Why != nil {
		return
	}
	t.cancellation().ask(e)
	t.actor.kill(model.ReasonKilled, "it was killed by "+t.job.whoAsks(e.Proc, model.TaskID{}))
	if t.At == "" {
		t.answerCancels(model.CancelNeverStarted)
	}
}

// ended takes an executor's report that an incarnation is over. The actor restarts after a crash,
// and dies if it ended itself or its constructor failed.
func (constructor) ended(t *Task, e *End) {
	a, f := t.actor, e.Failure
	if t.Serves && e.Status == model.StatusFailed { // It has ended itself, and what it did before that counts.
		a.takeUnsafe()
	}
	defer a.chooseCode()
	switch {
	case t.IsOnTrial() && a.Death == nil:
		a.trialEnded(e)
	case a.Dying:
		a.crashed(a.Crash)
	case a.Death != nil:
		t.finishCreation(msg.Fail(a.Death))
	case e.Status == model.StatusDied && f != nil && f.Code.Retriable() && len(e.Missing) == 0:
		a.crashed(f)
	case e.Status == model.StatusFailed && len(e.Outcomes) > 0 && a.Checkpoint != nil && !t.Serves:
		a.notRestored(msg.Sound(t.ID.Object(0), e.Outcomes[0].Value))
	case e.Status == model.StatusFailed && len(e.Outcomes) > 0 && e.Outcomes[0].Value.Kind == msg.Failed:
		t.finishCreation(e.Outcomes[0].Value)
	case t.Serves:
		a.crashed(model.Fail(model.CodePeerDied, "peer %s does not have it any more", e.Peer))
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
		a.die(model.ReasonExited, "it ended itself", encoded(why))
	case why.Failure != nil:
		a.die(model.ReasonConstructor, "an argument of its constructor failed: "+why.Failure.Error(), nil)
	case why.Code == model.CodeActorDied:
		a.die(model.ReasonExited, "it ended itself in its constructor, or an argument came from a dead actor",
			encoded(why))
	default:
		a.die(model.ReasonConstructor, "its constructor, or an argument of it, failed", encoded(why))
	}
	a.creation = nil
	a.mayGo()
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

// serve sets t.Serves, and keeps the job's Load in step with it.
func (t *Task) serve(on bool) {
	t.count(-1)
	t.Serves = on
	t.count(1)
}

// constructed notes that the constructor of the current incarnation has returned.
func (a *Actor) constructed(repr []byte) {
	s, t := a.job, a.creation
	t.recordEnd(msg.Value{}, true)
	t.countEnd(&s.Finished)
	t.serve(true)
	a.Peer, a.Repr = t.At, string(repr[:min(len(repr), maxRepr)])
	if t.options().MaxRetries == 0 && !a.Saves() { // the worker has borrowed what it keeps
		s.unpin(t.Pins)
		t.Pins = nil
	}
	if a.Death != nil {
		a.stopCreation(false)
	} else if t.IsOnTrial() {
		a.completeUpgrade()
	}
	a.askToRetire()
	s.emit(ActorChanged{a})
}

// creationResult is the resultKind of an actor's creation task. Its result 0 and its handle have
// their values from the start, and its one item says that the constructor has returned.
type creationResult struct{}

func (creationResult) promise(*Task, *Proc)                {}
func (creationResult) refer(*Task, model.ObjectID) *Object { return nil }
func (creationResult) finish(*Task, string, []msg.Outcome) {}
func (creationResult) fail(*Task, msg.Value)               {}

func (creationResult) yield(t *Task, from string, item msg.Outcome) {
	t.job.discard(from, t.ID, item)
	if !t.Serves && !t.actor.Dying {
		t.actor.constructed(item.Value.Bytes)
	}
}

func (creationResult) check(*Task, []msg.Outcome) *model.Failure {
	return model.Fail(model.CodeRefused, "its worker ran the constructor as an ordinary task")
}
