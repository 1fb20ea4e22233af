package job

import (
	"cmp"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Removing a placement group is final. It fails what runs in the group or waits for it, and then gives
// the bundles back.

// RemoveGroup is the entry that ends a group, and all that runs or waits in it.
type RemoveGroup struct {
	ID  model.TaskID
	Why string
}

func (e *RemoveGroup) apply(s *State) { s.Group(e.ID).remove(e.Why) }

// maxCallDepth bounds the search for the process from which a request descends.
const maxCallDepth = 64

// KeptByScript returns an entry that ends a new group with the process of the submitted program that has
// asked for it, itself or through its tasks and actors. It returns nil for any other request.
//
// Such a process is a whole program, but its job goes on with the next process or after a restart. The entry is
// the group's own record, because logs of 0.2.0 must keep their meaning.
func (s *State) KeptByScript(r *msg.Submit) Entry {
	g := s.groups.byID[r.Task]
	if g == nil || g.Removed != "" || g.Detached() {
		return nil
	}
	kept := *g
	kept.Keeper = s.scriptProcOf(r)
	if kept.Keeper == 0 {
		return nil
	}
	return &kept
}

// scriptProcOf returns the running process of a submitted program from which a request descends. It returns 0
// if there is none, or if a task in between has ended or outlives the program.
func (s *State) scriptProcOf(r *msg.Submit) model.ProcID {
	proc, t := r.Proc, s.Task(r.Parent)
	for range maxCallDepth {
		if t != nil && t.actor != nil {
			t = t.actor.creation
		}
		switch {
		case t == nil, t.Lasts:
			return 0
		case t.actor != nil && !t.actor.Creator.IsZero():
			t = s.Task(t.actor.Creator)
		case !t.Parent.IsZero():
			proc, t = t.ID.Proc(), s.Task(t.Parent)
		case msg.IsScript(t.options()) && s.procs[proc] != nil:
			return proc
		default:
			return 0
		}
	}
	return 0
}

// removeGroupsOf removes the groups whose Keeper is a process that has ended.
func (s *State) removeGroupsOf(p *Proc) {
	if !s.groups.keepers[p.ID] {
		return
	}
	delete(s.groups.keepers, p.ID)
	for _, g := range s.Groups() {
		if g.Keeper == p.ID {
			g.remove("the process of the " + cmp.Or(g.keeperKind, "detached actor") + " that made it has ended")
		}
	}
}

// remove ends a group, which may be nil or removed already.
func (g *PlacementGroup) remove(why string) {
	if g == nil || g.Removed != "" {
		return
	}
	g.Removed = cmp.Or(why, "no reason was given")
	g.failWork()
	if g.Foreign() {
		g.unfollow()
	} else {
		g.giveBack()
	}
	g.job.emit(GroupChanged{g})
}

// failWork ends what runs in a removed group or waits for it.
func (g *PlacementGroup) failWork() {
	gone := g.job.GroupGone(g.ID)
	for _, t := range g.tasks() {
		switch {
		case t.actor != nil:
			t.actor.kill(model.ReasonGroupRemoved, gone.Message)
		case t.Settled:
		case t.At == "":
			t.fail(gone)
		default:
			t.stop(true)
			t.fail(model.Fail(gone.Code, "it was killed, since %s", gone.Message).For(model.ReasonKilled))
		}
	}
	for _, w := range g.Waiters {
		g.job.failObject(w.Object, msg.Fail(gone))
	}
	g.Waiters = nil
}

// giveBack frees the bundles and the name of a removed group.
func (g *PlacementGroup) giveBack() {
	s := g.job
	delete(s.groups.named, g.name())
	g.lose(func(int) bool { return true })
	s.groups.removed = append(s.groups.removed, g.ID)
	if len(s.groups.removed) > keptRemoved {
		delete(s.groups.byID, s.groups.removed[0])
		s.groups.removed = s.groups.removed[1:]
	}
	if g.Options().KeepAlive {
		s.keepAlive(-1)
	}
}

// GroupGone is why nothing can run in a group; nil if it exists and is not removed.
func (s *State) GroupGone(id model.TaskID) *model.Failure {
	switch g := s.Group(id); {
	case g == nil:
		return model.Fail(model.CodeGroupRemoved, "placement group %s was removed", id)
	case g.Removed != "":
		return model.Fail(model.CodeGroupRemoved, "placement group %s was removed: %s", id, g.Removed)
	}
	return nil
}
