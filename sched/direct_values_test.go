package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// wantAtOwner checks whether the owner has an object, sooner than its age would have it published.
func (k *talk) wantAtOwner(id model.ObjectID, want bool) {
	k.t.Helper()
	k.run(100 * time.Millisecond)
	if _, has := k.owner.c.Object(id); has != want {
		k.t.Errorf("the owner has object %d: %t", id.Task().Seq(), has)
	}
}

func TestAPrivateValueIsPublishedWhenAnotherNeedsIt(t *testing.T) {
	for name, need := range map[string]func(*talk, *speaker, []model.ObjectID){
		"a process beside it": func(k *talk, neighbour *speaker, ids []model.ObjectID) {
			k.near.step(&msg.Borrow{Proc: neighbour.proc, Objects: ids})
			k.caller.release(ids...)
		},
		"the job": func(k *talk, _ *speaker, ids []model.ObjectID) {
			k.near.step(&msg.Borrow{Proc: k.caller.proc, Objects: ids, ForJob: true})
			k.caller.release(ids...)
		},
		"the store": func(k *talk, _ *speaker, ids []model.ObjectID) { k.near.step(&msg.Evicted{Object: ids[0]}) },
	} {
		t.Run(name, func(t *testing.T) {
			k := newTalkOf(t, (*site).startDetached)
			neighbour := k.speakerAt(k.near)
			id := k.caller.put(msg.Value{Kind: msg.Stored, Size: 50 << 10})
			k.wantAtOwner(id, false)
			need(k, neighbour, []model.ObjectID{id})
			k.wantAtOwner(id, true)
			if !k.near.store[id] {
				t.Error("its bytes are deleted")
			}
		})
	}
}

func TestAPrivateValueThatIsHeldForLongIsPublished(t *testing.T) {
	k := newTalk(t)
	id := k.caller.put(inline("x"))
	k.run(2 * time.Second)
	k.wantAtOwner(id, true)
}

func TestAGetOfPrivateAndPublishedValuesNeedsTheOwnerOnlyForTheLatter(t *testing.T) {
	k := newTalk(t)
	private, public := k.caller.put(inline("x")), k.driver.put(inline("y"))
	k.unlink(k.near, k.owner, time.Second)
	k.near.step(&msg.Want{Proc: k.caller.proc, Objects: []model.ObjectID{private, public}})
	k.wantValue(private)
	k.run(time.Second)
	k.wantValue(public)
}

func TestAStreamThatItsCallerReadsStaysPrivate(t *testing.T) {
	k := newTalk(t)
	id := k.stream(false)
	k.run(10 * time.Millisecond)
	k.near.step(&msg.StreamTaken{Proc: k.caller.proc, Task: id, N: 2})
	k.wantDetours(msg.DetourPassedOn, 0)
	if n := k.far.credits[id]; n != 2 {
		t.Errorf("the generator has a credit of %d", n)
	}
	k.near.step(&msg.Want{Proc: k.caller.proc, Objects: []model.ObjectID{id.Object(3)}})
	e := k.begun(id.Object(0))
	item := msg.Outcome{Index: 3, Value: inline("")}
	k.far.step(&msg.Yield{Worker: e.Worker, Task: id, Award: e.Award, Outcome: item})
	k.wantValue(id.Object(3))
}

func TestTheCreditOfAGeneratorSurvivesItsRoute(t *testing.T) {
	k := newTalk(t)
	id := k.stream(false)
	k.run(10 * time.Millisecond)
	k.near.step(&msg.StreamTaken{Proc: k.caller.proc, Task: id, N: 3})
	k.unlink(k.near, k.far, time.Hour)
	k.run(100 * time.Millisecond)
	if n := k.far.credits[id]; n != 3 {
		t.Errorf("the generator has a credit of %d", n)
	}
}

func TestALargeResultOfAPrivateTaskIsNoFailure(t *testing.T) {
	k := newTalk(t)
	k.wantValue(k.caller.submit(k.near.define("large", &kind{big: 1 << 20}, opts())))
	k.wantDetours(msg.DetourResult, 1)
}

func TestACallWithARefInsideGoesThroughTheOwnerAtOnce(t *testing.T) {
	k := newTalk(t)
	before := k.sent["*msg.Borrow"]
	k.wantValue(k.call(k.echo, func(e *msg.Submit) { e.Nested = append(e.Nested, k.driver.put(inline("x"))) }))
	k.wantDetours(msg.DetourArguments, 1)
	if n := k.sent["*msg.Borrow"] - before; n > 0 {
		t.Errorf("the owner has had %d requests for holds", n)
	}
}

func TestALoanEndsWithItsBorrower(t *testing.T) {
	k := newTalk(t)
	lent := k.actorAt(k.far)
	k.begun(k.call(k.hang, func(e *msg.Submit) { e.Nested = append(e.Nested, handleOf(lent)) }))
	k.driver.release(handleOf(lent))
	k.endCallee()
	k.run(5 * time.Second)
	if k.isAlive(lent) {
		t.Error("the loan keeps its actor")
	}
}

func TestTheBytesOfAPrivateValueGoWithItsLastRef(t *testing.T) {
	k := newTalk(t)
	id := k.caller.put(msg.Value{Kind: msg.Stored, Size: 50 << 10})
	if _, isShown := k.near.c.Object(id); !isShown {
		t.Error("its peer does not show the value")
	}
	k.caller.release(id)
	if k.near.store[id] {
		t.Error("its bytes are still stored")
	}
}

func TestAPublishedCallLeavesNoRecordAtItsPeer(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.hang)
	k.begun(id)
	before := k.near.c.Counts()
	k.owner.take(id)
	k.run(10 * time.Millisecond)
	if n := k.near.c.Counts(); n.PrivateCalls > 0 || n.PrivateObjects != before.PrivateObjects-1 {
		t.Errorf("the peer has %d calls and %d objects", n.PrivateCalls, n.PrivateObjects)
	}
}

func TestAnItemThatIsAwaitedEarlyKeepsItsStreamPrivate(t *testing.T) {
	k := newTalk(t)
	k.owner.mute = true
	item := []model.ObjectID{k.stream(false).Object(2)}
	k.near.step(&msg.Borrow{Proc: k.caller.proc, Objects: item})
	k.near.step(&msg.Want{Proc: k.caller.proc, Objects: item})
	k.wantValue(item...)
	if n := k.sent["*msg.Want"]; n > 0 {
		t.Errorf("the owner was asked %d times", n)
	}
}

func TestLoansEndWithOneExchangeForEachBorrower(t *testing.T) {
	k := newTalk(t)
	lent := inside(handleOf(k.actorAt(k.far)), handleOf(k.actorAt(k.far)), handleOf(k.actorAt(k.far)))
	other, log := k.actorAt(k.far), k.watchRoutes()
	k.wantValue(k.call(k.echo, lent), k.caller.callOf(other, echoing, lent))
	k.run(10 * time.Second)
	if n := len(log.requests[msg.RouteFlush]); n != 2 {
		t.Fatalf("there were %d", n)
	}

	k.begun(k.call(k.hang, lent))
	before := k.sent["*msg.Release"]
	k.order(k.near, log.orders[msg.RouteFlushed][0])
	if k.sent["*msg.Release"] > before {
		t.Error("the answer about an earlier loan has ended a new one")
	}
}

func TestAPeerListsTheObjectsThatItOwnsAndItsPrivateOnes(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	private := k.speakerAt(k.owner).put(inline("x"))
	public := k.driver.put(inline("y"))
	listed := map[model.ObjectID]int{}
	for v := range k.owner.c.Objects {
		listed[v.ID]++
	}
	if listed[private] != 1 || listed[public] != 1 {
		t.Errorf("it lists %v", listed)
	}
	if _, isShown := k.owner.c.Object(model.NewTaskID(model.JobID{99}, 1, 1).Object(0)); isShown {
		t.Error("it shows an object of an unknown job")
	}
}
