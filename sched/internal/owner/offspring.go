package owner

import (
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// What an actor has made follows its checkpoint. A restart keeps the actors and groups that the restored
// state knows of. It ends those that the next incarnation makes again, because their names and resources
// would be taken. In doubt they stay.

// madeGroup is a group, and the call or the constructor that has asked for it.
type madeGroup struct{ id, call model.TaskID }

// noteGroup ties a new group to the actor with checkpoints that has asked for it, if there is one.
func (o *Owner) noteGroup(r *msg.Submit) {
	g, call := o.State.Group(r.Task), o.State.Task(r.Parent)
	if g == nil || g.Options().KeepAlive || call == nil || call.Actor() == nil {
		return
	}
	a := o.actor(call.Actor())
	if !a.state.Options().Checkpoint {
		return
	}
	if len(a.made) == cap(a.made) {
		a.made = slices.DeleteFunc(a.made, func(m madeGroup) bool { return !a.runsAgain(m.call) })
	}
	if len(a.made) < job.MaxGroups {
		a.made = append(a.made, madeGroup{g.ID, call.ID})
	}
	if a.state.Options().KeepAlive {
		o.Apply(a.state.Keeping(g))
	}
}

// runsAgain reports whether a restart now would repeat a call from a state that knows nothing of it. The
// items of a generator have reached its caller, and an attempt that raised an error has left a checkpoint.
func (a *actor) runsAgain(call model.TaskID) bool {
	if a.state.Checkpoint == nil {
		return true
	}
	t := a.o.State.Task(call)
	return t != nil && call != a.state.ID && t.Errors == 0 && !t.Class().Options.Generator
}

// isAfterCheckpoint reports whether something was made after the actor's checkpoint had arrived.
func (a *actor) isAfterCheckpoint(created int64) bool {
	return a.state.Checkpoint == nil || created > a.state.Checkpoint.Saved
}

// undoUnsaved ends what an incarnation has made beyond its checkpoint. Call it before the next one starts.
func (a *actor) undoUnsaved() {
	o := a.o
	if !a.state.Options().Checkpoint || a.state.Death != nil {
		return
	}
	why := fmt.Sprintf("%s, which created it, has restarted from a state that does not have it", a.state)
	saved := a.state.InCheckpoint()
	for _, child := range a.state.Children() {
		if child.Death != nil || saved[child.ID.Object(model.HandleIndex)] {
			continue
		}
		isForgotten := a.isAfterCheckpoint(child.Created) && !child.IsHandedOut()
		if isForgotten || a.runsAgain(child.Creation().Parent) {
			o.kill(child, why)
		}
	}
	for _, m := range a.made {
		if a.runsAgain(m.call) {
			o.Apply(&job.RemoveGroup{ID: m.id, Why: why})
		}
	}
	a.made = nil
	for _, g := range a.state.KeptGroups() {
		if a.isAfterCheckpoint(g.Created) && !g.HasActors() {
			o.Apply(&job.RemoveGroup{ID: g.ID, Why: why})
		}
	}
}

// kill ends an actor and its process at once.
func (o *Owner) kill(a *job.Actor, why string) {
	t := a.Creation()
	o.task(t).abort(model.Fail(model.CodeActorDied, "%s", why))
	o.after(0, func() { // It follows the abort's own order to stop, which would let running calls finish.
		if t.At != "" {
			o.stop(&job.Stop{Peer: t.At, StopTask: msg.StopTask{Task: t.ID, Award: t.Award, Force: true}})
		}
	})
}

// removeGroups removes the groups of an actor that has died.
func (a *actor) removeGroups() {
	for _, g := range a.state.KeptGroups() {
		a.o.Apply(&job.RemoveGroup{ID: g.ID, Why: fmt.Sprintf("%s, which created it, has died", a.state)})
	}
}

// resumeOffspring does what the previous owner has not, because it was lost too early or was of 0.3.0.
func (a *actor) resumeOffspring() {
	switch s := a.state; {
	case !s.Options().Checkpoint:
	case s.Death != nil:
		a.removeGroups()
	case s.Creation().At == "":
		a.undoUnsaved()
	case s.Options().KeepAlive:
		for _, child := range s.Children() { // Their IDs tell which process is the actor's.
			for _, g := range a.o.State.GroupsKeptBy(child.ID.Proc()) {
				a.o.Apply(s.Keeping(g))
			}
		}
	}
}

// parentForJob returns the parent under which an actor lives as long as its job has use for it. That is none,
// unless its creator outlives the program. Then it is the oldest of the actors from which that one descends.
func (o *Owner) parentForJob(parent model.TaskID) model.TaskID {
	t := o.State.Task(parent)
	if t == nil || !t.Lasts {
		return model.TaskID{}
	}
	for a := t.Actor(); a != nil && a.Death == nil; a = o.State.Actor(a.Creator) {
		parent = a.ID
	}
	return parent
}
