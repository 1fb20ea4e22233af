package sched

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// This file connects each job's table of private calls to the rest of the core: see package private.

// privateHost is a job as its table sees it.
type privateHost struct{ *jobHere }

// Off is true at an owner without a log, whose own path is as short as the private one. It is also true while this
// peer drains, or is set to publish all calls.
func (j privateHost) Off() (why msg.Detour, off bool) {
	if j.endsHere() {
		return msg.DetourAtOwner, true
	}
	return msg.DetourOff, j.c.cfg.Publishing == msg.PublishAlways || j.c.DrainPhase() != msg.Serving
}

func (j privateHost) ReachesOwner() bool {
	return (j.own != nil && j.own.Mode().EndsWithOwner()) || j.c.detached.OwnerlessSince(j.id).IsZero()
}

func (j privateHost) HasLease() bool            { return j.c.detached.HasLease(j.id) }
func (j privateHost) IsLinked(peer string) bool { return j.c.peers[peer] != nil }
func (j privateHost) Say(m msg.Message)         { j.c.toOwner(j.id, m) }

func (j privateHost) HasPenalty(opts *model.Options, stores bool) bool {
	return j.c.placer.HasPenalty(opts, stores)
}

func (j privateHost) Report(proc model.ProcID, r *msg.TaskResult) {
	attempt := msg.Mark{Task: r.Task, Award: r.Award}
	if isHeld := j.holdClaimed(proc, attempt, r.Outcomes, &gated{kind: gatedReport, result: r}); !isHeld {
		j.reportToOwner(r)
	}
}

func (j privateHost) Yield(proc model.ProcID, item *msg.Yielded) {
	attempt, made := msg.Mark{Task: item.Task, Award: item.Award}, []msg.Outcome{item.Outcome}
	if isHeld := j.holdClaimed(proc, attempt, made, &gated{kind: gatedItem, item: item}); !isHeld {
		j.Say(item)
	}
}

func (j privateHost) ReleaseLater(proc model.ProcID, ids []model.ObjectID) {
	j.c.later(func() {
		release := &msg.Release{Proc: proc, Objects: ids}
		if g := j.gates[proc]; g != nil && g.claimed > 0 {
			g.addClaimed(&gated{kind: gatedUnpin, release: release})
			return
		}
		j.Request(release)
	})
}

func (j privateHost) Request(r msg.Request) {
	if p := j.c.procs[r.Asker()]; p != nil && p.job == j.jobHere && p.peer == nil {
		p.toOwner(r)
	}
}

func (j privateHost) Discard(task model.TaskID, made []msg.Outcome) {
	executorHost{j.c}.Discard(task, made)
}

func (j privateHost) Settle(proc model.ProcID, call model.TaskID) { j.settle(proc, receiptOf(call)) }

func (j privateHost) RetryEnd(proc model.ProcID) { j.c.later(func() { j.openGate(proc) }) }

func (j privateHost) RetryLeave(proc model.ProcID) { j.c.later(func() { j.c.detach(proc) }) }

func (j privateHost) Class(id msg.ClassID) *msg.ClassOf {
	if cl := j.c.classes[id]; cl != nil && cl.job == j.jobHere {
		return &cl.spec
	}
	return nil
}

func (j privateHost) Learn(spec *msg.ClassOf) *msg.ClassOf {
	if cl := j.byDef[string(spec.Def)]; cl != nil && cl.spec.Options.Method != nil {
		return &cl.spec
	}
	return &j.learn(*spec).spec
}

func (j privateHost) Touch() {
	if !j.isTouched {
		j.isTouched = true
		j.c.touched = append(j.c.touched, j.jobHere)
	}
}

// runPrivate has the tables do what they have put off, and reports whether there was anything.
func (c *Core) runPrivate() (did bool) {
	for i := 0; i < len(c.touched); i++ { // It may grow.
		j := c.touched[i]
		c.touched[i], j.isTouched = nil, false
		did = j.private.Run() || did
	}
	c.touched = c.touched[:0]
	return did
}

// publishAll gives up all that is private at this peer.
func (c *Core) publishAll() {
	for _, j := range c.sortedJobs() {
		j.private.PublishAll()
	}
}

// Order gives a peer an owner's message about its private calls or routes.
func (h ownerHost) Order(peer string, m msg.Message) {
	if peer == h.c.cfg.Self {
		h.c.later(func() { h.c.obey(nil, m) })
	} else if p := h.c.peers[peer]; p != nil {
		p.send(m)
	}
}

// obey passes such a message to its job's table if it comes from that job's owner, which is nil for this peer.
func (c *Core) obey(owner *peer, message msg.Message) {
	switch m := message.(type) {
	case *msg.RouteOrder:
		if j := c.liveJob(m.Route.Actor.Job()); j != nil && j.owner == owner {
			j.private.Order(m)
		}
	case *msg.Inquiry:
		if j := c.liveJob(m.Object.Job()); j != nil && j.owner == owner {
			j.private.Inquiry(m)
		}
	}
}

// aboutRoutes takes a message about private calls, and reports whether it is one.
func (p *peer) aboutRoutes(message msg.Message) bool {
	var id model.JobID
	switch m := message.(type) {
	case *msg.RouteOrder, *msg.Inquiry:
		p.c.obey(p, m)
		return true
	case *msg.DirectCalls:
		id = m.Job
	case *msg.DirectAnswers:
		id = m.Job
	case *msg.RouteClass:
		id = m.Class.Job
	case *msg.RouteOpened:
		id = m.Route.Actor.Job()
	default:
		return false
	}
	if j := p.c.liveJob(id); j != nil {
		j.private.Receive(p.id, message)
	} else if m, ok := message.(*msg.DirectCalls); ok && !m.Closed {
		p.send(&msg.DirectAnswers{Job: id, Route: m.Route, Received: msg.UnknownCount, Closed: true})
	}
	return true
}

// expose publishes an object, if it is private, before the owner hears news of its bytes.
func (c *Core) expose(id model.ObjectID) {
	if j := c.liveJob(id.Job()); j != nil {
		j.private.Expose(id)
	}
}
