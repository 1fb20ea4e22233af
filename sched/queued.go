package sched

import "github.com/raygo/raygo/sched/msg"

// QueuedAt counts the tasks that a worker was sent and has not reported, with the one that runs.
func (c *Core) QueuedAt(id msg.WorkerID) int { return c.exec.QueuedAt(id) }
