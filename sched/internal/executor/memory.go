package executor

import (
	"cmp"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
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
		return w.state != idle || e.Used[w.id] <= 0 || e.ParkedOnly && !w.isParked()
	})
	slices.SortStableFunc(spare, func(a, b *worker) int { return cmp.Compare(e.Used[b.id], e.Used[a.id]) })
	var freed int64
	for _, holdsRefs := range []bool{false, true} {
		for _, w := range spare {
			if freed <= e.Over && x.host.HoldsRefs(w.proc) == holdsRefs {
				freed += e.Used[w.id]
				w.stop(!e.ParkedOnly) // Without a shortage it has time to end in order.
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
	if enough := x.killIdle(e); enough || e.ParkedOnly {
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
	victim.killedFor = model.Fail(model.CodeOutOfMemory,
		"its worker was killed because the machine was low on memory: %s", e.Reason)
	victim.killedForMemory(victim.queue[0], e.Reason)
	victim.learnFootprint(running, e)
	victim.stop(true)
	x.noteMemory(e.Used)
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
