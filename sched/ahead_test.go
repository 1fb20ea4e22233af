package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// shortSim is a machine with one CPU, and a class whose tasks have taken 10 ms. The first of the n tasks that it
// returns has the CPU.
func shortSim(t *testing.T, n int, set ...func(*sim, *msg.Submit)) (*sim, []model.TaskID) {
	s := newSim(t, 1)
	cl := s.define(opts())
	for range 8 {
		s.ok(s.submit(cl), "v")
	}
	first := s.submit(cl)
	var ts []model.TaskID
	for range n {
		ts = append(ts, s.submit(cl, func(e *msg.Submit) {
			for _, f := range set {
				f(s, e)
			}
		}))
	}
	s.ok(first, "v")
	return s, ts
}

func readsStored(s *sim, e *msg.Submit) { e.Deps = []model.ObjectID{s.put(stored)} }

// lastFetch returns the latest request for a task's arguments.
func (s *sim) lastFetch(id model.TaskID) (last *msg.Fetch) {
	s.t.Helper()
	for _, f := range find[*msg.Fetch](s.all) {
		if f.Task == id {
			last = f
		}
	}
	if last == nil {
		s.t.Fatalf("the arguments of task %d were not asked for", id.Seq())
	}
	return last
}

func (s *sim) pinArguments(id model.TaskID) {
	s.t.Helper()
	s.one(&msg.ArgsReady{Task: id, Award: s.lastFetch(id).Award})
}

func TestOneShortTaskWaitsOnItsWorker(t *testing.T) {
	s, ts := shortSim(t, 5)
	s.expect("the second", s.state(ts[1]), model.SubmittedToWorker)
	s.expect("the third", s.state(ts[2]), model.PendingNodeAssignment)
	s.tick(19 * time.Millisecond)
	s.expect("recalls within twice the mean", len(find[*msg.Recall](s.all)), 0)
	s.tick(time.Millisecond)
	s.expect("recalls", len(find[*msg.Recall](s.all)), 1)
}

func TestTheLastShortTasksWaitForAFreeCPU(t *testing.T) {
	s, ts := shortSim(t, 2)
	s.expect("the last", s.state(ts[1]), model.PendingNodeAssignment)
}

func TestAHigherPriorityPassesWhatWasSentAhead(t *testing.T) {
	s, ts := shortSim(t, 5)
	ahead := s.exec(ts[1])
	urgent := s.submit(s.define(opts(func(o *model.Options) { o.Priority = 1 })))
	s.expect("recalls", len(find[*msg.Recall](s.all)), 1)
	s.one(&msg.Returned{Worker: ahead.Worker, Tasks: []msg.Mark{{Task: ahead.Task, Award: ahead.Award}}})
	s.ok(ts[0], "v")
	s.expect("the urgent one", s.state(urgent), model.Running)
}

func TestAHigherPriorityThatAwaitsAWorkersStartIsNotPassed(t *testing.T) {
	s := newSim(t, 2)
	cl := s.define(opts())
	for range 8 {
		s.ok(s.submit(cl), "v")
	}
	crasher := s.submit(s.define(opts(func(o *model.Options) { o.MaxRetries = 0 })))
	s.held = true
	s.crash(s.exec(crasher).Worker, "signal 11")
	first := s.submit(cl)
	urgent := s.submit(s.define(opts(func(o *model.Options) { o.Priority = 1 })))
	for range 9 {
		s.submit(cl)
	}
	s.ok(first, "v")
	s.expect("the urgent one", s.state(urgent), model.Running)
}

func TestAForcedCancelRecallsWhatWaitsBehind(t *testing.T) {
	s, ts := shortSim(t, 5)
	s.cancel(1, ts[0], true, true)
	s.expect("recalls", len(find[*msg.Recall](s.all)), 1)
}

func TestATaskThatWaitedBehindAKillForMemoryKeepsItsRetries(t *testing.T) {
	s, ts := shortSim(t, 5)
	worker := s.exec(ts[0]).Worker
	s.c.Step(s.now, &msg.KillForMemory{Over: 1, Used: map[msg.WorkerID]int64{worker: 1 << 30}})
	s.ok(ts[0], "v") // It has ended just in time.
	s.crash(worker, "killed")
	next, _ := s.c.Task(ts[1])
	s.expect("attempt", next.Attempt, uint32(0))
}

// It may have begun before the kill.
func TestATaskWithoutRetriesBehindAKillForMemoryDoesNotRunAgain(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts(func(o *model.Options) { o.MaxRetries = 0 }))
	for range 8 {
		s.ok(s.submit(cl), "v")
	}
	var ts []model.TaskID
	for range 6 {
		ts = append(ts, s.submit(cl))
	}
	s.ok(ts[0], "v")
	s.expect("sent ahead", s.state(ts[2]), model.SubmittedToWorker)
	worker := s.exec(ts[1]).Worker
	s.c.Step(s.now, &msg.KillForMemory{Over: 1, Used: map[msg.WorkerID]int64{worker: 1 << 30}})
	s.ok(ts[1], "v")
	s.crash(worker, "killed")
	s.failed(ts[2].Object(0), model.CodeOutOfMemory)
}

func TestATaskWithStoredArgumentsIsSentAheadOnceTheyArePinned(t *testing.T) {
	s, ts := shortSim(t, 5, readsStored)
	s.pinArguments(ts[0])
	s.expect("before", s.state(ts[1]), model.PendingArgsFetch)
	s.pinArguments(ts[1])
	s.expect("after", s.state(ts[1]), model.SubmittedToWorker)

	s.block(ts[0])
	unpins := find[*msg.Unpin](s.all)
	s.expect("unpinned when it goes back", len(unpins) == 1 && unpins[0].Task == ts[1], true)
}

func TestACrashSparesATaskWhoseArgumentsWereNotPinnedYet(t *testing.T) {
	s, ts := shortSim(t, 5, readsStored)
	s.pinArguments(ts[0])
	worker := s.exec(ts[0]).Worker
	s.ok(ts[0], "v")
	s.crash(worker, "signal 11")
	next, _ := s.c.Task(ts[1])
	s.expect("attempt", next.Attempt, uint32(0))
}

func TestArgumentsThatFindNoRoomLeaveTheRunningTaskItsCPU(t *testing.T) {
	s, ts := shortSim(t, 5, readsStored)
	s.pinArguments(ts[0])
	s.one(&msg.ArgsWait{Task: ts[1], Award: s.lastFetch(ts[1]).Award})
	s.expect("the first", s.state(ts[0]), model.Running)
	s.expect("the second", s.state(ts[1]), model.PendingNodeAssignment)
	s.expect("free CPUs", freeCPU(s.c), 0.0)
}

func TestACrowdedStorePinsNothingEarly(t *testing.T) {
	s, ts := shortSim(t, 5, readsStored)
	s.one(&msg.StoreUsed{Used: 0.9})
	s.pinArguments(ts[0])
	s.expect("the second", s.state(ts[1]), model.PendingNodeAssignment)
}
