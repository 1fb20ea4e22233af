package job

import (
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// An actor restarts by a retry of its creation task. The calls that the old incarnation had are
// interrupted, and the others wait for the new one.

// How long an actor waits for its next start after it has crashed in its constructor.
const (
	restartBackoff    = 100 * time.Millisecond
	restartBackoffMax = 10 * time.Second
)

// mayRestart reports whether the actor may have another incarnation when this one ends.
func (a *Actor) mayRestart() bool {
	return a.Retired || within(a.Restarts, a.Class().Options.MaxRetries)
}

// crashed handles the end of an incarnation that its executor has reported.
func (a *Actor) crashed(why *model.Failure) {
	t := a.creation
	if a.Death != nil || !a.mayRestart() {
		a.die(reasonOfDeath(why), why.Message+a.restartsUsed(), nil)
		a.failGroupWaits()
		t.finishCreation(msg.Fail(t.attribute(why)))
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
	if !t.Serves && a.Checkpoint != nil && why.Code != model.CodePeerDied {
		a.crashedInRestore()
	}
	t.retry(msg.Fail(why), &t.Crashes, wait, restartBackoffMax)
	t.serve(false)
}

// restartsUsed is the end of a message about the actor's death. It is "" if it never restarted.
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
		a.kill(model.ReasonKilled, cause+a.restartsUsed())
	case a.creation.At != "":
		a.Dying = true
		a.interrupt(model.Fail(model.CodeWorkerCrashed, "%s", cause))
		a.creation.stop(true)
	}
}

// interrupt takes back the calls that the current incarnation has, and kills the actors that it
// created unless it has checkpoints. Calls that were not sent to it go on waiting.
func (a *Actor) interrupt(why *model.Failure) {
	a.Crash = why
	a.dropUnsafe()
	for _, t := range a.Calls() {
		if t.At != "" {
			t.interrupt(a.Unavailable("the call may or may not have run"))
		}
	}
	if !a.Saves() { // Else the owner kills those that its checkpoint does not have.
		a.killCreated()
	}
	a.job.emit(ActorChanged{a})
}

// Unavailable returns the failure for a call that met a restart. what says what became of the call.
func (a *Actor) Unavailable(what string) *model.Failure {
	f := model.Fail(model.CodeActorUnavailable, "%s is restarting, and %s; the cause: %s", a, what, a.Crash.Message)
	f.Actor, f.PID = a.ID.String(), a.Crash.PID
	return f
}
