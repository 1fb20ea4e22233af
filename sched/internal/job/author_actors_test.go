package job

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A class names its group, so the classes of openingWithActors name the job's first call, and a group of
// another job.
var (
	firstGroup    = taskID(1 << 20)
	anothersGroup = model.NewTaskID(model.JobID{9, 9}, driver, 1)
)

// actorClasses follow those of opening. The first one creates a group.
var actorClasses = func() []model.Options {
	two := []model.Bundle{{CPU: model.Unit}, {CPU: model.Unit}}
	detached := &model.GroupOptions{Bundles: two, KeepAlive: true}
	all := []model.Options{
		{Request: &model.Request{Op: model.OpCreateGroup, Group: &model.GroupOptions{Bundles: two}}},
		{Request: &model.Request{Op: model.OpCreateGroup, Name: "n", Namespace: "s", Group: detached}},
		{Actor: &model.ActorOptions{}},
		{Actor: &model.ActorOptions{Name: "n"}, MaxRetries: 2},
		{Actor: &model.ActorOptions{Name: "n", Namespace: "s", KeepAlive: true}, MaxRetries: -1},
		{Actor: &model.ActorOptions{Name: "n", Namespace: "s", GetIfExists: true}, MaxRetries: 1},
		{Actor: &model.ActorOptions{}, MaxRetries: 1, Group: &model.Membership{ID: firstGroup}},
		{Group: &model.Membership{ID: firstGroup, Bundle: 1}},
		{Group: &model.Membership{ID: anothersGroup}},
	}
	for _, retries := range []int{0, 0, 1, 2, -1} {
		all = append(all, model.Options{Method: &model.MethodOptions{}, MaxRetries: retries})
	}
	for _, op := range []model.Op{
		model.OpFindActor, model.OpKillActor, model.OpRestartActor, model.OpNamedActors,
		model.OpAwaitGroup, model.OpRemoveGroup, model.OpFindGroup, model.OpPromise,
	} {
		all = append(all, model.Options{Request: &model.Request{Op: op, Name: "n", Namespace: "s"}})
	}
	return all
}()

func openingWithActors() []Entry {
	entries := opening()
	for _, o := range actorClasses {
		o.NumReturns = 1
		entries = append(entries, &Define{Function: "f", Options: o})
	}
	return append(entries, submit(firstGroup.Seq(), fixed+1))
}

// nextWithActors is next for a job that began with openingWithActors.
func (a *author) nextWithActors() Entry {
	proc, peer := oneOf(a, driver, driver, 2), oneOf(a, "a", "b", "c")
	tasks := append(slices.Collect(a.s.Tasks), a.s.lingering...)
	switch n := a.IntN(400); {
	case n == 0:
		return &ProgramEnded{State: "FINISHED"}
	case n < 110:
		return a.callOfActorClass(proc)
	case n < 125:
		return &Release{Proc: proc, Objects: []model.ObjectID{a.handle(), a.object()}}
	case n < 160:
		return a.aboutGroup(peer)
	case n < 340 && len(tasks) > 0:
		return a.advanceWithActors(oneOf(a, tasks...), peer)
	}
	e := a.next()
	if _, gives := e.(*Give); gives { // it would not ask where a call's actor is
		return &Join{proc, peer}
	}
	return e
}

func (a *author) handle() model.ObjectID {
	ids := []model.TaskID{a.task()}
	for _, actor := range a.s.Actors() {
		if actor.Death == nil || a.IntN(4) == 0 {
			ids = append(ids, actor.ID)
		}
	}
	return oneOf(a, ids...).Object(model.HandleIndex)
}

func (a *author) group() model.TaskID {
	ids := []model.TaskID{{}, anothersGroup}
	for _, g := range a.s.Groups() {
		ids = append(ids, g.ID)
	}
	return oneOf(a, ids...)
}

func (a *author) callOfActorClass(proc model.ProcID) Entry {
	e := submit(a.seq+1, msg.ClassID(fixed+1+a.IntN(len(actorClasses))), oneOf(a, nil, nil, a.objects())...)
	group := a.group()
	e.Proc, e.Parent, e.Args = proc, oneOf(a, model.TaskID{}, a.task(), a.handle().Task()), group[:]
	e.Nested = append([]model.ObjectID{a.handle()}, a.objects()...)
	a.seq++
	return e
}

func (a *author) aboutGroup(peer string) Entry {
	holding := msg.Holding{Group: a.group(), Award: 1 + a.Uint64N(2)}
	place := &PlaceBundles{Holding: holding, At: []string{oneOf(a, peer, peer, ""), oneOf(a, "b", "c", "")}, When: 5}
	lose := &LoseBundles{Holding: holding, Peer: peer}
	return oneOf[Entry](a, place, place, place, place, lose, lose, &RemoveGroup{ID: a.group(), Why: "why"},
		&SeeGroup{ID: anothersGroup, Bundles: make([]model.Bundle, 2), At: place.At})
}

func (a *author) advanceWithActors(t *Task, peer string) Entry {
	o := t.options()
	switch {
	case o.Method != nil && t.At == "" && !t.actor.Alive():
		return &Want{Proc: driver, Objects: []model.ObjectID{t.ID.Object(0)}}
	case o.Method != nil && t.At == "":
		return a.advance(t, t.actor.Peer)
	case t.At == "" || t.Number <= fixed:
		return a.advance(t, peer)
	case o.Actor != nil && a.IntN(5) > 0:
		return &Yield{Peer: t.At, Yielded: msg.Yielded{
			Task: t.ID, Award: t.Award, Outcome: msg.Outcome{Value: inline("repr")},
		}}
	}
	e := &End{Peer: t.At, TaskResult: msg.TaskResult{Task: t.ID, Award: t.Award}}
	switch n := a.IntN(6); {
	case n == 0:
		e.Status, e.Outcomes = model.StatusFailed, []msg.Outcome{{Value: failure(model.CodeApp, "no")}}
	case n == 1 || o.Actor != nil:
		e.Status, e.Failure = model.StatusDied, model.Fail(model.CodeWorkerCrashed, "it crashed")
	default:
		e.Outcomes = []msg.Outcome{a.outcome(t.ID, 0)}
	}
	return e
}
