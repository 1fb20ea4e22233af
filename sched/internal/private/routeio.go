package private

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// This file has what the caller's side of a route sends and receives.

// touch has the route flushed before the step ends.
func (r *route) touch() {
	if !r.isDirty {
		r.isDirty = true
		r.t.dirtyRoutes = append(r.t.dirtyRoutes, r)
		r.t.host.Touch()
	}
}

// flush sends the calls that may leave, and all acks.
func (r *route) flush() {
	r.isDirty = false
	for _, l := range r.lanes {
		r.advance(l)
	}
	if r.state == idle && slices.ContainsFunc(r.lanes, (*lane).isReady) {
		r.ask()
	}
	r.sendCalls()
}

// isReady reports whether a call of the lane has its arguments.
func (l *lane) isReady() bool {
	return slices.ContainsFunc(l.calls, func(c *call) bool { return c.phase == isReady })
}

// advance sends the first calls of a lane, as far as they may leave.
func (r *route) advance(l *lane) {
	for len(l.calls) > 0 {
		c := l.calls[0]
		mayLeave := r.state == open && (c.phase == isReady || r.isUnordered)
		if c.phase != isOver && !mayLeave {
			break
		}
		l.calls[0], l.calls, c.isListed = nil, l.calls[1:], false
		if c.phase == isReady {
			r.send(c)
		}
	}
}

// send adds a call to the next message, unless it turns out to need the owner.
func (r *route) send(c *call) {
	size := len(c.submit.Args)
	for o := range r.t.state.Task(c.id()).Arguments {
		size += len(o.Value.Bytes) + len(o.ID)
	}
	if size > maxCallBytes || (len(c.pins()) > 0 && !c.lends && r.peer != r.t.self) {
		r.t.publish(msg.DetourArguments, c)
		return
	}
	if !r.classes[c.class] {
		r.classes[c.class] = true
		r.newClasses = append(r.newClasses, c.class)
	}
	r.sent++
	c.position = r.sent
	r.out.Calls = append(r.out.Calls, msg.DirectCall{Class: c.class.spec.Class})
	assigned := &r.out.Calls[len(r.out.Calls)-1].Call
	c.give(assigned)
	c.isCarrying = c.carries()
	assigned.Carry = c.isCarrying
	if c.isAwaited {
		r.awaited, r.out.WantsReceipt = append(r.awaited, c), true
	}
	r.outBytes += size
	if r.outBytes >= maxMessageBytes {
		r.sendCalls()
	}
}

// sendCalls sends the next message, if there is anything in it.
func (r *route) sendCalls() {
	m, classes := r.out, r.newClasses
	if len(m.Calls)+len(m.Acks) == 0 && !m.WantsReceipt && !m.Closed {
		return
	}
	for _, c := range r.acked {
		c.ack = 0
	}
	clear(r.acked)
	r.out, r.newClasses, r.acked, r.outBytes, r.ackBytes = msg.DirectCalls{}, nil, r.acked[:0], 0, 0
	for _, cl := range classes {
		r.t.send(r.peer, &msg.RouteClass{Route: r.name.ID, Class: *cl.spec})
	}
	m.Job, m.Route = r.t.id, r.name.ID
	r.t.send(r.peer, &m)
}

// acknowledge returns the element for a call in the next message, and adds it if need be.
func (r *route) acknowledge(c *call) *msg.DirectAck {
	if c.ack == 0 {
		r.out.Acks = append(r.out.Acks, msg.DirectAck{Task: c.id()})
		r.acked = append(r.acked, c)
		c.ack = len(r.acked)
		r.t.tickLater()
	}
	return &r.out.Acks[c.ack-1]
}

// await has a report of the call's process wait until the actor has the call. It reports false if that is so already.
func (r *route) await(c *call) bool {
	if c.isAwaited || (c.phase == isSent && c.position <= r.received) {
		return false
	}
	c.isAwaited = true
	if c.phase == isSent {
		r.awaited, r.out.WantsReceipt = append(r.awaited, c), true
		r.touch()
	}
	return true
}

// settle ends the wait of a report for a call.
func (r *route) settle(c *call) {
	if c.isAwaited {
		c.isAwaited = false
		r.t.host.Settle(r.name.Proc, c.id())
	}
}

// answers takes a message of an actor's peer. It ignores what concerns published calls, and does not acknowledge it.
func (t *Table) answers(from string, m *msg.DirectAnswers) {
	if len(t.processes) > 0 { // The route may have ended since they were sent.
		t.untold.Finished += m.Finished
		t.untold.Failed += m.Failed
		t.tickLater()
	}
	r := t.routes[m.Route]
	if r == nil || r.peer != from {
		return
	}
	r.isActorBusy = m.Busy
	if m.Received != msg.UnknownCount {
		r.receipt(m.Received)
	}
	for i := range m.Items {
		r.item(&m.Items[i])
	}
	for i := range m.Results {
		r.result(&m.Results[i])
	}
	for _, id := range m.Publish {
		if c := r.sentCall(id); c != nil {
			c.class.miss(msg.DetourResult)
			t.publish(msg.DetourResult, c)
		}
	}
	if m.Closed {
		r.markReturned(m.Received)
		r.end()
	}
	if m.WantsAcks || len(r.acked) >= maxAcks || r.ackBytes >= maxAckBytes {
		r.touch()
	}
}

// receipt notes how many calls the actor has got.
func (r *route) receipt(received uint64) {
	r.received = max(r.received, min(received, r.sent))
	r.awaited = slices.DeleteFunc(r.awaited, func(c *call) bool {
		if c.position <= r.received {
			r.settle(c)
		}
		return !c.isAwaited
	})
}

// sentCall finds a call of the route that the actor may have; nil if there is none.
func (r *route) sentCall(id model.TaskID) *call {
	if c := r.t.calls[id]; c != nil && c.route == r && c.phase == isSent && !c.isReturned {
		return c
	}
	return nil
}

func (r *route) item(item *msg.Yielded) {
	c := r.sentCall(item.Task)
	switch {
	case c == nil:
	case !isPrivateValue(&item.Outcome) || r.t.isFull(1):
		r.t.publish(msg.DetourFull, c)
	default:
		r.acknowledge(c).Items = item.Outcome.Index + 1
		r.ackBytes += len(item.Outcome.Value.Bytes)
		c.takeItem(item)
	}
}

func (r *route) result(result *msg.TaskResult) {
	c := r.sentCall(result.Task)
	switch {
	case c == nil:
	case result.Status == model.StatusNotStarted: // The actor has ended, so the route is about to close.
		c.isReturned = true
	case !endsPrivately(result, &c.class.spec.Options, r.t.state.Task(c.id()).Cancel != nil):
		r.t.publish(msg.DetourFailure, c)
	default:
		r.acknowledge(c).Done = true
		r.ackBytes += sizeOf(result.Outcomes...)
		c.takeResult(result)
		r.reviewCarrying(c)
	}
}

// markReturned notes which calls the actor's peer has not taken.
func (r *route) markReturned(received uint64) {
	for c := range r.calls {
		c.isReturned = c.isReturned || c.position > received
	}
}
