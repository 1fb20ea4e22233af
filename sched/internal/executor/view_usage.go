package executor

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Phase is what a Use does with its resources.
type Phase uint8

// The phases.
const (
	// PhaseHolding is that of a bundle or an idle actor.
	PhaseHolding Phase = iota
	PhaseStarting
	PhaseFetching
	PhaseRunning
	// PhaseScript is that of a submitted program.
	PhaseScript
	// PhaseBlocked is that of a task or call that waits for other tasks.
	PhaseBlocked
)

// MakesProgress reports whether a task in this phase goes on without any other task.
func (p Phase) MakesProgress() bool {
	return p == PhaseStarting || p == PhaseFetching || p == PhaseRunning
}

// Use is a task, an actor or a bundle that has resources of this machine.
type Use struct {
	Job   model.JobID
	Phase Phase

	// CPU and GPU are the amounts that it has. A CPU that it has lent back is left out.
	CPU, GPU float64
	// InBundle says that it has them from a bundle, which is a Use too.
	InBundle bool

	// Task, Function and Began describe what runs. They are zero for a bundle.
	Task     model.TaskID
	Function string
	Began    time.Time
	// Worker and PID identify its process.
	Worker msg.WorkerID
	PID    int

	slot *reservation
}

// AddTo adds all that the Use has to amounts, by the names of the resources.
func (u *Use) AddTo(amounts map[string]float64) {
	amounts[model.CPU] += u.CPU
	amounts[model.GPU] += u.GPU
	for _, a := range u.slot.demand.amounts {
		switch a.index {
		case cpu:
		case memory:
			amounts[model.Memory] += float64(a.q)
		default:
			amounts[u.slot.ledger.names[a.index]] += a.q.Float()
		}
	}
}

// Uses calls f with each Use, which is valid only during the call. Offers and leases are left out, since they are
// brief and end when anybody needs the room.
func (x *Executor) Uses(f func(*Use)) {
	var u Use
	report := func() {
		if u.slot == nil || !u.slot.held() {
			return
		}
		u.GPU, u.InBundle = u.slot.demand.gpu.Float(), u.slot.ledger.bundle != nil
		if !u.slot.lent {
			u.CPU = u.slot.demand.cpu.Float()
		}
		f(&u)
	}
	for w := range x.allWorkers {
		u = w.use()
		report()
	}
	byID := func(a, b model.TaskID) int { return slices.Compare(a[:], b[:]) }
	for _, id := range slices.SortedFunc(maps.Keys(x.groups), byID) {
		for _, b := range x.groups[id].bundles {
			u = Use{Job: b.job.id, slot: &b.slot}
			report()
		}
	}
}

// use describes the worker's task, without amounts. It is zero for a worker that has none.
func (w *worker) use() Use {
	a := w.bound
	if a == nil {
		a = w.current()
	}
	if a == nil {
		return Use{}
	}
	u := Use{Job: w.key.job, Task: a.Task, Function: a.class.function, Began: msg.When(a.started), slot: &a.slot}
	u.Worker, u.PID = w.id, w.pid
	if w.actor != nil {
		u.slot = &w.actor.creation.slot
	}
	switch {
	case a == w.bound:
		u.Phase = PhaseStarting
	case a.state == model.PendingArgsFetch:
		u.Phase = PhaseFetching
	case msg.IsScript(&a.class.opts):
		u.Phase = PhaseScript
	case a.serves:
	case w.state == blocked:
		u.Phase = PhaseBlocked
	default:
		u.Phase = PhaseRunning
	}
	return u
}
