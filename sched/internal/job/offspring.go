package job

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
)

// The actors and groups that an actor has made follow its checkpoint. The owner sees to that, with
// entries that followers of 0.3.0 apply alike. This file has what it needs to know.

// Children are the living actors that end with this one, by ID.
func (a *Actor) Children() []*Actor {
	children := slices.Clone(a.job.created[a.ID])
	slices.SortFunc(children, func(x, y *Actor) int { return byTaskID(x.ID, y.ID) })
	return children
}

// InCheckpoint returns the objects to which the actor's checkpoint refers, also by way of others.
func (a *Actor) InCheckpoint() map[model.ObjectID]bool {
	found := map[model.ObjectID]bool{}
	if a.Checkpoint == nil {
		return found
	}
	open := slices.Clone(a.Checkpoint.Refs)
	for i := 0; i < len(open); i++ {
		if obj := a.job.Object(open[i]); obj != nil && !found[obj.ID] {
			found[obj.ID] = true
			open = append(open, obj.Nested...)
		}
	}
	return found
}

// IsHandedOut reports whether a value, or another process than its creator's, has the actor's handle.
func (a *Actor) IsHandedOut() bool {
	handle := a.handle()
	if handle == nil {
		return false
	}
	holds := handle.Refs
	if creator := a.job.procs[a.job.Giver(a.ID)]; creator != nil {
		holds -= creator.HoldsOf(handle.ID)
	}
	return holds > 0 || handle.Contained > 0
}

// asKeeper is the Keeper of the groups that last as long as the actor. It names no process, so the end
// of none removes them. Logs have it, so it must not change.
func (a *Actor) asKeeper() model.ProcID {
	const beyondAnyCount = 1 << 31
	hash := model.ProcID(14695981039346656037) // FNV-1a
	for _, b := range a.ID {
		hash = (hash ^ model.ProcID(b)) * 1099511628211
	}
	return hash | beyondAnyCount
}

// Keeping returns the entry by which a group outlasts the actor's present process.
func (a *Actor) Keeping(g *PlacementGroup) Entry {
	kept := *g
	kept.Keeper = a.asKeeper()
	return &kept
}

// KeptGroups are the groups of Keeping that are not removed, by ID.
func (a *Actor) KeptGroups() []*PlacementGroup { return a.job.GroupsKeptBy(a.asKeeper()) }

// GroupsKeptBy are the groups with a Keeper that are not removed, by ID.
func (s *State) GroupsKeptBy(keeper model.ProcID) []*PlacementGroup {
	if !s.groups.keepers[keeper] {
		return nil
	}
	return slices.DeleteFunc(s.Groups(), func(g *PlacementGroup) bool { return g.Keeper != keeper || g.Removed != "" })
}

// HasActors reports whether a living actor is in the group.
func (g *PlacementGroup) HasActors() bool {
	return slices.ContainsFunc(g.tasks(), func(t *Task) bool { return t.actor != nil && t.actor.Death == nil })
}
