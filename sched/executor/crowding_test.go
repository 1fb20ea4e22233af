package executor

import (
	"testing"

	"github.com/raygo/raygo/sched/msg"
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
