package sched

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestPrivateCallsSayWhyTheyWait(t *testing.T) {
	k := newTalk(t)
	task := k.near.define("task", hanging, opts())
	k.cut(k.near, k.owner, time.Second) // So no task leaves for another peer.
	running := k.caller.submit(task)
	k.run(10 * time.Millisecond)
	queued := k.caller.submit(task)
	dependent := k.call(k.echo, deps(running.Task()))
	behind := k.call(k.echo)
	listed := map[model.TaskID]TaskView{}
	k.near.c.Tasks(func(v *TaskView) bool {
		listed[v.ID] = *v
		return true
	})
	for _, want := range []struct {
		call   model.ObjectID
		state  model.TaskState
		actor  model.TaskID
		reason string
	}{
		{queued, model.PendingNodeAssignment, model.TaskID{}, "CPU"},
		{dependent, model.PendingArgsAvail, k.callee, "1 argument"},
		{behind, model.PendingNodeAssignment, k.callee, "behind earlier calls"},
	} {
		v, _ := k.near.c.Task(want.call.Task())
		if _, ok := listed[v.ID]; !ok || v.State != want.state || v.Actor != want.actor ||
			!strings.Contains(v.Reason, want.reason) {
			t.Errorf("want %+v; listed: %t, as %+v", want, ok, v)
		}
	}
	k.caller.submit(task)
	k.caller.put(inline("a"))
	k.caller.put(inline("b"))
	shown := 0
	k.near.c.Tasks(func(*TaskView) bool { shown++; return false })
	k.near.c.Objects(func(*ObjectView) bool { shown++; return false })
	if shown != 2 {
		t.Errorf("two lists that end at their first row have shown %d", shown)
	}
}

func TestALinkIsNeededWhileItHasDirectCalls(t *testing.T) {
	k := newTalk(t)
	wantNeeded := func(want bool) {
		t.Helper()
		if near, far := k.near.c.Needs(k.far.id), k.far.c.Needs(k.near.id); near != want || far != want {
			t.Fatalf("the caller's peer needs the link: %t; the actor's: %t", near, far)
		}
	}
	wantNeeded(false)
	e := k.begun(k.call(k.hang))
	wantNeeded(true)
	k.far.finish(e, inline(""))
	k.run(3 * time.Second)
	wantNeeded(false)
}

func TestMediumArgumentsStayOnlyInDirectCalls(t *testing.T) {
	k := newTalk(t)
	task := k.near.define("task", echoing, opts())
	if k.near.c.StoresArguments(k.caller.proc, false, k.echo) || !k.near.c.StoresArguments(k.caller.proc, false, task) {
		t.Error("a task's arguments should be stored, and a direct call's should not")
	}
}

func TestMediumResultsThatArePassedOnGoThroughTheOwner(t *testing.T) {
	k := newTalk(t)
	passOn := func(times int, pause time.Duration) {
		for range times {
			id := k.call(k.echo, withArgs(make([]byte, 50<<10)))
			k.wantValue(id)
			k.owner.take(id)
			k.run(pause)
		}
	}
	passOn(5, 15*time.Second)
	k.wantDetours(msg.DetourPassedOn, 0)
	passOn(5, 100*time.Millisecond)
	k.wantDetours(msg.DetourPassedOn, 2)
}

func TestSomeOptionsOfATaskNeedTheOwner(t *testing.T) {
	k := newTalk(t)
	limited := opts(func(o *model.Options) { o.MaxConcurrent = 1 })
	impatient := opts(func(o *model.Options) { o.PendingTimeout = time.Minute })
	k.wantValue(k.caller.submit(k.near.define("limited", echoing, limited)))
	k.wantValue(k.caller.submit(k.near.define("impatient", echoing, impatient)))
	k.wantDetours(msg.DetourOptions, 2)
}

func TestCallsOfAnActorWithCheckpointsNeedTheOwner(t *testing.T) {
	k := newTalk(t)
	saving := k.actorAt(k.far, restarting, func(o *model.Options) { o.Actor.Checkpoint = true })
	for range 3 {
		k.caller.submit(k.hang, on(saving))
		k.run(10 * time.Millisecond)
	}
	k.wantDetours(msg.DetourCheckpoints, 3)
}

func TestADrainingPeerKeepsNothingPrivate(t *testing.T) {
	k := newTalk(t)
	k.near.step(&msg.Drain{})
	k.wantValue(k.call(k.echo))
	k.wantDetours(msg.DetourOff, 1)
}

func TestADirectCallTimesOut(t *testing.T) {
	k := newTalk(t)
	o := methodOpts(0)
	o.Timeout = time.Second
	k.call(k.hang)
	id := k.call(k.near.define("timed", hanging, o), deps(k.call(k.hang).Task()))
	k.run(2 * time.Second)
	k.wantFailure(id, model.CodeTaskTimeout)
}

func TestAnEndedContextCancelsItsPrivateCalls(t *testing.T) {
	k := newTalk(t)
	cancelled, spared := k.call(k.hang), k.call(k.echo)
	k.begun(cancelled)
	k.caller.step(&msg.Cancel{
		Proc: k.caller.proc, Calls: []msg.Span{{From: cancelled.Task().Seq(), To: spared.Task().Seq()}},
		Why: model.Fail(model.CodeCancelled, "its context has ended"),
	})
	k.wantFailure(cancelled, model.CodeCancelled)
	k.wantValue(spared)
}

func TestAPrivateTaskIsCancelledIfItWaits(t *testing.T) {
	k := newTalk(t)
	task := k.near.define("task", hanging, opts())
	id := k.caller.submit(task, deps(k.call(k.hang).Task()))
	k.caller.step(&msg.Cancel{Request: 1, Proc: k.caller.proc, Task: k.caller.nextID(), IfWaiting: new(id.Task())})
	k.wantFailure(id, model.CodeCancelled)
}

// Such a cancel cannot say that the call is done, because the owner has never heard of it.
func TestACancelGivesUpOnASilentPeer(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.hang)
	k.near.mute = true
	k.owner.step(&msg.Cancel{Request: 1, Proc: k.owner.driver, Task: id.Task()})
	k.run(3 * time.Second)
	if got := k.owner.outcome[1]; got != model.CancelUnreachable {
		t.Errorf("the outcome is %v", got)
	}
}

func TestAPartOfAFailedPrivateResultHasItsFailure(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.near.define("parts", hanging, twoParts()))
	e := k.begun(id)
	k.far.fail(e, model.StatusFailed)
	k.wantFailure(id, model.CodeApp)
	part := id.Task().Object(2)
	k.owner.take(part)
	k.run(100 * time.Millisecond)
	if v := k.owner.values[part]; string(v.Bytes) != "as planned" {
		t.Errorf("the driver gets %+v (%v)", v, v.Failure)
	}
}

// stream calls a generator that yields three small items, and then returns or waits for its reader.
func (k *talk) stream(returns bool) model.TaskID {
	o := methodOpts(0)
	o.Generator = true
	return k.call(k.near.define("stream", &kind{do: func(s *site, e *msg.Execute) {
		for i := range uint32(3) {
			item := msg.Outcome{Index: i, Value: inline("item")}
			s.step(&msg.Yield{Worker: e.Worker, Task: e.Task, Award: e.Award, Outcome: item})
		}
		if returns {
			s.over(&msg.Result{Worker: e.Worker, Task: e.Task, Award: e.Award, Items: 3})
		}
	}}, o)).Task()
}

func TestAPrivateStreamThatHasEndedIsPassedOn(t *testing.T) {
	k := newTalk(t)
	id := k.stream(true)
	k.run(100 * time.Millisecond)
	k.call(k.hang, func(e *msg.Submit) { e.Streams = []model.TaskID{id} })
	k.run(100 * time.Millisecond)
	k.owner.step(&msg.StreamOpen{Proc: k.owner.driver, Task: id})
	k.run(100 * time.Millisecond)
	if st := k.owner.streams[id]; st == nil || !st.Ended || st.Produced != 3 || st.Failure.Kind != msg.None {
		t.Fatalf("the driver sees the stream as %+v", st)
	}
	items := k.owner.takeItems(id, 3)
	k.owner.want(items...)
	k.run(100 * time.Millisecond)
	k.owner.all(items)
}

func TestAGeneratorStopsWhenItsDirectCallerIsLost(t *testing.T) {
	k := newTalk(t)
	k.stream(false)
	k.run(100 * time.Millisecond)
	k.kill(k.near)
	k.run(20 * time.Second)
	k.wantFreeCallee()
}

func TestAResultIsDeletedWhenItsDirectCallerIsLost(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.hang)
	e := k.begun(id)
	k.kill(k.near)
	k.run(20 * time.Second)
	k.far.finish(e, storedAt(k.far, id))
	if k.far.store[id] {
		t.Error("the result is still stored")
	}
	k.wantFreeCallee()
}

// wantFreeCallee checks that the callee answers the driver, and that its peer keeps nothing for a lost caller.
func (k *talk) wantFreeCallee() {
	k.t.Helper()
	id := k.driver.callOf(k.callee, echoing)
	k.run(time.Second)
	k.owner.all([]model.ObjectID{id})
	if n := k.far.c.Counts(); n.Inlets+n.Reporting > 0 {
		k.t.Errorf("the actor's peer is left with %+v", n)
	}
}

// What an actor has answered does not turn into its death.
func TestTheLastResultOfAnActorOutlivesIt(t *testing.T) {
	for _, outage := range []time.Duration{0, 20 * time.Second} {
		k := newTalk(t)
		id := k.call(k.hang)
		e := k.begun(id)
		if outage > 0 {
			k.unlink(k.far, k.owner, outage)
			k.unlink(k.near, k.owner, outage+time.Second)
		}
		k.far.finish(e, storedAt(k.far, id)) // Only the owner can take that.
		k.endCallee()
		next := k.call(k.echo)
		k.run(outage * 11 / 10)
		k.wantValue(id)
		k.wantFailure(next, model.CodeActorDied)
	}
}

func TestTheEndOfAnActorDoesNotWaitLongForASilentCaller(t *testing.T) {
	k := newTalk(t, restarting)
	e := k.begun(k.call(k.hang))
	k.near.mute = true
	k.far.finish(e, inline(""))
	k.endCallee()
	k.run(7 * time.Second)
	k.wantFreeCallee()
}

func TestDirectCallsThatHaveNotBegunGoToTheNextIncarnation(t *testing.T) {
	k := newTalk(t, restarting)
	interrupted := k.call(k.hang)
	k.begun(interrupted)
	k.endCallee()
	next := k.call(k.echo)
	k.run(3 * time.Second)
	k.wantFailure(interrupted, model.CodeActorUnavailable)
	k.wantValue(next)
}

// The caller's peer hears of neither the call's fate nor the restart, so it publishes a call of a past incarnation.
func TestADirectCallOfAPastIncarnationIsNotRepeated(t *testing.T) {
	k := newTalk(t, restarting)
	id := k.call(k.hang)
	k.begun(id)
	k.unlink(k.near, k.owner, 10*time.Second)
	k.unlink(k.near, k.far, 10*time.Second)
	k.endCallee()
	k.run(11 * time.Second)
	k.wantFailure(id, model.CodeActorUnavailable)
	if n := k.runs[id.Task()]; n != 1 {
		t.Errorf("the call has run %d times", n)
	}
}

// Invariant 14: an owner may have started the next incarnation by then.
func TestDirectCallsEndWithTheLeaseOfTheActorsPeer(t *testing.T) {
	k := newTalk(t)
	k.unlink(k.far, k.owner, time.Hour)
	k.run(30 * time.Second)
	k.wantValue(k.call(k.echo))
	k.run(31 * time.Second)
	late := k.call(k.echo)
	k.run(time.Second)
	if k.runs[late.Task()] > 0 {
		t.Error("the call has run")
	}
}

func TestALentHandleOutlivesItsLender(t *testing.T) {
	k := newTalk(t)
	lent := k.actorAt(k.near)
	handle := []model.ObjectID{handleOf(lent)}
	k.caller.step(&msg.Borrow{Proc: k.caller.proc, Objects: handle})
	k.run(10 * time.Millisecond)
	k.owner.step(&msg.Release{Proc: k.owner.driver, Objects: handle})

	k.unlink(k.far, k.owner, 5*time.Second) // So the callee's hold is late.
	e := k.begun(k.call(k.hang, func(e *msg.Submit) { e.Nested = append(e.Nested, handle...) }))
	k.far.step(&msg.Borrow{Proc: k.far.procs[e.Worker], Objects: handle})
	k.far.finish(e, inline(""))
	k.run(10 * time.Millisecond)
	k.caller.release(handle...)
	k.endCaller()
	k.run(10 * time.Second)

	if !k.isAlive(lent) {
		t.Error("the actor has ended, although the callee has its handle")
	}
	if k.owner.c.ownerOf(k.owner.job).State.Proc(k.caller.proc) != nil {
		t.Error("the owner has not heard of the lender's end")
	}
}
