package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/owner"
)

// behaviours 172, 177, 183
func TestCancelQueued(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts())
	a, b := s.submit(cl), s.submit(cl)
	s.cancel(1, b, false, true)
	s.expect("outcome", s.outcome[1], model.CancelNeverStarted)
	s.failed(b.Object(0), model.CodeCancelled)
	s.ok(a, "v")
	s.cancel(2, a, true, true)
	s.expect("outcome", s.outcome[2], model.CancelAlreadyDone)
	s.value(a.Object(0), "v")
	s.expect("runs", len(s.order), 1)
	s.free()
}

// behaviour 173: what it waits for goes on
func TestCancelWaitingForArgument(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts())
	a := s.submit(cl)
	b := s.submit(cl, deps(a))
	s.cancel(1, b, false, true)
	s.expect("outcome", s.outcome[1], model.CancelNeverStarted)
	s.ok(a, "v")
	s.value(a.Object(0), "v")
	s.expect("runs", len(s.order), 1)
}

// behaviours 174, 183: a running task is asked to stop; not retried
func TestCancelRunning(t *testing.T) {
	for _, status := range []model.Status{
		model.StatusCancelled, model.StatusFailed, model.StatusRetry, model.StatusOK,
	} {
		s := newSim(t, 1)
		a := s.submit(s.define(opts(func(o *model.Options) { o.MaxRetries = -1; o.RetryExceptions = true })))
		s.cancel(1, a, false, true)
		if len(find[*msg.Stop](s.last)) != 1 || len(s.outcome) != 0 {
			t.Fatal("not asked to stop, or answered too early")
		}
		s.result(a, status, failure("context canceled"))
		s.expect("outcome", s.outcome[1], model.CancelStopped)
		s.failed(a.Object(0), model.CodeCancelled)
		s.free()
	}
}

// behaviour 175: one that ignores its context is said to; its result is
// discarded; force ends it
func TestCancelIgnored(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts())
	a := s.submit(cl)
	s.cancel(1, a, false, true)
	s.tick(owner.CancelGrace + time.Millisecond)
	s.expect("outcome", s.outcome[1], model.CancelUnreachable)
	s.failed(a.Object(0), model.CodeCancelled)
	s.expect("its CPU is not free", s.freeOf(model.CPU), 0.0)
	s.cancel(2, a, false, true)
	s.expect("still there", s.outcome[2], model.CancelUnreachable)
	b := s.submit(cl)
	s.cancel(3, a, true, true)
	s.expect("ended", s.outcome[3], model.CancelStopped)
	s.ok(b, "v")
	c := s.submit(cl)
	s.cancel(4, c, false, true)
	s.tick(owner.CancelGrace + time.Millisecond)
	s.result(c, model.StatusOK, msg.Value{Kind: msg.Stored, Store: c.Object(0), Size: 9})
	s.expect("late bytes go", s.deleted[c.Object(0)], 1)
	s.failed(c.Object(0), model.CodeCancelled)
	s.cancel(5, c, true, true)
	s.expect("over", s.outcome[5], model.CancelAlreadyDone)
	s.free()
}

// behaviour 176
func TestCancelForce(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts(func(o *model.Options) { o.MaxRetries = 5 }))
	a := s.submit(cl)
	s.block(a)
	s.unblock(a)
	s.cancel(1, a, true, true)
	s.expect("outcome", s.outcome[1], model.CancelStopped)
	s.failed(a.Object(0), model.CodeCancelled)
	s.expect("runs", len(s.order), 1)
	s.ok(s.submit(cl), "v")
	s.free()
}

// behaviour 179: with its children, or without
func TestCancelRecursive(t *testing.T) {
	for _, recursive := range []bool{true, false} {
		s := newSim(t, 4)
		cl := s.define(opts())
		p := s.submit(cl)
		k := s.submit(cl, s.child(p))
		g := s.submit(cl, s.child(k))
		late := s.submit(cl, deps(g), s.child(p))
		s.cancel(1, p, false, recursive)
		s.expect("stops", len(find[*msg.Stop](s.all)), map[bool]int{true: 3, false: 1}[recursive])
		s.result(p, model.StatusCancelled)
		s.expect("outcome", s.outcome[1], model.CancelStopped)
		if recursive {
			s.result(k, model.StatusCancelled)
			s.result(g, model.StatusCancelled)
			s.exec(s.submit(s.define(opts(func(o *model.Options) { o.CPU = q(4) })))) // all 4 CPUs are back
			s.expect("late", s.state(late), model.Finished)
			continue
		}
		s.expect("child", s.state(k), model.Running)
		s.ok(g, "v")
		s.ok(k, "v")
		s.ok(late, "v")
		s.free()
	}
}

// behaviour 182: sent ahead and not begun
func TestCancelSentAhead(t *testing.T) {
	s, ts := aheadSim(t, 6)
	s.cancel(1, ts[3], false, true)
	if len(s.outcome) != 0 || len(find[*msg.Stop](s.last)) != 1 {
		t.Fatal("answered before the worker did")
	}
	s.result(ts[3], model.StatusNotStarted)
	s.expect("outcome", s.outcome[1], model.CancelNeverStarted)
	s.cancel(2, ts[4], true, true)
	s.block(ts[0]) // the worker drops what it has not begun
	s.expect("outcome", s.outcome[2], model.CancelNeverStarted)
	s.unblock(ts[0])
	for _, id := range []model.TaskID{ts[0], ts[1], ts[2], ts[5]} {
		if s.running[id] == nil {
			s.tick(time.Second)
		}
		s.ok(id, "v")
	}
	s.free()
}

// behaviour 184: while its arguments are brought
func TestCancelDuringFetch(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts())
	id := s.put(stored)
	a := s.submit(cl, func(e *msg.Submit) { e.Deps = []model.ObjectID{id} })
	s.cancel(1, a, false, true)
	s.expect("outcome", s.outcome[1], model.CancelNeverStarted)
	s.expect("unpinned", len(find[*msg.Unpin](s.all)), 1)
	s.one(&msg.ArgsReady{Task: a, Award: 1})
	s.ok(s.submit(cl), "v")
	s.expect("runs", len(s.order), 1)
	s.free()
}

// Cancelled while its worker process starts, and while it backs off.
func TestCancelUnplaced(t *testing.T) {
	s := newSim(t, 1)
	s.held = true
	cl := s.define(opts(func(o *model.Options) { o.RetryBase = time.Minute }))
	a := s.submit(cl)
	s.cancel(1, a, true, true)
	s.expect("outcome", s.outcome[1], model.CancelNeverStarted)
	s.free()
	s.held = false
	for _, e := range find[*msg.StartWorker](s.take()) {
		s.started(e.Worker)
	}
	b := s.submit(cl)
	s.crash(s.exec(b).Worker, "signal 9")
	s.expect("backs off", s.state(b), model.PendingNodeAssignment)
	s.cancel(2, b, false, true)
	s.expect("an earlier attempt ran", s.outcome[2], model.CancelStopped)
	s.tick(2 * time.Minute)
	s.expect("runs", len(s.order), 1)
	s.free()
}

// A process cancels nothing of another job, whose tasks' IDs it can read in lists.
func TestCancelOfAnotherJobsTask(t *testing.T) {
	s := newSim(t, 2)
	a := s.submit(s.define(opts()))
	s.one(&msg.JobStarted{Job: model.JobID{9}, Driver: 99})
	for request, task := range []model.TaskID{a, s.submit(s.define(opts()))} {
		s.step(&msg.Cancel{Request: uint32(request + 1), Proc: 99, Task: task, Force: true, Recursive: true})
		s.expect("outcome", s.outcome[uint32(request+1)], model.CancelAlreadyDone)
	}
	s.ok(a, "v")
	s.value(a.Object(0), "v")
}

// Calls end with the context that they were made with: those of the numbers given, running
// or not, for the reason given.
func TestCallsWhoseContextEnded(t *testing.T) {
	for _, most := range []uint32{4, 1000} { // by number, and by looking at all that there are
		s := newSim(t, 1)
		cl := s.define(opts())
		runs, waits, other := s.submit(cl), s.submit(cl), s.submit(cl)
		why := &model.Failure{
			Code: model.CodeCancelled, Message: "the client went away",
			Causes: []model.Cause{{Name: "context.Canceled"}},
		}
		spans := []msg.Span{{From: runs.Seq(), To: waits.Seq() + 1}, {From: other.Seq() + 1, To: other.Seq() + most}}
		s.one(&msg.Cancel{Proc: s.driver, Calls: spans, Why: why})
		s.expect("asked to stop", len(find[*msg.Stop](s.last)), 1)
		s.result(runs, model.StatusCancelled)
		for _, id := range []model.TaskID{runs, waits} {
			if v := s.failed(id.Object(0), model.CodeCancelled); v.Failure.Message != why.Message {
				t.Errorf("the reason is %q", v.Failure.Message)
			}
		}
		s.ok(other, "v")
		s.free()
	}
}

// A task ends just as its worker is killed to cancel it. The task behind it has not crashed.
func TestAForcedCancelCostsTheNextTaskNoRetry(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts(func(o *model.Options) { o.MaxRetries = 0 }))
	finish := func(id model.TaskID) {
		e := s.exec(id)
		s.one(&msg.Result{
			Worker: e.Worker, Task: id, Award: e.Award, Run: time.Microsecond,
			Outcomes: []msg.Outcome{{Value: inline("v")}},
		})
	}
	finish(s.submit(cl))
	first, next := s.submit(cl), s.submit(cl)
	w := s.exec(next).Worker
	s.cancel(1, first, true, true)
	s.now = s.now.Add(10 * time.Millisecond)
	s.expect("kills", len(find[*msg.StopWorker](s.c.Step(s.now, &msg.Tick{}))), 1) // the kill takes a while
	finish(first)
	s.crash(w, "killed")
	finish(next)
	if v := s.values[next.Object(0)]; v.Kind != msg.Inline {
		t.Fatalf("%+v", v.Failure)
	}
}

// Results come in batches, so a task may be running while the core still has it behind another.
// behaviour 182
func TestForceReachesATaskSentAhead(t *testing.T) {
	s, ts := aheadSim(t, 3)
	worker := s.exec(ts[1]).Worker
	s.cancel(1, ts[1], true, true)
	s.ok(ts[0], "v")
	s.tick(10 * time.Millisecond) // it ignores its context
	s.expect("stopped workers", find[*msg.StopWorker](s.all), []*msg.StopWorker{{Worker: worker, Kill: true}})
}

func TestForceSparesTheTaskAfterOneThatHasJustEnded(t *testing.T) {
	s, ts := aheadSim(t, 3)
	s.cancel(1, ts[0], true, true)
	s.ok(ts[0], "v") // was on its way
	s.tick(10 * time.Millisecond)
	s.expect("stopped workers", len(find[*msg.StopWorker](s.all)), 0)
}

func TestForceSparesTheWorkerOfATaskThatStopsAtOnce(t *testing.T) {
	s, ts := aheadSim(t, 3)
	s.cancel(1, ts[1], true, true)
	s.ok(ts[0], "v")
	s.result(ts[1], model.StatusCancelled)
	s.tick(10 * time.Millisecond)
	s.expect("outcome", s.outcome[1], model.CancelStopped)
	s.expect("stopped workers", len(find[*msg.StopWorker](s.all)), 0)
}
