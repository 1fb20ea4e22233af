package conns

import (
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/loop"
)

// batch collects the events of the frames that have arrived. Submits and results live in reused
// slabs. That is safe because the core keeps an event's contents, never the event.
type batch struct {
	events   []msg.Event
	submits  []msg.Submit
	results  []msg.Result
	outcomes []msg.Outcome

	// The last frames that were decoded. Their lists are used again.
	submitFrame ipc.Submit
	resultFrame ipc.Result
}

// submit returns an empty Submit in the batch's slab. The caller must add it to events.
func (b *batch) submit() *msg.Submit {
	b.submits = append(b.submits, msg.Submit{})
	return &b.submits[len(b.submits)-1] // earlier pointers stay valid when the slab grows
}

// result returns an empty Result with n outcomes in the batch's slab. The caller must add it to events.
func (b *batch) result(n int) *msg.Result {
	at := len(b.outcomes)
	for range n {
		b.outcomes = append(b.outcomes, msg.Outcome{})
	}
	b.results = append(b.results, msg.Result{Outcomes: b.outcomes[at : at+n : at+n]})
	return &b.results[len(b.results)-1]
}

// joined turns each run of results, and each run of calls of one class, into a single event. Calls of
// different classes stay apart, so the earlier one gets the first chance to start. It reuses b.events.
func (b *batch) joined() []msg.Event {
	out, submits, results := b.events[:0], b.submits, b.results
	for rest := b.events; len(rest) > 0; {
		ev, n := rest[0], 1
		for n < len(rest) && alike(ev, rest[n]) {
			n++
		}
		switch ev.(type) {
		case *msg.Submit:
			if n > 1 {
				ev = &msg.Submits{List: submits[:n]}
			}
			submits = submits[n:]
		case *msg.Result:
			if n > 1 {
				ev = &msg.Results{List: results[:n]}
			}
			results = results[n:]
		}
		out, rest = append(out, ev), rest[n:]
	}
	return out
}

// alike reports whether two events can be joined into one.
func alike(a, b msg.Event) bool {
	switch a := a.(type) {
	case *msg.Submit:
		b, ok := b.(*msg.Submit)
		return ok && a.Class == b.Class
	case *msg.Result:
		_, ok := b.(*msg.Result)
		return ok
	}
	return false
}

// do steps the core through the events and empties the batch.
func (b *batch) do(l *loop.Loop) {
	if len(b.events) == 0 {
		return
	}
	l.Do(b.joined()...)
	clear(b.events)
	clear(b.submits)
	clear(b.results)
	clear(b.outcomes)
	clear(b.submitFrame.Args.List) // they point into a buffer that may be large
	clear(b.resultFrame.Outcomes)
	b.submitFrame.Args.Raw = nil
	b.events, b.submits, b.results, b.outcomes = b.events[:0], b.submits[:0], b.results[:0], b.outcomes[:0]
}
