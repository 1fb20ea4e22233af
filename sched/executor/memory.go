package executor

import (
	"cmp"
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// alikeBytes and alikeShare are how far workers may differ in what they use beyond
// what was asked for and still count as equals.
const (
	alikeBytes = 64 << 20
	alikeShare = 8 // an eighth of the most
)

// killIdle kills idle workers until they have freed more than is over the limit, and reports whether they
// have. The largest go first, and those that hold refs last.
func (x *Executor) killIdle(e *msg.KillForMemory) (enough bool) {
	spare := slices.DeleteFunc(slices.Clone(x.order), func(w *worker) bool {
		return w.state != idle || e.Used[w.id] <= 0
	})
	slices.SortStableFunc(spare, func(a, b *worker) int { return cmp.Compare(e.Used[b.id], e.Used[a.id]) })
	var freed int64
	for _, holdsRefs := range []bool{false, true} {
		for _, w := range spare {
			if freed <= e.Over && x.host.HoldsRefs(w.proc) == holdsRefs {
				freed += e.Used[w.id]
				w.stop(true)
			}
		}
	}
	return freed > e.Over
}

// killForMemory kills idle workers. If that is not enough, it also
// kills the worker that uses most beyond what its task asked for.
// Among equals that is the newest whose task can be tried again; only if there is
// none, the newest.
func (x *Executor) killForMemory(e *msg.KillForMemory) {
	if x.killIdle(e) {
		return
	}
	var running []*worker
	most := int64(0)
	for w := range x.allWorkers {
		if w.executes() {
			running = append(running, w)
			most = max(most, w.excess(e.Used))
		}
	}
	least := most - max(alikeBytes, most/alikeShare)
	var victim *worker
	for _, w := range running {
		if w.excess(e.Used) >= least && (victim == nil || newer(w, victim)) {
			victim = w
		}
	}
	if victim == nil {
		x.step.Emit(&msg.OOMKill{Reason: e.Reason})
		return
	}
	victim.killedFor = raygo.Fail(raygo.CodeOutOfMemory,
		"its worker was killed because the machine was low on memory: %s", e.Reason)
	victim.killedForMemory(victim.queue[0], e.Reason)
	victim.queue[0].class.learnFootprint(running, e)
	victim.stop(true)
}

const (
	// maxFootprints bounds the functions of one job whose size is kept. At the bound all are learnt anew.
	maxFootprints = 256

	whyFootprint = "memory (a call of the function ran out of memory, so its measured size counts as its request)"
)

// footprint is the most memory that a call of a function was seen to use when one was killed, and how
// much the running tasks could have together at that time.
type footprint struct{ size, room int64 }

// learnFootprint has the measured size of the class's function count as its request from now on.
func (cl *Class) learnFootprint(running []*worker, e *msg.KillForMemory) {
	j := cl.job
	f, known := j.footprints[cl.family]
	f.room = -e.Over
	for _, w := range running {
		f.room += e.Used[w.id]
		if w.job == j && w.queue[0].class.family == cl.family {
			f.size = max(f.size, e.Used[w.id])
		}
	}
	if f.size <= max(cl.opts.Memory, alikeBytes) || cl.isActor() {
		return
	}
	// Another program may have filled the machine for just a moment.
	f.room = max(f.room, int64(cl.x.led.total[memory])/2)
	if len(j.footprints) == maxFootprints {
		cl.x.step.Reached[msg.BoundFootprints]++
		clear(j.footprints)
	}
	if j.footprints == nil {
		j.footprints = map[string]footprint{}
	}
	j.footprints[cl.family] = f
	if !known {
		cl.x.step.Warn(j.id, "%s has used %s in one call, so this peer now runs fewer of its calls at once; "+
			"request that memory for the function to avoid such kills", cl.function, raygo.SizeText(f.size))
	}
}

// exceedsMemory reports whether one more call of a function with a footprint would not fit beside the
// others. One may always run, and blocked ones may be waiting for it.
func (cl *Class) exceedsMemory(hasSlot bool) bool {
	if len(cl.job.footprints) == 0 {
		return false
	}
	f, known := cl.job.footprints[cl.family]
	if !known {
		return false
	}
	var measured, requested int64
	if !hasSlot {
		measured = f.size * int64(len(cl.offers))
	}
	for _, w := range cl.x.order {
		a := w.holder()
		if a == nil || w.state == blocked {
			continue
		}
		if size := w.job.footprints[a.class.family].size; size > 0 {
			measured += size
		} else {
			requested += a.class.opts.Memory
		}
	}
	return measured > 0 && measured+requested+f.size > f.room
}

// killedForMemory counts and tells of a worker that was killed for its memory, by this
// peer or by the kernel.
func (w *worker) killedForMemory(a *attempt, why string) {
	w.x.oomKills++
	w.x.step.Emit(&msg.OOMKill{Worker: w.id, Task: a.Task, Function: a.class.function, Reason: why})
	w.x.step.Warn(w.job.id, "killed worker %d, which ran %s: %s", w.pid, a.class.function, why)
}

// excess is what a worker uses beyond what its task asked for.
func (w *worker) excess(used map[msg.WorkerID]int64) int64 {
	return max(0, used[w.id]-w.queue[0].class.opts.Memory)
}

// newer orders victims: retriable before not, then the later start.
func newer(a, b *worker) bool {
	x, y := a.queue[0], b.queue[0]
	xr, yr := x.class.opts.MaxRetries != 0, y.class.opts.MaxRetries != 0
	if xr != yr {
		return xr
	}
	return x.started > y.started
}
