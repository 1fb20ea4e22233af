package sched

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Reasons for site.broken with which a start takes half a minute to fail.
const (
	noProgram = "the program did not arrive"
	hangs     = "the worker did not register"
)

func (s *site) failStart(e *msg.StartWorker) {
	reason, after := s.broken, time.Millisecond
	if reason == noProgram || reason == hangs {
		after = 30 * time.Second
	}
	s.tw.after(after, func() { s.step(&msg.WorkerFailed{Worker: e.Worker, Reason: reason}) })
}

func (s *site) calls(cl msg.ClassID, n int) (ids []model.ObjectID) {
	for range n {
		ids = append(ids, s.submit(cl))
	}
	return ids
}

// outcomes counts the results that the driver has.
func (s *site) outcomes(ids []model.ObjectID) (ok, failed int) {
	for _, id := range ids {
		switch s.values[id].Kind {
		case msg.None:
		case msg.Failed:
			failed++
		default:
			ok++
		}
	}
	return ok, failed
}

func (s *site) expectOutcomes(ids []model.ObjectID, ok, failed int) {
	s.tw.t.Helper()
	if gotOK, gotFailed := s.outcomes(ids); gotOK != ok || gotFailed != failed {
		s.tw.t.Fatalf("%d tasks have finished and %d failed, want %d and %d", gotOK, gotFailed, ok, failed)
	}
}

func noRetries(o *model.Options) { o.MaxRetries = 0 }

// 120 tasks of a second take three healthy peers with four CPUs ten seconds.
func TestABrokenPeerCostsOnlyItsCapacity(t *testing.T) {
	for _, tc := range []struct {
		broken int
		reason string
		within time.Duration
	}{
		{0, "no such file", 11 * time.Second},
		{2, "no such file", 11 * time.Second},
		{2, noProgram, 11 * time.Second},
		{0, hangs, 32 * time.Second},
		{2, hangs, 32 * time.Second},
	} {
		t.Run(fmt.Sprint(tc.broken, tc.reason), func(t *testing.T) {
			tw := newCluster(t, 4, 4)
			broken := tw.sites[tc.broken]
			broken.broken = tc.reason
			a := tw.sites[0].start()
			ids := a.calls(a.define("f", &kind{run: time.Second}, opts(noRetries)), 120)
			tw.run(tc.within)
			a.expectOutcomes(ids, 120, 0)
			for _, s := range tw.sites {
				if faults := s.c.Faults(tw.now); (len(faults) > 0) != (s == broken) {
					t.Errorf("%s has the faults %v", s.id, faults)
				}
			}
		})
	}
}

func TestAMendedPeerGetsTasksAgain(t *testing.T) {
	for broken := range 2 {
		tw := newCluster(t, 2, 1)
		b := tw.sites[broken]
		b.broken = "no space left"
		a := tw.sites[0].start()
		ids := a.calls(a.define("f", &kind{run: time.Second}, opts(noRetries)), 300)
		tw.run(2 * time.Minute)
		v, _ := a.c.Task(ids[299].Task())
		if !strings.Contains(v.Reason, b.id+": its worker could not be set up: no space") {
			t.Errorf("the last task waits because %q", v.Reason)
		}
		if starts := b.c.exec.Workers(); len(starts) > 1 || len(a.warns) > 2 {
			t.Errorf("workers %v, warnings %q", starts, a.warns)
		}
		b.broken = ""
		tw.run(2 * time.Minute)
		a.expectOutcomes(ids, 300, 0)
		if faults := b.c.Faults(tw.now); len(faults) > 0 {
			t.Errorf("%s still has the faults %v", b.id, faults)
		}
	}
}

func TestTasksFailWhenEveryPeerHasRefused(t *testing.T) {
	for _, tc := range []struct {
		peers, tasks int
		within       time.Duration
	}{{3, 1, 100 * time.Millisecond}, {3, 500, 100 * time.Millisecond}, {50, 1, 10 * time.Second}} {
		tw := newCluster(t, tc.peers, 2)
		for _, s := range tw.sites {
			s.broken = "no such file"
		}
		tw.sites[1].broken = "no space left"
		a := tw.sites[0].start()
		f := a.define("f", &kind{run: time.Second}, opts())
		ids := a.calls(f, tc.tasks)
		tw.run(tc.within)
		a.expectOutcomes(ids, 0, tc.tasks)
		why := a.values[ids[0]].Failure
		if why.Code != model.CodeSetup ||
			!strings.Contains(why.Message, "p1: its worker could not be set up: no space") ||
			!strings.Contains(why.Message, fmt.Sprintf("p0 and %d more", tc.peers-2)) {
			t.Errorf("the failure is %v", why)
		}

		tw.sites[2].broken = ""
		tw.run(2 * time.Minute)
		later := a.calls(f, 1)
		tw.run(30 * time.Second)
		a.expectOutcomes(later, 1, 0)
	}
}

func TestAffinityToABrokenPeer(t *testing.T) {
	tw := newCluster(t, 3, 1)
	a, b := tw.sites[0].start(), tw.sites[1]
	b.broken = "no such file"
	hard := a.calls(a.define("hard", &kind{}, onPeer(b)), 5)
	o := onPeer(b)
	o.Strategy.Soft = true
	soft := a.calls(a.define("soft", &kind{}, o), 5)
	tw.run(time.Second)
	a.expectOutcomes(hard, 0, 5)
	a.expectOutcomes(soft, 5, 0)
}

func TestAPinnedTaskDoesNotWaitForOtherPeers(t *testing.T) {
	tw := newCluster(t, 4, 1)
	a, b := tw.sites[0].start(), tw.sites[1]
	b.broken = "no such file"
	pinned := a.define("pinned", &kind{}, onPeer(b))
	tw.cut(a, tw.sites[2], time.Hour)
	a.doubt(tw.sites[3], true)
	ids := a.calls(pinned, 2)
	tw.run(time.Second)
	a.expectOutcomes(ids, 0, 2)
}

func TestTasksFailWhenTheOnlyHealthyPeerDies(t *testing.T) {
	tw := newCluster(t, 2, 1)
	tw.sites[0].broken = "no such file"
	a := tw.sites[0].start()
	ids := a.calls(a.define("f", &kind{run: time.Hour}, opts()), 3)
	tw.run(time.Minute)
	a.expectOutcomes(ids, 0, 0)
	tw.cut(a, tw.sites[1], 5*time.Second) // it is waited for
	tw.run(time.Minute)
	a.expectOutcomes(ids, 0, 0)
	tw.kill(tw.sites[1])
	tw.run(15 * time.Second)
	a.expectOutcomes(ids, 0, 3)
}

// A peer that can start no further worker goes on with those that it has.
func TestWorkersThatRunAreUsed(t *testing.T) {
	tw := newCluster(t, 1, 2)
	a := tw.sites[0].start()
	f := a.define("f", &kind{run: time.Second}, opts(func(o *model.Options) { o.CPU = model.Unit / 2 }))
	tw.run(time.Second)
	a.broken = "cannot fork"
	ids := a.calls(f, 20)
	tw.run(11 * time.Second)
	a.expectOutcomes(ids, 20, 0)
}

// lacking is a function that misses a module at some peers, before it begins.
func lacking(run time.Duration, at ...*site) *kind {
	return &kind{do: func(s *site, e *msg.Execute) {
		if !slices.Contains(at, s) {
			s.tw.after(run, func() { s.finish(e, msg.Value{Kind: msg.Inline}) })
			return
		}
		s.tw.after(100*time.Microsecond, func() {
			s.over(&msg.Result{
				Worker: e.Worker, Task: e.Task, Award: e.Award, Status: model.StatusFailed,
				Outcomes: []msg.Outcome{{Value: msg.Fail(model.Fail(model.CodeApp, "ImportError"))}},
				Refusal:  model.Fail(model.CodeSetup, "no module named x"),
			})
		})
	}}
}

func TestAPeerLacksAModule(t *testing.T) {
	for _, tc := range []struct {
		name   string
		at     []int
		failed int
	}{
		{"to load it, at the owner", []int{0}, 0},
		{"to load it, at all others", []int{1, 2}, 0},
		{"to load it, everywhere", []int{0, 1, 2}, 30},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tw := newCluster(t, 3, 2)
			var at []*site
			for _, i := range tc.at {
				at = append(at, tw.sites[i])
			}
			run := 10 * time.Second // many pauses run out meanwhile
			if tc.failed > 0 {
				run = 10 * time.Millisecond
			}
			a := tw.sites[0].start()
			f := a.define("f", lacking(run, at...), opts(noRetries))
			ids := a.calls(f, 30)
			tw.run(16 * run)
			a.expectOutcomes(ids, 30-tc.failed, tc.failed)
			for _, id := range ids {
				if v := a.values[id]; v.Kind == msg.Failed && v.Code != model.CodeApp {
					t.Fatalf("a task has not its own error: %v", v.Failure)
				}
			}
			faults := at[0].c.Faults(tw.now)
			if len(faults) != 1 || faults[0].What != "f cannot run" || faults[0].Reason != "no module named x" {
				t.Errorf("the faults are %v", faults)
			}
		})
	}
}

// One task needs a module that no peer has. That is no reason to fail the others at a broken peer.
func TestOneTaskLacksAModuleEverywhere(t *testing.T) {
	tw := newCluster(t, 2, 1)
	a := tw.sites[0].start()
	tw.sites[1].broken = "no such file"
	var bad model.ObjectID
	f := a.define("f", &kind{do: func(s *site, e *msg.Execute) {
		if e.Task == bad.Task() {
			lacking(0, s).do(s, e)
		} else {
			lacking(10*time.Millisecond).do(s, e)
		}
	}}, opts())
	ids := a.calls(f, 500)
	bad = ids[5]
	tw.run(6 * time.Second)
	a.expectOutcomes(ids, 499, 1)
	if v := a.values[bad]; v.Code != model.CodeApp {
		t.Errorf("it has not its own error: %v", v.Failure)
	}
}

func TestAFaultOutlastsItsJobForAWhile(t *testing.T) {
	tw := newCluster(t, 1, 1)
	a := tw.sites[0].start()
	a.broken = "no such file"
	a.submit(a.define("f", &kind{}, opts()))
	tw.run(time.Second)
	a.step(&msg.JobEnded{Job: a.job})
	if len(a.c.Faults(tw.now.Add(time.Minute))) != 1 || len(a.c.Faults(tw.now.Add(time.Hour))) != 0 {
		t.Errorf("the faults are %v", a.c.Faults(tw.now))
	}
	a.broken = ""
	a.start().define("f", &kind{}, opts())
	tw.run(time.Second)
	if faults := a.c.Faults(tw.now); len(faults) > 0 {
		t.Errorf("a worker has started, and the faults are %v", faults)
	}
}
