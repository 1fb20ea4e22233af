package sched

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// These tests are about what the owner does with published calls, and with the names of private ones.

func TestWaitingCancelsAreBounded(t *testing.T) {
	const limit = 1 << 16
	k := newTalk(t)
	id := k.call(k.hang)
	k.begun(id)
	k.quick, k.owner.mute = true, true
	for request := range uint32(limit + 1) {
		k.owner.step(&msg.Cancel{Request: request + 1, Proc: k.driver.proc, Task: k.caller.nextID()})
	}
	if n, last := len(k.owner.outcome), k.owner.outcome[limit+1]; n != 1 || last != model.CancelUnreachable {
		t.Errorf("%d cancels were answered at once, and the last with %v", n, last)
	}
	k.wantReached(k.owner, msg.BoundPrivate)

	k.run(3 * time.Second)
	k.owner.mute = false
	k.owner.step(&msg.Cancel{Request: 1, Proc: k.driver.proc, Task: id.Task()})
	k.wantFailure(id, model.CodeCancelled)
}

func TestACancelOfAPublishedCallDoesNotNeedItsCallersPeer(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.hang, oversized)
	k.begun(id)
	k.near.mute = true
	k.owner.step(&msg.Cancel{Request: 1, Proc: k.driver.proc, Task: id.Task()})
	k.wantFailure(id, model.CodeCancelled)
}

func TestARefInTextEndsWithTheProcessThatHasKeptItsValue(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.echo)
	k.wantValue(id)
	k.owner.take(id)
	k.endCaller()
	k.run(100 * time.Millisecond)
	if v := k.owner.values[id]; v.Code != model.CodeObjectFreed {
		t.Errorf("the driver gets %+v (%v)", v, v.Failure)
	}
}

func TestAPartThatIsNamedEarlyIsFreedWithItsLastRef(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.near.define("parts", hanging, twoParts()))
	e, part := k.begun(id), id.Task().Object(2)
	k.owner.take(part)
	k.run(10 * time.Millisecond)
	k.far.over(&msg.Result{Worker: e.Worker, Task: e.Task, Award: e.Award, Outcomes: []msg.Outcome{
		{Value: msg.Value{Kind: msg.Composite, Parts: 2}},
		{Index: 1, Value: inline("a")}, {Index: 2, Value: inline("b")},
	}})
	k.run(100 * time.Millisecond)
	if v := k.owner.values[part]; string(v.Bytes) != "b" {
		t.Errorf("the driver gets %+v (%v)", v, v.Failure)
	}
	k.caller.release(id)
	k.driver.release(part)
	k.wantAtOwner(part, false)
}

// The owner and the caller's peer each make a record for such a part.
func TestAFailedPartStaysWhileItsCallerHoldsIt(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.near.define("parts", hanging, twoParts()))
	k.far.fail(k.begun(id), model.StatusFailed)
	k.run(3 * time.Second)
	part := id.Task().Object(2)
	k.owner.take(part)
	k.near.step(&msg.Borrow{Proc: k.caller.proc, Objects: []model.ObjectID{part}})
	k.run(3 * time.Second)
	k.driver.release(part)
	k.caller.release(id)
	k.wantAtOwner(part, true)
	k.caller.release(part)
	k.wantAtOwner(part, false)
}

func TestAnOrdinaryPutThatIsRepeatedIsHeldOnce(t *testing.T) {
	k := newTalk(t)
	id := k.driver.put(inline("x"))
	k.owner.step(&msg.Put{Object: id, Proc: k.driver.proc, Value: inline("x")})
	k.driver.release(id)
	k.wantAtOwner(id, false)
}

func TestAPublishedCallKeepsItsAgeAndItsParent(t *testing.T) {
	k := newTalk(t)
	relay := k.speakerAt(k.far)
	parent, made := k.occupy(relay, k.caller), k.now
	child := relay.within(parent).callOf(k.callee, hanging)
	k.run(time.Minute)
	k.owner.take(child)
	e := k.begun(child)
	if v, _ := k.owner.c.Task(child.Task()); v.Parent != parent.Task || v.Created.Sub(made) > time.Second {
		t.Errorf("the owner shows it as %+v", v)
	}
	var record msg.Ended
	k.onEnd = func(s *site, e *msg.Ended) {
		if s == k.owner {
			record = *e
		}
	}
	k.far.finish(e, inline(""))
	k.run(10 * time.Millisecond)
	if record.Parent != parent.Task {
		t.Errorf("the owner records it as %+v", record)
	}
}

// A drain publishes the task, whose only peer offers no CPU by then.
func TestARunningTaskIsNotRefusedWhenItIsPublished(t *testing.T) {
	k := newTalk(t)
	o := opts(strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: k.near.id}))
	id := k.caller.submit(k.near.define("pinned", &kind{run: time.Second}, o))
	k.run(10 * time.Millisecond)
	k.owner.step(k.near.up(Config{}))
	k.near.step(&msg.Drain{})
	k.wantDetours(msg.DetourOff, 1)
	k.run(time.Second)
	k.wantValue(id)
}

func TestAnInterruptedDirectCallSaysWhatHasEndedItsActor(t *testing.T) {
	k := newTalk(t, restarting)
	id := k.call(k.hang)
	k.begun(id)
	k.far.far = time.Second // So the next incarnation starts after the call is published.
	k.endCallee()
	k.run(2 * time.Second)
	k.wantFailure(id, model.CodeActorUnavailable)
	if f := k.near.values[id].Failure; !strings.Contains(f.Message, "killed") {
		t.Errorf("the error is %v", f)
	}
}

// The actor is at the owner's peer, which so has the generator's report as soon as it claims the call.
func TestAClosedStreamDoesNotRunAgainWhenItIsPublished(t *testing.T) {
	k := newTalk(t)
	actor := k.actorAt(k.owner)
	id := k.caller.submit(k.near.define("stream", hanging, generator(methodOpts(3))), on(actor)).Task()
	k.run(10 * time.Millisecond)
	before := k.owner.given
	k.near.step(&msg.StreamClose{Proc: k.caller.proc, Task: id})
	k.run(k.lag)
	k.unlink(k.near, k.owner, time.Second)
	k.run(5 * time.Second)
	queued := k.owner.given - before
	if _, isUnfinished := k.owner.c.Task(id); queued > 0 || isUnfinished {
		t.Errorf("the worker has got the call %d more times; it is unfinished: %t", queued, isUnfinished)
	}
}

func TestACancelSparesAnActorThatItsTaskCreatesMeanwhile(t *testing.T) {
	for _, force := range []bool{false, true} {
		k := newTalk(t)
		relay := k.speakerAt(k.far)
		e := k.occupy(relay, k.caller)
		k.far.far = 50 * time.Millisecond
		k.near.step(&msg.Cancel{Request: 1, Proc: k.caller.proc, Task: e.Task, Recursive: true, Force: force})
		actor := relay.within(e).submit(k.far.define("actor", idleActor, actorOpts(0, model.ActorOptions{})))
		k.run(2 * time.Second)
		k.wantFailure(e.Task.Object(0), model.CodeCancelled)
		if !k.isAlive(actor.Task()) {
			t.Error("the actor has ended, although its creator has its handle")
		}
	}
}

// The claim is lost. The inventory of the actor's peer has to say that the call is there all the same.
func TestACallWhoseClaimIsLostIsStoppedAtItsActor(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.hang)
	k.begun(id)
	k.unlink(k.far, k.owner, 500*time.Millisecond)
	k.near.step(&msg.Cancel{Request: 1, Proc: k.caller.proc, Task: id.Task()})
	k.run(time.Second)
	if got := k.near.outcome[1]; got != model.CancelStopped {
		t.Errorf("the outcome is %v", got)
	}
	k.wantValue(k.call(k.echo))
}

func TestAPublishedCallThatHasTimedOutLeavesNoAttemptBehind(t *testing.T) {
	k := newTalk(t)
	o := methodOpts(0)
	o.Timeout = time.Second
	before := k.owner.c.Counts().Away
	id := k.call(k.near.define("timed", hanging, o))
	k.run(o.Timeout)
	k.wantFailure(id, model.CodeTaskTimeout)
	if n := k.owner.c.Counts().Away - before; n > 0 {
		t.Errorf("the owner still waits for %d reports", n)
	}
}

func TestTheEndOfAJobCountsThePrivateCallsAtItsOwner(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	k.speakerAt(k.owner).callOf(k.callee, echoing)
	k.run(100 * time.Millisecond)
	k.owner.step(&msg.JobEnded{Job: k.owner.job})
	k.run(10 * time.Second)
	if done := k.owner.done; done == nil || done.Paths == nil || done.Paths.Direct != 2 {
		t.Errorf("the job has ended with %+v", done)
	}
}

func TestTheEndOfAJobRecordsAPublishedCallAtItsOwnerOnce(t *testing.T) {
	k := newTalk(t)
	id := k.caller.callOf(k.actorAt(k.owner), hanging)
	k.run(10 * time.Millisecond)
	k.owner.take(id)
	k.run(10 * time.Millisecond)
	records := 0
	k.onEnd = func(s *site, e *msg.Ended) {
		if s == k.owner && e.Task == id.Task() {
			records++
		}
	}
	k.owner.step(&msg.JobEnded{Job: k.owner.job})
	if records != 1 {
		t.Errorf("it has %d records", records)
	}
}

func TestAPublishedTaskCountsAsRunning(t *testing.T) {
	k := newTalk(t)
	id := k.caller.submit(k.near.define("task", hanging, opts()))
	k.run(10 * time.Millisecond)
	k.owner.take(id)
	k.run(10 * time.Millisecond)
	if v, _ := k.owner.c.Task(id.Task()); !(executorHost{k.owner.c}).Runs(v.Class) {
		t.Error("placement takes its function for one that starves")
	}
}

func TestADirectCallThatHasNotBegunKeepsItsRetries(t *testing.T) {
	k := newTalk(t, restarting)
	k.begun(k.call(k.hang))
	behind := k.call(k.near.define("patient", echoing, methodOpts(1)))
	k.run(10 * time.Millisecond)
	k.endCallee()
	k.run(10 * time.Second)
	k.wantValue(behind)
	if attempt := k.far.execs[behind.Task()].Attempt; attempt > 0 {
		t.Errorf("it has run as attempt %d", attempt)
	}
}

func TestAnExpectedValueOutlastsTheSweepOfClasses(t *testing.T) {
	k := newTalk(t)
	k.quick = true
	id := k.call(k.hang)
	e := k.begun(id)
	k.unlink(k.near, k.owner, 50*time.Second)
	k.owner.take(id)
	for range 3 * sweepAfter {
		unused := k.owner.define(k.owner.newName(), echoing, opts())
		k.owner.step(&msg.ClassesReleased{Classes: []msg.ClassID{unused}})
	}
	k.run(51 * time.Second)
	k.far.finish(e, inline(""))
	k.run(100 * time.Millisecond)
	k.owner.all([]model.ObjectID{id})
}

func TestAClosedStreamWithAnAwaitedItemIsClosedAtTheOwnerToo(t *testing.T) {
	k := newTalk(t)
	o := generator(methodOpts(0))
	o.NumReturns = 0
	id := k.call(k.near.define("stream", hanging, o))
	k.begun(id)
	item := id.Task().Object(1)
	k.near.step(&msg.Borrow{Proc: k.caller.proc, Objects: []model.ObjectID{item}})
	k.near.step(&msg.StreamClose{Proc: k.caller.proc, Task: id.Task()})
	k.unlink(k.near, k.far, time.Hour)
	k.run(10 * time.Millisecond)
	k.caller.release(item)
	k.wantValue(k.call(k.echo))
}

func TestAStreamThatIsSubmittedTwiceRunsOnce(t *testing.T) {
	k := newTalk(t)
	cl := k.owner.define("stream", hanging, generator(opts()))
	id := k.driver.submit(cl).Task()
	k.driver.submit(cl, func(e *msg.Submit) { e.Task = id })
	k.run(time.Second)
	if n := k.runs[id]; n != 1 {
		t.Errorf("it has run %d times", n)
	}
}

// Such a cancel has a task's ID only to say how the IDs of its calls begin, and gets no answer.
func TestTheEndOfAContextAsksNoOtherPeer(t *testing.T) {
	k := newTalk(t)
	k.owner.step(&msg.Cancel{
		Proc: k.driver.proc, Task: k.caller.nextID(), Calls: []msg.Span{{From: 1, To: 2}},
		Why: model.Fail(model.CodeCancelled, "its context has ended"),
	})
	if n := k.sent["*msg.Inquiry"]; n > 0 {
		t.Errorf("there were %d inquiries", n)
	}
}
