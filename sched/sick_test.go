package sched

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// failingFirst is a function whose first attempts fail, wherever they run.
func failingFirst(failures uint32) *kind {
	return &kind{do: func(s *site, e *msg.Execute) {
		status := model.StatusOK
		if e.Attempt < failures {
			status = model.StatusRetry
		}
		s.endAfter(time.Millisecond, e, status, func() {})
	}}
}

func TestHowSoonARetryReturnsIfNoOtherPeerEverHasRoom(t *testing.T) {
	for _, c := range []struct {
		name           string
		failures       uint32
		retries        int
		notYet, within time.Duration
	}{
		{"after one failure", 1, 3, 0, 500 * time.Millisecond},
		{"after two", 2, 3, 0, 500 * time.Millisecond},
		{"after many", 7, 10, 0, 7 * time.Second},
		{"as a last attempt", 1, 1, 29 * time.Second, 32 * time.Second},
		{"as a last attempt after repeated failures", 3, 3, 29 * time.Second, 32 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			tw, a := crowd(t, 1, 1)
			o := opts(func(o *model.Options) { o.MaxRetries = c.retries })
			id := a.submit(a.define("f", failingFirst(c.failures), o))
			if c.notYet > 0 {
				tw.run(c.notYet)
				if v, _ := a.c.Task(id.Task()); !strings.Contains(v.Reason, "it has failed at peer x0") {
					t.Errorf("after %s it waits because %q", c.notYet, v.Reason)
				}
			}
			tw.run(c.within - c.notYet)
			a.expectOutcomes([]model.ObjectID{id}, 1, 0)
		})
	}
}

func TestARetryPrefersAnotherPeerWithRoom(t *testing.T) {
	tw := newCluster(t, 2, 4)
	a := tw.sites[0].start()
	a.calls(a.define("f", failingFirst(1), opts()), 1)
	tw.run(time.Second)
	if counts := tw.counts(); counts[0] != 1 || counts[1] != 1 {
		t.Errorf("the peers have run %v attempts", counts)
	}
}

// One peer fails an attempt with one probability, and the others with another.
func TestAPeerIsNamedOnlyIfItKeepsFailing(t *testing.T) {
	for _, c := range []struct {
		there, elsewhere float64
		isSick           bool
	}{{0.05, 0.05, false}, {0.5, 0.5, false}, {0.9, 0.02, true}, {1, 0.5, true}} {
		tw := newCluster(t, 3, 2)
		a, dice := tw.sites[0].start(), rand.New(rand.NewPCG(1, 1))
		ids := a.calls(a.define("f", &kind{do: func(s *site, e *msg.Execute) {
			rate, status := c.elsewhere, model.StatusOK
			if s == tw.sites[1] {
				rate = c.there
			}
			if dice.Float64() < rate {
				status = model.StatusRetry
			}
			s.endAfter(100*time.Millisecond, e, status, func() {})
		}}, opts(func(o *model.Options) { o.MaxRetries = -1 })), 200)
		tw.run(time.Minute)
		a.expectOutcomes(ids, 200, 0)
		if isSick := len(a.warns) > 0; isSick != c.isSick {
			t.Errorf("failure rates of %g and %g: the warnings are %q", c.there, c.elsewhere, a.warns)
		}
	}
}

// The next owner must know which attempt is the last, although it has not seen the first.
func TestALastAttemptWaitsForASilentPeerAfterATakeover(t *testing.T) {
	tw := newCluster(t, 2, 1)
	o := tw.add("o", 1, nil).startDetached()
	here := strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: o.id})
	o.submit(o.define("busy", &kind{run: 2 * time.Second}, opts(here)))
	tw.run(100 * time.Millisecond)
	f := &kind{do: func(s *site, e *msg.Execute) {
		status := model.StatusRetry
		if s == o {
			status = model.StatusOK
		}
		s.endAfter(time.Millisecond, e, status, func() {})
	}}
	slowly := opts(func(o *model.Options) { o.MaxRetries, o.RetryBase, o.RetryMax = 3, 4*time.Second, 4*time.Second })
	id := o.submit(o.define("f", f, slowly))
	tw.run(time.Second)
	for _, s := range tw.sites[:2] {
		tw.cut(s, o, 50*time.Second)
	}
	tw.run(2 * time.Minute)
	o.expectOutcomes([]model.ObjectID{id}, 1, 0)
}

// Other inputs succeed everywhere meanwhile, so no failure speaks against a peer for long.
func TestAnInputThatWorksAtOnePeerReachesIt(t *testing.T) {
	const calls, rareEvery = 600, 20
	tw := newCluster(t, 3, 3)
	a, isRare := tw.sites[0].start(), map[model.TaskID]bool{}
	f := a.define("f", &kind{do: func(s *site, e *msg.Execute) {
		if isRare[e.Task] && s != tw.sites[2] {
			s.endAfter(600*time.Millisecond, e, model.StatusRetry, func() {})
			return
		}
		s.endAfter(100*time.Millisecond, e, model.StatusOK, func() {})
	}}, opts())
	var ids []model.ObjectID
	for i := range calls {
		tw.after(time.Duration(i)*20*time.Millisecond, func() {
			ids = append(ids, a.submit(f))
			isRare[ids[i].Task()] = i >= 60 && i%rareEvery == 0
		})
	}
	tw.run(2 * time.Minute)
	a.expectOutcomes(ids, calls, 0)
}

// Only a retry finds the peer that has a call's file, so it must not repeat a peer while an untried one is idle.
func TestRetriesReachEveryIdlePeer(t *testing.T) {
	for seed := range uint64(20) {
		tw, dice := newCluster(t, 3, 2), rand.New(rand.NewPCG(seed, 1))
		a := tw.sites[0].start()
		var holder *site
		f := a.define("f", &kind{do: func(s *site, e *msg.Execute) {
			status := model.StatusRetry
			if s == holder {
				status = model.StatusOK
			}
			s.endAfter(20*time.Millisecond, e, status, func() {})
		}}, opts())
		for i := range 30 {
			holder = tw.sites[dice.IntN(3)]
			if i%3 == 0 { // The first attempts run here, and a long run of failures would pause the peer.
				holder = a
			}
			ids := a.calls(f, 1)
			tw.run(5 * time.Second)
			a.expectOutcomes(ids, 1, 0)
		}
	}
}

func TestABrokenPeerGetsNoLastAttemptAfterABatchWithBadInputs(t *testing.T) {
	tw := newCluster(t, 2, 2)
	a, isBad := tw.sites[0].start(), map[model.TaskID]bool{}
	var broken *site
	run := 200 * time.Millisecond
	f := a.define("f", &kind{do: func(s *site, e *msg.Execute) {
		if isBad[e.Task] || s == broken {
			s.endAfter(time.Millisecond, e, model.StatusRetry, func() {})
			return
		}
		s.endAfter(run, e, model.StatusOK, func() {})
	}}, opts())
	ids := a.calls(f, 30)
	for i, id := range ids {
		isBad[id.Task()] = i%3 == 2
	}
	tw.run(time.Minute)
	a.expectOutcomes(ids, 20, 10)

	broken, run = tw.sites[1], 5*time.Second
	ids = a.calls(f, 6)
	tw.run(time.Minute)
	a.expectOutcomes(ids, 6, 0)
}

// A retry that waited for the other peer would outlast the drain's timeout.
func TestBadInputsDoNotHoldUpADrain(t *testing.T) {
	tw := newCluster(t, 2, 2)
	a := tw.sites[0].start()
	there := strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: tw.sites[1].id})
	a.calls(a.define("busy", &kind{run: time.Hour}, opts(there)), 2)
	tw.run(time.Second)
	ids := a.calls(a.define("f", failingFirst(100), opts()), 3)
	tw.run(time.Second)
	a.step(&msg.Drain{})
	tw.run(5 * time.Second)
	a.expectOutcomes(ids, 0, 3)
}

// Other tasks keep the peer busy after a short outage, so it is never idle.
func TestRetriesReturnToAFailingPeerThatHasOtherWork(t *testing.T) {
	tw := newCluster(t, 2, 2)
	a := tw.sites[0].start()
	there := strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: tw.sites[1].id})
	a.calls(a.define("long", &kind{run: time.Hour}, opts(there)), 2)
	tw.run(time.Second)
	outageEnds := tw.now.Add(time.Second)
	ids := a.calls(a.define("f", &kind{do: func(s *site, e *msg.Execute) {
		status := model.StatusOK
		if tw.now.Before(outageEnds) {
			status = model.StatusRetry
		}
		s.endAfter(time.Millisecond, e, status, func() {})
	}}, opts()), 8)
	tw.run(100 * time.Millisecond)
	a.calls(a.define("short", &kind{run: 200 * time.Millisecond}, opts()), 400)
	tw.run(33 * time.Second)
	a.expectOutcomes(ids, 8, 0)
}

// The owner has not placed the task that fills the healthy peer, since an actor there has called it.
func TestALastAttemptWaitsForAPeerThatPrivateTasksFill(t *testing.T) {
	k := newTalk(t)
	busy := k.near.define("busy", &kind{run: 8 * time.Second}, opts())
	k.caller.submit(busy)
	k.run(10 * time.Millisecond)
	ids := k.owner.calls(k.owner.define("f", &kind{do: func(s *site, e *msg.Execute) {
		status := model.StatusOK
		if s == k.far {
			status = model.StatusRetry
		}
		s.endAfter(time.Millisecond, e, status, func() {})
	}}, opts()), 10)
	k.run(20 * time.Second)
	k.owner.expectOutcomes(ids, 10, 0)
}

// failingAt is a function that fails at once at a peer or for a bad input, and otherwise runs for a while.
func failingAt(broken *site, isBad map[model.TaskID]bool, run time.Duration) *kind {
	return &kind{do: func(s *site, e *msg.Execute) {
		if s == broken || isBad[e.Task] {
			s.endAfter(time.Millisecond, e, model.StatusRetry, func() {})
			return
		}
		s.endAfter(run, e, model.StatusOK, func() {})
	}}
}

func TestABatchOfLongCallsSurvivesABrokenPeerAndBadInputs(t *testing.T) {
	tw := newCluster(t, 2, 1)
	a, isBad := tw.sites[0].start(), map[model.TaskID]bool{}
	ids := a.calls(a.define("f", failingAt(tw.sites[1], isBad, 5*time.Minute), opts()), 20)
	for _, id := range ids[5:12] {
		isBad[id.Task()] = true
	}
	tw.run(2 * time.Hour)
	a.expectOutcomes(ids, 13, 7)
}

func TestABadInputDoesNotWaitForALongCallAtAnotherPeer(t *testing.T) {
	tw := newCluster(t, 2, 1)
	a, isBad := tw.sites[0].start(), map[model.TaskID]bool{}
	f := a.define("f", failingAt(nil, isBad, 2*time.Hour), opts())
	a.submit(f)
	tw.run(time.Second)
	bad := a.calls(f, 2)
	isBad[bad[0].Task()], isBad[bad[1].Task()] = true, true
	tw.run(33 * time.Second)
	a.expectOutcomes(bad, 0, 2)
}
