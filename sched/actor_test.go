package sched

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/owner"
)

func actorOpts(restarts int, a model.ActorOptions) model.Options {
	a.Class = "Counter"
	return model.Options{CPU: model.Unit, MaxRetries: restarts, NumReturns: 1, Actor: &a}
}

func methodOpts(retries int) model.Options {
	return model.Options{MaxRetries: retries, NumReturns: 1, Method: &model.MethodOptions{}}
}

func handleOf(actor model.TaskID) model.ObjectID { return actor.Object(model.HandleIndex) }

func on(actor model.TaskID) func(*msg.Submit) {
	return func(e *msg.Submit) { e.Nested = []model.ObjectID{handleOf(actor)} }
}

// idleActor is a constructor that returns at once, in a cluster.
var idleActor = &kind{do: func(s *site, e *msg.Execute) {
	delete(s.queues, e.Worker) // its calls do not wait for it
	s.step(&msg.Yield{Worker: e.Worker, Task: e.Task, Award: e.Award, Outcome: msg.Outcome{Value: inline("")}})
}}

func (s *sim) constructed(actor model.TaskID) {
	s.t.Helper()
	e := s.exec(actor)
	s.one(&msg.Yield{Worker: e.Worker, Task: actor, Award: e.Award, Outcome: msg.Outcome{Value: inline("")}})
}

// actor makes one that is alive, and of which the driver has only the handle.
func (s *sim) actor(restarts int, a model.ActorOptions, set ...func(*msg.Submit)) model.TaskID {
	s.t.Helper()
	id := s.submit(s.define(actorOpts(restarts, a)), set...)
	s.release(id.Object(0))
	s.constructed(id)
	return id
}

func (s *sim) ask(r model.Request, set ...func(*msg.Submit)) model.ObjectID {
	return s.submit(s.define(model.Options{NumReturns: 1, Request: &r}), set...).Object(0)
}

func (s *sim) says(call model.TaskID, code model.Code, text string) {
	s.t.Helper()
	if f := s.failed(call.Object(0), code).Failure; !strings.Contains(f.Message, text) {
		s.t.Fatalf("the failure says %q, want %q in it", f.Message, text)
	}
}

func (s *sim) actorState(id model.TaskID) string {
	v, _ := s.c.Actor(id)
	return v.State
}

func TestAnActorLivesAsLongAsItsHandleAndItsCalls(t *testing.T) {
	s := newSim(t, 2)
	a, add := s.submit(s.define(actorOpts(0, model.ActorOptions{}))), s.define(methodOpts(0))
	call := s.submit(add, on(a))
	s.release(a.Object(0), handleOf(a))
	s.expect("calls before the constructor has returned", len(s.order), 1)
	s.constructed(a)
	s.expect("free CPUs", freeCPU(s.c), 1.0)
	s.expect("unfinished tasks", s.c.Jobs()[0].Pending, 1)
	s.ok(call, "1")
	s.value(call.Object(0), "1")
	s.expect("asked to end", len(find[*msg.Stop](s.last)), 1)
	s.result(a, model.StatusOK)
	s.release(call.Object(0))
	s.free()
	s.expect("records", s.c.jobs[s.job].records(), job.Records{})
	s.expect("finished and failed", [2]int{s.c.Jobs()[0].Finished, s.c.Jobs()[0].Failed}, [2]int{2, 0})
	s.says(s.submit(add, on(a)), model.CodeActorDied, "no handle")
}

func TestAnActorWithoutAHandleRunsItsConstructor(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(actorOpts(0, model.ActorOptions{}))
	quick, unplaced := s.submit(cl), s.submit(cl)
	s.release(quick.Object(0), handleOf(quick), unplaced.Object(0), handleOf(unplaced))
	s.expect("stopped early", len(find[*msg.Stop](s.all)), 0)
	s.constructed(quick)
	s.expect("stopped", len(find[*msg.Stop](s.last)), 1)
	s.tick(owner.UnwantedWait)
	s.tick(model.ActorShutdown) // it has ignored the request
	s.free()
	s.expect("constructors", s.order, []model.TaskID{quick})
}

func TestAnUnreadyArgumentHoldsBackOnlyItsCaller(t *testing.T) {
	s := newSim(t, 3)
	a, add := s.actor(0, model.ActorOptions{}), s.define(methodOpts(0))
	slow := s.submit(s.define(opts()))
	first, second := s.submit(add, on(a), deps(slow)), s.submit(add, on(a))
	other := s.submit(add, on(a), s.child(slow), func(e *msg.Submit) { e.Task = model.NewTaskID(s.job, e.Proc, 1) })
	s.ok(slow, "x")
	s.expect("order", s.order, []model.TaskID{a, slow, other, first, second})
}

func TestACrashRestartsAnActorAndRunsNoCallTwice(t *testing.T) {
	s := newSim(t, 1)
	a := s.actor(1, model.ActorOptions{})
	once, again := s.define(methodOpts(0)), s.define(methodOpts(1))
	dying, behind := s.submit(once, on(a)), s.submit(again, on(a))
	s.crash(s.exec(a).Worker, "signal: killed")
	s.says(dying, model.CodeActorUnavailable, "signal: killed")
	s.expect("state", s.actorState(a), msg.ActorRestarting)
	s.expect("attempt", s.exec(a).Attempt, uint32(1))

	impatient := s.submit(once, on(a))
	s.tick(owner.RestartWait)
	s.says(impatient, model.CodeActorUnavailable, "has not run")
	late := s.submit(once, on(a))
	s.order = nil
	s.constructed(a)
	s.expect("order", s.order, []model.TaskID{behind, late})
	s.expect("tries of a call that had not begun", s.exec(behind).Attempt, uint32(0))

	s.crash(s.exec(a).Worker, "exit status 3")
	s.says(behind, model.CodeActorDied, "exit status 3")
	s.says(s.submit(once, on(a)), model.CodeActorDied, "used up its 1 restart")
	s.free()
}

func TestTheCallThatRanAtACrashUsesUpARetry(t *testing.T) {
	s := newSim(t, 1)
	a := s.actor(-1, model.ActorOptions{})
	call := s.submit(s.define(methodOpts(1)), on(a))
	s.crash(s.exec(a).Worker, "signal: killed")
	s.constructed(a)
	s.expect("attempt", s.exec(call).Attempt, uint32(1))
	s.crash(s.exec(a).Worker, "signal: killed")
	s.says(call, model.CodeActorUnavailable, "signal: killed")
}

func TestAFailedConstructorIsTheCauseOfDeath(t *testing.T) {
	s := newSim(t, 1)
	a := s.submit(s.define(actorOpts(3, model.ActorOptions{})))
	call := s.submit(s.define(methodOpts(-1)), on(a))
	s.fail(a, "traceback")
	s.expect("inner", string(s.failed(call.Object(0), model.CodeActorDied).Failure.Inner), "traceback")
	s.free()
}

func TestNamesAndKills(t *testing.T) {
	s := newSim(t, 2)
	named := model.ActorOptions{Name: "n", KeepAlive: true, Meta: []byte("meta")}
	a := s.actor(1, named)
	s.release(handleOf(a))
	s.failed(s.submit(s.define(actorOpts(0, named))).Object(0), model.CodeNameTaken)
	named.GetIfExists = true
	same, found := s.submit(s.define(actorOpts(0, named))), s.ask(model.Request{Op: model.OpFindActor, Name: "n"})
	s.value(same.Object(0), string(a[:])+"meta")
	s.value(found, string(a[:])+"meta")
	s.failed(s.ask(model.Request{Op: model.OpFindActor, Name: "n", Namespace: "other"}), model.CodeNoActor)
	s.value(s.ask(model.Request{Op: model.OpNamedActors}), "\x00\x00\x01\x00n")

	s.ask(model.Request{Op: model.OpRestartActor}, on(a))
	s.constructed(a)
	call := s.submit(s.define(methodOpts(-1)), on(a))
	s.ask(model.Request{Op: model.OpKillActor}, on(a))
	s.says(call, model.CodeActorDied, "killed by the driver")
	s.says(call, model.CodeActorDied, `actor Counter "n"`)
	s.failed(s.ask(model.Request{Op: model.OpFindActor, Name: "n"}), model.CodeNoActor)
	s.expect("deaths", len(find[*msg.ActorEnded](s.all)), 1)
	s.free()
}

func TestAnActorEndsWithTheActorThatMadeIt(t *testing.T) {
	s := newSim(t, 3)
	parent := s.actor(1, model.ActorOptions{})
	child := s.actor(5, model.ActorOptions{}, s.child(parent))
	kept := s.actor(0, model.ActorOptions{KeepAlive: true}, s.child(parent))
	s.borrow(handleOf(child))
	s.crash(s.exec(parent).Worker, "exit status 1")
	s.expect("child", s.actorState(child), msg.ActorDead)
	s.expect("the one that is kept alive", s.actorState(kept), msg.ActorAlive)
}

func TestAFailureCancelsNeitherCallsNorWhatTheyStarted(t *testing.T) {
	s := newSim(t, 3)
	a, f := s.actor(0, model.ActorOptions{}), s.define(opts())
	caller := s.submit(f)
	call := s.submit(s.define(methodOpts(0)), on(a), s.child(caller))
	s.submit(f, s.child(call))
	s.fail(caller, "oops")
	s.fail(call, "oops")
	s.expect("stops", len(find[*msg.Stop](s.all)), 0)
}

func TestACancelReachesWhatACallSubmitsBeforeItStops(t *testing.T) {
	for _, recursive := range []bool{true, false} {
		s := newSim(t, 3)
		call := s.submit(s.define(methodOpts(0)), on(s.actor(0, model.ActorOptions{})))
		s.cancel(1, call, false, recursive)
		late := s.submit(s.define(opts()), s.child(call))
		s.fail(call, "interrupted")
		isStopped := slices.ContainsFunc(find[*msg.Stop](s.all), func(e *msg.Stop) bool { return e.Task == late })
		s.expect("the late child is stopped", isStopped, recursive)
	}
}

func TestCancelAndTimeoutLeaveTheActorAlive(t *testing.T) {
	s := newSim(t, 1)
	a, timed := s.actor(0, model.ActorOptions{}), methodOpts(0)
	timed.Timeout = time.Second
	stuck, queued := s.submit(s.define(timed), on(a)), s.submit(s.define(methodOpts(0)), on(a))
	s.cancel(1, queued, true, true)
	s.result(queued, model.StatusNotStarted)
	s.expect("outcome", s.outcome[1], model.CancelNeverStarted)
	s.tick(time.Minute)
	s.failed(stuck.Object(0), model.CodeTaskTimeout)
	s.ok(stuck, "late")
	s.expect("state", s.actorState(a), msg.ActorAlive)
	s.cancel(2, a, false, false)
	s.expect("outcome of cancelling the actor", s.outcome[2], model.CancelStopped)
	s.free()
}

func TestAFullMailboxHoldsBackOnlyCallsOfThatActor(t *testing.T) {
	s := newSim(t, 2)
	stuck, add := s.actor(0, model.ActorOptions{}), s.define(methodOpts(0))
	args := bytes.Repeat([]byte{1}, owner.MailboxBytes/4)
	var calls []model.TaskID
	for range 4 {
		calls = append(calls, s.submit(add, on(stuck), func(e *msg.Submit) { e.Args = args }))
	}
	s.expect("full", s.limits(s.driver), msg.Limits{Proc: s.driver, Full: []model.TaskID{stuck}})
	s.expect("calls at the worker", len(s.order)-1, 2)
	s.expect("held back", s.c.Counts().HeldBack, 1)
	s.ok(calls[0], "")
	s.ok(calls[1], "")
	s.expect("full at half", len(s.limits(s.driver).Full), 0)
}

func TestLargeArgumentsFillAMailbox(t *testing.T) {
	const bound = owner.MailboxPutBytes
	threaded := model.ActorOptions{Concurrency: 7, Unordered: true}
	for name, test := range map[string]struct {
		actor  model.ActorOptions
		size   uint64
		shared bool
		fullAt int // 0: never
	}{
		"by their bytes":             {size: bound / 10 * 11 / 10, fullAt: 10},
		"not with the first few":     {size: 4 * bound, fullAt: 4},
		"not while all could run":    {actor: threaded, size: bound, fullAt: 16},
		"not if the calls share one": {size: 4 * bound, shared: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSim(t, 2)
			stuck, add := s.actor(0, test.actor), s.define(methodOpts(0))
			var argument model.ObjectID
			var calls []model.TaskID
			for len(calls) < 20 && s.c.Counts().HeldBack == 0 {
				if len(calls) == 0 || !test.shared {
					argument = s.put(msg.Value{Kind: msg.Stored, Size: test.size})
				}
				reads := func(e *msg.Submit) { e.Deps = []model.ObjectID{argument} }
				calls = append(calls, s.submit(add, on(stuck), reads))
			}
			s.expect("calls made", len(calls), cmp.Or(test.fullAt, 20))
			for _, call := range calls[:len(calls)*6/10] {
				s.one(&msg.ArgsReady{Task: call, Award: 1})
				s.ok(call, "")
			}
			s.expect("held back with less than half left", s.c.Counts().HeldBack, 0)
		})
	}
}

func TestActorsTakeNoWorkersFromTasks(t *testing.T) {
	s := newSim(t, 1, func(c *Config) { c.MaxWorkers = 2 })
	f, idle := s.define(opts()), actorOpts(0, model.ActorOptions{})
	first := s.submit(f)
	used := s.exec(first).Worker
	s.ok(first, "")
	idle.CPU = 0
	cl := s.define(idle)
	for range 10 {
		a := s.submit(cl)
		if s.exec(a).Worker == used {
			t.Fatal("an actor has the process of an earlier task")
		}
		s.constructed(a)
	}
	s.ok(s.submit(f), "")
	s.expect("actors", s.c.Counts().Actors, 10)
	s.one(&msg.ProcGone{Proc: s.driver})
	s.expect("deaths", len(find[*msg.ActorEnded](s.all)), 10)
	failed := func(e *msg.Ended) bool { return e.State == model.Failed }
	s.expect("failed tasks", slices.ContainsFunc(s.ended, failed), false)
}

// The classes of methods and requests have no environment, so a worker for them would be of the wrong language.
func TestCallsOfActorsStartNoWorkersAhead(t *testing.T) {
	s := newSim(t, 4)
	s.define(methodOpts(0))
	s.ask(model.Request{Op: model.OpFindActor, Name: "x"})
	s.expect("workers", len(s.c.Workers()), 0)
	s.define(opts())
	s.expect("workers with an ordinary class", len(s.c.Workers()), 4)
}

func TestADrainWaitsOnlyForActorsThatHoldIt(t *testing.T) {
	for _, holds := range []bool{false, true} {
		tw := newCluster(t, 2, 1)
		a, b := tw.sites[0].start(), tw.sites[1]
		life := actorOpts(0, model.ActorOptions{HoldsDrain: holds})
		life.Strategy = model.Strategy{Kind: model.StrategyAffinity, Peer: b.id}
		actor := a.submit(a.define("new", idleActor, life)).Task()
		tw.run(time.Second)
		b.step(&msg.Drain{})
		tw.run(time.Second)
		if waits := b.c.Counts().Running > 0; waits != holds {
			t.Errorf("HoldsDrain is %t, and the peer waits: %t", holds, waits)
		}
		a.step(&msg.Release{Proc: a.driver, Objects: []model.ObjectID{actor.Object(0), handleOf(actor)}})
		tw.run(2 * model.ActorShutdown)
		if n := b.c.Counts(); n.Running+n.Unfinished > 0 {
			t.Errorf("the peer still waits after the actor's end: %+v", n)
		}
	}
}
