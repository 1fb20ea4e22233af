package job

import (
	"cmp"
	"maps"
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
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
	ID raygo.TaskID

	// Number is the number of the class whose request created the group. That class has the group's
	// name and options.
	Number uint32

	// Meta is the creator's own description of the group. Whoever looks the group up gets it back.
	Meta []byte

	// Keeper is the process of the detached actor that created the group, or 0. The group is
	// removed when that process ends.
	Keeper raygo.ProcID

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
	Theirs []raygo.Bundle

	job *State
}

// GroupWaiter is an object that gets a value once a group is whole.
type GroupWaiter struct {
	Object raygo.ObjectID
	Value  msg.Value

	// Asker is the actor that made the request, or zero if no actor did: see Actor.failGroupWaits.
	Asker raygo.TaskID
}

// Entries about placement groups.
type (
	// PlaceBundles says that peers hold all the bundles that a group lacked.
	PlaceBundles struct {
		Holding msg.Holding
		At      []string // by bundle; "" for those that had a peer
		When    int64    // Unix nanoseconds
	}

	// LoseBundles says that a peer does not have the bundles of a holding.
	LoseBundles struct {
		Holding msg.Holding
		Peer    string
	}

	// RemoveGroup ends a group, and all that runs or waits in it.
	RemoveGroup struct {
		ID  raygo.TaskID
		Why string
	}
)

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
	byID map[raygo.TaskID]*PlacementGroup

	// named has those of them that have a name and are not removed.
	named map[actorName]*PlacementGroup

	// classes lists, for each group, the classes whose tasks run in it.
	classes map[raygo.TaskID][]*Class

	// removed lists the removed groups in byID, oldest first. It has at most keptRemoved.
	removed []raygo.TaskID

	// members has the unfinished tasks of each group, so that its removal needs no search of all
	// tasks.
	members map[raygo.TaskID]map[*Task]struct{}

	// keepers has every process that is the Keeper of a group, and askers every actor that is the
	// Asker of a waiter. Both may have others too. They spare the end of most processes and actors
	// a search of all groups.
	keepers map[raygo.ProcID]bool
	askers  map[raygo.TaskID]bool

	// foreign has the groups of other jobs that this job uses. They are not in byID. followed
	// counts those that are not removed, for the limit maxForeign.
	foreign  map[raygo.TaskID]*PlacementGroup
	followed int
}

func newGroups() groups {
	return groups{
		byID: map[raygo.TaskID]*PlacementGroup{}, named: map[actorName]*PlacementGroup{},
		classes: map[raygo.TaskID][]*Class{}, foreign: map[raygo.TaskID]*PlacementGroup{},
		members: map[raygo.TaskID]map[*Task]struct{}{}, keepers: map[raygo.ProcID]bool{},
		askers: map[raygo.TaskID]bool{},
	}
}

// Group finds a placement group's record, which may be that of a foreign one; nil if there is none.
func (s *State) Group(id raygo.TaskID) *PlacementGroup {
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
func (g *PlacementGroup) Request() *raygo.Request { return g.job.class(g.Number).Options.Request }

// Options are the group's bundles and its strategy.
func (g *PlacementGroup) Options() *raygo.GroupOptions { return g.Request().Group }

// Bundles are the group's bundles. Those of a foreign one may not be known yet.
func (g *PlacementGroup) Bundles() []raygo.Bundle {
	if g.Foreign() {
		return g.Theirs
	}
	return g.Options().Bundles
}

// Detached reports whether the group is to outlive the job's driver: it is detached itself, or a detached
// actor has made it.
func (g *PlacementGroup) Detached() bool {
	return g.Removed == "" && (g.Options().KeepAlive || g.Keeper != 0)
}

// Whole reports whether all its bundles are reserved.
func (g *PlacementGroup) Whole() bool { return len(g.At) > 0 && !slices.Contains(g.At, "") }

// Classes are those whose tasks run in the group.
func (g *PlacementGroup) Classes() []*Class { return g.job.groups.classes[g.ID] }

// Holding names the holding that a bundle is part of.
func (g *PlacementGroup) Holding(bundle int) msg.Holding {
	return msg.Holding{Group: g.ID, Award: g.Awards[bundle]}
}

func (g *PlacementGroup) name() actorName { return actorName{g.Request().Namespace, g.Request().Name} }

// GroupGone is why nothing can run in a group; nil if it exists and is not removed.
func (s *State) GroupGone(id raygo.TaskID) *raygo.Failure {
	switch g := s.Group(id); {
	case g == nil:
		return raygo.Fail(raygo.CodeGroupRemoved, "placement group %s was removed", id)
	case g.Removed != "":
		return raygo.Fail(raygo.CodeGroupRemoved, "placement group %s was removed: %s", id, g.Removed)
	}
	return nil
}

// apply enters a record into the tables. It is also how a snapshot restores one.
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

// groupRequest answers a request about a group. Package sdk/ipc describes the arguments.
func (s *State) groupRequest(e *Submit, from *Proc, r *raygo.Request) {
	var id raygo.TaskID
	rest := e.Args[copy(id[:], e.Args):]
	switch r.Op {
	case raygo.OpCreateGroup:
		s.answer(e, from, s.createGroup(e, r))
	case raygo.OpAwaitGroup:
		value := raw(nil)
		if len(rest) > 0 {
			value = raw(rest[1:])
			value.Format = raygo.Format(rest[0])
		}
		s.follow(id)
		s.awaitGroup(e, from, id, value)
	case raygo.OpRemoveGroup:
		s.Group(id).remove("by " + s.whoAsks(e.Proc, e.Parent))
		s.answer(e, from, raw(nil))
	default:
		g := s.groups.byID[id]
		if id.IsZero() {
			g = s.GroupNamed(r.Namespace, r.Name)
		}
		if g == nil {
			s.answer(e, from, failure(raygo.CodeGroupRemoved, "the job has no such placement group"))
			return
		}
		s.answer(e, from, raw(slices.Concat(g.ID[:], g.Meta)))
	}
}

func (s *State) createGroup(e *Submit, r *raygo.Request) msg.Value {
	switch other := s.GroupNamed(r.Namespace, r.Name); {
	case s.Group(e.Task) != nil:
		return raw(nil)
	case e.Refused != nil:
		return msg.Fail(e.Refused)
	case other != nil:
		return failure(raygo.CodeNameTaken, "the name %q is taken by placement group %s", r.Name, other.ID)
	case len(s.groups.byID)-len(s.groups.removed) >= MaxGroups:
		return failure(raygo.CodeQueueFull, "the job has %d placement groups, the limit: remove some", MaxGroups)
	}
	n := len(r.Group.Bundles)
	g := &PlacementGroup{
		ID: e.Task, Number: uint32(e.Class), Meta: e.Args, Created: e.Created,
		At: make([]string, n), Awards: make([]uint64, n),
	}
	if t := s.Task(e.Parent); t != nil && t.actor != nil && t.actor.Options().KeepAlive && !r.Group.KeepAlive {
		g.Keeper = e.Proc
	}
	g.apply(s)
	s.emit(GroupChanged{s.Group(g.ID)})
	return raw(nil)
}

func (s *State) awaitGroup(e *Submit, from *Proc, id raygo.TaskID, value msg.Value) {
	switch g, gone := s.Group(id), s.GroupGone(id); {
	case gone != nil:
		s.answer(e, from, msg.Fail(gone))
	case g.Whole():
		s.answer(e, from, value)
	default:
		o := s.newObject(e.Task.Object(0), uint32(e.Class))
		o.Submitter = from.ID
		from.hold(o, 1)
		if len(g.Waiters)%64 == 0 { // a program that polls leaves many
			g.Waiters = slices.DeleteFunc(g.Waiters, func(w GroupWaiter) bool { return s.Object(w.Object) == nil })
		}
		w := GroupWaiter{Object: o.ID, Value: value}
		if t := s.Task(e.Parent); t != nil && t.actor != nil {
			w.Asker = t.actor.ID
			s.groups.askers[w.Asker] = true
		}
		g.Waiters = append(g.Waiters, w)
	}
}

// failGroupWaits fails the refs by which a killed or crashed actor waits for groups. Ray's programs rely on
// that to stop waiting for a group that nobody will use. The groups stay, and can be asked again.
func (a *Actor) failGroupWaits() {
	if !a.job.groups.askers[a.ID] {
		return
	}
	asked := func(w GroupWaiter) bool { return w.Asker == a.ID }
	var waits []raygo.ObjectID
	for _, table := range []map[raygo.TaskID]*PlacementGroup{a.job.groups.byID, a.job.groups.foreign} {
		for _, g := range table {
			for _, w := range g.Waiters {
				if asked(w) {
					waits = append(waits, w.Object)
				}
			}
			g.Waiters = slices.DeleteFunc(g.Waiters, asked)
		}
	}
	slices.SortFunc(waits, func(x, y raygo.ObjectID) int { return slices.Compare(x[:], y[:]) })
	for _, id := range waits {
		a.job.failObject(id, failure(raygo.CodeOwnerDied,
			"%s asked whether a placement group is ready, and was killed or has crashed: ask the group again", a))
	}
}

func (e *PlaceBundles) apply(s *State) {
	g := s.groups.byID[e.Holding.Group]
	if g == nil || g.Removed != "" || len(e.At) != len(g.At) {
		return
	}
	for i := range g.At {
		if (g.At[i] == "") == (e.At[i] == "") {
			return // a group is whole or absent
		}
	}
	for i, peer := range e.At {
		if peer != "" {
			g.At[i], g.Awards[i] = peer, e.Holding.Award
		}
	}
	if g.Placed {
		g.Repairs++
	} else {
		g.Placed, g.Latency = true, max(1, e.When-g.Created) // one step may create and place it
	}
	s.emit(GroupChanged{g})
	g.answerWaiters()
}

func (g *PlacementGroup) answerWaiters() {
	for _, w := range g.Waiters {
		g.job.resolve(g.job.Owner, w.Object, w.Value, nil)
	}
	g.Waiters = nil
}

func (e *LoseBundles) apply(s *State) {
	if g := s.groups.byID[e.Holding.Group]; g != nil {
		g.lose(func(i int) bool { return g.At[i] == e.Peer && g.Awards[i] == e.Holding.Award })
	}
}

// loseBundlesAt takes all bundles from a peer that is gone.
func (s *State) loseBundlesAt(peer string) {
	for _, g := range s.Groups() {
		g.lose(func(i int) bool { return g.At[i] == peer })
	}
}

// lose takes some bundles from their peers, which are told in case they do have them.
func (g *PlacementGroup) lose(chosen func(bundle int) bool) {
	told := map[Unreserve]bool{}
	for i, peer := range g.At {
		if peer == "" || !chosen(i) {
			continue
		}
		if u := (Unreserve{peer, g.Holding(i)}); !told[u] {
			told[u] = true
			g.job.emit(u)
		}
		g.At[i] = ""
	}
	if len(told) > 0 && g.Removed == "" {
		g.job.emit(GroupChanged{g})
	}
}

func (e *RemoveGroup) apply(s *State) { s.Group(e.ID).remove(e.Why) }

// removeGroupsOf removes the groups whose Keeper is a process that has ended.
func (s *State) removeGroupsOf(p *Proc) {
	if !s.groups.keepers[p.ID] {
		return
	}
	delete(s.groups.keepers, p.ID)
	for _, g := range s.Groups() {
		if g.Keeper == p.ID {
			g.remove("the process of the detached actor that made it has ended")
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
			t.actor.kill(raygo.ReasonGroupRemoved, gone.Message)
		case t.Settled:
		case t.At == "":
			t.fail(gone)
		default:
			t.stop(true)
			t.fail(raygo.Fail(gone.Code, "it was killed, since %s", gone.Message).For(raygo.ReasonKilled))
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

// tasks are the unfinished tasks and living actors in the group.
func (g *PlacementGroup) tasks() []*Task {
	return slices.SortedFunc(maps.Keys(g.job.groups.members[g.ID]), func(a, b *Task) int {
		return byTaskID(a.ID, b.ID)
	})
}

func (gs *groups) addMember(id raygo.TaskID, t *Task) {
	if gs.members[id] == nil {
		gs.members[id] = map[*Task]struct{}{}
	}
	gs.members[id][t] = struct{}{}
}

func (gs *groups) dropMember(id raygo.TaskID, t *Task) {
	delete(gs.members[id], t)
	if len(gs.members[id]) == 0 {
		delete(gs.members, id)
	}
}

// bundlePeers are the peers that hold a bundle, some of them several times.
func (s *State) bundlePeers() (peers []string) {
	for _, g := range s.Groups() {
		peers = append(peers, g.At...)
	}
	return peers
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
