//go:build slow

package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestAHandoverAtAnyMomentRunsEachTaskOnce(t *testing.T) {
	for i := range 60 {
		tw := newCluster(t, 1+i%4, 2)
		laptop := startOnLaptop(tw.sites[0])
		noRetries := opts(func(o *model.Options) { o.MaxRetries = 0 })
		cl := laptop.define("f", &kind{run: 2 * time.Millisecond}, noRetries)
		var ids []model.ObjectID
		for n := range 100 {
			ids = append(ids, laptop.submit(cl))
			if n >= i {
				laptop.handOver()
			}
			tw.run(170 * time.Microsecond)
		}
		tw.run(300 * time.Millisecond)
		laptop.all(ids)
		if tw.ownerOf(laptop.job) == laptop {
			t.Fatalf("run %d: the laptop still owns its job", i)
		}
		for _, id := range ids {
			if tw.runs[id.Task()] != 1 || laptop.values[id].Kind != msg.Inline {
				t.Fatalf("run %d: task %s ran %d times: %+v", i, id, tw.runs[id.Task()], laptop.values[id])
			}
		}
		laptop.step(&msg.ProcGone{Proc: laptop.driver})
		tw.wantNoJobs(time.Second)
	}
}

// The next owner dies too, with the answers that it was about to give. So the session must know what is still open.
func TestAnOwnerThatDrainsLosesNoAnswerOfItsProcesses(t *testing.T) {
	for i := range 30 {
		tw := newCluster(t, 5, 2)
		first := tw.sites[0].startDetached()
		tw.run(time.Second)
		cl := first.define("f", &kind{run: time.Duration(1+i) * time.Millisecond}, opts())
		var ids []model.ObjectID
		for range 200 {
			ids = append(ids, first.submit(cl))
		}
		tw.run(time.Duration(i) * 1100 * time.Microsecond)
		first.step(&msg.Drain{})
		first.handOver()
		tw.run(100 * time.Millisecond)
		next := tw.ownerOf(first.job)
		if next == first {
			t.Fatalf("run %d: the peer still owns its job", i)
		}
		tw.cut(first, next, time.Minute)
		tw.run(100 * time.Millisecond)
		tw.crash(next)
		tw.run(10 * time.Second)
		first.all(ids)
	}
}
