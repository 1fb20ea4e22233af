package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// What holds at a job's owner holds at any other peer.

// callsInTurn is how long a task takes to call and get 20 children of a millisecond, one after the
// other, in a cluster of peers with so many CPUs. The first peer owns the job. So many tasks of
// 100 ms wait meanwhile.
func callsInTurn(t *testing.T, others int, cpus ...float64) time.Duration {
	tw := newCluster(t, 1, cpus[0])
	for i, n := range cpus[1:] {
		tw.add(string(rune('a'+i)), n, nil)
	}
	owner := tw.sites[0].start()
	owner.define("child", &kind{run: time.Millisecond}, opts())
	var took time.Duration
	parent := func(s *site, e *msg.Execute) {
		began, proc := tw.now, s.procs[e.Worker]
		child := msg.ClassID(1)
		if s != owner {
			s.job = owner.job
			child = s.define("child", tw.kinds["child"], opts())
		}
		var call func(n uint32)
		call = func(n uint32) {
			if n > 20 {
				took = tw.now.Sub(began)
				s.finish(e, inline("done"))
				return
			}
			id := model.NewTaskID(owner.job, proc, n)
			s.step(&msg.Submit{Task: id, Class: child, Proc: proc, Parent: e.Task})
			s.await(e, []model.ObjectID{id.Object(0)}, func() { call(n + 1) })
		}
		call(1)
	}
	id := owner.submit(owner.define("parent", &kind{do: parent}, opts()))
	owner.calls(owner.define("other", &kind{run: 100 * time.Millisecond}, opts()), others)
	tw.run(time.Minute)
	owner.all([]model.ObjectID{id})
	return took
}

func TestANestedGetCostsOnlyRoundTripsElsewhere(t *testing.T) {
	const roundTrips = 20 * 2 * 400 * time.Microsecond // for the call and its bid, and for the task and its value
	for _, others := range []int{0, 100} {
		home, away := callsInTurn(t, others, 1), callsInTurn(t, others, 0, 1)
		if away > home+roundTrips*3/2 {
			t.Errorf("beside %d other tasks, 20 nested calls take %s at the owner and %s elsewhere", others, home, away)
		}
	}
}

func TestPendingTimeoutHoldsForATaskThatWasSentAhead(t *testing.T) {
	const limit = 200 * time.Millisecond
	for name, ownersCPUs := range map[string]float64{"to another peer": 0, "to a worker": 1} {
		tw := newCluster(t, 1, ownersCPUs)
		tw.add("x", 1-ownersCPUs, nil)
		a := tw.sites[0].start()
		o := opts(func(o *model.Options) { o.PendingTimeout = limit })
		cl := a.define("f", &kind{run: 100 * time.Microsecond}, o)
		short := a.burst(cl, 20)
		tw.run(50 * time.Millisecond)
		a.all(short)

		tw.kinds["f"].run = time.Hour
		ids := a.burst(cl, 3)
		tw.run(limit * 3 / 2)
		for _, id := range ids[1:] {
			if v := a.values[id]; v.Code != model.CodePendingTimeout {
				t.Errorf("sent ahead %s: after %s the value is %+v", name, limit*3/2, v)
			}
		}
	}
}

// The owner cannot end a task while another peer has it, so it does when the task comes back.
func TestPendingTimeoutEndsWhileATaskIsAtAnotherPeer(t *testing.T) {
	tw := newCluster(t, 1, 0)
	tw.add("x", 1, nil)
	a := tw.sites[0].start()
	o := opts(func(o *model.Options) { o.PendingTimeout = 4 * time.Millisecond })
	cl := a.define("f", &kind{run: 100 * time.Microsecond}, o)
	a.burst(cl, 10)
	tw.run(50 * time.Millisecond)

	tw.kinds["f"].run = time.Hour
	ids := a.burst(cl, 3)
	tw.run(time.Second)
	for _, id := range ids[1:] {
		if v := a.values[id]; v.Code != model.CodePendingTimeout {
			t.Errorf("the value is %+v", v)
		}
	}
}
