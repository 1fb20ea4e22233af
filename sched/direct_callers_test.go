package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// These tests are about which processes keep their calls private, and for how long.

func TestSomeProcessesKeepNothingPrivate(t *testing.T) {
	for name, test := range map[string]struct {
		kind    *kind
		options model.Options
		why     msg.Detour
	}{
		"a submitted program": {hanging, opts(func(o *model.Options) { o.Name = ipc.ScriptName }), msg.DetourOff},
		"a constructor":       {hanging, actorOpts(0, model.ActorOptions{}), msg.DetourCreation},
		"an actor with checkpoints": {
			idleActor, actorOpts(-1, model.ActorOptions{Checkpoint: true}), msg.DetourCheckpoints,
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newTalk(t)
			test.options.Strategy = onPeer(k.near).Strategy
			id := k.driver.submit(k.owner.define("caller", test.kind, test.options))
			k.run(time.Second)
			k.wantValue(k.near.speakerOf(id.Task()).callOf(k.callee, echoing))
			k.wantDetours(test.why, 1)
		})
	}
}

func TestACallOfAnActorAtTheSamePeerNeedsNoOtherPeer(t *testing.T) {
	k := newTalk(t)
	neighbour := k.actorAt(k.near)
	classes := k.near.c.Counts().Classes
	k.wantValue(k.caller.submit(k.echo, on(neighbour)))
	k.near.mute = true
	k.wantValue(k.caller.submit(k.echo, on(neighbour)))
	if n := k.near.c.Counts().Classes - classes; n > 0 {
		t.Errorf("the peer has made %d copies of the class", n)
	}
}

// The owner may have started the caller's next incarnation by then.
func TestDirectCallsEndWithTheLeaseOfTheCallersPeer(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	k.unlink(k.near, k.owner, time.Hour)
	k.run(30 * time.Second)
	k.wantValue(k.call(k.echo))
	k.run(31 * time.Second)
	late := k.call(k.echo)
	k.run(time.Second)
	if k.runs[late.Task()] > 0 {
		t.Error("the call has run")
	}
}

func TestALeaseIsRenewedWhenTheOwnerIsBack(t *testing.T) {
	k := newTalk(t)
	k.unlink(k.near, k.owner, time.Second)
	k.run(10 * time.Minute)
	k.owner.mute = true
	k.wantValue(k.call(k.echo))
}

func TestAWorkerStaysWhileItHoldsAPrivateValue(t *testing.T) {
	k := newTalk(t)
	task := k.driver.submit(k.owner.define("task", hanging, onPeer(k.near))).Task()
	k.run(100 * time.Millisecond)
	worker := k.near.speakerOf(task)
	holdsRefs := func() bool { return executorHost{k.near.c}.HoldsRefs(worker.proc) }
	id := worker.put(inline("x"))
	if !holdsRefs() {
		t.Error("the executor may stop the worker")
	}
	k.owner.take(id)
	k.run(100 * time.Millisecond)
	worker.release(id)
	if holdsRefs() {
		t.Error("the worker is kept after its release")
	}
	worker.put(msg.Value{Kind: msg.Stored, Size: 1 << 20})
	if !holdsRefs() {
		t.Error("a value that was never private does not count")
	}
}

func TestCallsWhoseRefsArePassedOnEarlyStopTakingTheRoute(t *testing.T) {
	k := newTalk(t)
	reader := k.near.define("reader", echoing, onPeer(k.far))
	direct := 0
	k.onSend = func(_ string, m msg.Message) {
		if m, ok := m.(*msg.DirectCalls); ok {
			direct += len(m.Calls)
		}
	}
	for range 40 {
		k.wantValue(k.caller.submit(reader, deps(k.call(k.echo).Task())))
	}
	if direct > 10 {
		t.Errorf("%d of 40 calls have taken the route, only to be published", direct)
	}
}

// The ref inside has the first call published, so the table cannot give its result to the second.
func TestACallTakesAPendingResultBothAsAValueAndAsARef(t *testing.T) {
	k := newTalk(t)
	neighbour := k.actorAt(k.near)
	first := k.call(k.echo)
	k.wantValue(k.caller.callOf(neighbour, echoing, deps(first.Task()), inside(first)))
}

func TestAnAsyncActorsOtherCallsStayDirectWhenAWaitingOneIsPublished(t *testing.T) {
	k := newTalk(t, unordered)
	slow := k.caller.submit(k.near.define("slow", hanging, opts()))
	k.owner.take(k.call(k.echo, deps(slow.Task())))
	k.run(10 * time.Millisecond)
	k.owner.mute = true
	k.wantValue(k.call(k.echo))
}

func TestAReportDoesNotWaitForACallThatItsActorHas(t *testing.T) {
	k := newTalk(t)
	e := k.occupy(k.caller, k.driver)
	inner := k.caller.within(e)
	inner.callOf(k.callee, echoing) // Its answer is the receipt for both.
	k.begun(inner.callOf(k.callee, hanging))
	k.far.mute = true
	k.near.finish(e, inline(""))
	k.run(10 * time.Millisecond)
	k.owner.all([]model.ObjectID{e.Task.Object(0)})
}

func TestAReportLeavesWhenTheStreamThatItWaitsForIsClosed(t *testing.T) {
	k := newTalk(t)
	parent := k.caller.submit(k.near.define("parent", hanging, opts()))
	k.run(10 * time.Millisecond)
	worker := k.near.speakerOf(parent.Task())
	k.owner.mute = true // So the call waits for its route.
	stream := worker.submit(k.near.define("stream", hanging, generator(methodOpts(0))), on(k.callee))
	k.near.finish(k.near.execs[parent.Task()], inline(""))
	k.near.step(&msg.StreamClose{Proc: worker.proc, Task: stream.Task()})
	k.wantValue(parent)
}

// The simulations rely on that setting to cause all of these.
func TestPublishingAtRandomTakesEveryWayToTheOwner(t *testing.T) {
	k := newTalk(t)
	atRandom := func(c *Config) { c.Publishing = msg.PublishAtRandom }
	from, to := k.add("from", 1, nil, atRandom), k.add("to", 1, nil, atRandom)
	from.job = k.owner.job
	caller, echo := k.speakerAt(from), from.define("echo", echoing, methodOpts(0))
	randomCallee := k.actorAt(to)
	held := caller.put(inline("x"))
	var closedByCaller, closedByActor bool
	k.onSend = func(to string, m msg.Message) {
		switch m := m.(type) {
		case *msg.DirectCalls:
			closedByCaller = closedByCaller || m.Closed && to == k.far.id
		case *msg.DirectAnswers:
			closedByActor = closedByActor || m.Closed && m.Received != msg.UnknownCount
		}
	}
	const rounds = 100
	for range rounds {
		ids := []model.ObjectID{caller.submit(echo, on(k.callee)), caller.submit(echo, on(randomCallee))}
		k.run(100 * time.Millisecond)
		from.all(ids)
		caller.release(ids...)
	}
	isEvicted := from.c.jobs[from.job].private.Object(held) == nil
	if !closedByCaller || !closedByActor || !isEvicted {
		t.Errorf("a route was closed: %t; an inlet: %t; a value was moved: %t",
			closedByCaller, closedByActor, isEvicted)
	}
	if paths := k.paths(); paths.Direct < rounds/2 || paths.Detours[msg.DetourPassedOn] < rounds/4 {
		t.Errorf("the calls should have taken both paths: %+v", paths)
	}
}
