package job

import (
	"cmp"
	"fmt"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// An actor ends in two steps. The job records its death at once (die), and its process is stopped
// afterwards (stopCreation).

// kill ends the actor and its process at once.
func (a *Actor) kill(reason model.Reason, cause string) {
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
	a.keepConstructor()
	a.die(model.ReasonUnwanted, "no handle to it was left", nil)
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
		t.finishCreation(msg.Fail(t.attribute(a.Death)))
	}
}

// die marks the actor as dead, unless it is already. It frees the actor's name, fails its calls and
// kills the actors that it created. It does not stop the actor's process.
func (a *Actor) die(reason model.Reason, cause string, inner []byte) {
	if a.Death != nil {
		return
	}
	s := a.job
	a.Death = model.Fail(model.CodeActorDied, "%s died: %s", a, cause).For(reason)
	a.Death.Actor, a.Death.PID, a.Death.Inner = a.ID.String(), a.PID, inner
	a.endUpgrade(msg.Fail(a.Death))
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
	for _, child := range a.Children() {
		child.kill(model.ReasonCreatorEnded, fmt.Sprintf("the process of %s, which created it, has ended", a))
	}
}

// reasonOfDeath gives the reason for an actor's death when a peer, and not the program, has failed
// its creation task.
func reasonOfDeath(why *model.Failure) model.Reason {
	switch why.Code {
	case model.CodePeerDied:
		return cmp.Or(why.Reason, model.ReasonPeerGone)
	case model.CodeUnschedulable, model.CodePendingTimeout:
		return cmp.Or(why.Reason, model.ReasonNoPlace)
	case model.CodeSetup:
		return model.ReasonSetup
	case model.CodeGroupRemoved:
		return model.ReasonGroupRemoved
	case model.CodeWorkerCrashed, model.CodeOutOfMemory, model.CodeActorDied:
		return model.ReasonCrashed
	}
	return model.ReasonConstructor
}

// encoded is a failure as a worker has sent it; nil for one that a peer has made.
func encoded(v msg.Value) []byte {
	if v.Failure != nil {
		return nil
	}
	return v.Bytes
}
