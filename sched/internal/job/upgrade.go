package job

import (
	"bytes"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// An upgrade moves an actor with checkpoints to other code. It is a restart in which the creation task
// changes its class, so the actor keeps its ID, its name and its calls:
//
//  1. The living incarnation is asked for its last checkpoint, and ends as it does when its peer drains.
//  2. The next incarnation is of the new class, and is on trial. It only loads the checkpoint.
//  3. If it does, the new class becomes the actor's. If it fails, the next one is of the old class again.
//
// No call runs during the trial, so the checkpoint is still one that the old code has written.

// maxUpgradeWaiters bounds the requests that wait for one upgrade. Further ones are refused.
const maxUpgradeWaiters = 256

// Upgrade is the code that an actor is moving to.
type Upgrade struct {
	// Number is the class of the new constructor, and Args are the arguments that its worker gets.
	Number uint32
	Args   []byte

	// Waiters are the results of the requests for this upgrade. They get their value when it ends.
	Waiters []model.ObjectID
}

// Upgraded is the result that says that an actor has new code. It comes before the answers that say so.
type Upgraded struct{ *Actor }

// IsOnTrial reports whether the task is an actor's creation task, and runs code that has yet to load the checkpoint.
func (t *Task) IsOnTrial() bool {
	return t.actor != nil && t.actor.creation == t && t.Number != t.actor.Number
}

// upgrade takes a Submit that asks for an actor to move to the code of its class. It replaces an upgrade to
// other code that is under way, which is the way out of a trial that never ends.
func (s *State) upgrade(e *Submit, from *Proc) {
	a, to := s.actors[*e.Upgrades], s.class(uint32(e.Class))
	if why := a.refusesUpgrade(e, to); why != nil {
		s.answer(e, from, msg.Fail(why))
		return
	}
	if a.Upgrade != nil && !bytes.Equal(s.class(a.Upgrade.Number).Def, to.Def) {
		a.abandonUpgrade(failure(model.CodeCancelled, "a later upgrade has replaced this one"))
	}
	if a.Upgrade == nil && bytes.Equal(a.Class().Def, to.Def) { // The request may be a repeated one.
		s.answer(e, from, raw(nil))
	} else {
		a.awaitUpgrade(e, from)
	}
	if a.chooseCode() {
		s.emit(Retry{Task: a.creation})
	}
	a.askToRetire()
}

// refusesUpgrade says why the actor, which may be nil, cannot move to a class. It returns nil if it can.
func (a *Actor) refusesUpgrade(e *Submit, to *Class) *model.Failure {
	switch o := to.Options.Actor; {
	case a == nil:
		return forgotten(*e.Upgrades)
	case a.Death != nil:
		return a.Death
	case !a.Options().Checkpoint:
		return model.Fail(model.CodeRefused, "%s has no checkpoints, so new code would have no state to start "+
			"from: kill it, and create it again with checkpoints", a)
	case !o.Checkpoint || o.KeepAlive != a.Options().KeepAlive || a.name() != actorName{o.Namespace, o.Name}:
		return model.Fail(model.CodeRefused, "an upgrade cannot change the options of %s", a)
	case a.Upgrade != nil && a.Upgrade.countWaiters(a.job) >= maxUpgradeWaiters:
		return model.Fail(model.CodeQueueFull, "%d requests wait for an upgrade of %s, which is the limit",
			maxUpgradeWaiters, a)
	}
	return e.Refused
}

// countWaiters forgets the requests whose processes have gone, and counts the others.
func (u *Upgrade) countWaiters(s *State) int {
	u.Waiters = slices.DeleteFunc(u.Waiters, func(id model.ObjectID) bool { return s.Object(id) == nil })
	return len(u.Waiters)
}

// UpgradeRequests counts the requests that wait for the upgrades of the job's actors.
func (s *State) UpgradeRequests() (n int) {
	for _, a := range s.actors {
		if a.Upgrade != nil {
			n += len(a.Upgrade.Waiters)
		}
	}
	return n
}

// awaitUpgrade has a request wait for its upgrade, which begins unless it is under way.
func (a *Actor) awaitUpgrade(e *Submit, from *Proc) {
	if a.Upgrade == nil {
		a.Upgrade = &Upgrade{Number: uint32(e.Class), Args: e.Args}
	}
	o := a.job.newObject(e.Task.Object(0), uint32(e.Class))
	o.Submitter = from.ID
	from.hold(o, 1)
	a.Upgrade.Waiters = append(a.Upgrade.Waiters, o.ID)
}

// abandonUpgrade fails the upgrade, and ends the incarnation that is on trial for it, if one is.
func (a *Actor) abandonUpgrade(cause msg.Value) {
	a.failUpgrade(cause)
	if t := a.creation; t.IsOnTrial() && t.At != "" {
		a.Retired = true
		a.restart("its upgrade was abandoned")
	}
}

// RetireRequest returns what asks the living incarnation for its last checkpoint, if an upgrade waits for
// that, or else nil. It does no harm to send that twice.
func (a *Actor) RetireRequest() *Credit {
	if a.Upgrade == nil || !a.Alive() {
		return nil
	}
	return &Credit{a.creation.At, msg.CreditTask{Task: a.ID, N: model.AskLastCheckpoint}}
}

func (a *Actor) askToRetire() {
	if request := a.RetireRequest(); request != nil {
		a.job.emit(request)
	}
}

// chooseCode gives the creation task the class that its next attempt is to have, and reports whether that
// is a change. A task that is at an executor keeps its class.
func (a *Actor) chooseCode() (changed bool) {
	t, number := a.creation, a.Number
	if a.Upgrade != nil && a.Checkpoint != nil {
		number = a.Upgrade.Number
	}
	if t == nil || t.At != "" || t.Number == number {
		return false
	}
	t.count(-1)
	t.Number = number
	t.count(1)
	return true
}

// trialEnded handles the end of an incarnation that was on trial. That uses up no restart.
func (a *Actor) trialEnded(e *End) {
	t := a.creation
	why := failure(model.CodeWorkerCrashed, "its process has ended")
	switch {
	case a.Dying:
		why = msg.Fail(a.Crash)
	case e.Status == model.StatusNotStarted || e.Status == model.StatusCancelled || len(e.Missing) > 0:
		t.reported(e)
		return
	case len(e.Outcomes) > 0 && e.Outcomes[0].Value.Kind == msg.Failed:
		why = e.Outcomes[0].Value
	case e.Failure != nil:
		why = msg.Fail(e.Failure)
	}
	wasAbandoned := a.Retired
	peerWasLost := why.Failure != nil && why.Failure.Code == model.CodePeerDied
	if !wasAbandoned && !peerWasLost {
		a.failUpgrade(why)
	}
	a.Dying, a.Retired = false, false
	t.retry(why, &t.Crashes, 0, 0)
}

// abortTrial handles an Abort of a creation task on trial that no peer can run. The actor does not die of that.
func (a *Actor) abortTrial(why *model.Failure) {
	a.abandonUpgrade(msg.Fail(why))
	if a.chooseCode() {
		a.job.emit(Retry{Task: a.creation})
	}
}

// completeUpgrade makes the code that has passed its trial the actor's own.
func (a *Actor) completeUpgrade() {
	a.Number, a.creation.Args = a.Upgrade.Number, a.Upgrade.Args // The task serves, so the job's Load lacks its Args.
	a.job.emit(Upgraded{a})
	a.endUpgrade(raw(nil))
}

// failUpgrade ends the upgrade without a change. If the cause comes from a worker, it is the answer's Inner.
func (a *Actor) failUpgrade(cause msg.Value) {
	f := model.Fail(model.CodeRefused, "%s was not upgraded, and keeps its state", a)
	f.Inner = encoded(cause)
	if cause.Failure != nil {
		f.Message += ": " + cause.Failure.Message
	}
	a.endUpgrade(msg.Fail(f))
}

// endUpgrade answers the requests for the upgrade that is under way, if one is.
func (a *Actor) endUpgrade(answer msg.Value) {
	if a.Upgrade == nil {
		return
	}
	for _, id := range a.Upgrade.Waiters {
		a.job.resolve(a.job.Owner, id, answer, nil)
	}
	a.Upgrade = nil
}

// classOfActor answers model.OpActorClass.
func (s *State) classOfActor(id model.TaskID) msg.Value {
	switch a := s.actors[id]; {
	case a == nil:
		return msg.Fail(forgotten(id))
	case a.Death != nil:
		return msg.Fail(a.Death)
	default:
		return raw(a.Class().Def)
	}
}
