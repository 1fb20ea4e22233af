package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestACallOnABrokenRouteIsAnsweredThroughTheOwner(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.hang)
	e := k.begun(id)
	k.unlink(k.near, k.far, time.Hour)
	k.far.finish(e, inline(""))
	k.wantValue(id)
	k.wantValue(k.call(k.echo))
	k.wantFreeCallee()
}

func TestAResultWhoseAckIsLostIsNotKeptForEver(t *testing.T) {
	k := newTalk(t)
	k.wantValue(k.call(k.echo))
	k.unlink(k.near, k.far, time.Hour)
	k.run(10 * time.Second)
	k.wantFreeCallee()
}

func TestAnUnclaimedResultIsDeletedWhenItsCallerIsLost(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.hang)
	e := k.begun(id)
	k.kill(k.near)
	k.far.finish(e, storedAt(k.far, id))
	if k.far.c.Counts().Reporting != 1 {
		t.Error("a drain would not wait for the result")
	}
	k.run(20 * time.Second)
	if k.far.store[id] {
		t.Error("the result is still stored")
	}
	k.wantFreeCallee()
}

func TestARouteGoesWithEitherOfItsProcesses(t *testing.T) {
	for name, end := range map[string]func(*talk){
		"caller": (*talk).endCaller,
		"callee": (*talk).endCallee,
	} {
		t.Run(name, func(t *testing.T) {
			k := newTalk(t)
			end(k)
			k.run(100 * time.Millisecond)
			if routes, inlets := k.near.c.Counts().Routes, k.far.c.Counts().Inlets; routes+inlets > 0 {
				t.Errorf("%d routes and %d inlets are left", routes, inlets)
			}
		})
	}
}

// The caller's peer still has its link to the actor's, which the owner has given up.
func TestARouteEndsWithItsIncarnation(t *testing.T) {
	for name, outage := range map[string]time.Duration{"told at once": 0, "told later": 3 * time.Second} {
		t.Run(name, func(t *testing.T) {
			k := newTalk(t)
			id := k.call(k.hang)
			k.begun(id)
			if outage > 0 {
				k.unlink(k.near, k.owner, outage)
			}
			k.unlink(k.far, k.owner, time.Hour)
			k.owner.step(&msg.PeerDead{Peer: k.far.id, Exited: true})
			k.run(4 * time.Second)
			k.wantFailure(id, model.CodeActorDied)
		})
	}
}

func TestARouteDoesNotKeepItsActor(t *testing.T) {
	handOver := func(k *talk) model.ObjectID {
		handle := handleOf(k.callee)
		k.caller.step(&msg.Borrow{Proc: k.caller.proc, Objects: []model.ObjectID{handle}})
		k.run(10 * time.Millisecond)
		k.driver.release(handle)
		return handle
	}
	for name, release := range map[string]func(*talk){
		"after its last call": func(k *talk) {
			handle := handOver(k)
			k.wantValue(k.call(k.echo))
			k.caller.release(handle)
		},
		"during its last call": func(k *talk) {
			handle, id := handOver(k), k.call(k.echo)
			k.caller.release(handle)
			k.wantValue(id)
		},
		"by another process": func(k *talk) {
			k.caller.release(k.call(k.echo))
			k.run(3 * time.Second)
			k.driver.release(handleOf(k.callee))
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newTalk(t)
			release(k)
			k.run(100 * time.Millisecond)
			if k.isAlive(k.callee) {
				t.Error("the actor has outlived its last handle")
			}
		})
	}
}

func TestCallsDoNotWaitForARouteThatCannotOpen(t *testing.T) {
	t.Run("the actor has no place yet", func(t *testing.T) {
		k := newTalk(t)
		unplaced := k.unplacedActor()
		k.caller.submit(k.echo, on(unplaced))
		k.wantDetours(msg.DetourNoRoute, 1)
		k.owner.far = time.Second
		before := k.sent["*msg.RouteRequest"]
		k.caller.submit(k.echo, on(unplaced))
		if k.sent["*msg.RouteRequest"] > before {
			t.Error("the route is asked for twice")
		}
	})
	t.Run("the peers have no link", func(t *testing.T) {
		k := newTalk(t)
		k.unlink(k.near, k.far, time.Hour)
		k.wantValue(k.call(k.echo))
	})
	t.Run("the grant is lost", func(t *testing.T) {
		k := newTalk(t)
		other := k.actorAt(k.far)
		k.far.mute = true
		id := k.caller.submit(k.hang, on(other))
		k.run(1100 * time.Millisecond)
		if k.runs[id.Task()] != 1 {
			t.Error("the call has not begun")
		}
	})
}

func TestARouteThatDoesNotPayOffIsAskedForLessOften(t *testing.T) {
	k := newTalk(t)
	requests := func(directCalls int) int {
		before := k.sent["*msg.RouteRequest"]
		for range 40 {
			k.wantValue(k.call(k.echo, oversized))
			for range directCalls {
				k.wantValue(k.call(k.echo))
			}
		}
		return k.sent["*msg.RouteRequest"] - before
	}
	if used, unused := requests(3), requests(1); used != 40 || unused > 10 {
		t.Errorf("40 rounds have asked %d times for a route in use, and %d times for a single call", used, unused)
	}
}

func TestLargeArgumentsAndItemsGoThroughTheOwner(t *testing.T) {
	k := newTalk(t)
	var puts []model.TaskID
	for range 11 {
		puts = append(puts, k.caller.put(msg.Value{Kind: msg.Inline, Bytes: make([]byte, 100<<10)}).Task())
	}
	k.wantValue(k.call(k.echo, deps(puts...)))
	k.wantDetours(msg.DetourArguments, 1)

	for i, o := range []model.Options{opts(), methodOpts(0)} {
		o.Generator = true
		id := k.call(k.near.define(k.near.newName(), &kind{do: generate(2, time.Millisecond)}, o)).Task()
		k.wantDetours(msg.DetourResult, i+1)
		if st := k.near.streams[id]; st == nil || !st.Ended || st.Produced != 2 {
			t.Errorf("the stream is at %+v", st)
		}
	}
}

func TestTheLeaseCoversAnElection(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	k.powerOff(k.owner)
	for range 90 {
		k.run(time.Second)
		k.wantValue(k.call(k.echo))
	}
}

func TestAnInquiryIsRepeatedAfterABrokenLink(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.hang)
	e := k.begun(id)
	k.unlink(k.near, k.owner, time.Second)
	k.owner.take(id)
	k.run(2 * time.Second)
	k.far.finish(e, inline(""))
	k.run(100 * time.Millisecond)
	k.owner.all([]model.ObjectID{id})
}

func TestTheHistoryHasPrivateCalls(t *testing.T) {
	k := newTalk(t)
	records := map[*site]map[model.ObjectID]msg.Ended{k.owner: {}, k.near: {}, k.far: {}}
	k.onEnd = func(s *site, e *msg.Ended) { records[s][e.Task.Object(0)] = *e }
	before := k.owner.c.Jobs()[0]
	done, failed := k.call(k.echo), k.call(k.hang)
	unsent := k.call(k.echo, deps(failed.Task()))
	k.far.fail(k.begun(failed), model.StatusFailed)
	k.run(3 * time.Second)

	for _, want := range []struct {
		at       *site
		call     model.ObjectID
		state    model.TaskState
		hasBegun bool
	}{
		{k.owner, done, model.Finished, true},
		{k.owner, failed, model.Failed, true},
		{k.owner, unsent, model.Failed, false},
		{k.near, unsent, model.Failed, false},
	} {
		e := records[want.at][want.call]
		if e.State != want.state || e.Actor != k.callee || e.Started.IsZero() == want.hasBegun {
			t.Errorf("%s has recorded call %d as %+v", want.at.id, want.call.Task().Seq(), e)
		}
	}
	if v := k.owner.c.Jobs()[0]; v.Finished != before.Finished+1 || v.Failed != before.Failed+2 {
		t.Errorf("the job counts %d+%d tasks, after %d+%d", v.Finished, v.Failed, before.Finished, before.Failed)
	}
}

// A peer that was frozen may have been declared dead, and does not know that yet.
func TestAPeerClosesItsRoutesAfterAFreeze(t *testing.T) {
	k := newTalk(t)
	k.far.dead = true
	k.run(15 * time.Second)
	k.far.dead = false
	k.far.step(&msg.Tick{})
	if n := k.far.c.Counts().Inlets; n > 0 {
		t.Errorf("it has %d open", n)
	}
	k.run(10 * time.Millisecond)
	k.wantValue(k.call(k.echo))
}

func TestDirectCallsSurviveAnElection(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	direct := k.call(k.hang)
	e := k.begun(direct)
	k.crash(k.owner)
	k.run(10 * time.Second)
	k.far.finish(e, storedAt(k.far, direct)) // So the next owner has to claim it.
	k.wantValue(direct)
	if n := k.runs[direct.Task()]; n != 1 {
		t.Errorf("the call has run %d times", n)
	}
}

func TestAResultWaitsForACallerThatTheOwnerCannotReach(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.hang)
	e := k.begun(id)
	k.unlink(k.near, k.far, 20*time.Second)
	k.unlink(k.near, k.owner, 20*time.Second)
	k.far.finish(e, inline(""))
	k.run(21 * time.Second)
	k.wantValue(id)
}

func TestACallThatGetsReadyAfterAFenceAsksForItsRoute(t *testing.T) {
	k := newTalk(t, unordered)
	slow := k.caller.submit(k.near.define("slow", &kind{run: 500 * time.Millisecond}, opts()))
	late := k.call(k.echo, deps(slow.Task()))
	k.wantValue(k.call(k.echo, oversized)) // It closes the route.
	k.run(500 * time.Millisecond)
	k.wantValue(late)
	if n := k.paths().Detours[msg.DetourNoRoute]; n > 0 {
		t.Errorf("%d calls have found no route", n)
	}
}

func TestACallBehindOneThatFailsUnsentLeaves(t *testing.T) {
	k := newTalk(t)
	argument := k.caller.submit(k.near.define("f", hanging, opts()))
	k.call(k.echo, deps(argument.Task()))
	behind := k.call(k.echo)
	k.run(10 * time.Millisecond)
	k.near.fail(k.near.execs[argument.Task()], model.StatusFailed)
	k.wantValue(behind)
}

func TestAnActorAtTheOwnersPeerTakesDirectCalls(t *testing.T) {
	k := newTalk(t)
	k.wantValue(k.caller.submit(k.echo, on(k.actorAt(k.owner))))
	k.wantDetours(msg.DetourNoRoute, 0)
}
