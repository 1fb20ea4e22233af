package job

import (
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// A class names its group, so the classes of openingWithActors name the job's first call, and a group of
// another job.
var (
	firstGroup    = taskID(1 << 20)
	anothersGroup = raygo.NewTaskID(raygo.JobID{9, 9}, driver, 1)
)

// actorClasses follow those of opening. The first one creates a group.
var actorClasses = func() []raygo.Options {
	two := []raygo.Bundle{{CPU: raygo.Unit}, {CPU: raygo.Unit}}
	detached := &raygo.GroupOptions{Bundles: two, KeepAlive: true}
	all := []raygo.Options{
		{Request: &raygo.Request{Op: raygo.OpCreateGroup, Group: &raygo.GroupOptions{Bundles: two}}},
		{Request: &raygo.Request{Op: raygo.OpCreateGroup, Name: "n", Namespace: "s", Group: detached}},
		{Actor: &raygo.ActorOptions{}},
		{Actor: &raygo.ActorOptions{Name: "n"}, MaxRetries: 2},
		{Actor: &raygo.ActorOptions{Name: "n", Namespace: "s", KeepAlive: true}, MaxRetries: -1},
		{Actor: &raygo.ActorOptions{Name: "n", Namespace: "s", GetIfExists: true}, MaxRetries: 1},
		{Actor: &raygo.ActorOptions{}, MaxRetries: 1, Group: &raygo.Membership{ID: firstGroup}},
		{Group: &raygo.Membership{ID: firstGroup, Bundle: 1}},
		{Group: &raygo.Membership{ID: anothersGroup}},
	}
	for _, retries := range []int{0, 0, 1, 2, -1} {
		all = append(all, raygo.Options{Method: &raygo.MethodOptions{}, MaxRetries: retries})
	}
	for _, op := range []raygo.Op{
		raygo.OpFindActor, raygo.OpKillActor, raygo.OpRestartActor, raygo.OpNamedActors,
		raygo.OpAwaitGroup, raygo.OpRemoveGroup, raygo.OpFindGroup, raygo.OpPromise,
	} {
		all = append(all, raygo.Options{Request: &raygo.Request{Op: op, Name: "n", Namespace: "s"}})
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
		return &Release{Proc: proc, Objects: []raygo.ObjectID{a.handle(), a.object()}}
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

func (a *author) handle() raygo.ObjectID {
	ids := []raygo.TaskID{a.task()}
	for _, actor := range a.s.Actors() {
		if actor.Death == nil || a.IntN(4) == 0 {
			ids = append(ids, actor.ID)
		}
	}
	return oneOf(a, ids...).Object(raygo.HandleIndex)
}

func (a *author) group() raygo.TaskID {
	ids := []raygo.TaskID{{}, anothersGroup}
	for _, g := range a.s.Groups() {
		ids = append(ids, g.ID)
	}
	return oneOf(a, ids...)
}

func (a *author) callOfActorClass(proc raygo.ProcID) Entry {
	e := submit(a.seq+1, msg.ClassID(fixed+1+a.IntN(len(actorClasses))), oneOf(a, nil, nil, a.objects())...)
	group := a.group()
	e.Proc, e.Parent, e.Args = proc, oneOf(a, raygo.TaskID{}, a.task(), a.handle().Task()), group[:]
	e.Nested = append([]raygo.ObjectID{a.handle()}, a.objects()...)
	a.seq++
	return e
}

func (a *author) aboutGroup(peer string) Entry {
	holding := msg.Holding{Group: a.group(), Award: 1 + a.Uint64N(2)}
	place := &PlaceBundles{Holding: holding, At: []string{oneOf(a, peer, peer, ""), oneOf(a, "b", "c", "")}, When: 5}
	lose := &LoseBundles{Holding: holding, Peer: peer}
	return oneOf[Entry](a, place, place, place, place, lose, lose, &RemoveGroup{ID: a.group(), Why: "why"},
		&SeeGroup{ID: anothersGroup, Bundles: make([]raygo.Bundle, 2), At: place.At})
}

func (a *author) advanceWithActors(t *Task, peer string) Entry {
	o := t.options()
	switch {
	case o.Method != nil && t.At == "" && !t.actor.Alive():
		return &Want{Proc: driver, Objects: []raygo.ObjectID{t.ID.Object(0)}}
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
		e.Status, e.Outcomes = raygo.StatusFailed, []msg.Outcome{{Value: failure(raygo.CodeApp, "no")}}
	case n == 1 || o.Actor != nil:
		e.Status, e.Failure = raygo.StatusDied, raygo.Fail(raygo.CodeWorkerCrashed, "it crashed")
	default:
		e.Outcomes = []msg.Outcome{a.outcome(t.ID, 0)}
	}
	return e
}
