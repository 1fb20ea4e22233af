package node

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched"
)

// Account is what a peer has and holds at one moment.
type Account struct {
	Jobs     int
	Tasks    int                 // unfinished
	Objects  int                 // refs that somebody can still ask for, with or without a value
	Programs int                 // attached processes, workers included
	PIDs     map[int]model.JobID // of the workers
	Total    map[string]float64
	Free     map[string]float64
	Backlog  int // bytes that wait for processes to read them
	Store    objects.Usage
}

// Account returns a snapshot of what the peer holds.
func (n *Node) Account() Account {
	a := Account{PIDs: map[int]model.JobID{}, Store: n.store.Usage()}
	n.loop.Lock()
	defer n.loop.Unlock()
	attached := n.conns.Counts()
	a.Jobs, a.Programs, a.Backlog = len(n.loop.Core().Jobs()), attached.Procs, attached.Backlog
	a.Tasks = n.loop.Core().Counts().Unfinished
	a.Total, a.Free = n.loop.Core().Capacity()
	n.loop.Core().Objects(func(*sched.ObjectView) bool { a.Objects++; return true })
	for _, w := range n.loop.Core().Workers() {
		if w.PID > 0 {
			a.PIDs[w.PID] = w.Job
		}
	}
	return a
}

// Activity says whether a peer has work.
type Activity struct {
	Busy bool // a driver is attached, or a task runs or has resources
	// Awaited says that the peer has files of a job which it cannot hand on yet.
	Awaited bool
	// Calls is the number of calls that the living workers have had. A change between two calls of Activity shows tasks
	// that began and ended in between.
	Calls int
}

// Activity returns what the peer does at this moment. Tasks that only wait do not count: they may
// wait for ever. Nor does an actor with checkpoints and no call, which can go on elsewhere.
func (n *Node) Activity() Activity {
	awaited := n.files.Awaited()
	n.loop.Lock()
	defer n.loop.Unlock()
	total, free := n.loop.Core().Capacity()
	attached := n.conns.Counts()
	a := Activity{Busy: attached.Procs > attached.Workers, Awaited: awaited}
	for _, w := range n.loop.Core().Workers() {
		a.Calls += w.Calls
		if w.IdleActor == nil {
			// A script needs no CPU, so until its worker has started nothing else shows it.
			a.Busy = a.Busy || !w.Task.IsZero() || w.State == "STARTING"
			continue
		}
		for name, amount := range sched.Shape(w.IdleActor) {
			free[name] += amount
		}
	}
	const rounding = 1e-6
	for name, amount := range total {
		a.Busy = a.Busy || amount-free[name] > rounding
	}
	return a
}
