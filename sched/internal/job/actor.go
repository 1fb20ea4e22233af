package job

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
)

// An actor is a task that does not end when its constructor returns. That task is the actor's
// creation task. Each of its attempts is one incarnation, so awards fence old incarnations as they
// do old attempts, and a restart is a retry. The actor's handle is an object without content, so
// handles are counted as refs are.
//
// This file has the actor's record. constructor.go starts an actor, restart.go starts it again, and
// death.go ends it.

// Actor is the record of an actor. It stays while its creation task is unfinished or its handle has
// a record, so that late calls are told the cause of death.
type Actor struct {
	// ID is the ID of the actor's creation task.
	ID model.TaskID

	// Number is the number of that task's class, except while the task is on trial: see upgrade.go.
	Number uint32

	// Creator is the actor that created this one, or zero if this one does not depend on another.
	// This actor is killed when its creator dies, or restarts without checkpoints.
	Creator model.TaskID

	// Created is when the actor was submitted, in Unix nanoseconds.
	Created int64

	// Restarts counts the restarts so far, which the option MaxRetries limits. Those of a Retired
	// incarnation do not count.
	Restarts uint32

	// Peer, PID and Repr describe the last incarnation whose constructor has returned: where it runs,
	// its process, and the text by which it describes itself. They are zero before the first.
	Peer string
	PID  int
	Repr string

	// Crash is the cause of the latest restart, which may still be under way. It is nil before the
	// first one, and is not cleared afterwards.
	Crash *model.Failure

	// Dying is true from the order to kill the incarnation for a restart until its executor reports
	// the end. The incarnation gets no calls meanwhile.
	Dying bool

	// Death is nil while the actor lives or may restart. Once set, all calls of the actor fail with
	// it. It is final, unless the actor is revived for a lost result: see revival.go.
	Death *model.Failure

	// Checkpoint is the state from which the next incarnation starts. If it is nil, that one runs
	// the constructor.
	Checkpoint *Checkpoint

	// Unsafe queues the reports that do not count yet, oldest first. The first depends on bytes
	// that may be only at the actor's peer. Secure takes reports from the front once those bytes
	// are copied. All are dropped if the incarnation ends first.
	Unsafe []Report

	// Retired says that the current incarnation has sent its last report, because its peer is
	// leaving, it is upgraded or its state could not be saved. Its end uses up no restart.
	Retired bool

	// Upgrade is nil unless the actor is moving to other code: see upgrade.go.
	Upgrade *Upgrade

	// Soft is where the owner attaches its own record of the actor. It is not logged, and Apply
	// never reads it.
	Soft any

	job *State

	// creation is the actor's creation task. It is nil once that is settled, and then Death is set.
	creation *Task

	// calls are the actor's unfinished calls. A dead actor has none.
	calls map[*Task]struct{}
}

// actorName is the key under which a named actor or placement group is found.
type actorName struct{ namespace, name string }

// maxRepr bounds Actor.Repr, in bytes.
const maxRepr = 256

// Class is the class of the actor's constructor.
func (a *Actor) Class() *Class { return a.job.class(a.Number) }

// Options returns the options that are particular to actors, such as the name.
func (a *Actor) Options() *model.ActorOptions { return a.Class().Options.Actor }

// Creation returns the actor's creation task. It is nil only for a dead actor.
func (a *Actor) Creation() *Task { return a.creation }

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

func (a *Actor) handle() *Object { return a.job.Object(a.ID.Object(model.HandleIndex)) }

// Actor finds an actor's record; nil if there is none.
func (s *State) Actor(id model.TaskID) *Actor { return s.actors[id] }

// actorBehind is the actor whose handle an object is; nil for other objects.
func (s *State) actorBehind(id model.ObjectID) *Actor {
	if id.Index() != model.HandleIndex {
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

// Actor returns the actor that the task creates or calls, and nil for other tasks.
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
		s.extended = s.extended || a.Checkpoint != nil
	}
}

// mayGo drops the actor's record if neither its creation task nor its handle is left.
func (a *Actor) mayGo() {
	if a.creation == nil && a.handle() == nil {
		delete(a.job.actors, a.ID)
		delete(a.job.groups.askers, a.ID)
	}
}
