package sched

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Room is set aside for a task that has waited too long, whoever owns it, and no more than it needs.

// varying is a function that takes between half and one and a half of a time.
func varying(mean time.Duration) *kind {
	rng := rand.New(rand.NewPCG(1, 2))
	return &kind{do: func(s *site, e *msg.Execute) {
		run := mean/2 + time.Duration(rng.Int64N(int64(mean)))
		s.tw.after(run, func() {
			s.over(&msg.Result{
				Worker: e.Worker, Task: e.Task, Award: e.Award, Run: run, Outcomes: []msg.Outcome{{Value: inline("v")}},
			})
		})
	}}
}

func needs(cpus float64) func(*model.Options) { return func(o *model.Options) { o.CPU = q(cpus) } }

// timeTo is how long it takes until a value is there, up to a limit.
func (s *site) timeTo(id model.ObjectID, limit time.Duration) time.Duration {
	began := s.tw.now
	for s.values[id].Kind == msg.None && s.tw.now.Sub(began) < limit {
		s.tw.run(10 * time.Millisecond)
	}
	return s.tw.now.Sub(began)
}

// forEachOwners runs a test with a machine of four CPUs and two jobs, which it or other peers own.
func forEachOwners(t *testing.T, test func(t *testing.T, machine, first, second *site)) {
	for _, owners := range [][2]int{{0, 1}, {1, 0}, {1, 2}, {0, 0}, {1, 1}} {
		t.Run(fmt.Sprintf("owners %d and %d", owners[0], owners[1]), func(t *testing.T) {
			tw := newCluster(t, 0, 0)
			tw.quick = true
			machine := tw.add("machine", 4, nil, func(c *Config) { c.Resources.GPUIDs = []string{"g"} })
			tw.add("a", 0, nil)
			tw.add("b", 0, nil)
			first, second := tw.sites[owners[0]].start(), tw.sites[owners[1]]
			if second != first {
				second.start()
			}
			test(t, machine, first, second)
			if err := machine.c.Check(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestAClaimThatCannotBeMetLeavesTheRestInUse(t *testing.T) {
	forEachOwners(t, func(t *testing.T, machine, small, large *site) {
		tw := machine.tw
		small.submit(small.define("long", &kind{run: time.Minute}, opts()))
		tw.run(time.Second)
		id := large.submit(large.define("large", &kind{run: time.Millisecond}, opts(needs(4))))
		small.calls(small.define("small", varying(200*time.Millisecond), opts()), 1500)
		tw.run(50 * time.Second)
		if full := 3 * 5 * 50; machine.ran < full*9/10 {
			t.Errorf("three CPUs ran %d small tasks, and could have run %d", machine.ran, full)
		}
		if took := large.timeTo(id, time.Minute); took > 10*time.Second {
			t.Errorf("the large task took another %s; the long one ended after 9s", took)
		}
	})
}

func TestAClaimForAGPUSetsAsideOneCPU(t *testing.T) {
	forEachOwners(t, func(t *testing.T, machine, small, gpu *site) {
		ids := gpu.calls(gpu.define("gpu", varying(5*time.Second), opts(func(o *model.Options) { o.GPU = q(1) })), 8)
		small.calls(small.define("small", varying(5*time.Second), opts()), 100)
		machine.tw.run(time.Minute)
		gpu.all(ids)
		if least := 8 + 2*12; machine.ran < least {
			t.Errorf("%d tasks ran, want at least %d: those of the GPU, and others on two CPUs", machine.ran, least)
		}
	})
}

func TestAClaimDoesNotHoldUpHigherPriorities(t *testing.T) {
	forEachOwners(t, func(t *testing.T, machine, urgent, _ *site) {
		large := urgent // A priority counts within its job.
		cl := urgent.define("urgent", varying(time.Second), opts(func(o *model.Options) { o.Priority = 1 }))
		ids := urgent.calls(cl, 40)
		machine.tw.run(100 * time.Millisecond)
		large.submit(large.define("large", &kind{run: time.Hour}, opts(needs(4))))
		machine.tw.run(12 * time.Second)
		urgent.all(ids)
	})
}

func TestFewPeersSetRoomAsideForOneTask(t *testing.T) {
	tw := newCluster(t, 12, 4)
	tw.quick = true
	owner := tw.add("owner", 0, nil).start()
	for _, s := range tw.sites[:11] { // only the last one will ever be empty
		owner.submit(owner.define("for ever at "+s.id, &kind{run: time.Hour},
			opts(strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: s.id}))))
	}
	owner.calls(owner.define("small", varying(time.Second), opts()), 4000)
	tw.run(time.Second)
	claimedAt := map[string]bool{}
	var large msg.ClassID
	tw.onSend = func(to string, m msg.Message) {
		if c, ok := m.(*msg.Call); ok && c.Overdue && c.Class == large {
			claimedAt[to] = true
		}
	}
	large = owner.define("large", &kind{run: time.Millisecond}, opts(needs(4)))
	id := owner.submit(large)
	tw.run(3 * time.Second)
	if len(claimedAt) != 2 {
		t.Errorf("after 3s it has claims at %v, want two peers", claimedAt)
	}
	if took := owner.timeTo(id, 2*time.Minute); took > 70*time.Second {
		t.Errorf("the large task took %s", took)
	}
}

func TestAPeerWithoutResourcesRunsNothing(t *testing.T) {
	tw := newCluster(t, 0, 0)
	nothing := func(c *Config) { c.Resources = msg.Resources{} }
	owner, other := tw.add("owner", 0, nil, nothing).start(), tw.add("other", 0, nil, nothing)
	id := owner.submit(owner.define("free", &kind{run: time.Millisecond}, opts(needs(0))))
	tw.run(time.Minute)
	if owner.ran+other.ran > 0 || tw.sent["*msg.Call"] > 0 {
		t.Fatalf("tasks ran %v, with the messages %v", tw.counts(), tw.sent)
	}
	tw.add("without CPUs", 0, nil)
	tw.run(time.Second)
	owner.all([]model.ObjectID{id})
}
