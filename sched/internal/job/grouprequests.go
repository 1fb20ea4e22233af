package job

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A program creates, finds, awaits and removes a placement group by a request: a submitted task that
// the job's state answers itself, without a worker.

// groupRequest answers a request about a group. Package internal/ipc describes the arguments.
func (s *State) groupRequest(e *Submit, from *Proc, r *model.Request) {
	var id model.TaskID
	rest := e.Args[copy(id[:], e.Args):]
	switch r.Op {
	case model.OpCreateGroup:
		s.answer(e, from, s.createGroup(e, r))
	case model.OpAwaitGroup:
		value := raw(nil)
		if len(rest) > 0 {
			value = raw(rest[1:])
			value.Format = model.Format(rest[0])
		}
		s.follow(id)
		s.awaitGroup(e, from, id, value)
	case model.OpRemoveGroup:
		s.Group(id).remove("by " + s.whoAsks(e.Proc, e.Parent))
		s.answer(e, from, raw(nil))
	default:
		g := s.groups.byID[id]
		if id.IsZero() {
			g = s.GroupNamed(r.Namespace, r.Name)
		}
		if g == nil {
			s.answer(e, from, failure(model.CodeGroupRemoved, "the job has no such placement group"))
			return
		}
		s.answer(e, from, raw(slices.Concat(g.ID[:], g.Meta)))
	}
}

// createGroup makes the record of a group, whose ID is that of the request, and returns the answer.
// A repeated request changes nothing.
func (s *State) createGroup(e *Submit, r *model.Request) msg.Value {
	switch other := s.GroupNamed(r.Namespace, r.Name); {
	case s.Group(e.Task) != nil:
		return raw(nil)
	case e.Refused != nil:
		return msg.Fail(e.Refused)
	case other != nil:
		return failure(model.CodeNameTaken, "the name %q is taken by placement group %s", r.Name, other.ID)
	case len(s.groups.byID)-len(s.groups.removed) >= MaxGroups:
		return failure(model.CodeQueueFull, "the job has %d placement groups, the limit: remove some", MaxGroups)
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

// awaitGroup gives the request's result a value once a group is whole, which may be now. It fails
// if the group is removed first.
func (s *State) awaitGroup(e *Submit, from *Proc, id model.TaskID, value msg.Value) {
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

func (g *PlacementGroup) answerWaiters() {
	for _, w := range g.Waiters {
		g.job.resolve(g.job.Owner, w.Object, w.Value, nil)
	}
	g.Waiters = nil
}

// failGroupWaits fails the refs by which a killed or crashed actor waits for groups. Ray's programs rely on
// that to stop waiting for a group that nobody will use. The groups stay, and can be asked again.
func (a *Actor) failGroupWaits() {
	if !a.job.groups.askers[a.ID] {
		return
	}
	asked := func(w GroupWaiter) bool { return w.Asker == a.ID }
	var waits []model.ObjectID
	for _, table := range []map[model.TaskID]*PlacementGroup{a.job.groups.byID, a.job.groups.foreign} {
		for _, g := range table {
			for _, w := range g.Waiters {
				if asked(w) {
					waits = append(waits, w.Object)
				}
			}
			g.Waiters = slices.DeleteFunc(g.Waiters, asked)
		}
	}
	slices.SortFunc(waits, func(x, y model.ObjectID) int { return slices.Compare(x[:], y[:]) })
	for _, id := range waits {
		a.job.failObject(id, failure(model.CodeOwnerDied,
			"%s asked whether a placement group is ready, and was killed or has crashed: ask the group again", a))
	}
}
