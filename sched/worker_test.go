package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// aheadSim is a machine with one CPU whose class is known to be short, so that
// n tasks are sent to its worker at once.
func aheadSim(t *testing.T, n int) (*sim, []model.TaskID) {
	s := newSim(t, 1)
	cl := s.define(opts())
	first := s.submit(cl)
	e := s.exec(first)
	var ts []model.TaskID
	for range n {
		ts = append(ts, s.submit(cl))
	}
	delete(s.running, first)
	s.one(&msg.Result{
		Worker: e.Worker, Task: first, Award: e.Award, Run: 10 * time.Microsecond,
		Outcomes: []msg.Outcome{{Value: inline("v")}},
	})
	for _, id := range ts {
		s.exec(id)
	}
	return s, ts
}

// Tasks sent ahead: in order, given back when the first is long, without blame
// when the process dies.
func TestSentAhead(t *testing.T) {
	s, ts := aheadSim(t, 6)
	s.expect("running", s.state(ts[0]), model.Running)
	s.expect("ahead", s.state(ts[1]), model.SubmittedToWorker)
	s.ok(ts[0], "v")
	s.expect("next", s.state(ts[1]), model.Running)
	e := s.exec(ts[1])
	s.tick(21 * time.Millisecond) // more than twice what the last one took
	s.expect("recall", len(find[*msg.Recall](s.all)), 1)
	s.one(&msg.Returned{
		Worker: e.Worker, Tasks: []msg.Mark{
			{Task: ts[2], Award: s.exec(ts[2]).Award}, {Task: ts[3], Award: s.exec(ts[3]).Award},
			{Task: ts[4], Award: 99},
		},
	})
	s.expect("the one that has begun stays", s.state(ts[1]), model.Running)
	s.expect("given back", s.state(ts[2]), model.PendingNodeAssignment)
	delete(s.running, ts[2])
	delete(s.running, ts[3])
	s.crash(e.Worker, "signal 11")
	attempts := map[model.TaskID]uint32{}
	for _, id := range ts[1:] {
		v, _ := s.c.Task(id)
		attempts[id] = v.Attempt
	}
	s.expect("attempts", attempts, map[model.TaskID]uint32{ts[1]: 1, ts[2]: 0, ts[3]: 0, ts[4]: 0, ts[5]: 0})
	for range 5 {
		for _, id := range ts[1:] {
			if s.running[id] != nil {
				s.ok(id, "v")
			}
		}
	}
	s.free()
}

// behaviour 22
func TestMaxCalls(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts(func(o *model.Options) { o.MaxCalls = 2 }))
	on := map[msg.WorkerID]int{}
	for range 6 {
		a := s.submit(cl)
		on[s.exec(a).Worker]++
		s.ok(a, "v")
		s.value(a.Object(0), "v")
	}
	s.expect("workers", len(on), 3)
	s.expect("finished", s.c.Jobs()[0].Finished, 6)
	s.free()
}

// behaviour 237: idle workers beyond the CPUs go in a second, the others later,
// those that hold refs stay
func TestIdle(t *testing.T) {
	s := newSim(t, 2, func(c *Config) { c.WorkerIdle = time.Minute })
	none := s.define(opts(func(o *model.Options) { o.CPU = 0 }))
	var ts []model.TaskID
	for range 6 {
		ts = append(ts, s.submit(none))
	}
	s.expect("workers", len(s.procs), 6)
	keeper := s.exec(ts[0]).Worker
	s.one(&msg.Put{
		Object: model.NewTaskID(s.job, s.procs[keeper], 1).Object(0), Proc: s.procs[keeper], Value: inline("v"),
	})
	for _, id := range ts {
		s.ok(id, "v")
	}
	for range 6 {
		s.tick(500 * time.Millisecond)
	}
	s.expect("workers", len(s.procs), 2)
	for range 100 {
		s.tick(time.Second)
	}
	s.expect("workers", len(s.procs), 1)
	if s.procs[keeper] == 0 {
		t.Fatal("the one that holds a ref is gone")
	}
}

func TestAJobKeepsItsLatestWorkersUntilMemoryIsShort(t *testing.T) {
	s := newSim(t, 2)
	var used []msg.WorkerID
	for _, name := range []string{"a", "b", "c"} {
		task := s.submit(s.define(opts(func(o *model.Options) { o.Env = map[string]string{"MODEL": name} })))
		used = append(used, s.exec(task).Worker)
		s.ok(task, "v")
		s.tick(time.Hour)
	}
	s.expect("workers", len(s.procs), 2)
	s.expect("the oldest is there", s.procs[used[0]] != 0, false)
	s.one(&msg.KillForMemory{ParkedOnly: true, Over: 1, Used: map[msg.WorkerID]int64{used[1]: 5, used[2]: 9}})
	s.tick(time.Second)
	s.expect("workers", len(s.procs), 1)
}

func TestAParkedWorkerLeavesItsGPUToAnother(t *testing.T) {
	s := newSim(t, 2, func(c *Config) { c.Resources.GPUIDs = []string{"0"} })
	for _, name := range []string{"a", "b"} {
		task := s.submit(s.define(opts(func(o *model.Options) {
			o.GPU, o.Env = model.Unit, map[string]string{"MODEL": name}
		})))
		s.tick(time.Hour)
		s.expect("workers while it runs", len(s.procs), 1)
		s.ok(task, "v")
		s.tick(time.Hour)
		s.expect("workers after a pause", len(s.procs), 1)
	}
}

// A peer that is given a task of another's job starts workers for the next ones,
// up to its CPUs, and keeps the unused ones for a minute.
func TestWorkersAheadOfNeedAtAnExecutor(t *testing.T) {
	tw := newCluster(t, 2, 4)
	a, b := tw.sites[0].start(), tw.sites[1]
	x := a.submit(a.define("f", &kind{run: 10 * time.Millisecond}, onPeer(b)))
	tw.run(30 * time.Second)
	a.all([]model.ObjectID{x})
	if n := len(b.c.Workers()); n != 4 {
		t.Fatalf("after a task of a job there are %d workers for it on 4 CPUs", n)
	}
	tw.run(2 * time.Minute)
	if n := len(b.c.Workers()); n != 1 {
		t.Fatalf("%d workers were idle for two minutes", n)
	}
}

// Workers that are started ahead of need have a bound over all jobs.
func TestWarmWorkersOfManyJobsAreBounded(t *testing.T) {
	tw := newCluster(t, 9, 4)
	b := tw.sites[0]
	for _, a := range tw.sites[1:] {
		a.start()
		a.submit(a.define("f", &kind{run: 10 * time.Millisecond}, onPeer(b)))
	}
	tw.run(3 * time.Second)
	if n, most := len(b.c.Workers()), b.c.cfg.MaxWorkers/4; n < 4 || n > most {
		t.Fatalf("%d workers are idle for 8 jobs, want at most %d", n, most)
	}
}

// behaviours 24, 111, 114: starts that fail are tried again, then every task of
// that environment fails; others go on
func TestSetupFails(t *testing.T) {
	s := newSim(t, 4)
	s.held = true
	bad := s.define(opts(func(o *model.Options) { o.Env = map[string]string{"A": "1"} }))
	good := s.define(opts())
	a, b, queued := s.submit(bad), s.submit(bad), s.submit(bad)
	g := s.submit(good)
	tries := 0
	for range 20 {
		for _, e := range find[*msg.StartWorker](s.take()) {
			if e.Env != nil {
				tries++
				s.one(&msg.WorkerFailed{Worker: e.Worker, Reason: "no such file"})
			} else {
				s.started(e.Worker)
			}
		}
	}
	for _, id := range []model.TaskID{a, b, queued} {
		v := s.failed(id.Object(0), model.CodeSetup)
		s.expect("says why", v.Failure.Message, "its worker could not be set up: no such file")
	}
	if tries < 3 || tries > 12 || len(s.warns) == 0 {
		t.Fatalf("%d tries, warnings %v", tries, s.warns)
	}
	s.ok(g, "v")
	s.free()
}

// A program may be too large to start under a small memory limit. Its other tasks go on.
func TestSetupFailsForOneAmountOfMemory(t *testing.T) {
	s := newSim(t, 3, func(c *Config) { c.HoldMemory = true })
	s.held = true
	small := s.submit(s.define(opts(func(o *model.Options) { o.Memory = 1 << 20 })))
	free := s.define(opts(func(o *model.Options) { o.CPU = 2 * model.Unit }))
	runs, queued := s.submit(free), s.submit(free)
	for range 20 {
		for _, e := range find[*msg.StartWorker](s.take()) {
			if e.Memory > 0 {
				s.one(&msg.WorkerFailed{Worker: e.Worker, Reason: "too large"})
			} else {
				s.started(e.Worker)
			}
		}
	}
	s.failed(small.Object(0), model.CodeSetup)
	s.ok(runs, "v")
	s.ok(queued, "v")
	s.value(queued.Object(0), "v")
}

// behaviour 24: a process that ends before it registered
func TestEndsBeforeRegistering(t *testing.T) {
	s := newSim(t, 1)
	s.held = true
	a := s.submit(s.define(opts()))
	for range 3 {
		for _, e := range find[*msg.StartWorker](s.take()) {
			s.one(&msg.WorkerGone{Worker: e.Worker, Reason: "exit code 2"})
		}
	}
	s.failed(a.Object(0), model.CodeSetup)
	s.free()
}

// behaviour 238: no worker serves two environments
func TestEnvironments(t *testing.T) {
	s := newSim(t, 1, func(c *Config) { c.MaxWorkers = 2 })
	seen := map[msg.WorkerID]string{}
	for i := range 12 {
		env := string(rune('a' + i%4))
		a := s.submit(s.define(opts(func(o *model.Options) { o.Env = map[string]string{"A": env} })))
		w := s.exec(a).Worker
		if seen[w] != "" && seen[w] != env {
			t.Fatalf("worker %d served %s and %s", w, seen[w], env)
		}
		seen[w] = env
		s.ok(a, "v")
	}
	if s.peak > 2 {
		t.Fatalf("%d workers", s.peak)
	}
}

// behaviours 231, 216, 69: the end of a job
func TestJobEnds(t *testing.T) {
	s := newSim(t, 2)
	s.held = true
	cl := s.define(opts())
	for _, e := range find[*msg.StartWorker](s.take()) {
		s.started(e.Worker)
	}
	a, b, queued := s.submit(cl), s.submit(cl), s.submit(cl)
	s.ok(a, "v")
	s.cancel(1, b, false, true)
	gone := s.procs
	s.procs = map[msg.WorkerID]model.ProcID{} // the processes take their time to die
	s.one(&msg.ProcGone{Proc: s.driver})
	s.expect("still held", s.freeOf(model.CPU), 0.0)
	s.expect("not said to be stopped yet", len(s.outcome), 0)
	s.expect("not done", len(find[*msg.JobDone](s.all)), 0)
	states := map[model.TaskID]model.TaskState{}
	for _, e := range s.ended {
		states[e.Task] = e.State
	}
	s.expect("rows", states, map[model.TaskID]model.TaskState{a: model.Finished, b: model.Failed, queued: model.Failed})
	for _, w := range []msg.WorkerID{1, 2} {
		if gone[w] != 0 {
			s.one(&msg.WorkerGone{Worker: w, Reason: "killed"})
		}
	}
	s.expect("stopped", s.outcome[1], model.CancelStopped)
	s.expect("done", len(find[*msg.JobDone](s.all)), 1)
	s.free()
	s.expect("left", len(s.c.jobs)+len(s.c.classes)+len(s.c.procs)+len(s.c.Workers()), 0)
}

// What runs when a job ends has a moment to clean up, unless the job ends by force, then
// or later.
func TestJobEndsPolitely(t *testing.T) {
	for _, force := range []bool{false, true} {
		s := newSim(t, 2)
		s.held = true
		cl := s.define(opts())
		for _, e := range find[*msg.StartWorker](s.take()) {
			s.started(e.Worker)
		}
		s.submit(cl)
		s.take()
		s.procs = map[msg.WorkerID]model.ProcID{} // the processes take their time to die
		s.one(&msg.JobEnded{Job: s.job, Reason: "enough", Force: force})
		patient := 0
		for _, e := range find[*msg.StopWorker](s.take()) {
			if e.Over == "enough" {
				patient++
			}
		}
		if force {
			s.expect("by force", patient, 0)
			continue
		}
		s.expect("the one that runs a task has time", patient, 1)
		s.one(&msg.JobEnded{Job: s.job, Force: true})
		for _, e := range find[*msg.StopWorker](s.take()) {
			s.expect("no longer", e.Kill && e.Over == "", true)
			patient--
		}
		s.expect("they were told so", patient <= 0, true)
	}
}

// A detached job outlives its driver; another can go on with it.
func TestDetached(t *testing.T) {
	s := newSim(t, 1)
	s.job, s.driver = model.JobID{2}, 2
	s.one(&msg.JobStarted{Job: s.job, Driver: 2, Detached: true})
	cl := s.define(opts())
	a := s.submit(cl)
	s.want(a.Object(0))
	s.one(&msg.ProcGone{Proc: 2})
	s.ok(a, "v")
	s.one(&msg.JobAttached{Job: s.job, Driver: 3})
	s.driver = 3
	s.borrow(a.Object(0))
	s.told = map[model.ObjectID]int{}
	s.want(a.Object(0))
	s.expect("told", s.told[a.Object(0)], 1)
	b := s.submit(cl)
	s.ok(b, "w")
	s.one(&msg.ProcGone{Proc: 3})
	s.expect("the job keeps its first driver's refs", s.objects(), 1)
	s.one(&msg.JobEnded{Job: s.job, Reason: "cancelled"})
	s.expect("done", len(find[*msg.JobDone](s.all)), 1)
	s.free()
}
