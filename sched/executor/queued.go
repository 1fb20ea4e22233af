package executor

import "github.com/raygo/raygo/sched/msg"

// QueuedAt counts the tasks that a worker was sent and has not reported, with the one that runs.
func (x *Executor) QueuedAt(id msg.WorkerID) int {
	if w := x.workers[id]; w != nil {
		return len(w.queue)
	}
	return 0
}
