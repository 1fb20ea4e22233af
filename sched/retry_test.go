package sched

import (
	"math"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// runs plays attempts until the task is settled and counts them.
func (s *sim) runs(id model.TaskID, end func(e *msg.Execute)) int {
	n := 0
	for ; n < 50; n++ {
		if s.running[id] == nil {
			for range 40 {
				s.tick(time.Second)
			}
		}
		e := s.running[id]
		if e == nil {
			break
		}
		if e.Attempt != uint32(n) { // behaviour 106
			s.t.Fatalf("attempt %d is numbered %d", n, e.Attempt)
		}
		end(e)
	}
	return n
}

// behaviours 102, 103, 104, 106: how often a task runs. What the list of names
// says of a failure is the worker's doing: it answers StatusRetry or not.
func TestAttempts(t *testing.T) {
	retry := func(n int) func(*model.Options) {
		return func(o *model.Options) { o.MaxRetries = n; o.RetryExceptions = true }
	}
	for name, tt := range map[string]struct {
		max  int
		end  func(*sim) func(*msg.Execute)
		want int
		code model.Code
	}{
		"fails, no retry": {
			3, func(s *sim) func(*msg.Execute) { return func(e *msg.Execute) { s.fail(e.Task, "boom") } },
			1, model.CodeApp,
		},
		"fails, retry": {3, func(s *sim) func(*msg.Execute) {
			return func(e *msg.Execute) { s.result(e.Task, model.StatusRetry, failure("boom")) }
		}, 4, model.CodeApp},
		"fails, retry 0": {0, func(s *sim) func(*msg.Execute) {
			return func(e *msg.Execute) { s.result(e.Task, model.StatusRetry, failure("boom")) }
		}, 1, model.CodeApp},
		"crashes": {
			2, func(s *sim) func(*msg.Execute) { return func(e *msg.Execute) { s.crash(e.Worker, "signal 9") } }, 3,
			model.CodeWorkerCrashed,
		},
		"crashes, 0": {
			0, func(s *sim) func(*msg.Execute) { return func(e *msg.Execute) { s.crash(e.Worker, "signal 9") } }, 1,
			model.CodeWorkerCrashed,
		},
		"crashes, without end": {
			-1, func(s *sim) func(*msg.Execute) { return func(e *msg.Execute) { s.crash(e.Worker, "signal 9") } },
			50, model.CodeNone,
		},
		"says nothing": {
			3, func(s *sim) func(*msg.Execute) { return func(e *msg.Execute) { s.result(e.Task, model.StatusFailed) } },
			1,
			model.CodeWorkerCrashed,
		},
		"fails with a value": {
			3, func(s *sim) func(*msg.Execute) {
				return func(e *msg.Execute) { s.result(e.Task, model.StatusFailed, inline("v")) }
			},
			1, model.CodeRefused,
		},
		"memory, retriable": {
			1, func(s *sim) func(*msg.Execute) {
				return func(*msg.Execute) { s.one(&msg.KillForMemory{Reason: "95 %"}) }
			}, 16,
			model.CodeOutOfMemory,
		},
		"memory, not": {
			0, func(s *sim) func(*msg.Execute) {
				return func(*msg.Execute) { s.one(&msg.KillForMemory{Reason: "95 %"}) }
			}, 1,
			model.CodeOutOfMemory,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSim(t, 1)
			a := s.submit(s.define(opts(retry(tt.max))))
			s.expect("runs", s.runs(a, tt.end(s)), tt.want)
			if tt.code != model.CodeNone {
				s.failed(a.Object(0), tt.code)
				s.expect("rows", len(s.ended), tt.want)
				s.free()
			}
		})
	}
}

// behaviours 103, 214: crash once, then succeed; each attempt has its row
func TestCrashOnce(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts(func(o *model.Options) { o.MaxRetries = 1 }))
	a := s.submit(cl)
	s.crash(s.exec(a).Worker, "exit code 0") // behaviour 23: also a crash
	s.ok(a, "v")
	s.value(a.Object(0), "v")
	s.expect("rows", []model.TaskState{s.ended[0].State, s.ended[1].State},
		[]model.TaskState{model.Failed, model.Finished})
	s.expect("message", s.ended[0].Failure.Failure.Message, "its worker process 101 ended: exit code 0")
	s.expect("final", []bool{s.ended[0].Final, s.ended[1].Final}, []bool{false, true})
	b := s.submit(cl)
	s.crash(s.exec(b).Worker, "exit code 1")
	s.crash(s.exec(b).Worker, "exit code 1")
	v := s.failed(b.Object(0), model.CodeWorkerCrashed)
	s.expect("after the last attempt", v.Failure.Message, "after 2 attempts: its worker process 103 ended: exit code 1")
	s.free()
}

// behaviour 168: kills for memory have a budget of their own, and their delay
// grows
func TestMemoryBudget(t *testing.T) {
	s := newSim(t, 1)
	a := s.submit(s.define(opts(func(o *model.Options) { o.MaxRetries = 1 })))
	var waits []time.Duration
	for range 5 {
		begin := s.now
		for s.running[a] == nil {
			s.tick(10 * time.Millisecond)
		}
		waits = append(waits, s.now.Sub(begin))
		s.one(&msg.KillForMemory{Reason: "95 %"})
	}
	if waits[1] < 100*time.Millisecond || waits[4] < 4*waits[1] {
		t.Fatalf("waits %v", waits)
	}
	for s.running[a] == nil {
		s.tick(time.Second)
	}
	s.crash(s.exec(a).Worker, "signal 9") // the ordinary budget is whole
	s.ok(a, "v")
	s.value(a.Object(0), "v")
	s.expect("kills", s.c.Counts().OOMKills, 5)
}

// behaviours 165, 166, 167, 169, 170: who is killed for memory
func TestMemoryVictim(t *testing.T) {
	s := newSim(t, 3)
	retriable, not := s.define(opts()), s.define(opts(func(o *model.Options) { o.MaxRetries = 0 }))
	old := s.submit(retriable)
	s.tick(time.Second)
	newer := s.submit(retriable)
	s.tick(time.Second)
	newest := s.submit(not)
	kill := func() model.TaskID {
		s.one(&msg.KillForMemory{Reason: "95 %"})
		kills := find[*msg.OOMKill](s.all)
		return kills[len(kills)-1].Task
	}
	s.expect("victim", kill(), newer)
	s.tick(time.Second)
	s.ok(newer, "v")
	s.expect("victim", kill(), old)
	s.expect("victim", kill(), newest)
	s.failed(newest.Object(0), model.CodeOutOfMemory)
	s.expect("nobody", kill(), model.TaskID{})
	s.tick(time.Minute)
	s.ok(old, "v")
	s.free()
}

// behaviours 165, 166: what a task asked for is its own; who takes most beyond it
// goes, whoever is newer.
func TestMemoryVictimTakesMostBeyondWhatItAskedFor(t *testing.T) {
	const mib = 1 << 20
	type run struct {
		asked, used int64 // MiB
		once        bool  // it cannot be tried again
	}
	for name, tt := range map[string]struct {
		runs []run // the oldest first
		want int
	}{
		"the hog, though it is old and cannot be tried again": {
			[]run{{0, 3000, true}, {0, 20, false}, {0, 30, false}}, 0,
		},
		"not who asked for what it has": {
			[]run{{4000, 3900, false}, {0, 900, false}, {0, 30, false}}, 1,
		},
		"the newest of equals": {
			[]run{{0, 1000, false}, {0, 990, false}, {0, 1010, true}, {0, 200, false}}, 1,
		},
		"small differences are none":          {[]run{{0, 50, false}, {0, 12, false}}, 1},
		"nobody takes more than it asked for": {[]run{{500, 400, false}, {100, 90, false}}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSim(t, 8, func(c *Config) { c.Resources.Memory = 8 << 30 })
			used, ids := map[msg.WorkerID]int64{}, []model.TaskID{}
			for _, r := range tt.runs {
				id := s.submit(s.define(opts(func(o *model.Options) {
					o.Memory = r.asked * mib
					if r.once {
						o.MaxRetries = 0
					}
				})))
				s.tick(time.Second)
				ids, used[s.exec(id).Worker] = append(ids, id), r.used*mib
			}
			s.one(&msg.KillForMemory{Reason: "95 %", Used: used})
			s.expect("victim", find[*msg.OOMKill](s.all)[0].Task, ids[tt.want])
		})
	}
}

func TestLowMemoryTakesIdleWorkersFirst(t *testing.T) {
	for over, tasksKilled := range map[int64]int{500: 0, 700: 1} {
		s := newSim(t, 2)
		cl := s.define(opts())
		done, running := s.submit(cl), s.submit(cl)
		idle := s.exec(done).Worker
		s.ok(done, "v")
		s.one(&msg.KillForMemory{Over: over, Used: map[msg.WorkerID]int64{idle: 600, s.exec(running).Worker: 900}})
		s.expect("the first to go", find[*msg.StopWorker](s.all)[0].Worker, idle)
		s.expect("tasks killed", len(find[*msg.OOMKill](s.all)), tasksKilled)
	}
}

// Timeout: the worker ends a task itself; one that ignores it is killed.
func TestTimeout(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts(func(o *model.Options) { o.Timeout = 5 * time.Second }))
	id := s.put(stored)
	a := s.submit(cl, func(e *msg.Submit) { e.Deps = []model.ObjectID{id} })
	s.tick(20 * time.Second) // bringing arguments does not count
	s.one(&msg.ArgsReady{Task: a, Award: 1})
	s.tick(5 * time.Second)
	s.exec(a)
	s.tick(2 * time.Second)
	s.failed(a.Object(0), model.CodeTaskTimeout)
	s.expect("rows", len(s.ended), 1)
	b := s.submit(cl)
	s.ok(b, "v")
	s.tick(time.Minute)
	s.value(b.Object(0), "v")
	again := s.define(opts(func(o *model.Options) {
		o.Timeout = time.Second
		o.RetryExceptions = true
		o.MaxRetries = 2
	}))
	n := s.runs(s.submit(again), func(*msg.Execute) { s.tick(3 * time.Second) })
	s.expect("runs", n, 3)
	s.free()
}

// Where workers are held to the memory of their tasks, tasks that ask for another amount
// have other workers.
func TestWorkersAreHeldToOneAmount(t *testing.T) {
	for _, hold := range []bool{true, false} {
		s := newSim(t, 1, func(c *Config) { c.HoldMemory = hold })
		workers := map[msg.WorkerID]bool{}
		for _, memory := range []int64{0, 1 << 20, 2 << 20, 1 << 20, 0} {
			id := s.submit(s.define(opts(func(o *model.Options) { o.Memory = memory })))
			w := s.exec(id).Worker
			workers[w] = true
			for _, e := range find[*msg.StartWorker](s.all) {
				if e.Worker == w && hold && e.Memory != memory {
					t.Errorf("a task that asks for %d bytes runs in a worker that may use %d", memory, e.Memory)
				}
			}
			s.ok(id, "v")
		}
		want := 1
		if hold {
			want = 3
		}
		s.expect("workers", len(workers), want)
	}
}

// The longest duration is how many programs say "for ever".
func TestTheLongestTimeouts(t *testing.T) {
	tw := newCluster(t, 1, 1)
	s := tw.sites[0].start()
	class := s.define("f", &kind{run: time.Minute}, opts(func(o *model.Options) {
		o.Timeout, o.PendingTimeout = math.MaxInt64, math.MaxInt64
	}))
	runs, waits := s.submit(class), s.submit(class)
	tw.run(time.Hour)
	for _, id := range []model.ObjectID{runs, waits} {
		if v := s.values[id]; v.Kind != msg.Inline {
			t.Errorf("a task with no real limit ended as %+v", v)
		}
	}
}

// A worker's earlier task, with a longer Timeout or a shorter one, does not move the next one's.
func TestTimeoutsOnOneWorker(t *testing.T) {
	for _, earlier := range []time.Duration{time.Second, time.Hour} {
		tw := newCluster(t, 1, 1)
		s := tw.sites[0].start()
		s.submit(s.define("f", &kind{run: time.Millisecond}, opts(func(o *model.Options) { o.Timeout = earlier })))
		tw.run(time.Second)
		id := s.submit(s.define("g", &kind{run: time.Hour}, opts(func(o *model.Options) { o.Timeout = time.Minute })))
		tw.run(time.Minute)
		if s.values[id].Kind != msg.None {
			t.Fatalf("after one of %s it ended early", earlier)
		}
		tw.run(2 * time.Second)
		if s.values[id].Code != model.CodeTaskTimeout {
			t.Fatalf("after one of %s: %+v", earlier, s.values[id])
		}
	}
}

// A task that fails may be waiting for what another task of its job does, and would use up its retries.
func TestAFailedTaskLeavesTheSlotOfItsOnlyPeerToOneThatWaits(t *testing.T) {
	for cause, fail := range map[string]func(*site, *msg.Execute){
		"a crash": func(s *site, e *msg.Execute) { s.step(&msg.WorkerGone{Worker: e.Worker, Reason: "exit 1"}) },
		"an error": func(s *site, e *msg.Execute) {
			failure := msg.Outcome{Value: msg.Fail(model.Fail(model.CodeApp, "there is no table yet"))}
			s.over(&msg.Result{
				Worker: e.Worker, Task: e.Task, Award: e.Award, Status: model.StatusRetry,
				Outcomes: []msg.Outcome{failure},
			})
		},
	} {
		for at, where := range []string{"at the owner", "elsewhere"} {
			tw := newCluster(t, 2, 1)
			owner, host := tw.sites[0].start(), tw.sites[at]
			submitAt := func(s *site) model.TaskID {
				o := opts(strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: s.id}))
				return owner.submit(owner.define("only at "+s.id, &kind{run: time.Hour}, o)).Task()
			}
			query := submitAt(host)
			submitAt(tw.sites[1-at])
			tw.run(time.Second)
			other := owner.submit(owner.define("anywhere", &kind{run: time.Hour}, opts())).Task()
			tw.after(3*time.Second, func() { fail(host, host.execs[query]) })
			tw.run(10 * time.Second)
			if tw.runs[other] != 1 {
				t.Errorf("after %s %s, the other task has started %d times", cause, where, tw.runs[other])
			}
		}
	}
}
