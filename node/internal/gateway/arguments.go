package gateway

import (
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// arguments is the state of a call on its way to the host, which is the actor's job.
type arguments struct {
	// begun says that the outward copier has been asked to copy the objects that the arguments
	// refer to.
	begun bool
	// copies are the proxy's holds at the host that keep those copies alive until the call is
	// submitted.
	copies []model.ObjectID
	// atHost is the ID of the call in the host. It is zero until the call is submitted.
	atHost model.TaskID
}

var errSeveralResults = model.Fail(model.CodeRefused,
	"the ref of several results cannot be passed to another job: pass its parts")

// submitQueued submits calls in their order, until one has to wait.
func (p *proxy) submitQueued() {
	for len(p.queue) > 0 && !p.halted {
		c := p.queue[0]
		if why := cannotCross(c); why != nil {
			p.fail(c, failed(why))
			continue
		}
		if c.allocating { // Room that was asked for before the host was lost has to come back first.
			return
		}
		if !c.begun {
			c.begun, c.copies = true, p.outward.begin(p.refsOf(c))
		}
		if len(c.copies) > 0 && !p.outward.idle() {
			return
		}
		p.queue[0], p.queue = nil, p.queue[1:]
		p.submit(c)
	}
}

// cannotCross says why a call's arguments cannot be given to another job, or is nil.
func cannotCross(c *call) *model.Failure {
	if slices.ContainsFunc(c.Args.List, func(a ipc.Arg) bool { return a.Kind == ipc.ArgStream }) {
		return model.Fail(model.CodeRefused, "a stream cannot be passed to an actor of another job: pass its items")
	}
	if slices.ContainsFunc(c.Values, func(r ipc.Resolved) bool { return r.Value.Kind == ipc.ValueComposite }) {
		return errSeveralResults
	}
	return nil
}

// refsOf returns the refs that are arguments of a call, or inside them, but for the actor's own handle.
func (p *proxy) refsOf(c *call) (refs []model.ObjectID) {
	for _, id := range c.Args.Nested {
		if id != p.actor.Object(model.HandleIndex) {
			refs = append(refs, id)
		}
	}
	for i := range c.Values {
		refs = append(refs, c.Values[i].ID)
	}
	return refs
}

// submit sends a call to the host, after its class if the host does not know that yet.
func (p *proxy) submit(c *call) {
	if !p.defined[c.Class] {
		p.defined[c.Class] = true
		p.host.send(func(b []byte) []byte { return ipc.AppendNumbered(b, ipc.TypeClass, c.Class, p.classes[c.Class]) })
	}
	s := ipc.Submit{Task: p.idAtHost(c), Class: c.Class, Args: ipc.Args{Raw: p.argsAtHost(c)}}
	p.host.send(func(b []byte) []byte { return ipc.AppendSubmit(b, &s) })
	p.releaseCopies(c)
	c.atHost, p.sent[s.Task], p.hasSubmitted = s.Task, c, true
	if p.visit.isOpen() && c.repeatable() && !c.awaitsLog {
		c.awaitsLog = true
		p.awaitLogged(c)
	}
	if c.stopped {
		p.cancelAtHost(c)
	}
	if c.options.NumReturns == 0 && !c.options.Generator { // its end is told to nobody
		p.end(c, ipc.StatusOK, nil)
	}
}

// releaseCopies gives up the proxy's holds on the copies of a call's arguments.
func (p *proxy) releaseCopies(c *call) {
	p.host.sendIDs(ipc.TypeRelease, c.copies...)
	c.copies = nil
}

// argsAtHost is a call's argument section with the copies in the place of its refs. The actor's handle is
// the first nested ref in both jobs.
func (p *proxy) argsAtHost(c *call) []byte {
	rename := newRenaming(p.home, p.host, c.Args.Nested[1:])
	for i := range c.Args.List {
		arg := &c.Args.List[i]
		arg.Refs = p.outward.copiesOf(arg.Refs)
		arg.Bytes = p.host.readable(arg.Format, arg.Bytes)
		rename.apply(arg.Bytes)
	}
	return ipc.WithSpanOf(c.Args.Raw, ipc.AppendArgs(nil, c.Args.List, p.outward.copiesOf(c.Args.Nested)))
}
