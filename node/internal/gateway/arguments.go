package gateway

import (
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// arguments is how far a call has come to the host.
type arguments struct {
	copies []raygo.ObjectID // of its first Values, at the host
	room   raygo.ObjectID   // the copy for which room was asked; zero: none
	atHost raygo.TaskID     // set once it is submitted
}

// submitQueued submits calls in their order, until one has to wait.
func (p *proxy) submitQueued() {
	for len(p.queue) > 0 && !p.held {
		c := p.queue[0]
		if why := cannotCross(c); why != nil {
			p.fail(c, failed(why))
			continue
		}
		if !p.putValues(c) {
			return
		}
		p.queue[0], p.queue = nil, p.queue[1:]
		p.submit(c)
	}
}

// cannotCross says why a call's arguments cannot be given to another job, or is nil.
func cannotCross(c *call) *raygo.Failure {
	const toForeign = "cannot be passed to an actor of another job"
	if slices.ContainsFunc(c.Args.List, func(a ipc.Arg) bool { return a.Kind == ipc.ArgStream }) {
		return raygo.Fail(raygo.CodeRefused, "a stream %s: pass its items", toForeign)
	}
	if slices.ContainsFunc(c.Values, func(r ipc.Resolved) bool { return r.Value.Kind == ipc.ValueComposite }) {
		return raygo.Fail(raygo.CodeRefused, "the ref of several results %s: pass its parts", toForeign)
	}
	return nil
}

// putValues copies the values of a call's refs to the host. It reports false while one waits for room.
func (p *proxy) putValues(c *call) bool {
	for len(c.copies) < len(c.Values) && c.room.IsZero() {
		v, id := &c.Values[len(c.copies)].Value, p.host.newTask().Object(0)
		if v.Kind == ipc.ValueStored {
			c.room = id
			p.host.send(func(b []byte) []byte { return ipc.AppendAlloc(b, id, v.Size) })
		} else {
			p.put(c, id, v)
		}
	}
	return c.room.IsZero()
}

func (p *proxy) put(c *call, id raygo.ObjectID, v *ipc.Value) {
	c.copies = append(c.copies, id)
	p.host.send(func(b []byte) []byte { return ipc.AppendPut(b, id, v, nil) })
}

// roomForArgument takes the host's answer to an Alloc.
func (p *proxy) roomForArgument(room *ipc.Resolved) {
	if len(p.queue) == 0 || p.queue[0].room != room.ID { // the call was cancelled
		p.host.sendIDs(ipc.TypeAbandon, room.ID)
		return
	}
	c := p.queue[0]
	c.room = raygo.ObjectID{}
	if v := p.host.copyIn(room.Value, p.home, &c.Values[len(c.copies)].Value); v.Kind == ipc.ValueFailed {
		p.fail(c, v)
	} else {
		p.put(c, room.ID, &v)
	}
}

func (p *proxy) submit(c *call) {
	if !p.defined[c.Class] {
		p.defined[c.Class] = true
		p.host.send(func(b []byte) []byte { return ipc.AppendNumbered(b, ipc.TypeClass, c.Class, p.classes[c.Class]) })
	}
	s := ipc.Submit{Task: p.host.newTask(), Class: c.Class, Args: ipc.Args{Raw: p.argsAtHost(c)}}
	p.host.send(func(b []byte) []byte { return ipc.AppendSubmit(b, &s) })
	p.releaseCopies(c)
	c.atHost, p.sent[s.Task] = s.Task, c
	if c.options.NumReturns == 0 && !c.options.Generator { // its end is told to nobody
		p.end(c, ipc.StatusOK, nil)
	}
}

func (p *proxy) releaseCopies(c *call) {
	if len(c.copies) > 0 {
		p.host.sendIDs(ipc.TypeRelease, c.copies...)
		c.copies = nil
	}
}

// argsAtHost is a call's argument section with the copies in the place of its refs.
func (p *proxy) argsAtHost(c *call) []byte {
	copyOf := make(map[raygo.ObjectID]raygo.ObjectID, len(c.copies))
	for i, id := range c.copies {
		copyOf[c.Values[i].ID] = id
	}
	for _, arg := range c.Args.List {
		for i, id := range arg.Refs {
			arg.Refs[i] = copyOf[id]
		}
	}
	nested := []raygo.ObjectID{p.actor.Object(raygo.HandleIndex)}
	for _, id := range c.Args.Nested {
		if id.Job() == p.actor.Job() && id != nested[0] {
			nested = append(nested, id)
		}
	}
	raw := ipc.AppendArgs(nil, c.Args.List, nested)
	if span := ipc.SpanOf(c.Args.Raw); !span.IsZero() {
		return append(ipc.AppendSpan([]byte{raw[0] + 1}, &span), raw[1:]...)
	}
	return raw
}
