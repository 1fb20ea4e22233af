package executor

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestACallStandsAndItsOffersRunOut(t *testing.T) {
	r := newRig(t, 2)
	cl := r.class()
	r.assign(r.class(), 0)
	r.call(cl, 5)
	r.expect("offered at once", r.offered[cl.id], 1)
	r.finish(r.last(), time.Second)
	r.expect("offered when a slot fell free", r.offered[cl.id], 2)
	r.wait(offerFor - 1)
	r.expect("free while reserved", r.freeCPUs(), 0)
	r.wait(2)
	r.expect("free afterwards", r.freeCPUs(), 2)
}

func TestASlotIsLeasedForAWhile(t *testing.T) {
	r := newRig(t, 1)
	cl := r.class()
	id := r.assign(cl, 0)
	r.finish(r.last(), time.Second)
	r.expect("results", r.results, []msg.TaskResult{{Task: id, Award: award, Run: time.Second, PID: 1}})
	r.expect("stand", r.stand, msg.Stand{Class: cl.id, Slots: 1, Seen: 1})
	r.expect("free", r.freeCPUs(), 0)
	r.wait(msg.LeaseIdle)
	r.expect("free afterwards", r.freeCPUs(), 1)
}

func TestATaskTakesAnOfferBeforeALease(t *testing.T) {
	r := newRig(t, 2)
	cl := r.class()
	r.assign(cl, 0)
	r.call(cl, 1)
	r.finish(r.last(), time.Second)
	r.assign(cl, 0)
	r.wait(msg.LeaseIdle)
	r.expect("free", r.freeCPUs(), 1)
}

func TestTasksWithoutRoomGoBack(t *testing.T) {
	for name, cause := range map[string]func(*rig, *Class){
		"after a while": func(r *rig, _ *Class) { r.wait(msg.ReturnAfter) },
		"recalled":      func(r *rig, cl *Class) { r.do(func() { cl.Recall(9) }) },
		"drained":       func(r *rig, _ *Class) { r.do(r.x.Drain) },
		"taken over":    func(r *rig, cl *Class) { r.do(func() { cl.job.SetOwner("self") }) },
	} {
		r := newRig(t, 1)
		cl := r.class()
		r.assign(cl, 0)
		id := r.assign(cl, 0)
		cause(r, cl)
		r.expect(name, r.results, []msg.TaskResult{{Task: id, Award: award, Status: model.StatusNotStarted}})
		r.finish(r.last(), time.Second)
		r.expect(name+": what ran", r.results[1].Status, model.StatusOK)
	}
}

func TestAFractionGoesToTheFullestGPU(t *testing.T) {
	r := newRig(t, 4, func(c *msg.Config) { c.Resources.GPUIDs = []string{"a", "b"} })
	cl := r.class(func(o *model.Options) { o.GPU = model.Unit / 2 })
	for i, want := range []string{"a", "a", "b"} {
		r.assign(cl, 0)
		r.expect("GPU", r.x.Workers()[i].GPUs, want)
	}
}

func TestOnlyADeeperTaskPassesTheBoundOfWorkers(t *testing.T) {
	r := newRig(t, 8, func(c *msg.Config) { c.MaxWorkers = 2 })
	cl := r.class()
	for range 4 {
		r.assign(cl, 0)
	}
	r.expect("workers", len(r.x.Workers()), 2)
	r.assign(cl, 1)
	r.expect("workers with a child", len(r.x.Workers()), 3)
}

func TestABlockedTaskLendsItsCPUAndGoesOnFirst(t *testing.T) {
	r := newRig(t, 1)
	cl := r.class()
	r.assign(cl, 0)
	parent := r.last()
	r.block(parent)
	child := r.assign(cl, 1)
	r.assign(cl, 1)
	r.event(&msg.Unblocked{Worker: parent.Worker, Task: parent.Task, Award: parent.Award})
	r.expect("resumed without a CPU", len(effects[*msg.Resume](r)), 0)
	r.finish(r.last(), time.Second)
	r.expect("resumed", len(effects[*msg.Resume](r)), 1)
	r.expect("begun last", r.last().Task, child)
}

func TestAnOfferIsUsedThoughABlockedTaskWaitsForItsCPU(t *testing.T) {
	r := newRig(t, 1)
	cl := r.class()
	r.assign(cl, 0)
	parent := r.last()
	r.block(parent)
	r.wait(childWait)
	r.call(cl, 1)
	r.event(&msg.Unblocked{Worker: parent.Worker, Task: parent.Task, Award: parent.Award})
	offered := r.assign(cl, 0)
	r.expect("begun last", r.last().Task, offered)
	r.finish(r.last(), time.Millisecond)
	r.expect("resumed", len(effects[*msg.Resume](r)), 1)
}

func TestWhatIsRecalledRunsAgainAndLateNewsIsDropped(t *testing.T) {
	r := newRig(t, 1)
	cl := r.class()
	r.assign(cl, 0)
	r.finish(r.last(), time.Microsecond)
	r.assign(cl, 0)
	r.assign(cl, 0)
	r.expect("sent, one of them ahead", len(r.execs), 3)
	long, ahead := r.execs[1], r.execs[2]
	r.wait(recallAfter)
	r.expect("recalls", len(effects[*msg.Recall](r)), 1)
	r.event(&msg.Returned{Worker: ahead.Worker, Tasks: []msg.Mark{{Task: ahead.Task, Award: ahead.Award}}})
	r.finish(long, recallAfter)
	r.finish(ahead, 1)
	r.expect("discarded", r.discarded, 1)
	r.finish(r.last(), 1)
	r.expect("result", r.results[2:], []msg.TaskResult{{Task: ahead.Task, Award: award, Run: 1, PID: 1}})
}

func TestAStopIsReportedWhenItIsCertain(t *testing.T) {
	r := newRig(t, 1)
	cl := r.class()
	runs, waits := r.assign(cl, 0), r.assign(cl, 0)
	stop := func(id model.TaskID, award uint32) {
		r.do(func() { cl.job.Stop(&msg.StopTask{Task: id, Award: award, Force: true}) })
	}
	stop(waits, award-1)
	stop(runs, award)
	r.expect("reports", len(r.results), 0)
	stop(waits, award)
	r.event(&msg.WorkerGone{Worker: 1})
	r.expect("reports", r.results, []msg.TaskResult{
		{Task: waits, Award: award, Status: model.StatusCancelled, Cancel: model.CancelNeverStarted},
		{Task: runs, Award: award, Status: model.StatusCancelled, Cancel: model.CancelStopped, PID: 1},
	})
}

func TestTasksGoBackWhenNoWorkerStarts(t *testing.T) {
	r := newRig(t, 1)
	r.slow = true
	cl := r.class()
	r.assign(cl, 0)
	r.assign(cl, 0)
	for id := range msg.WorkerID(startTries) {
		r.expect("offered while a worker is tried", r.offered[cl.id], 0)
		r.event(&msg.WorkerFailed{Worker: id + 1})
		r.expect("reports", len(r.results), 2)
		r.call(cl, 1)
	}
	r.expect("status", r.results[1].Status, model.StatusNotStarted)
	r.assign(cl, 0)
	r.expect("code", r.results[2].Failure.Code, model.CodeSetup)
}

func TestAJobHoldsItsResourcesUntilItsWorkersAreGone(t *testing.T) {
	r := newRig(t, 1)
	cl := r.class()
	r.assign(cl, 0)
	r.assign(cl, 0)
	r.do(func() { cl.job.End("done", false) })
	r.expect("free, vacated", []int{r.freeCPUs(), r.vacated}, []int{0, 0})
	r.event(&msg.WorkerGone{Worker: 1})
	r.expect("free, vacated, reports", []int{r.freeCPUs(), r.vacated, len(r.results)}, []int{1, 1, 0})
}

func TestTimersDoNotPileUp(t *testing.T) {
	r := newRig(t, 1)
	r.holdsRefs = true
	cl := r.class(func(o *model.Options) { o.Timeout = time.Hour })
	for range 3000 {
		r.assign(cl, 0)
		r.finish(r.last(), time.Second)
	}
	for range 100 {
		r.wait(time.Second)
	}
	if n := r.step.Timers(); n > 10 {
		t.Fatalf("%d timers are set", n)
	}
	r.assign(cl, 0)
	r.wait(time.Hour)
	r.expect("killed for an earlier task", len(effects[*msg.StopWorker](r)), 0)
	r.wait(timeoutGrace)
	r.event(&msg.WorkerGone{Worker: 1})
	r.expect("code", r.results[3000].Failure.Code, model.CodeTaskTimeout)
}

func (r *rig) oneHint(part string) {
	r.t.Helper()
	if all := effects[*msg.Warn](r); len(all) != 1 || !all[0].Hint || !strings.Contains(all[0].Text, part) {
		r.t.Fatalf("%d warnings, want one hint with %q", len(all), part)
	}
}

// behaviour 250
func TestHintOnShortTasks(t *testing.T) {
	r := newRig(t, 2)
	short, long := r.class(), r.class()
	for range hintRuns + 10 {
		r.assign(short, 0)
		r.finish(r.last(), 5*time.Microsecond)
		r.assign(long, 0)
		r.finish(r.last(), time.Second)
	}
	r.oneHint(short.function)
}

// behaviour 252
func TestHintOnBlockedWorkers(t *testing.T) {
	r := newRig(t, 2)
	cl := r.class()
	for depth := range int32(3 * 2 * hintBlocked) {
		r.assign(cl, depth)
		r.block(r.last())
		r.wait(childWait)
	}
	r.oneHint("16 worker")
}

func TestAnEvacuatingExecutorHandsTasksBack(t *testing.T) {
	r := newRig(t, 1)
	cl := r.class()
	r.x.step.Drains = msg.Drains{r.x.cfg.Self: msg.Evacuating}
	id := r.assign(cl, 0)
	r.expect("reports", r.results, []msg.TaskResult{{Task: id, Award: award, Status: model.StatusNotStarted}})
}

func TestAWorkerThatDiesInADrainCostsNoRetry(t *testing.T) {
	for retries, want := range map[int]any{3: model.StatusNotStarted, 0: model.StatusDied} {
		r := newRig(t, 1)
		r.assign(r.class(func(o *model.Options) { o.MaxRetries = retries }), 0)
		r.x.step.Drains = msg.Drains{r.x.cfg.Self: msg.Cordoned}
		r.do(r.x.Drain)
		r.event(&msg.WorkerGone{Worker: 1})
		r.expect("status", r.results[0].Status, want)
	}
}

func TestACallReachesOnlyTheIncarnationThatItWasGivenTo(t *testing.T) {
	r := newRig(t, 1)
	constructor := r.class(func(o *model.Options) { o.Actor = &model.ActorOptions{Class: "Counter"} })
	actor := r.assign(constructor, 0)
	method := constructor.job.Define(&msg.ClassOf{Class: 100, Options: model.Options{Method: &model.MethodOptions{}}})
	call := msg.Assigned{Task: model.NewTaskID(constructor.job.id, 1, 100), Award: award}

	r.do(func() { method.Call(msg.Mark{Task: actor, Award: award - 1}, &call) })
	r.expect("the last to run", r.last().Task, actor)
	r.expect("results", r.results, []msg.TaskResult{Undeliverable("self", &call)})

	r.do(func() { method.Call(msg.Mark{Task: actor, Award: award}, &call) })
	r.expect("the last to run", r.last().Task, call.Task)
}

func TestAPileThatHasShrunkGetsNoLargerAllowance(t *testing.T) {
	r := newRig(t, 1)
	cl := r.class()
	for range blockedPerSlot {
		r.assign(cl, 0)
		r.block(r.last())
		r.wait(pileWaitFirst)
	}
	r.call(cl, 1)
	r.expect("times that the pile was full", r.step.Reached[msg.BoundBlockedParents], 1)
	r.event(&msg.WorkerGone{Worker: r.last().Worker})
	r.wait(pileReview)
	r.expect("allowed", cl.pileLimit(), blockedPerSlot)
}

func TestATaskThatIsSentAheadIsRecalledOnlyBehindALongOne(t *testing.T) {
	r := newRig(t, 1)
	cl := r.shortClass()
	r.assign(cl, 0)
	r.assign(cl, 0)
	r.wait(recallAfter / 2)
	r.finish(r.execs[0], time.Microsecond)
	r.wait(recallAfter / 2)
	r.expect("recalls", len(effects[*msg.Recall](r)), 0)
	r.wait(recallAfter / 2)
	r.expect("recalls", len(effects[*msg.Recall](r)), 1)
}
