package sched

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// behaviours 1, 5, 101, 143, 212
func TestChain(t *testing.T) {
	s := newSim(t, 2)
	cl := s.define(opts())
	a := s.submit(cl)
	b := s.submit(cl, deps(a))
	s.expect("b before a", s.state(b), model.PendingArgsAvail)
	s.ok(a, "x")
	s.value(a.Object(0), "x")
	e := s.exec(b)
	if len(e.Values) != 1 || string(e.Values[0].Value.Bytes) != "x" {
		t.Fatalf("b got %+v", e.Values)
	}
	s.ok(b, "y")
	s.value(b.Object(0), "y")
	s.expect("told", s.told[b.Object(0)], 1)
	s.release(a.Object(0), b.Object(0))
	s.expect("objects", s.objects(), 0)
	s.free()
}

// behaviours 98, 101, 143: dependents of a failure are not run, transitively,
// and their arguments are let go
func TestFailurePropagates(t *testing.T) {
	s := newSim(t, 2)
	cl := s.define(opts())
	a, other := s.submit(cl), s.submit(cl)
	b := s.submit(cl, deps(a, other))
	c := s.submit(cl, deps(b))
	s.fail(a, "boom")
	for _, id := range []model.TaskID{a, b, c} {
		if v := s.failed(id.Object(0), model.CodeApp); string(v.Bytes) != "boom" {
			t.Fatalf("task %d: %+v", id.Seq(), v)
		}
	}
	late := s.submit(cl, deps(c))
	s.failed(late.Object(0), model.CodeApp)
	s.ok(other, "fine")
	s.expect("runs", len(s.order), 2)
	s.release(a.Object(0), b.Object(0), c.Object(0), other.Object(0), late.Object(0))
	s.expect("objects", s.objects(), 0)
	s.free()
}

// A chain of any length may fail: no recursion.
func TestLongChainFails(t *testing.T) {
	s := newSim(t, 1)
	s.nocheck = true
	cl := s.define(opts())
	first := s.submit(cl)
	last := first
	for range 100_000 {
		last = s.submit(cl, deps(last))
	}
	s.fail(first, "boom")
	s.failed(last.Object(0), model.CodeApp)
	s.nocheck = false
	s.tick(0)
	s.free()
}

// behaviours 7, 100
func TestParts(t *testing.T) {
	s := newSim(t, 2)
	cl := s.define(opts(func(o *model.Options) { o.NumReturns = 3 }))
	none := s.define(opts(func(o *model.Options) { o.NumReturns = 0 }))

	a := s.submit(cl)
	s.borrow(a.Object(1), a.Object(2), a.Object(3))
	s.result(a, model.StatusOK, msg.Value{Kind: msg.Composite, Parts: 3}, inline("1"), inline("2"), inline("3"))
	s.value(a.Object(1), "1")
	s.value(a.Object(3), "3")
	s.expect("composite", s.values[a.Object(0)].Kind, msg.Composite)
	// The parts live as long as the composite, and go one by one.
	s.release(a.Object(1))
	s.expect("objects", s.objects(), 4)
	s.release(a.Object(0))
	s.expect("objects", s.objects(), 2)
	s.release(a.Object(2), a.Object(3))

	b := s.submit(cl) // behaviour 100
	s.borrow(b.Object(1), b.Object(2), b.Object(3))
	s.fail(b, "boom")
	for i := range uint32(4) {
		s.failed(b.Object(i), model.CodeApp)
	}
	s.release(b.Object(0), b.Object(1), b.Object(2), b.Object(3))

	late := s.submit(cl) // behaviour 100: parts that are asked for when it has failed
	s.fail(late, "boom")
	s.borrow(late.Object(1), late.Object(2))
	s.want(late.Object(1), late.Object(2), late.Object(3))
	for i := range uint32(4) {
		s.failed(late.Object(i), model.CodeApp)
	}
	s.release(late.Object(0), late.Object(1), late.Object(2))

	for _, vs := range [][]msg.Value{ // behaviour 7: another count, or rubbish
		{{Kind: msg.Composite, Parts: 2}, inline("1"), inline("2")},
		{{Kind: msg.Composite, Parts: 1 << 31}, inline("1"), inline("2"), inline("3")},
		{inline("1")}, {},
	} {
		d := s.submit(cl)
		s.borrow(d.Object(2))
		s.result(d, model.StatusOK, vs...)
		v := s.failed(d.Object(2), model.CodeCountMismatch)
		s.expect("want", v.Failure.Want, 3)
		s.failed(d.Object(0), model.CodeCountMismatch)
		s.release(d.Object(0), d.Object(2))
	}
	n := s.submit(none)
	s.result(n, model.StatusOK)
	s.expect("objects", s.objects(), 0)

	single := s.define(opts(func(o *model.Options) { o.OnePart = true })) // behaviour 7: one part is a part
	o := s.submit(single)
	s.borrow(o.Object(1))
	s.result(o, model.StatusOK, msg.Value{Kind: msg.Composite, Parts: 1}, inline("1"))
	s.expect("composite", s.values[o.Object(0)].Kind, msg.Composite)
	s.value(o.Object(1), "1")
	s.release(o.Object(0))
	s.value(o.Object(1), "1")
	s.release(o.Object(1))
	for _, vs := range [][]msg.Value{{inline("1")}, {{Kind: msg.Composite, Parts: 2}, inline("1"), inline("2")}} {
		o := s.submit(single)
		s.borrow(o.Object(1))
		s.result(o, model.StatusOK, vs...)
		s.failed(o.Object(1), model.CodeCountMismatch)
		s.release(o.Object(0), o.Object(1))
	}
	s.free()
}

// Parts given to a task come with the composite.
func TestPartsAsArgument(t *testing.T) {
	s := newSim(t, 1)
	many, one := s.define(opts(func(o *model.Options) { o.NumReturns = 2 })), s.define(opts())
	a := s.submit(many)
	b := s.submit(one, deps(a))
	s.release(a.Object(0))
	s.result(a, model.StatusOK, msg.Value{Kind: msg.Composite, Parts: 2}, inline("1"), inline("2"))
	s.expect("values", len(s.exec(b).Values), 3)
	s.ok(b, "")
	s.release(b.Object(0))
	s.expect("objects", s.objects(), 0)
}

// behaviour 108, invariant 2: a result with an old award changes nothing
func TestStaleAward(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts())
	a := s.submit(cl)
	e := *s.exec(a)
	s.crash(e.Worker, "signal 9")
	x := s.exec(a)
	s.expect("attempt", x.Attempt, uint32(1))
	late := &msg.Result{Worker: e.Worker, Task: a, Award: e.Award, Outcomes: []msg.Outcome{{Value: inline("old")}}}
	s.one(late)
	late.Worker = x.Worker
	s.one(late)
	s.one(&msg.Blocked{Worker: x.Worker, Task: a, Award: e.Award})
	s.one(&msg.Returned{Worker: x.Worker, Tasks: []msg.Mark{{Task: a, Award: e.Award}}})
	s.expect("effects", len(find[*msg.Notify](s.all)), 0)
	late.Outcomes[0].Value = msg.Value{Kind: msg.Stored, Store: a.Object(0), Size: 1 << 20}
	s.one(late)
	s.expect("deleted", s.deleted[a.Object(0)], 1)
	s.expect("state", s.state(a), model.Running)
	s.ok(a, "new")
	s.value(a.Object(0), "new")
}

// behaviours 84, 87: a place that cannot be, and one that may come
func TestStrategies(t *testing.T) {
	s := newSim(t, 1, func(c *Config) { c.Labels = map[string]string{"zone": "eu"} })
	at := func(st model.Strategy) model.TaskID {
		return s.submit(s.define(opts(func(o *model.Options) { o.Strategy = st; o.CPU = 0 })))
	}
	hard := at(model.Strategy{Kind: model.StrategyAffinity, Peer: "other"})
	s.failed(hard.Object(0), model.CodeUnschedulable)
	s.exec(at(model.Strategy{Kind: model.StrategyAffinity, Peer: "self"}))
	s.exec(at(model.Strategy{Kind: model.StrategyAffinity, Peer: "other", Soft: true}))
	s.exec(at(model.Strategy{Kind: model.StrategySpread}))
	for sel, runs := range map[string]bool{
		"zone=eu": true, "zone!=us": true, "zone in (eu,us)": true, "zone !in (us)": true, "disk!=hdd": true,
		"zone=us": false, "disk=ssd": false, "zone in (us)": false,
		"zone=*": true, "disk!=*": true, "zone!=*": false, "disk=*": false,
	} {
		id := at(model.Strategy{Kind: model.StrategyLabels, Selector: sel})
		s.expect(sel, s.running[id] != nil, runs)
	}
	s.failed(at(model.Strategy{Kind: model.StrategyLabels, Selector: "zone"}).Object(0), model.CodeUnschedulable)
}

// behaviours 67, 228: an infeasible shape is warned about once and stays
func TestInfeasible(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts(func(o *model.Options) { o.CPU = q(4); o.Custom = map[string]model.Quantity{"x": q(1)} }))
	a := s.submit(cl)
	s.submit(cl)
	s.expect("warnings", len(s.warns), 1)
	if !strings.Contains(s.warns[0], "needs 4 CPUs") || !strings.Contains(s.warns[0], `"x"`) {
		t.Fatal(s.warns[0])
	}
	s.expect("state", s.state(a), model.PendingNodeAssignment)
	d := s.c.Demands()
	if len(d) != 1 || d[0].Count != 2 || d[0].Infeasible == "" {
		t.Fatalf("%+v", d)
	}
	s.exec(s.submit(s.define(opts())))
}

func TestPendingTimeout(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts(func(o *model.Options) { o.PendingTimeout = 3 * time.Second }))
	a, b := s.submit(cl), s.submit(cl)
	s.tick(4 * time.Second)
	s.failed(b.Object(0), model.CodePendingTimeout)
	s.ok(a, "")
	s.held = true // a worker that does not come: the place it was to have is free again
	other := s.define(opts(func(o *model.Options) {
		o.PendingTimeout = time.Second
		o.Env = map[string]string{"A": "1"}
	}))
	d := s.submit(other)
	s.tick(2 * time.Second)
	s.failed(d.Object(0), model.CodePendingTimeout)
	s.free()
	s.started(find[*msg.StartWorker](s.all)[len(find[*msg.StartWorker](s.all))-1].Worker)
	s.free()
}

// A cordoned peer starts no new tasks, but those that it had accepted, and those of running ones. Behaviour 96.
func TestDrain(t *testing.T) {
	s := newSim(t, 2)
	cl := s.define(opts())
	a, b, queued := s.submit(cl), s.submit(cl), s.submit(cl)
	s.one(&msg.Drain{})
	s.one(&msg.Drain{})
	late := s.submit(cl)
	child := s.submit(cl, s.child(a))
	s.tick(time.Millisecond)
	for _, id := range []model.TaskID{b, child, a, queued} {
		s.ok(id, "")
	}
	s.tick(time.Second)
	s.expect("the new task", s.state(late), model.PendingNodeAssignment)
	s.expect("tasks that the drain does not wait for", s.c.Counts().Yields, 1)
	s.one(&msg.Drain{Undo: true})
	s.ok(late, "")
	s.free()
}

func TestACordonExemptsWhatATaskWasGivenButNoActorThatHoldsADrain(t *testing.T) {
	s := newSim(t, 4)
	cl := s.define(opts())
	parent := s.submit(cl)
	s.one(&msg.Drain{})
	given := s.submit(cl)
	s.submit(cl, s.child(parent), func(e *msg.Submit) { e.Nested = []model.ObjectID{given.Object(0)} })
	replica := s.submit(s.define(actorOpts(0, model.ActorOptions{HoldsDrain: true})), s.child(parent))
	s.tick(time.Millisecond)
	s.ok(given, "")
	s.expect("the actor", s.state(replica), model.PendingNodeAssignment)
}

func TestACordonExemptsATaskWhoseRefAWorkerHolds(t *testing.T) {
	s := newSim(t, 2)
	cl := s.define(opts())
	var fromWorker msg.Submit
	s.child(s.submit(cl))(&fromWorker)
	s.one(&msg.Drain{})
	late := s.submit(cl)
	s.one(&msg.Borrow{Proc: fromWorker.Proc, Objects: []model.ObjectID{late.Object(0)}})
	s.tick(time.Second)
	s.ok(late, "")
}

func TestAnEvacuatingPeerStartsNothing(t *testing.T) {
	s := newSim(t, 2)
	cl := s.define(opts())
	parent := s.submit(cl)
	s.one(&msg.Drain{Evacuate: true})
	s.one(&msg.Drain{Undo: true})
	child := s.submit(cl, s.child(parent))
	s.tick(time.Second)
	s.expect("the child", s.state(child), model.PendingNodeAssignment)
}

// A peer that drains leaves once nothing runs, and a task without retries would then fail.
func TestATaskWhoseWorkerStartsCountsAsRunning(t *testing.T) {
	s := newSim(t, 2)
	s.held = true
	s.submit(s.define(opts()))
	s.one(&msg.Drain{})
	s.expect("running", s.c.Counts().Running, 1)
}

// Invariant 9: the bound on unfinished tasks is said.
func TestMaxTasks(t *testing.T) {
	s := newSim(t, 1, func(c *Config) { c.MaxTasks = 3 })
	cl := s.define(opts())
	a, b := s.submit(cl), s.submit(cl)
	s.expect("halted", s.limits(s.driver).Halt, false)
	c := s.submit(cl)
	s.expect("halted", s.limits(s.driver).Halt, true)
	s.ok(a, "")
	s.expect("halted", s.limits(s.driver).Halt, false)
	s.ok(b, "")
	s.ok(c, "")
	s.free()
}

func TestADrainWaitsForACallThatFetchesItsArgument(t *testing.T) {
	s := newSim(t, 2)
	a, add := s.actor(0, model.ActorOptions{}), s.define(methodOpts(0))
	argument := s.put(msg.Value{Kind: msg.Stored, Size: 1 << 26})
	call := s.submit(add, on(a), func(e *msg.Submit) { e.Deps = []model.ObjectID{argument} })
	s.one(&msg.Drain{})
	s.expect("running", s.c.Counts().Running, 1)
	s.one(&msg.ArgsReady{Task: call, Award: 1})
	s.ok(call, "")
	s.expect("running", s.c.Counts().Running, 0)
}
