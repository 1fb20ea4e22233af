package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// These tests are about invariant 14, and about the order that programs expect beyond it: whoever has the result of a
// task does not overtake the calls that the task has made. In each, the way through the owner is the slower one.

// The owner holds a call back until its caller's earlier puts have a copy.
func TestADirectCallStaysBehindOneThatWaitsForACopy(t *testing.T) {
	k := newTalk(t, unordered)
	wantOrder := k.watchOrder()
	k.owner.copying = func(id model.ObjectID) {
		k.after(50*time.Millisecond, func() { k.owner.step(&msg.Copied{Object: id}) })
	}
	medium := k.caller.put(msg.Value{Kind: msg.Stored, Size: 50 << 10})
	wantOrder(k.call(k.echo, func(e *msg.Submit) { e.Nested = append(e.Nested, medium) }), k.call(k.echo))
}

func TestADirectCallStaysBehindTheKillOfItsActor(t *testing.T) {
	for name, kill := range map[string]func(*talk){
		"cancel": func(k *talk) {
			k.caller.step(&msg.Cancel{Request: 1, Proc: k.caller.proc, Task: k.callee, Force: true})
		},
		"request": func(k *talk) {
			o := model.Options{NumReturns: 1, Request: &model.Request{Op: model.OpKillActor}}
			k.call(k.near.define("kill", nil, o))
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newTalk(t)
			k.owner.far = 20 * time.Millisecond
			kill(k)
			k.wantFailure(k.call(k.echo), model.CodeActorDied)
		})
	}
}

func TestADirectCallStaysBehindTheCallsOfATaskThatHasReturned(t *testing.T) {
	for name, callersOutage := range map[string]time.Duration{"fence": 0, "lost fence": 100 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			k := newTalk(t)
			other := k.speakerAt(k.add("other", 1, nil, onNeed))
			other.job = k.owner.job
			e := k.occupy(other, k.driver)
			wantOrder := k.watchOrder()
			k.unlink(k.far, k.owner, 700*time.Millisecond)
			if callersOutage > 0 {
				k.unlink(k.near, k.owner, callersOutage)
			}
			first := other.within(e).callOf(k.callee, echoing, oversized)
			other.finish(e, inline(""))
			k.run(200 * time.Millisecond)
			wantOrder(first, k.call(k.echo))
		})
	}
}

func TestADirectCallStaysBehindTheDriversEarlierCalls(t *testing.T) {
	k := newTalk(t)
	k.quick = true
	e := k.begun(k.driver.callOf(k.callee, hanging))
	echo := k.owner.define("echo", echoing, methodOpts(0))
	var last model.ObjectID
	for range 600 { // That is more than the owner sends ahead.
		last = k.driver.submit(echo, on(k.callee))
	}
	wantOrder := k.watchOrder()
	next := k.caller.within(k.occupy(k.caller, k.driver)).callOf(k.callee, echoing)
	k.run(10 * time.Millisecond)
	k.far.finish(e, inline(""))
	wantOrder(last, next)
}

func TestADirectCallStaysBehindTheCallsOfADirectCallThatHasReturned(t *testing.T) {
	for _, calls := range []int{1, 100} {
		k := newTalk(t)
		relay := k.speakerAt(k.far)
		e := k.occupy(relay, k.caller)
		wantOrder := k.watchOrder()
		k.owner.far = 20 * time.Millisecond
		var last model.ObjectID
		for inner := relay.within(e); calls > 0; calls-- {
			last = inner.callOf(k.callee, echoing, oversized)
		}
		relay.finish(e, inline(""))
		k.near.timeTo(e.Task.Object(0), time.Second)
		wantOrder(last, k.call(k.echo))
	}
}

func TestADirectCallWhoseOwnCallsHaveEndedAnswersDirectly(t *testing.T) {
	k := newTalk(t)
	relay := k.speakerAt(k.far)
	e := k.occupy(relay, k.caller)
	relay.within(e).callOf(k.callee, echoing, oversized)
	relay.within(e).submit(k.far.define("spread", echoing, opts(strategy(model.Strategy{Kind: model.StrategySpread}))))
	k.run(100 * time.Millisecond)
	relay.finish(e, inline(""))
	k.wantValue(e.Task.Object(0))
	k.wantDetours(msg.DetourResult, 0)
}

func TestAReportWaitsOnlyUntilTheActorHasItsTasksCalls(t *testing.T) {
	for name, open := range map[string]bool{"open route": true, "new route": false} {
		t.Run(name, func(t *testing.T) {
			k := newTalk(t)
			callee := k.callee
			if !open {
				callee = k.actorAt(k.far)
			}
			e := k.occupy(k.caller, k.driver)
			k.far.far = 10 * time.Millisecond
			id := k.caller.within(e).callOf(callee, hanging)
			k.near.finish(e, inline(""))
			if took := k.owner.timeTo(e.Task.Object(0), 2*time.Second); took > 100*time.Millisecond {
				t.Errorf("the result has taken %s", took)
			}
			if k.runs[id.Task()] != 1 {
				t.Error("the result has come before the actor had the call")
			}
			k.wantDetours(msg.DetourNoRoute, 0)
		})
	}
}

func TestACancelReachesWhatADirectCallHasStarted(t *testing.T) {
	spread := opts(strategy(model.Strategy{Kind: model.StrategySpread}))
	for name, o := range map[string]model.Options{"private child": opts(), "published child": spread} {
		t.Run(name, func(t *testing.T) {
			k := newTalk(t)
			relay := k.speakerAt(k.far)
			e := k.occupy(relay, k.caller)
			child := relay.within(e).submit(k.far.define("child", hanging, o))
			k.run(100 * time.Millisecond)
			k.caller.step(&msg.Cancel{Request: 1, Proc: k.caller.proc, Task: e.Task, Recursive: true})
			k.run(time.Second)
			if v := k.far.values[child]; v.Code != model.CodeCancelled {
				t.Errorf("the child has the value %+v", v)
			}
		})
	}
}

func TestClosingADirectStreamStopsItsGeneratorAndThatOnesCalls(t *testing.T) {
	for _, hasChild := range []bool{false, true} {
		k := newTalk(t)
		id := k.stream(false)
		e := k.begun(id.Object(0))
		var child model.ObjectID
		if hasChild {
			spread := opts(strategy(model.Strategy{Kind: model.StrategySpread}))
			child = k.far.speakerOf(k.callee).within(e).submit(k.far.define("child", hanging, spread))
			k.run(100 * time.Millisecond)
		}
		k.caller.step(&msg.StreamClose{Proc: k.caller.proc, Task: id})
		k.wantValue(k.call(k.echo))
		k.run(time.Second)
		if v := k.far.values[child]; hasChild && v.Code != model.CodeCancelled {
			t.Errorf("the child has the value %+v", v)
		}
		k.wantDetours(msg.DetourCancel, 0)
	}
}

func TestACancelReachesWhatAPrivateTaskHasStarted(t *testing.T) {
	k := newTalk(t)
	parent := k.caller.submit(k.near.define("parent", hanging, opts())).Task()
	k.run(10 * time.Millisecond)
	child := k.near.speakerOf(parent).submit(k.near.define("child", hanging, onPeer(k.far)))
	k.run(100 * time.Millisecond)
	k.caller.step(&msg.Cancel{Request: 1, Proc: k.caller.proc, Task: parent, Recursive: true})
	k.wantFailure(child, model.CodeCancelled)
}

// The owner hears of the child only after it has passed the cancel on.
func TestACancelReachesAChildThatIsPublishedLate(t *testing.T) {
	for _, force := range []bool{false, true} {
		k := newTalk(t)
		k.far.far = 50 * time.Millisecond
		o := onPeer(k.far)
		o.CPU = 0
		parent := k.driver.submit(k.owner.define("parent", hanging, o)).Task()
		k.run(time.Second)
		k.owner.step(&msg.Cancel{Request: 1, Proc: k.driver.proc, Task: parent, Recursive: true, Force: force})
		stubborn := &kind{do: func(s *site, e *msg.Execute) {
			if force {
				delete(s.execs, e.Task) // So it ignores a request to stop.
			}
		}}
		child := k.far.speakerOf(parent).submit(k.far.define("child", stubborn, opts()))
		k.run(time.Second)
		if v, isUnfinished := k.far.c.Task(child.Task()); isUnfinished {
			t.Errorf("the child goes on: %+v", v)
		}
	}
}

func TestAPublishedCallStaysBehindThoseThatWaitAtItsPeer(t *testing.T) {
	k := newTalk(t)
	wantOrder := k.watchOrder()
	slow := k.caller.submit(k.near.define("slow", &kind{run: 500 * time.Millisecond}, opts()))
	first, second := k.call(k.echo, deps(slow.Task())), k.call(k.echo)
	k.owner.take(second)
	wantOrder(first, second)
}

// The owner has a claim for the actor's peer, and then learns from that peer's inventory that the call never came.
func TestACallThatIsLostOnItsRouteRunsOnce(t *testing.T) {
	k := newTalk(t)
	k.unlink(k.far, k.owner, time.Second)
	id := k.call(k.echo)
	k.unlink(k.near, k.far, time.Hour)
	k.run(2 * time.Second)
	k.wantValue(id)
	if n := k.runs[id.Task()]; n != 1 {
		t.Errorf("the call has run %d times", n)
	}
}

func TestADirectCallStaysBehindTheCallsOfAConstructorThatHasReturned(t *testing.T) {
	k := newTalk(t)
	o := actorOpts(0, model.ActorOptions{})
	o.Strategy = onPeer(k.near).Strategy
	actor := k.driver.submit(k.owner.define("constructor", hanging, o)).Task()
	k.run(time.Second)
	wantOrder := k.watchOrder()
	k.unlink(k.far, k.owner, 700*time.Millisecond)
	first := k.near.speakerOf(actor).callOf(k.callee, echoing)
	idleActor.do(k.near, k.near.execs[actor])
	k.run(100 * time.Millisecond)
	wantOrder(first, k.call(k.echo))
}

// The first call waits for a put, and for a result whose copy takes longer. The second is made between the two copies.
func TestACallThroughTheOwnerStaysBehindOneThatWaitsForACopy(t *testing.T) {
	k := newTalk(t, unordered)
	e := k.occupy(k.caller, k.driver)
	wantOrder := k.watchOrder()
	var delay time.Duration
	k.owner.copying = func(id model.ObjectID) {
		delay += 100 * time.Millisecond
		k.after(delay, func() { k.owner.step(&msg.Copied{Object: id}) })
	}
	medium := k.caller.put(msg.Value{Kind: msg.Stored, Size: 50 << 10})
	k.call(k.echo, inside(medium))
	result := storedAt(k.near, e.Task.Object(0))
	result.Size = 50 << 10
	k.near.finish(e, result)
	k.run(10 * time.Millisecond)
	first := k.call(k.echo, oversized)
	k.run(140 * time.Millisecond)
	wantOrder(first, k.call(k.echo, oversized))
}

func TestACancelReachesThePrivateChildOfATaskThatGoesOn(t *testing.T) {
	k := newTalk(t)
	e := k.occupy(k.caller, k.driver)
	child := k.caller.within(e).callOf(k.callee, hanging)
	k.begun(child)
	delete(k.near.execs, e.Task) // So it ignores a request to stop.
	k.owner.step(&msg.Cancel{Request: 1, Proc: k.driver.proc, Task: e.Task, Recursive: true})
	k.wantFailure(child, model.CodeCancelled)
}
