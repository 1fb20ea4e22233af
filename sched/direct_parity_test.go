package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// These tests check that a private call gets the guarantees, counts and penalties of one through the owner.

func TestACallWithRetriesSurvivesThePeerOfItsCaller(t *testing.T) {
	for name, call := range map[string]func(k *talk, task msg.ClassID) model.ObjectID{
		"its method has returned": func(k *talk, task msg.ClassID) model.ObjectID {
			e := k.occupy(k.caller, k.driver)
			id := k.caller.within(e).submit(task, on(k.callee))
			k.near.finish(e, inline(""))
			k.run(20 * time.Millisecond)
			return id
		},
		"its ref was dropped": func(k *talk, task msg.ClassID) model.ObjectID {
			id := k.caller.within(k.occupy(k.caller, k.driver)).submit(task, on(k.callee))
			k.run(5 * time.Second)
			k.wantDetours(msg.DetourOutlived, 0)
			k.caller.release(id)
			k.run(2 * time.Second)
			return id
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newTalk(t, restarting)
			id := call(k, k.near.define("write", hanging, methodOpts(-1)))
			k.kill(k.near)
			k.endCallee()
			k.run(10 * time.Second)
			if n := k.runs[id.Task()]; n != 2 {
				t.Errorf("the call has begun %d times, and its actor has restarted once", n)
			}
		})
	}
}

func TestADirectCallReturnsOnlyWhenTheOwnerHasItsTasks(t *testing.T) {
	k := newTalk(t)
	relay := k.speakerAt(k.far)
	e := k.occupy(relay, k.caller)
	k.unlink(k.far, k.owner, 2*time.Second)
	relay.within(e).submit(k.far.define("task", hanging, opts()))
	relay.finish(e, inline(""))
	k.run(time.Second)
	if k.near.values[e.Task.Object(0)].Kind != msg.None {
		t.Error("the method has returned, and its task would be lost with its peer")
	}
	k.run(3 * time.Second)
	k.wantValue(e.Task.Object(0))
}

func TestAnActorFinishesTheCallsOfALostCallerThatHadItsLastHandle(t *testing.T) {
	k := newTalk(t)
	e := k.begun(k.call(k.hang))
	k.driver.release(handleOf(k.callee))
	k.unlink(k.near, k.far, time.Hour)
	k.kill(k.near)
	k.run(20 * time.Second)
	if !k.isAlive(k.callee) {
		t.Fatal("the actor has ended before its call")
	}
	before := k.owner.c.Jobs()[0].Finished
	k.far.finish(e, inline(""))
	k.run(2 * time.Second)
	if counted := k.owner.c.Jobs()[0].Finished - before; k.isAlive(k.callee) || counted != 1 {
		t.Errorf("the actor lives on, or its call was counted %d times", counted)
	}
}

func TestTheOwnerCountsUnfinishedAndLostPrivateCalls(t *testing.T) {
	k := newTalk(t)
	want := func(actor model.TaskID, unfinished, failed int) {
		t.Helper()
		a, _ := k.owner.c.Actor(actor)
		if job := k.owner.c.Jobs()[0]; a.Calls != unfinished || job.Pending != unfinished || job.Failed != failed {
			t.Fatalf("the actor has %d calls in %+v, want %d, and %d failures", a.Calls, job, unfinished, failed)
		}
	}
	e := k.begun(k.call(k.hang))
	k.run(1100 * time.Millisecond)
	want(k.callee, 1, 0)
	k.far.finish(e, inline(""))
	k.run(20 * time.Millisecond)
	want(k.callee, 0, 0)

	beside := k.actorAt(k.near)
	for range 5 {
		k.caller.submit(k.hang, on(beside))
	}
	k.run(1100 * time.Millisecond)
	want(beside, 5, 0)
	k.kill(k.near)
	k.run(time.Second)
	want(beside, 0, 5)
}

func TestAFullOwnerTakesPublishedValues(t *testing.T) {
	k := newTalk(t)
	k.owner = k.add("small", 0, nil, onNeed, func(c *Config) { c.MaxValues = 1 << 20 }).start()
	k.near.job, k.driver = k.owner.job, &speaker{site: k.owner, proc: k.owner.driver}
	k.caller = k.speakerAt(k.near)
	var held []model.ObjectID
	for range 400 {
		held = append(held, k.caller.put(msg.Value{Kind: msg.Inline, Bytes: make([]byte, 100<<10)}))
	}
	k.run(3 * time.Second)
	keepsPrivate := func() bool {
		id := k.caller.put(inline("more"))
		k.run(10 * time.Millisecond)
		held = append(held, id)
		return k.owner.c.ownerOf(k.owner.job).State.Object(id) == nil
	}
	if keepsPrivate() {
		t.Error("the peer goes on collecting values for which the owner has no room")
	}
	k.owner.want(held...)
	k.owner.all(held)
	k.caller.release(held...)
	k.run(10 * time.Millisecond)
	if !keepsPrivate() {
		t.Error("the peer keeps nothing private, although the owner has room again")
	}
}

func TestNestedTasksLeaveAPeerWithAPenaltyToTheOwner(t *testing.T) {
	k := newTalk(t)
	withGPU := k.add("gpu", 2, nil, onNeed, func(c *Config) { c.Resources.GPUIDs = []string{"0"} })
	withGPU.job = k.owner.job
	id := k.speakerAt(withGPU).submit(withGPU.define("prepare", echoing, opts()))
	k.run(time.Second)
	withGPU.all([]model.ObjectID{id})
	k.wantDetours(msg.DetourOverflow, 1)

	k.near.step(&msg.StoreUsed{Used: 0.9})
	load := k.near.define("load", hanging, opts())
	id = k.caller.submit(load)
	k.run(time.Second)
	k.near.finish(k.near.execs[id.Task()], storedAt(k.near, id))
	k.wantValue(k.caller.submit(k.near.define("count", echoing, opts())))
	k.wantDetours(msg.DetourOverflow, 1)
	k.caller.submit(load)
	k.wantDetours(msg.DetourOverflow, 2)
}

func TestOnlyOneReportWaitsForAFrozenActor(t *testing.T) {
	k := newTalk(t)
	k.far.mute = true
	for i := range 30 {
		e := k.occupy(k.caller, k.driver)
		k.caller.within(e).submit(k.echo, on(k.callee))
		k.near.finish(e, inline(""))
		if took := k.owner.timeTo(e.Task.Object(0), 2*time.Second); i > 0 && took > 100*time.Millisecond {
			t.Fatalf("request %d has taken %s", i, took)
		}
	}
}

func TestTheCallsOfACancelledTaskGoThroughTheOwner(t *testing.T) {
	k := newTalk(t)
	e := k.occupy(k.caller, k.driver)
	delete(k.near.execs, e.Task) // So it ignores a request to stop.
	k.owner.step(&msg.Cancel{Request: 1, Proc: k.driver.proc, Task: e.Task, Recursive: true})
	k.run(20 * time.Millisecond)
	k.caller.within(e).callOf(k.callee, hanging)
	k.wantDetours(msg.DetourCancel, 1)
}

// storesNextResult makes a call, and reports whether the callee's peer would store a medium result of it.
func (k *talk) storesNextResult() (id model.ObjectID, stores bool) {
	id = k.call(k.hang)
	e := k.begun(id)
	_, stores = k.far.c.StoresResults(e.Task)
	k.far.finish(e, msg.Value{Kind: msg.Inline, Bytes: make([]byte, 64<<10)})
	k.wantValue(id)
	return id, stores
}

func TestMediumResultsStayInTheirStoreIfTheyPileUpOrArePassedOn(t *testing.T) {
	k := newTalk(t)
	var held []model.ObjectID
	next := func(want bool) {
		t.Helper()
		id, stores := k.storesNextResult()
		if stores != want {
			t.Fatalf("beside %d held results, the next is stored: %t", len(held), stores)
		}
		held = append(held, id)
	}
	for range 448 {
		next(false)
	}
	next(true)
	if n := k.owner.c.ownerOf(k.owner.job).State.Load.Values; n > msg.SmallLimit {
		t.Errorf("the owner has got %d bytes that only their caller needs", n)
	}
	k.caller.release(held...)
	next(false)

	passed := k.begun(k.call(k.hang))
	k.call(k.echo, deps(passed.Task))
	k.run(10 * time.Millisecond)
	if _, stores := k.far.c.StoresResults(passed.Task); !stores {
		t.Error("a result that is passed on would go by way of its caller")
	}
	k.far.finish(passed, inline(""))
	next(false)
}

func TestAStoredMediumResultOfADirectCallIsSafeBeforeItsCallerHearsOfIt(t *testing.T) {
	k := newTalk(t)
	k.near.copying = func(id model.ObjectID) {
		k.after(time.Second, func() { k.near.step(&msg.Copied{Object: id}) })
	}
	id := k.call(k.hang)
	k.far.store[id] = true
	k.far.finish(k.begun(id), msg.Value{Kind: msg.Stored, Size: 50 << 10, Store: id})
	k.endCallee()
	k.run(500 * time.Millisecond)
	if v := k.near.values[id]; v.Kind != msg.None {
		t.Fatalf("the caller has heard %+v of a value with one copy", v)
	}
	k.run(time.Second)
	k.wantValue(id)
}

func TestARepeatedArgumentIsStoredIfItWouldCrossTheNetwork(t *testing.T) {
	k := newTalk(t)
	k.caller.submit(k.hang, on(k.actorAt(k.near)))
	stores := func(class msg.ClassID) bool { return k.near.c.StoresRepeatedArguments(k.caller.proc, false, class) }
	o := methodOpts(0)
	o.Generator = true
	request := k.near.define("request", hanging, o)
	k.call(request)
	if stores(request) {
		t.Error("it is stored for a generator")
	}
	if !stores(k.echo) || stores(k.hang) {
		t.Errorf("it is stored for another peer: %t, and for this one: %t", stores(k.echo), stores(k.hang))
	}
}

func TestHeldResultsDoNotKeepOthersFromBeingCarried(t *testing.T) {
	k := newTalk(t)
	for range 448 {
		k.storesNextResult()
	}
	collector := k.caller
	k.caller = k.speakerAt(k.near)
	if _, stores := k.storesNextResult(); stores {
		t.Error("the results of another process are stored")
	}
	k.caller = collector
	id := k.call(k.hang)
	k.far.finish(k.begun(id), storedAt(k.far, id))
	k.wantValue(id)
	k.caller.release(id)
	if _, stores := k.storesNextResult(); stores {
		t.Error("the results of a process that has stopped collecting them are stored")
	}
}

func TestADirectAnswerDoesNotWaitForTheCopyOfAnotherResult(t *testing.T) {
	k := newTalk(t)
	k.near.copying = func(model.ObjectID) {}
	id := k.call(k.hang)
	k.far.store[id] = true
	k.far.finish(k.begun(id), msg.Value{Kind: msg.Stored, Size: 50 << 10, Store: id})
	k.run(100 * time.Millisecond)
	k.owner.mute = true
	k.wantValue(k.call(k.echo))
}

func TestAStreamThatRunsAheadOfItsReaderIsCarried(t *testing.T) {
	k := newTalk(t)
	o := methodOpts(0)
	o.Generator = true
	e := k.begun(k.call(k.near.define("frames", hanging, o)))
	for i := range uint32(500) {
		item := msg.Outcome{Index: i, Value: msg.Value{Kind: msg.Inline, Bytes: make([]byte, 64<<10)}}
		k.far.step(&msg.Yield{Worker: e.Worker, Task: e.Task, Award: e.Award, Outcome: item})
	}
	for _, when := range []string{"under way", "unread"} {
		if _, stores := k.far.c.StoresResults(e.Task); stores {
			t.Errorf("the next item is stored, because the others are %s", when)
		}
		k.run(100 * time.Millisecond)
	}
}

func TestOnlyTheExcessOfHeldResultsMovesToTheOwner(t *testing.T) {
	k := newTalk(t)
	for range 34 {
		for range 16 {
			k.call(k.echo, withArgs(make([]byte, 64<<10)))
		}
		k.run(30 * time.Millisecond)
	}
	k.run(5 * time.Second)
	if n := k.owner.c.ownerOf(k.owner.job).State.Load.Values; n>>20 != 2 {
		t.Errorf("the owner has got %d bytes of 34 MiB", n)
	}
}
