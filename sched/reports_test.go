package sched

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// These tests are about the way from an executor's report to the job's owner or the direct caller.

func TestWhatWaitsForNothingPassesNoGate(t *testing.T) {
	k := newTalk(t)
	e := k.begun(k.driver.submit(k.owner.define("stream", hanging, generator(methodOpts(0))), on(k.callee)))
	j := k.far.c.jobs[k.far.job]
	j.yield(&msg.Yielded{Task: e.Task, Award: e.Award, Outcome: msg.Outcome{Index: 1, Value: inline("item")}})
	executorHost{k.far.c}.Report(msg.TaskResult{Task: e.Task, Award: e.Award})
	if len(j.gates) > 0 {
		t.Error("the item or the report is held")
	}
}

func TestOnlyAFirstAttemptAnswersADirectCaller(t *testing.T) {
	k := newTalk(t)
	e := k.begun(k.call(k.near.define("stream", hanging, generator(methodOpts(3)))))
	table, value := k.far.c.jobs[k.far.job].private, inline("of a retry")
	if table.Item(&msg.Yielded{Task: e.Task, Award: e.Award + 1, Outcome: msg.Outcome{Index: 1, Value: value}}) {
		t.Error("the item of an attempt that the owner has awarded is kept from it")
	}
	if table.Report(&msg.TaskResult{Task: e.Task, Award: e.Award + 1, Outcomes: []msg.Outcome{{Value: value}}}) {
		t.Error("the result of an attempt that the owner has awarded is kept from it")
	}
}

func TestAReportWhoseJobEndsInTheSameStepIsDropped(t *testing.T) {
	k := newTalk(t)
	id := k.driver.callOf(k.actorAt(k.owner), hanging)
	c := k.owner.c
	c.jobs[k.owner.job].reportToOwner(&msg.TaskResult{Task: id.Task(), Award: msg.FirstAward})
	c.route(&msg.JobEnded{Job: k.owner.job})
	c.deliver()
	if len(c.reports) > 0 {
		t.Error("the report is still queued")
	}
}

func TestTheEndOfAJobSaysWhatAQueuedTaskWasWaitingFor(t *testing.T) {
	k := newTalk(t)
	id := k.driver.submit(k.owner.define("wide", hanging, opts(func(o *model.Options) { o.GPU = model.Unit })))
	k.run(time.Second)
	why := ""
	k.onEnd = func(_ *site, e *msg.Ended) {
		if e.Task == id.Task() {
			why = e.Failure.Failure.Message
		}
	}
	k.owner.step(&msg.JobEnded{Job: k.owner.job})
	if !strings.Contains(why, "GPU") {
		t.Errorf("its record says %q", why)
	}
}

func TestAClosedStreamWhoseActorHasRestartedLeavesNoAttemptBehind(t *testing.T) {
	k := newTalk(t, restarting)
	id := k.call(k.near.define("stream", hanging, generator(methodOpts(3))))
	k.begun(id)
	k.endCallee()
	k.near.step(&msg.StreamClose{Proc: k.caller.proc, Task: id.Task()})
	k.run(5 * time.Second)
	if left := k.owner.c.ownerOf(k.owner.job).State.Task(id.Task()); left != nil || k.runs[id.Task()] != 1 {
		t.Errorf("it has run %d times, and the owner has %+v", k.runs[id.Task()], left)
	}
}

// Each result and each fetched argument has its actor's mailboxes looked at, and most find them empty.
func TestAnEmptyMailboxPutsNothingBehindTheLog(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	e := k.begun(k.driver.callOf(k.callee, hanging))
	fetched := &msg.Fetched{Task: e.Task, Award: e.Award}
	allocations := testing.AllocsPerRun(10, func() {
		k.owner.c.ownerOf(k.owner.job).Fetched(k.far.id, fetched)
		k.owner.c.owners.Deliver()
	})
	if allocations > 0 {
		t.Errorf("it takes %g allocations", allocations)
	}
}

// The owner has one claim waiting when the inventory asks for another. The second would find the call forgotten.
func TestAFinishedCallThatIsPublishedDuringAnOutageIsClaimedOnce(t *testing.T) {
	for _, start := range []func(*site) *site{(*site).start, (*site).startDetached} {
		k := newTalkOf(t, start)
		id := k.call(k.hang)
		e := k.begun(id)
		k.unlink(k.far, k.owner, 500*time.Millisecond)
		k.unlink(k.far, k.near, 500*time.Millisecond)
		k.run(100 * time.Millisecond)
		k.far.finish(e, inline("done"))
		claims := 0
		k.onSend = func(_ string, m msg.Message) {
			if assign, ok := m.(*msg.Assign); ok {
				claims += len(assign.Tasks)
			}
		}
		k.run(3 * time.Second)
		k.wantValue(id)
		if runs := k.runs[id.Task()]; claims != 1 || runs != 1 {
			t.Errorf("it was claimed %d times, and has run %d times", claims, runs)
		}
	}
}
