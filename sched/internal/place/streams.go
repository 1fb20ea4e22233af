package place

import (
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// ItemAwaited moves a ready generator before those that nobody waits for. It may now have the CPU of an unread stream.
func (cl *Class) ItemAwaited(t *ready.Ticket) {
	if !t.Queued() || !t.Unawaited {
		return
	}
	cl.dequeue(t)
	t.Unawaited = false
	cl.Push(t, false)
}

// correctCalls repeats the standing calls for bids once they are wrong about whether the next generator is awaited.
func (cl *Class) correctCalls() {
	unawaited := cl.Next().Unawaited
	if unawaited == cl.wasUnawaited {
		return
	}
	cl.wasUnawaited = unawaited
	for _, p := range cl.feasible() {
		if to := cl.targets[p]; to != nil && to.callStands() {
			to.call(&msg.Call{Want: to.wanting, Quiet: true, Brief: to.brief, Overdue: to.claimed})
		}
	}
}
