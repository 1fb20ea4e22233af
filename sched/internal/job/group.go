package job

import (
	"cmp"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Bounds on a job's placement groups.
const (
	// MaxGroups bounds the groups that are not removed.
	MaxGroups = 1 << 16
	// keptRemoved bounds the records of removed groups. The oldest is dropped first.
	keptRemoved = 1000
)

// PlacementGroup is the record of a placement group. Either all its bundles have a peer or none has, until
// a peer is lost.
type PlacementGroup struct {
	ID model.TaskID

	// Number is the number of the class whose request created the group. That class has the group's
	// name and options.
	Number uint32

	// Meta is the creator's own description of the group. Whoever looks the group up gets it back.
	Meta []byte

	// Keeper is the process of the detached actor or the submitted program that created the group,
	// or 0. The group is removed when that process ends. See also Actor.Keeping.
	Keeper model.ProcID

	// Created is when the group was requested, in Unix nanoseconds.
	Created int64

	// At and Awards have one element for each bundle. At is the peer that holds the bundle, or ""
	// if none does. Awards is the number of the placement under which that peer holds it.
	At     []string
	Awards []uint64

	// Placed is true once all bundles have been reserved. It stays true if some are lost later.
	Placed bool

	// Removed says why the group was removed. It is "" exactly while the group is not removed.
	Removed string

	// Waiters are the refs that resolve when the group is whole, and fail if it is removed first.
	Waiters []GroupWaiter

	// Latency is the time from Created until the group was first whole, in nanoseconds.
	Latency int64

	// Repairs counts how often lost bundles were placed again.
	Repairs int

	// Theirs are the bundles of a group that belongs to another job. The record of such a foreign
	// group uses only ID, At, Removed and Waiters besides.
	Theirs []model.Bundle

	job *State

	// keeperKind names a Keeper that is no detached actor. It only words the reason for the removal,
	// so snapshots, whose form is that of 0.2.0, do without it.
	keeperKind string
}

// GroupWaiter is an object that gets a value once a group is whole.
type GroupWaiter struct {
	Object model.ObjectID
	Value  msg.Value

	// Asker is the actor that made the request, or zero if no actor did: see Actor.failGroupWaits.
	Asker model.TaskID
}

// Results about placement groups.
type (
	// GroupChanged says that a group is new or removed, or that its bundles have other peers.
	GroupChanged struct{ Group *PlacementGroup }

	// Unreserve says that a peer can give bundles back.
	Unreserve struct {
		Peer    string
		Holding msg.Holding
	}
)

// groups has a job's placement groups, and their indexes.
type groups struct {
	// byID has the job's own groups, with the removed ones that still have a record.
	byID map[model.TaskID]*PlacementGroup

	// named has those of them that have a name and are not removed.
	named map[actorName]*PlacementGroup

	// classes lists, for each group, the classes whose tasks run in it.
	classes map[model.TaskID][]*Class

	// removed lists the removed groups in byID, oldest first. It has at most keptRemoved.
	removed []model.TaskID

	// members has the unfinished tasks of each group, so that its removal needs no search of all
	// tasks.
	members map[model.TaskID]map[*Task]struct{}

	// keepers has every process that is the Keeper of a group, and askers every actor that is the
	// Asker of a waiter. Both may have others too. They spare the end of most processes and actors
	// a search of all groups.
	keepers map[model.ProcID]bool
	askers  map[model.TaskID]bool

	// foreign has the groups of other jobs that this job uses. They are not in byID. followed
	// counts those that are not removed, for the limit maxForeign.
	foreign  map[model.TaskID]*PlacementGroup
	followed int
}

func newGroups() groups {
	return groups{
		byID: map[model.TaskID]*PlacementGroup{}, named: map[actorName]*PlacementGroup{},
		classes: map[model.TaskID][]*Class{}, foreign: map[model.TaskID]*PlacementGroup{},
		members: map[model.TaskID]map[*Task]struct{}{}, keepers: map[model.ProcID]bool{},
		askers: map[model.TaskID]bool{},
	}
}

// Group finds a placement group's record, which may be that of a foreign one; nil if there is none.
func (s *State) Group(id model.TaskID) *PlacementGroup {
	return cmp.Or(s.groups.byID[id], s.groups.foreign[id])
}

// GroupNamed finds the job's group that has a name and is not removed; nil if there is none.
func (s *State) GroupNamed(namespace, name string) *PlacementGroup {
	return s.groups.named[actorName{namespace, name}]
}

// NamedGroups are the job's groups that have a name and are not removed, by ID.
func (s *State) NamedGroups() []*PlacementGroup {
	return slices.SortedFunc(maps.Values(s.groups.named), byGroupID)
}

// Groups are the job's placement groups by ID, with the removed ones that still have a record.
func (s *State) Groups() []*PlacementGroup {
	return slices.SortedFunc(maps.Values(s.groups.byID), byGroupID)
}

func byGroupID(a, b *PlacementGroup) int { return byTaskID(a.ID, b.ID) }

// Request is what the group was created with: its name and its options.
func (g *PlacementGroup) Request() *model.Request { return g.job.class(g.Number).Options.Request }

// Options are the group's bundles and its strategy.
func (g *PlacementGroup) Options() *model.GroupOptions { return g.Request().Group }

// Devices are the only ones that its bundles may take.
func (g *PlacementGroup) Devices() msg.DeviceChoice {
	return msg.DeviceChoice(g.job.class(g.Number).Options.Env[msg.DevicesVariable])
}

// Bundles are the group's bundles. Those of a foreign one may not be known yet.
func (g *PlacementGroup) Bundles() []model.Bundle {
	if g.Foreign() {
		return g.Theirs
	}
	return g.Options().Bundles
}

// Detached reports whether the group is to outlive the job's driver: it is detached itself, or it ends with
// its Keeper instead.
func (g *PlacementGroup) Detached() bool {
	return g.Removed == "" && (g.Options().KeepAlive || g.Keeper != 0)
}

// Whole reports whether every bundle of the group has a peer.
func (g *PlacementGroup) Whole() bool { return len(g.At) > 0 && !slices.Contains(g.At, "") }

// Classes are those whose tasks run in the group.
func (g *PlacementGroup) Classes() []*Class { return g.job.groups.classes[g.ID] }

// Holding names the reservation that a bundle is part of: the group, and the award under which its peer
// reserved it.
func (g *PlacementGroup) Holding(bundle int) msg.Holding {
	return msg.Holding{Group: g.ID, Award: g.Awards[bundle]}
}

// name returns the group's key in groups.named.
func (g *PlacementGroup) name() actorName { return actorName{g.Request().Namespace, g.Request().Name} }

// apply enters a record into the tables. It is also how a snapshot restores one, and how a group gets a
// Keeper afterwards: see State.KeptByScript and Actor.Keeping.
func (g *PlacementGroup) apply(s *State) {
	own := *g
	own.job = s
	for _, w := range g.Waiters {
		s.groups.askers[w.Asker] = true
	}
	if own.Foreign() {
		s.restoreForeign(&own)
		return
	}
	if known := s.groups.byID[g.ID]; known != nil { // The owner has pointers to it.
		known.Keeper, known.keeperKind = g.Keeper, "submitted program"
		s.groups.keepers[g.Keeper] = true
		return
	}
	s.groups.byID[g.ID] = &own
	if g.Removed != "" {
		s.groups.removed = append(s.groups.removed, g.ID)
		return
	}
	s.groups.keepers[g.Keeper] = true
	if own.Request().Name != "" {
		s.groups.named[own.name()] = &own
	}
	if own.Options().KeepAlive {
		s.keepAlive(1)
	}
}

// snapshotGroups adds the records of all groups. The removed ones come in the order of their
// removal, which restores groups.removed.
func (s *State) snapshotGroups(add func(Entry)) {
	for _, g := range s.Groups() {
		if g.Removed == "" {
			add(g)
		}
	}
	for _, id := range s.groups.removed {
		add(s.Group(id))
	}
	for _, g := range s.ForeignGroups() {
		add(g)
	}
}

// tasks are the unfinished tasks and living actors in the group.
func (g *PlacementGroup) tasks() []*Task {
	return slices.SortedFunc(maps.Keys(g.job.groups.members[g.ID]), func(a, b *Task) int {
		return byTaskID(a.ID, b.ID)
	})
}

func (gs *groups) addMember(id model.TaskID, t *Task) {
	if gs.members[id] == nil {
		gs.members[id] = map[*Task]struct{}{}
	}
	gs.members[id][t] = struct{}{}
}

func (gs *groups) dropMember(id model.TaskID, t *Task) {
	delete(gs.members[id], t)
	if len(gs.members[id]) == 0 {
		delete(gs.members, id)
	}
}

// State is the name of the group's state in lists.
func (g *PlacementGroup) State() string {
	switch {
	case g.Removed != "":
		return msg.GroupRemoved
	case g.Whole():
		return msg.GroupCreated
	case g.Placed:
		return msg.GroupRescheduling
	}
	return msg.GroupPending
}
