package executor

import (
	"testing"
	"time"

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

func TestAKillForMemoryLowersTheParallelism(t *testing.T) {
	r := newRig(t, 4)
	cl := r.class()
	used := map[msg.WorkerID]int64{}
	for range 3 {
		r.assign(cl, 0)
		used[r.last().Worker] = 1 << 30
	}
	r.event(&msg.KillForMemory{Over: 1 << 20, Used: used})
	r.event(&msg.WorkerGone{Worker: effects[*msg.OOMKill](r)[0].Worker})
	r.assign(cl, 0)
	r.expect("starts while two run", len(r.execs), 3)
	r.finish(r.execs[1], time.Second)
	r.expect("starts once one has ended", len(r.execs), 4)
}

func TestAKillOfASmallCallDoesNotBlameItsFunction(t *testing.T) {
	r := newRig(t, 4)
	cl := r.class()
	r.assign(cl, 0)
	r.event(&msg.KillForMemory{Over: 1 << 30, Used: map[msg.WorkerID]int64{r.last().Worker: 1 << 20}})
	r.expect("kills", len(effects[*msg.OOMKill](r)), 1)
	r.expect("warnings, with that of the kill", len(effects[*msg.Warn](r)), 1)
}
