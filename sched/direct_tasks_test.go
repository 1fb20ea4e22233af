package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func (p *speaker) submitAll(cl msg.ClassID, n int) (ids []model.ObjectID) {
	for range n {
		ids = append(ids, p.submit(cl))
	}
	return ids
}

func TestShortNestedTasksWaitAtTheirPeerAndLongOnesLeave(t *testing.T) {
	k := newTalk(t)
	short := k.near.define("short", &kind{run: 100 * time.Microsecond}, opts())
	k.wantValue(k.caller.submit(short))
	k.wantValue(k.caller.submitAll(short, 100)...)
	k.wantDetours(msg.DetourOverflow, 0)

	long := k.caller.submitAll(k.near.define("long", &kind{run: time.Second}, opts()), 2)
	k.run(10 * time.Millisecond)
	if k.where[long[0].Task()] != k.near || k.where[long[1].Task()] != k.far {
		t.Error("the two tasks should have begun, one at each peer")
	}
}

func TestShortNestedTasksLeaveAPeerThatStaysBusy(t *testing.T) {
	k := newTalk(t)
	short := k.near.define("short", &kind{run: 100 * time.Microsecond}, opts())
	k.wantValue(k.caller.submit(short))
	k.caller.submit(k.near.define("long", hanging, opts()))
	k.run(time.Second)
	id := k.caller.submit(short)
	if took := k.near.timeTo(id, time.Second); took < 100*time.Millisecond || k.where[id.Task()] != k.far {
		t.Errorf("the task has ended after %s, at %s", took, k.where[id.Task()].id)
	}
}

func TestATasksChildWaitsForTheCPUThatItLends(t *testing.T) {
	k := newTalk(t)
	parent := k.caller.submit(k.near.define("parent", hanging, opts())).Task()
	k.run(10 * time.Millisecond)
	child := k.near.speakerOf(parent).submit(k.near.define("child", echoing, opts()))
	k.run(time.Millisecond)
	k.near.await(k.near.execs[parent], []model.ObjectID{child}, func() {})
	k.wantDetours(msg.DetourOverflow, 0)
	if k.where[child.Task()] != k.near {
		t.Error("the child has not run at its parent's peer")
	}
}

func TestNestedTasksThatOnlyTheOwnerCanPlace(t *testing.T) {
	k := newTalk(t)
	k.caller.submit(k.near.define("too large", echoing, opts(func(o *model.Options) { o.CPU = q(2) })))
	k.caller.submit(k.near.define("no CPU", echoing, opts(func(o *model.Options) { o.CPU = 0 })))
	k.wantDetours(msg.DetourOptions, 2)

	actor := actorOpts(0, model.ActorOptions{})
	before := k.paths().Detours[msg.DetourCreation]
	k.caller.submit(k.near.define("actor", idleActor, actor))
	k.wantDetours(msg.DetourCreation, before+1)
}

func TestNestedTasksStayWhileTheOwnerIsOutOfReach(t *testing.T) {
	k := newTalk(t)
	k.unlink(k.near, k.owner, time.Hour)
	ids := k.caller.submitAll(k.near.define("long", &kind{run: time.Second}, opts()), 3)
	ids = append(ids, k.caller.submit(k.near.define("no CPU", echoing, opts(func(o *model.Options) { o.CPU = 0 }))))
	k.run(4 * time.Second)
	k.wantValue(ids...)
}

// The owner may know that the peer is sick. Without an owner, a try is better than a wait.
func TestNestedTasksThatKeepFailingAreLeftToTheOwner(t *testing.T) {
	k := newTalk(t)
	isSick := true
	cl := k.near.define("f", &kind{do: func(s *site, e *msg.Execute) {
		if isSick && e.Attempt == 0 {
			s.fail(e, model.StatusRetry)
		} else {
			s.finish(e, inline(""))
		}
	}}, opts(func(o *model.Options) { o.MaxRetries = 1 }))
	for range 3 {
		id := k.caller.submit(cl)
		k.run(2 * time.Second)
		k.wantValue(id)
	}
	isSick = false
	k.wantValue(k.caller.submit(cl))
	k.wantDetours(msg.DetourFailure, 4)

	k.unlink(k.near, k.owner, time.Hour)
	k.wantValue(k.caller.submit(cl))
}

func TestNothingIsPrivateWhereThatIsSwitchedOffOrOfNoUse(t *testing.T) {
	k := newTalk(t)
	always := k.add("always", 1, nil)
	always.job = k.owner.job
	k.speakerAt(always).callOf(k.callee, echoing)
	k.wantDetours(msg.DetourOff, 1)
	k.speakerAt(k.owner).callOf(k.callee, echoing)
	k.wantDetours(msg.DetourAtOwner, 1)
}

func TestANestedTaskThatItsPeerCannotRunGoesToTheOwnerAtOnce(t *testing.T) {
	k := newTalk(t)
	k.caller.submit(k.near.define("GPU", echoing, opts(func(o *model.Options) { o.GPU = q(1) })))
	k.wantDetours(msg.DetourOptions, 1)
}

func TestTheDeepestPrivateTaskStartsFirst(t *testing.T) {
	k := newTalk(t)
	k.unlink(k.near, k.owner, time.Hour)
	parent := k.caller.submit(k.near.define("parent", hanging, opts())).Task()
	k.run(10 * time.Millisecond)
	wantOrder := k.watchOrder()
	withoutParent := func(e *msg.Submit) { e.Parent = model.TaskID{} }
	orphan := k.caller.submit(k.near.define("orphan", echoing, opts()), withoutParent)
	sibling := k.caller.submit(k.near.define("sibling", echoing, opts()))
	child := k.near.speakerOf(parent).submit(k.near.define("child", echoing, opts()))
	e := k.near.execs[parent]
	k.near.await(e, []model.ObjectID{child}, func() { k.near.finish(e, inline("")) })
	wantOrder(child, sibling, orphan)
}

func TestOneRunShowsThatNestedTasksAreLong(t *testing.T) {
	k := newTalk(t)
	long := k.near.define("long", &kind{run: 10 * time.Millisecond}, opts())
	k.wantValue(k.caller.submit(long))
	k.caller.submitAll(long, 3)
	k.wantDetours(msg.DetourOverflow, 2)
}

func TestAShortTaskWaitsItsFullTimeWhateverCameBefore(t *testing.T) {
	k := newTalk(t)
	short := k.near.define("short", &kind{run: 100 * time.Microsecond}, opts())
	k.wantValue(k.caller.submit(short))
	k.caller.submit(k.near.define("brief", &kind{run: 2 * time.Millisecond}, opts()))
	k.caller.submit(short) // It sets the timer.
	k.run(5 * time.Millisecond)
	k.caller.submit(k.near.define("long", &kind{run: 150 * time.Millisecond}, opts()))
	k.run(85 * time.Millisecond)
	k.wantValue(k.caller.submit(short))
	k.wantDetours(msg.DetourOverflow, 0)
}

func TestNestedTasksThatHaveWaitedOutAnOutageLeaveAfterIt(t *testing.T) {
	k := newTalk(t)
	k.quick = true
	k.unlink(k.near, k.owner, 500*time.Millisecond)
	before := k.far.ran
	k.caller.submitAll(k.near.define("steady", &kind{run: 10 * time.Millisecond}, opts()), 300)
	k.run(2 * time.Second)
	if k.far.ran == before {
		t.Error("the other peer stays idle")
	}
}

func TestAPublishedTaskMayLeaveItsResultInTheStore(t *testing.T) {
	k := newTalk(t)
	id := k.caller.submit(k.near.define("task", hanging, opts()))
	k.run(10 * time.Millisecond)
	_, before := k.near.c.StoresResults(id.Task())
	k.owner.take(id)
	k.run(10 * time.Millisecond)
	if _, after := k.near.c.StoresResults(id.Task()); before || !after {
		t.Errorf("a medium result is stored while the task is private: %t; after that: %t", before, after)
	}
}

func TestEveryPeerListsItsPrivateTasksOnce(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	for _, p := range []*speaker{k.caller, k.speakerAt(k.owner)} {
		sent := p.callOf(k.callee, hanging)
		p.callOf(k.callee, echoing, deps(sent.Task()))
		p.callOf(k.callee, echoing)
		k.run(100 * time.Millisecond)
		unplaced, placed, first := 0, 0, 0
		for _, part := range p.c.Parts() {
			p.c.Unplaced(part, func(*TaskView) { unplaced++ })
		}
		p.c.Placed(func(*TaskView) { placed++ })
		p.c.Tasks(func(*TaskView) bool { first++; return false })
		if unplaced != 2 || placed != 0 || first != 1 {
			t.Errorf("%s lists %d unplaced calls, %d placed ones and %d first ones", p.id, unplaced, placed, first)
		}
		if v, _ := k.far.c.Task(sent.Task()); v.ID != sent.Task() {
			t.Error("the actor's peer does not show the call that it has")
		}
	}
}

func TestALateWordAboutAPrivateTaskThatWasGivenBackIsIgnored(t *testing.T) {
	k := newTalk(t)
	id := k.caller.submit(k.near.define("task", hanging, opts())).Task()
	k.run(10 * time.Millisecond)
	first := k.near.execs[id]
	givenBack := &msg.Result{Worker: first.Worker, Task: id, Award: first.Award, Status: model.StatusNotStarted}
	k.near.over(givenBack)
	k.run(10 * time.Millisecond)
	before := k.near.given
	k.near.step(givenBack)
	if runs := k.runs[id]; runs != 2 || k.near.given > before {
		t.Errorf("a worker has had the task %d times, and gets it %d more times", runs, k.near.given-before)
	}
}
