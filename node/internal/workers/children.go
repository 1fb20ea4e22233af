package workers

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/node/internal/conns"
)

// childrenOf returns the function that serves the socket of a job.
func (pool *Pool) childrenOf(job model.JobID) func(launch.Caller) {
	return func(c launch.Caller) {
		find := func(pid int) *conns.Parent { return pool.parentOf(job, c.Lineage(pid)) }
		pool.Loop.Lock()
		defer pool.Loop.Unlock()
		if pool.Loop.Stopped() {
			_ = c.Conn.Close()
			return
		}
		pool.Loop.Go(func() { pool.Conns.AcceptChild(c.Conn, find) })
	}
}

// parentOf returns what in a job has started a process, or nil if the process is not of that job. The loop must not
// be held.
func (pool *Pool) parentOf(job model.JobID, process launch.Lineage) *conns.Parent {
	pool.Loop.Lock()
	defer pool.Loop.Unlock()
	j := pool.Jobs.Get(job)
	if j == nil {
		return nil
	}
	for _, w := range pool.workers {
		p, isReal := w.process.(*launch.Process)
		if isReal && w.job == j && process.IsFrom(p) {
			return w.asParent()
		}
	}
	if process.IsFromAnyWorker() { // a daemon
		return &conns.Parent{Job: j}
	}
	return nil
}

// asParent describes the worker for a process that it has started. The loop is held.
func (w *worker) asParent() *conns.Parent {
	parent := &conns.Parent{Job: w.job, GPUs: w.gpus, Accelerators: w.accelerators}
	script, actor := w.script.Load(), w.actor.Load()
	switch {
	case script != nil:
		parent.Task = script.mark.Task
		parent.Script = script.drivers
	case actor != nil:
		parent.Task = actor.id
	default:
		parent.Task, _, _ = w.pool.Loop.Core().RunsNow(w.id)
	}
	return parent
}
