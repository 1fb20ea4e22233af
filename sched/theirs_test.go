package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Invariant 9: what one peer may have another keep has a bound, and what is past it is said.

// The processes of a peer that are attached to jobs of another likewise: one past the
// bound gets answers, and the next can attach when one has left.
func TestProcsPastTheBound(t *testing.T) {
	tw := newCluster(t, 2, 1)
	a, b := tw.sites[0].startDetached(), tw.sites[1]
	kept := a.submit(a.define("f", &kind{run: time.Millisecond}, opts()))
	tw.run(time.Second)
	b.attach(a.job)
	tw.quick = true
	proc := func(n int) model.ProcID { return model.ProcID(uint64(b.tag)<<32 | uint64(1<<20+n)) }
	for n := range maxTheirProcs + 99 {
		a.step(&msg.Received{From: b.id, Msg: &msg.ProcJoined{Proc: proc(n), Job: a.job}})
	}
	if n := len(a.c.procs); n > maxTheirProcs+2 {
		t.Fatalf("it keeps %d processes", n)
	}
	if n := a.c.Counts().PastBound; n != 100 {
		t.Fatalf("%d were counted as past the bound", n)
	}
	b.attach(a.job)
	tw.quick = false
	gen := b.define("gen", &kind{}, generator(opts()))
	cl := b.define("g", &kind{run: time.Millisecond}, opts())
	x, y := b.submit(cl), b.submit(gen).Task()
	b.take(kept)
	z := model.NewTaskID(a.job, a.driver, 77)
	b.step(&msg.StreamOpen{Proc: b.driver, Task: z})
	b.outcome[5] = 99
	b.step(&msg.Cancel{Request: 5, Proc: b.driver, Task: kept.Task()})
	tw.run(time.Second)
	for _, id := range []model.ObjectID{x, kept} {
		if v := b.values[id]; v.Kind != msg.Failed || v.Code != model.CodeQueueFull {
			t.Errorf("%s: %+v", id, v)
		}
	}
	for _, id := range []model.TaskID{y, z} {
		if st := b.streams[id]; st == nil || !st.Ended || st.Failure.Code != model.CodeQueueFull {
			t.Errorf("stream of %s: %+v", id, st)
		}
	}
	if b.outcome[5] != model.CancelUnreachable {
		t.Errorf("cancel: %v", b.outcome[5])
	}
	a.step(&msg.Received{From: b.id, Msg: &msg.ProcLeft{Proc: proc(0)}})
	b.attach(a.job)
	b.take(kept)
	x = b.submit(b.define("again", &kind{run: time.Millisecond}, opts()))
	tw.run(time.Second)
	b.all([]model.ObjectID{kept, x})
}
