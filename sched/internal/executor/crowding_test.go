package executor

import (
	"testing"

	"github.com/raygo/raygo/internal/msg"
)

func TestBlockedParentsGetMoreProcessesOnlyAfterPauses(t *testing.T) {
	r := newRig(t, 1, func(c *msg.Config) { c.MaxWorkers = 1000 })
	cl := r.class()
	fill := func() int {
		for before := -1; before < len(r.execs); {
			before = len(r.execs)
			r.assign(cl, 0)
			r.block(r.last())
			r.wait(childWait)
		}
		return len(r.execs)
	}
	r.expect("at first", fill(), blockedPerSlot)
	r.wait(pileWaitFirst)
	r.expect("after one pause", fill(), 2*blockedPerSlot)
	r.wait(pileWait)
	r.expect("after two", fill(), 2*pileGrowth*blockedPerSlot)
	child := r.assign(cl, 1)
	r.expect("a child starts at once", r.last().Task, child)
}

func TestShortTasksStartAProcessOnAKeptCPUOnlyAfterMuchWork(t *testing.T) {
	const run = childWait / 2
	for runs, wantWorkers := range map[int]int{1: 1, int(worthAProcess / run): 2} {
		r := newRig(t, 1)
		cl := r.class()
		for range runs {
			r.assign(cl, 0)
			r.finish(r.last(), run)
		}
		r.assign(cl, 0)
		r.block(r.last())
		next := r.assign(cl, 0)
		r.expect("workers", len(effects[*msg.StartWorker](r)), wantWorkers)
		r.wait(childWait)
		r.expect("begun last", r.last().Task, next)
	}
}
