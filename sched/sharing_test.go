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

func (s *site) endAfter(d time.Duration, e *msg.Execute, status model.Status, then func()) {
	value := inline("v")
	if status != model.StatusOK {
		value = msg.Fail(model.Fail(model.CodeApp, "stale file handle"))
	}
	s.tw.after(d, func() {
		then()
		s.over(&msg.Result{
			Worker: e.Worker, Task: e.Task, Award: e.Award, Status: status, Run: d,
			Outcomes: []msg.Outcome{{Value: value}},
		})
	})
}

func TestASickPeerIsPausedAndNamed(t *testing.T) {
	for index := range 2 {
		tw := newCluster(t, 3, 2)
		a, sick, failures := tw.sites[0].start(), tw.sites[index], 0
		cl := a.define("f", &kind{do: func(s *site, e *msg.Execute) {
			if s == sick {
				s.endAfter(time.Millisecond, e, model.StatusRetry, func() { failures++ })
			} else {
				s.endAfter(100*time.Millisecond, e, model.StatusOK, func() {})
			}
		}}, opts())
		a.calls(cl, 20)
		tw.run(time.Second)
		failures = 0
		ids := a.calls(cl, 400)
		tw.run(12 * time.Second)
		a.expectOutcomes(ids, 400, 0)
		if failures > 80 || len(a.warns) != 1 {
			t.Errorf("%d more attempts failed, with the warnings %q", failures, a.warns)
		}
		for _, s := range tw.sites {
			if faults := s.c.Faults(tw.now); (len(faults) > 0) != (s == sick) {
				t.Errorf("%s has the faults %v", s.id, faults)
			}
		}
	}
}

func TestAFunctionLimitsItsConcurrentCalls(t *testing.T) {
	for _, run := range []time.Duration{100 * time.Microsecond, 100 * time.Millisecond} {
		tw := newCluster(t, 3, 4)
		a, running, most := tw.sites[0].start(), 0, 0
		query := &kind{do: func(s *site, e *msg.Execute) {
			running++
			most = max(most, running)
			s.endAfter(run, e, model.StatusOK, func() { running-- })
		}}
		var ids []model.ObjectID
		for i := range 20 { // more classes than get turns at once
			limited := func(o *model.Options) { o.MaxConcurrent, o.LimitOf = 3, "query" }
			ids = append(ids, a.calls(a.define(fmt.Sprint("query", i), query, opts(limited)), 6)...)
		}
		others := a.calls(a.define("other", &kind{run: 100 * time.Millisecond}, opts()), 36)
		tw.run(time.Second)
		a.all(others)
		tw.run(4 * time.Second)
		a.all(ids)
		if most != 3 {
			t.Errorf("%d calls of %s ran at once, want 3", most, run)
		}
	}
}

func TestALimitHoldsWhileAPeerIsUnreachable(t *testing.T) {
	tw, a := crowd(t, 2, 1)
	var at []*site
	query := &kind{do: func(s *site, _ *msg.Execute) { at = append(at, s) }}
	a.submit(a.define("query", query, opts(func(o *model.Options) { o.MaxConcurrent = 1 })))
	tw.run(time.Second)
	tw.isolate(at[0], time.Hour)
	tw.run(msg.DefaultGrace / 2)
	if len(at) != 1 {
		t.Errorf("%d calls run under a limit of 1", len(at))
	}
	tw.run(2 * msg.DefaultGrace)
	if len(at) != 2 {
		t.Errorf("the call has begun %d times, although its peer is dead", len(at))
	}
}

func TestGPUsArePacked(t *testing.T) {
	tw := newCluster(t, 1, 0)
	for i := range 3 {
		tw.add(fmt.Sprint("g", i), 8, nil, func(c *Config) { c.Resources.GPUIDs = []string{"0", "1", "2", "3"} })
	}
	a := tw.sites[0].start()
	for _, s := range tw.sites[1:] {
		a.made(s)
	}
	small := a.define("small", &kind{run: time.Hour}, opts(func(o *model.Options) { o.GPU = q(1) }))
	for range 4 {
		a.submit(small)
		tw.run(time.Second)
	}
	if counts := tw.counts(); !slices.Contains(counts, 5) {
		t.Errorf("the peers have run %v", counts)
	}
}

func TestTheNextOwnerKeepsALimit(t *testing.T) {
	tw := newCluster(t, 1, 0)
	for i := range 2 { // They know the function from the log alone.
		tw.add(fmt.Sprint("follower", i), 0, nil)
	}
	a, running, most, ended := tw.sites[0].startDetached(), 0, 0, 0
	tw.run(time.Second)
	tw.add("x", 8, nil)
	a.calls(a.define("query", &kind{do: func(s *site, e *msg.Execute) {
		running++
		most = max(most, running)
		s.endAfter(5*time.Second, e, model.StatusOK, func() { running, ended = running-1, ended+1 })
	}}, opts(func(o *model.Options) { o.MaxConcurrent = 2 })), 8)
	tw.run(time.Second)
	tw.lose(tw.ownerOf(a.job))
	tw.run(time.Minute)
	if most != 2 || ended != 8 {
		t.Errorf("%d calls have ended, and %d ran at once", ended, most)
	}
}

func TestLargeRequestsGetATurnBesideShortLivedGroups(t *testing.T) {
	for _, asGroup := range []bool{false, true} {
		forEachOwners(t, func(t *testing.T, machine, sweep, large *site) {
			tw := machine.tw
			var id model.TaskID
			trials := map[model.TaskID]int{} // the steps for which each has been reserved
			for step := range 300 {
				if len(trials) < 8 && step%4 == 0 {
					trials[sweep.reserve(model.GroupPack, 1, 1)] = 0
				}
				for _, b := range machine.c.exec.Bundles() {
					if b.Group == id {
						return
					}
					trials[b.Group]++
					if trials[b.Group] == 30 {
						sweep.removeGroup(b.Group)
						delete(trials, b.Group)
					}
				}
				switch {
				case machine.ran > 0:
					return
				case step == 50 && asGroup:
					id = large.reserve(model.GroupPack, 1, 4)
				case step == 50:
					large.submit(large.define("large", &kind{run: time.Second}, opts(needs(4))))
				}
				tw.run(100 * time.Millisecond)
			}
			t.Errorf("as a group: %v; it has waited for 25 s beside trials of 3 s", asGroup)
		})
	}
}

func TestATaskThatHasChosenTooFewGPUsIsToldSo(t *testing.T) {
	tw := newCluster(t, 1, 0)
	g := tw.add("g", 2, nil, func(c *Config) { c.Resources.GPUIDs = []string{"0", "1", "2", "3"} })
	a := tw.sites[0].start()
	a.made(g)
	a.submit(a.define("large", &kind{}, opts(func(o *model.Options) {
		o.GPU, o.Env = q(3), map[string]string{msg.DevicesVariable: "GPU=2,3"}
	})))
	tw.run(time.Minute)
	if said := strings.Join(a.warns, "\n"); !strings.Contains(said, "more devices than it may take") {
		t.Errorf("the warnings are %q", said)
	}
}
