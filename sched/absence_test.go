package sched

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// forBothKinds runs a test with a counter at site 1, in a job of site 0 that is detached or not.
func forBothKinds(t *testing.T, test func(t *testing.T, c *counters, call func())) {
	for name, start := range map[string]func(*site) *site{"plain": (*site).start, "detached": (*site).startDetached} {
		t.Run(name, func(t *testing.T) {
			c := newCounters(t, start)
			test(t, c, c.caller(c.sites[0], rand.New(rand.NewPCG(1, 8))))
		})
	}
}

// isolate cuts all links of a site.
func (tw *cluster) isolate(s *site, d time.Duration) {
	for _, other := range tw.sites {
		if other != s {
			tw.cut(s, other, d)
		}
	}
}

func (c *counters) wantLast(want count) {
	c.t.Helper()
	c.check()
	if last := c.history[len(c.history)-1].Output; last != want {
		c.t.Fatalf("the last answer is %+v, want %+v", last, want)
	}
}

// at names the sites that have a process of the counter.
func (c *counters) at() (ids []string) {
	for _, s := range c.sites {
		if !s.dead && slices.ContainsFunc(s.c.Workers(), func(w WorkerView) bool { return w.Actor == c.actor }) {
			ids = append(ids, s.id)
		}
	}
	return ids
}

func (c *counters) wantAt(ids ...string) {
	c.t.Helper()
	if !slices.Equal(c.at(), ids) {
		c.t.Fatalf("the counter has processes at %v, want %v", c.at(), ids)
	}
}

func TestAnActorOutlastsABrokenLink(t *testing.T) {
	forBothKinds(t, func(_ *testing.T, c *counters, call func()) {
		rng, calls := rand.New(rand.NewPCG(2, 8)), []func(){call}
		for _, d := range []time.Duration{time.Millisecond, 3 * time.Second, 55 * time.Second, 55 * time.Second} {
			c.around(10*time.Millisecond, rng, calls)
			c.run(10 * time.Millisecond)
			c.isolate(c.sites[1], d)
			c.around(d/2+3*time.Millisecond, rng, calls)
			c.around(d+3*time.Millisecond, rng, calls)
			c.run(d + time.Second)
		}
		c.wantLast(count{n: 4 * 18})
	})
}

// Each link ends before a message has crossed it.
func TestAnActorOutlastsALinkThatFlaps(t *testing.T) {
	forBothKinds(t, func(_ *testing.T, c *counters, call func()) {
		call()
		c.run(time.Second)
		for range 10 {
			c.cut(c.sites[0], c.sites[1], 30*time.Second)
			c.run(30*time.Second + c.lag/2)
		}
		c.run(time.Second)
		call()
		c.run(time.Second)
		c.wantLast(count{n: 2})
	})
}

func TestASilentPeerIsGivenUpAfterTheGracePeriod(t *testing.T) {
	forBothKinds(t, func(t *testing.T, c *counters, call func()) {
		c.isolate(c.sites[1], time.Hour)
		call()
		c.run(msg.DeadAfter(msg.DefaultGrace) - time.Second)
		c.wantAt("p1")
		if v, _ := c.sites[0].c.Actor(c.actor); v.State != msg.ActorAlive || v.Reason == "" {
			t.Errorf("while it is waited for: %+v", v)
		}
		c.run(2 * time.Second)
		v, _ := c.sites[0].c.Actor(c.actor)
		if v.Restarts != 1 {
			t.Errorf("after the wait: %+v", v)
		}
		c.wantLast(count{incarnation: 1, n: 1})
		if len(c.sites[0].c.Logs()) > 0 { // For all that p1 knows, the job waits for the peers with its log.
			c.wantAt(v.Peer, "p1")
			c.run(time.Hour)
		}
		c.wantAt(v.Peer)
	})
}

func TestAnActorThatWasKeptForAJobEndsWhenItsPeerHearsOfTheJobsEnd(t *testing.T) {
	c := newCounters(t, (*site).startDetached)
	c.isolate(c.sites[1], 10*time.Minute)
	c.run(5 * time.Minute)
	c.sites[0].step(&msg.JobEnded{Job: c.sites[0].job})
	c.run(time.Minute)
	c.wantAt("p1")
	c.wantNoJobs(4*time.Minute + 10*time.Second)
}

func TestOnlyAPeerThatIsWaitedForIsCalledUnreachable(t *testing.T) {
	for name, test := range map[string]struct {
		fault func(c *counters)
		warns bool
	}{
		"a long cut":  {func(c *counters) { c.isolate(c.sites[1], 10*time.Second) }, true},
		"a short cut": {func(c *counters) { c.isolate(c.sites[1], time.Second) }, false},
		"a crash":     {func(c *counters) { c.crash(c.sites[1]) }, false},
	} {
		c := newCounters(t, (*site).start)
		test.fault(c)
		c.run(20 * time.Second)
		if warns := c.sites[0].warns; strings.Contains(strings.Join(warns, ""), "is unreachable") != test.warns {
			t.Errorf("after %s: %q", name, warns)
		}
	}
}

func TestFollowersWaitForAUnreachableOwnerThatHasAnActor(t *testing.T) {
	rng := rand.New(rand.NewPCG(4, 8))
	c := newCounters(t, func(first *site) *site { return first.tw.sites[1].startDetached() })
	owner := c.sites[1]
	c.sites[2].attach(c.actor.Job())
	calls := []func(){c.caller(c.sites[2], rng)}
	c.around(10*time.Millisecond, rng, calls)
	c.run(10 * time.Millisecond)
	c.isolate(owner, 55*time.Second)
	c.around(time.Second, rng, calls)
	c.wantLast(count{n: 12})

	c.isolate(owner, time.Hour)
	c.around(time.Second, rng, calls)
	c.run(15 * time.Second)
	c.wantLast(count{incarnation: 1, n: 6})
}

func TestAPeerThatIsGoneIsNotWaitedFor(t *testing.T) {
	for _, death := range []msg.PeerDead{{Peer: "p1", Exited: true}, {Peer: "p1", Refused: true}} {
		forBothKinds(t, func(t *testing.T, c *counters, _ func()) {
			c.powerOff(c.sites[1])
			c.run(20 * time.Second)
			c.wantAt()
			c.sites[0].step(&death)
			c.run(100 * time.Millisecond)
			if len(c.at()) != 1 {
				t.Errorf("after %+v it has processes at %v", death, c.at())
			}
		})
	}
}

func TestAPeerThatIsBackWithoutTheJobIsNotWaitedFor(t *testing.T) {
	forBothKinds(t, func(_ *testing.T, c *counters, call func()) {
		c.isolate(c.sites[1], 5*time.Second)
		c.sites[1].step(&msg.JobEnded{Job: c.actor.Job(), Reason: "the peer stopped"})
		call()
		c.run(6 * time.Second)
		c.wantLast(count{incarnation: 1, n: 1})
	})
}

func TestWhatEndedDuringACutEndsWhenTheLinkIsBack(t *testing.T) {
	for name, end := range map[string]func(c *counters, owner *site){
		"the job": func(_ *counters, owner *site) { owner.step(&msg.ProcGone{Proc: owner.driver}) },
		"the owner's wait": func(c *counters, owner *site) {
			owner.step(&msg.PeerDead{Peer: "p1", Refused: true})
			owner.step(&msg.Cancel{Task: c.actor})
		},
		"the actor": func(c *counters, owner *site) { owner.step(&msg.Cancel{Task: c.actor}) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCounters(t, (*site).start)
			c.isolate(c.sites[1], 10*time.Second)
			end(c, c.sites[0])
			c.run(9 * time.Second)
			c.wantAt("p1")
			c.run(1100 * time.Millisecond)
			c.wantAt()
			c.run(time.Second) // its slot is kept as a lease
			c.wantNothingReserved()
		})
	}
}

func TestActorsEndWithAnOwnerThatIsGone(t *testing.T) {
	c := newCounters(t, (*site).start)
	c.crash(c.sites[0])
	c.run(2 * time.Second)
	c.wantAt()
}

func TestPlainTasksDoNotWaitForAPeerWithActors(t *testing.T) {
	forBothKinds(t, func(t *testing.T, c *counters, _ func()) {
		owner := c.sites[0]
		there := func(retries int) model.Options {
			return opts(func(o *model.Options) {
				o.CPU, o.MaxRetries = 0, retries
				o.Strategy = model.Strategy{Kind: model.StrategyAffinity, Peer: "p1", Soft: true}
			})
		}
		made := owner.submit(owner.define("big", &kind{big: 1 << 20}, there(1)))
		moves := owner.submit(owner.define("moves", &kind{run: 2 * time.Second}, there(1)))
		stays := owner.submit(owner.define("stays", &kind{run: 2 * time.Second}, there(0)))
		c.run(time.Second)
		c.isolate(c.sites[1], 30*time.Second)
		c.run(2 * time.Second)
		owner.want(made)
		c.run(2 * time.Second)
		if owner.values[moves].Kind != msg.Inline || c.runs[made.Task()] != 2 {
			t.Fatalf("during the cut: %+v, and %d runs for a lost value", owner.values[moves], c.runs[made.Task()])
		}
		c.run(30 * time.Second)
		if owner.values[stays].Kind != msg.Inline || c.runs[stays.Task()] != 1 {
			t.Errorf("a task without retries ran %d times: %+v", c.runs[stays.Task()], owner.values[stays])
		}
		if c.sites[1].store[made] {
			t.Error("the peer keeps bytes that its owner has given up")
		}
	})
}

func TestAProcessThatIsCutOffIsHeldBack(t *testing.T) {
	c := newCounters(t, (*site).start)
	s := c.sites[2]
	s.attach(c.actor.Job())
	add := s.define("add", c.add, methodOpts(0))
	c.isolate(s, 10*time.Second)
	for !s.c.procs[s.driver].halted {
		s.seq++
		if s.seq > 20 {
			t.Fatal("it may go on calling")
		}
		s.step(&msg.Submit{
			Task: model.NewTaskID(s.job, s.driver, s.seq), Class: add, Proc: s.driver, Args: make([]byte, 1<<20),
			Nested: []model.ObjectID{handleOf(c.actor)},
		})
	}
	c.run(11 * time.Second)
	if s.c.procs[s.driver].halted || c.last[s.driver] != s.seq {
		t.Errorf("it is held back after the cut, or only %d of %d calls ran", c.last[s.driver], s.seq)
	}
}

func TestAGroupOutlastsABrokenLink(t *testing.T) {
	tw := newCluster(t, 3, 2)
	s := tw.sites[0].start()
	id := s.reserve(model.GroupStrictSpread, 3, 2)
	inside := s.submit(s.defineIn("f", 10*time.Second, id, 1))
	tw.run(time.Second)
	before := s.groupView(id)
	tw.add("spare", 2, nil)
	tw.isolate(s, 40*time.Second)
	tw.run(45 * time.Second)
	if after := s.groupView(id); after.State != "CREATED" || !slices.Equal(after.At, before.At) {
		t.Errorf("it was %+v, and is %+v", before, after)
	}
	if s.values[inside].Kind != msg.Inline || tw.runs[inside.Task()] != 1 {
		t.Errorf("its task ran %d times: %+v", tw.runs[inside.Task()], s.values[inside])
	}
}

// A job gets a log when it begins to host a detached actor.
func TestSessionsGoOnWhenAJobGetsALog(t *testing.T) {
	for _, logAt := range []time.Duration{0, 2 * time.Second, 5*time.Second + 100*time.Microsecond} {
		t.Run(fmt.Sprint(logAt), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(3, 8))
			c := newCounters(t, (*site).start)
			calls := []func(){c.caller(c.sites[0], rng)}
			c.after(time.Second+logAt, func() { c.sites[0].step(&msg.StartLog{Job: c.actor.Job()}) })
			for range 10 { // so that some have been confirmed
				c.around(500*time.Millisecond, rng, calls)
			}
			c.around(2*time.Second, rng, calls)
			c.run(2 * time.Second)
			c.isolate(c.sites[1], 4*time.Second)
			c.around(time.Second, rng, calls)
			c.run(10 * time.Second)
			c.wantLast(count{n: 72})
			if c.sites[1].c.jobs[c.actor.Job()].session.HasNoLog() {
				t.Error("the executor does not know of the log")
			}
		})
	}
}

func TestAnOwnerThatWasFrozenStillWaitsForItsRollCall(t *testing.T) {
	c := newCounters(t, (*site).start)
	owner := c.sites[0]
	c.sites[1].mute = true
	for c.sent["*msg.RollCall"] == 0 {
		c.run(time.Second)
	}
	owner.c.Step(c.now.Add(45*time.Second), &msg.Tick{})
	if v, _ := owner.c.Actor(c.actor); v.State != msg.ActorAlive {
		t.Errorf("the actor is %+v", v)
	}
}
