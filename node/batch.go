package node

import (
	"github.com/raygo/raygo/sched/msg"
)

// batch collects the events of the frames that have arrived. Submits and results live in reused
// slabs. That is safe because the core keeps an event's contents, never the event.
type batch struct {
	events   []msg.Event
	submits  []msg.Submit
	results  []msg.Result
	outcomes []msg.Outcome
}

func (b *batch) submit() *msg.Submit {
	b.submits = append(b.submits, msg.Submit{})
	return &b.submits[len(b.submits)-1] // one in a slab that is outgrown stays valid
}

// result gives a result with room for n outcomes.
func (b *batch) result(n int) *msg.Result {
	at := len(b.outcomes)
	for range n {
		b.outcomes = append(b.outcomes, msg.Outcome{})
	}
	b.results = append(b.results, msg.Result{Outcomes: b.outcomes[at : at+n : at+n]})
	return &b.results[len(b.results)-1]
}

// do lets the events happen and forgets them.
func (b *batch) do(n *Node) {
	if len(b.events) == 0 {
		return
	}
	n.do(b.events...)
	clear(b.events)
	clear(b.submits)
	clear(b.results)
	clear(b.outcomes)
	b.events, b.submits, b.results, b.outcomes = b.events[:0], b.submits[:0], b.results[:0], b.outcomes[:0]
}
