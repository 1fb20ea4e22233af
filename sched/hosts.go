package sched

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// executorHost is the core as its executor sees it.
type executorHost struct{ c *Core }

func (h executorHost) Report(r msg.TaskResult) {
	j := h.c.liveJob(r.Task.Job())
	if j == nil {
		return
	}
	if g := j.gateBefore(&r); g != nil {
		refusal := r
		g.queue = append(g.queue, &gated{kind: gatedRefusal, result: &refusal})
		return
	}
	proc, _ := j.run.Process(r.Task)
	awaited := j.private.BeforeReport(&r, proc)
	endsServer := j.private.HasInlets() && j.run.IsActor(r.Task) && proc != 0
	if len(awaited) == 0 && !endsServer && !j.mustHold(r.Task, r.Outcomes...) {
		j.report(&r)
		return
	}
	held := r
	held.Outcomes = slices.Clone(r.Outcomes) // they belong to the core's caller
	attempt := msg.Mark{Task: r.Task, Award: r.Award}
	report := &gated{kind: gatedReport, result: &held, endsActor: j.run.IsActor(r.Task)}
	j.holdReport(attempt, held.Outcomes, report, awaited...)
}

// report passes on the end of an attempt that waits for nothing more.
func (j *jobHere) report(r *msg.TaskResult) {
	if isPrivate := j.private.Report(r); !isPrivate {
		j.reportToOwner(r)
	}
}

// sendItem is report for an item.
func (j *jobHere) sendItem(item *msg.Yielded) {
	if isPrivate := j.private.Item(item); !isPrivate {
		j.c.toOwner(j.id, item)
	}
}

// reportToOwner queues the end of an attempt for the job's owner, here or at another peer.
func (j *jobHere) reportToOwner(r *msg.TaskResult) {
	j.private.Tally()
	if j.owner == nil {
		j.c.reports = append(j.c.reports, *r)
	} else {
		j.c.outgoing.add(j.session, *r)
	}
}

func (h executorHost) Stand(id model.JobID, s msg.Stand) {
	if session := h.c.jobs[id].session; session != nil {
		h.c.outgoing.addStand(session, s)
	}
}

func (h executorHost) Send(id model.JobID, m msg.Message) {
	if item, ok := m.(*msg.Yielded); ok {
		h.c.jobs[id].yield(item)
		return
	}
	if _, ok := m.(*msg.Bid); ok { // The owner can then give the slot to a reader of the result that freed it.
		h.c.outgoing.flush()
	}
	h.c.toOwner(id, m)
}

// yield takes an item from this peer's executor.
func (j *jobHere) yield(item *msg.Yielded) {
	j.private.BeforeOutcomes(item.Task, item.Outcome)
	if !j.mustHold(item.Task, item.Outcome) {
		j.sendItem(item)
		return
	}
	attempt := msg.Mark{Task: item.Task, Award: item.Award}
	j.holdReport(attempt, []msg.Outcome{item.Outcome}, &gated{kind: gatedItem, item: item})
}

// Discard has the stored values of an attempt that does not count deleted. If this peer owns the job,
// the owner decides, since the bytes may be the only ones of an object that is needed.
func (h executorHost) Discard(task model.TaskID, made []msg.Outcome) {
	if o := h.c.ownerOf(task.Job()); o != nil {
		o.Apply(&job.End{Peer: h.c.cfg.Self, TaskResult: msg.TaskResult{Task: task, Outcomes: made}}) // of no award
		return
	}
	for _, out := range made {
		if out.Value.Kind == msg.Stored {
			h.c.emit(&msg.Delete{Object: task.Object(out.Index)})
		}
	}
}

func (h executorHost) Attach(id model.JobID, proc model.ProcID) bool {
	return h.c.jobs[id].attach(proc, nil)
}

func (h executorHost) Detach(proc model.ProcID) { h.c.detach(proc) }

func (h executorHost) HoldsRefs(id model.ProcID) bool {
	p := h.c.procs[id]
	if p != nil && p.job.private.HoldsRefs(id) {
		return true
	}
	if p == nil || p.job.own == nil {
		return p != nil && p.refs > 0
	}
	known := p.job.own.State.Proc(id)
	return known != nil && known.Holds() > 0
}

func (h executorHost) ChildrenRun(id model.JobID, depth int32) bool {
	o := h.c.ownerOf(id)
	return o != nil && o.State.ChildrenRun(depth)
}

func (h executorHost) Runs(class msg.ClassID) bool {
	cl := h.c.classes[class]
	return cl != nil && cl.placed != nil && cl.placed.Runs()
}

func (h executorHost) Vacated(id model.JobID) {
	for _, a := range h.c.jobs[id].cancels {
		h.c.emit(&a)
	}
	done := h.c.jobs[id].done
	delete(h.c.jobs, id)
	h.c.emit(&done)
	h.c.detached.Done(id)
}

func (h executorHost) Peers() int { return len(h.c.peers) }

// ownerHost is the core as its owners see it.
type ownerHost struct{ c *Core }

func (h ownerHost) Tell(peer string, a msg.Answer) {
	if peer == h.c.cfg.Self {
		p := h.c.procs[a.Reader()]
		if p != nil && p.job.roster != nil && p.job.roster.Self() != nil {
			p.job.roster.Self().Answered(a)
		}
		if !p.settledBy(a) {
			h.c.emit(a)
		}
	} else if p := h.c.peers[peer]; p != nil {
		p.send(a)
	}
}

func (h ownerHost) Free(peer string, id model.ObjectID) {
	if keeper, isDisk := job.PeerOf(peer); isDisk {
		if o := h.c.ownerOf(id.Job()); o != nil {
			o.FreeSaved(keeper, id)
		}
	} else if peer == h.c.cfg.Self {
		if j := h.c.jobs[id.Job()]; j != nil {
			j.settle(id.Task().Proc(), id)
			j.roster.Freed(id)
		}
		h.c.emit(&msg.Delete{Object: id})
	} else if p := h.c.peers[peer]; p != nil {
		p.frees = append(p.frees, id)
		p.touch()
	}
}

func (h ownerHost) Open(id model.JobID, peer string) { h.c.peers[peer].open(h.c.jobs[id]) }

func (h ownerHost) Introduce(peer string, class msg.ClassID) { failoverHost(h).Introduce(peer, class) }

func (h ownerHost) CanMove(id model.JobID) bool { return h.c.jobs[id].outlivesPeer() }

func (h ownerHost) Expire(id model.JobID, why string) {
	j := h.c.jobs[id]
	j.done.Expired = why
	j.finish(&msg.JobEnded{Job: id, Reason: why})
}
