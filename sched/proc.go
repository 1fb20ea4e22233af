package sched

import (
	"cmp"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// proc is a process of a job. It is attached to one peer, and its job is owned by one. Where the two
// differ, both know the process, and its peer relays its requests and their answers.
type proc struct {
	id  model.ProcID
	job *jobHere

	// peer is where the process is attached. It is nil for a process at this peer.
	peer *peer

	// refs and halted are kept only by a peer that relays for the process. refs estimates how many
	// refs it holds, so that an idle worker with refs is not stopped. halted says that it was told
	// to make no calls.
	refs   int
	halted bool
}

func (c *Core) sortedProcs() []*proc {
	return slices.SortedFunc(maps.Values(c.procs), func(a, b *proc) int { return cmp.Compare(a.id, b.id) })
}

// attach adds a process at a peer, or with nil here. It reports false if the ID is taken.
func (j *jobHere) attach(id model.ProcID, at *peer) bool {
	c := j.c
	if c.procs[id] != nil {
		return false
	}
	c.procs[id] = &proc{id: id, job: j, peer: at}
	switch {
	case at != nil:
		at.procs++
		j.own.Join(id, at.id)
	case j.own != nil:
		j.sayToSelf(&msg.ProcJoined{Proc: id, Job: j.id})
		j.own.Join(id, c.cfg.Self)
	default:
		c.toOwner(j.id, &msg.ProcJoined{Proc: id, Job: j.id})
	}
	return true
}

// detach handles the end of a process. A job ends with its driver, unless it is detached or a host.
func (c *Core) detach(id model.ProcID) {
	p := c.procs[id]
	if p == nil || p.holdsDetach() {
		return
	}
	if mayGo := p.job.private.Leave(id); !mayGo {
		return
	}
	p.forget()
	j, left := p.job, &msg.ProcLeft{Proc: id}
	if end := j.programEnd; end != nil && id == j.driver {
		left.State, left.Reason = end.State, end.Reason
	}
	if j.own == nil {
		c.toOwner(j.id, left)
		return
	}
	j.sayToSelf(left)
	j.procLeft(left)
}

// procLeft handles the end of a process at the job's owner.
func (j *jobHere) procLeft(m *msg.ProcLeft) {
	if m.Proc != j.own.State.Driver || j.own.Mode().IsDetached() {
		j.own.Apply(&job.Leave{Proc: m.Proc})
		return
	}
	stays := j.becomeHost(&job.ProgramEnded{State: m.State, Reason: m.Reason})
	if !stays {
		j.end("its driver ended", false)
	}
}

func (p *proc) forget() {
	delete(p.job.c.procs, p.id)
	if p.peer != nil {
		p.peer.procs--
	}
}

// request takes what a process here asks of its job.
func (c *Core) request(r msg.Request) {
	p := c.procs[r.Asker()]
	if p == nil {
		if e, ok := r.(*msg.Cancel); ok && e.Why == nil {
			c.cancelForPerson(e)
		}
		return
	}
	if release, ok := r.(*msg.Release); ok && p.holdsRelease(release) {
		return
	}
	p.job.private.Request(r)
}

// toOwner gives a request that is not private to the job's owner, here or at another peer.
func (p *proc) toOwner(r msg.Request) {
	switch e := r.(type) {
	case *msg.Submit:
		p.noteCall(e)
		p.submit(p.job.c.classes[e.Class], e)
		return
	case *msg.Put:
		p.notePut(e)
	case *msg.Borrow:
		p.noteBorrow(e)
	}
	if p.job.own == nil {
		p.relay(r)
		return
	}
	p.job.sayToSelf(r)
	p.job.own.Request(r)
}

// cancelForPerson takes a Cancel that comes from no process of a job, as from the command line.
func (c *Core) cancelForPerson(e *msg.Cancel) {
	if o := c.ownerOf(e.Task.Job()); o != nil {
		o.Request(e)
		return
	}
	outcome := model.CancelAlreadyDone
	if _, runs := c.Task(e.Task); runs { // only its owner can cancel it
		outcome = model.CancelUnreachable
	}
	c.emit(&msg.Cancelled{Proc: e.Proc, Request: e.Request, Outcome: outcome})
}

// submit gives a process's call to the owner of its job, here or at another peer. It drops a call whose
// class is unknown or of another job.
func (p *proc) submit(cl *classHere, r *msg.Submit) {
	switch {
	case cl == nil || cl.job != p.job:
	case cl.own != nil:
		if p.peer == nil {
			p.job.sayToSelf(r)
		}
		cl.own.Submit(r)
	default:
		p.relay(r)
	}
}

// relay sends a process's request to the owner at another peer. It halts the process if too many
// messages wait for that owner.
func (p *proc) relay(r msg.Request) {
	p.refs = max(0, p.refs+refsAdded(r))
	p.job.c.toOwner(p.job.id, r)
	if !p.halted && p.job.session.IsBacklogged() { // the owner sets its limits anew when it is back
		p.halted = true
		p.job.c.emit(&msg.Limits{Proc: p.id, Halt: true})
	}
}

// refsAdded is about how many more refs a process holds after a request.
func refsAdded(r msg.Request) int {
	switch r := r.(type) {
	case *msg.Submit:
		return 1
	case *msg.Put:
		if r.Value.Kind != msg.None {
			return 1
		}
	case *msg.Borrow:
		if !r.ForJob {
			return len(r.Objects)
		}
	case *msg.Release:
		if !r.ForJob {
			return -len(r.Objects)
		}
	case *msg.StreamClose:
		return -1
	}
	return 0
}

// procJoined attaches a process of the peer to a job of ours.
func (p *peer) procJoined(m *msg.ProcJoined) {
	switch c := p.c; {
	case c.ownerOf(m.Job) == nil || model.PeerTag(m.Proc) != p.tag || !p.opened[m.Job]:
	case p.procs >= maxTheirProcs: // it is told when it asks for something: see refuse
		c.pastBound++
	default:
		c.jobs[m.Job].attach(m.Proc, p)
	}
}

// request takes what the peer relays for one of its processes.
func (p *peer) request(request msg.Request) {
	asker := p.c.procs[request.Asker()]
	if asker == nil && model.PeerTag(request.Asker()) == p.tag {
		p.refuse(request)
	}
	if asker == nil || asker.peer != p {
		return
	}
	switch r := request.(type) {
	case *msg.Submit:
		switch cl := p.theirs[r.Class]; {
		case !asker.job.own.State.MayGive(r.Proc, r.Task):
		case cl == nil:
			p.send(&msg.Notify{Proc: r.Proc, Object: r.Task.Object(0), Value: msg.Fail(model.Fail(model.CodeQueueFull,
				"its peer has defined more than %d classes: define one per function and set of options, not per call",
				maxTheirs))})
		default:
			asker.submit(cl, r)
		}
	case *msg.Put:
		if s := asker.job.own.State; s.MayGive(r.Proc, r.Object.Task()) || s.Promised(r.Object, r.Proc) {
			asker.job.own.Request(r)
		}
	default:
		asker.job.own.Request(r)
	}
}

// refuse answers a process for which there was no room, so that it does not wait for ever.
func (p *peer) refuse(request msg.Request) {
	id := request.Asker()
	why := msg.Fail(model.Fail(model.CodeQueueFull,
		"peer %s has %d processes attached to jobs of this one, the limit, or had when this one came",
		p.id, maxTheirProcs))
	answer := func(about model.JobID, a msg.Answer) {
		j := p.c.jobs[about] // A peer that has yet to join this term of a log asks again when it does.
		if p.c.ownerOf(about) != nil && (!j.leadsLog() || !j.roster.IsGreeted(p.id)) {
			p.send(a)
		}
	}
	switch r := request.(type) {
	case *msg.Submit:
		if cl := p.theirs[r.Class]; cl != nil && cl.spec.Options.Generator {
			answer(r.Task.Job(), &msg.StreamState{Proc: id, Task: r.Task, Ended: true, Failure: why})
		} else {
			answer(r.Task.Job(), &msg.Notify{Proc: id, Object: r.Task.Object(0), Value: why})
		}
	case *msg.Want:
		for _, o := range r.Objects {
			answer(o.Job(), &msg.Notify{Proc: id, Object: o, Value: why, Wanted: true, Mode: r.Mode})
		}
	case *msg.FetchLost:
		answer(r.Object.Job(), &msg.Notify{Proc: id, Object: r.Object, Value: why, Wanted: true, Mode: r.Mode})
	case *msg.StreamOpen:
		answer(r.Task.Job(), &msg.StreamState{Proc: id, Task: r.Task, Ended: true, Failure: why})
	case *msg.Cancel:
		if r.Why == nil {
			answer(r.Task.Job(), &msg.Cancelled{Proc: id, Request: r.Request, Outcome: model.CancelUnreachable})
		}
	}
}

// answer hands an answer of the peer to a process here, if the peer owns that one's job.
func (p *peer) answer(a msg.Answer) {
	reader := p.c.procs[a.Reader()]
	if reader == nil || reader.job.owner != p {
		return
	}
	if s := reader.job.session; s != nil && !s.Answered(a) {
		return
	}
	if reader.settledBy(a) {
		return
	}
	if l, ok := a.(*msg.Limits); ok {
		reader.halted = l.Halt
	}
	p.c.emit(a)
}
