package owner

import (
	"math"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// An executor with a session rejoins after a change of owner or a broken link. It repeats what it
// said. What it was told may be lost too, and the owner derives that from the state again.

// Awaits tells a process that has rejoined the values of those objects that it waits for and that are
// ready. It may have missed the first notice.
func (o *Owner) Awaits(peer string, m *msg.Awaits) {
	if p := o.State.Proc(m.Proc); p == nil || p.Peer != peer {
		return
	}
	for _, id := range m.Objects {
		if obj := o.State.Object(id); obj != nil && obj.Value.Kind != msg.None {
			o.tell(obj.Notice(job.Waiter{Proc: m.Proc}, false))
		}
	}
}

// Inventory compares what an executor has with what the state says, and mends the difference.
func (o *Owner) Inventory(peer string, m *msg.Inventory) {
	for _, id := range m.Objects {
		if id.Job() == o.State.ID && !o.countsOn(peer, id) {
			o.free(job.Free{Peer: peer, Object: id})
		}
	}
	if !m.Last {
		return
	}
	o.compareBundles(peer, m.Bundles)
	o.forgetClaims(peer)
	has := make(map[msg.Mark]bool, len(m.Tasks))
	for _, held := range m.Tasks {
		mark := msg.Mark{Task: held.Task, Award: o.awardOf(peer, held.Task, held.Award)}
		has[mark] = true
		t := o.State.Awarded(mark.Task, mark.Award)
		if held.Award == msg.UnclaimedAward {
			if t != nil && t.Actor() != nil { // Its claim was lost, or has not left.
				o.actor(t.Actor()).claim(o.task(t))
			}
			continue
		}
		if t == nil || t.At != peer {
			o.noteStray(held)
			o.stop(&job.Stop{Peer: peer, StopTask: msg.StopTask{Task: held.Task, Award: held.Award, Force: true}})
		}
	}
	for _, t := range o.State.GivenTo(peer) {
		switch credit, streams := t.Credit(); {
		case !has[msg.Mark{Task: t.ID, Award: t.Award}]:
			o.Report(peer, &msg.TaskResult{Task: t.ID, Award: t.Award, Status: model.StatusNotStarted})
		case t.Cancel != nil || t.Settled:
			again := msg.StopTask{Task: t.ID, Award: t.Award, Force: o.task(t).killed == t.Award}
			o.stop(&job.Stop{Peer: peer, StopTask: again, Grace: true})
		case streams:
			o.act(&job.Credit{Peer: peer, CreditTask: credit})
		}
	}
	for _, p := range o.State.Procs() {
		if p.Peer == peer {
			o.TellLimits(p.ID)
		}
	}
	o.inventoried(peer)
}

// noteStray remembers an attempt of which the log does not know, until its end is reported. If a
// task has several, they are not tracked, and it counts as possibly running from then on.
func (o *Owner) noteStray(held msg.Mark) {
	switch t := o.State.Task(held.Task); {
	case t == nil || !o.task(t).inherited:
	case o.task(t).stray == 0:
		o.task(t).stray = held.Award
	case o.task(t).stray != held.Award:
		o.task(t).stray = math.MaxUint32
	}
}

// restoreCancel comes before the report of an attempt. An order to stop does not wait for the log, so an earlier owner
// may have stopped the attempt for a cancel that was lost with it. The task would then run again, which it must not if
// it has no retries, or if a checkpoint keeps what it has changed. An actor that was stopped counts as crashed.
func (o *Owner) restoreCancel(peer string, r *msg.TaskResult) {
	if r.Status != model.StatusCancelled || r.Cancel != model.CancelStopped {
		return
	}
	t := o.State.Awarded(r.Task, r.Award)
	if t == nil || t.At != peer || t.Settled || t.Cancel != nil || !o.task(t).inherited {
		return
	}
	opts := &t.Class().Options
	_, checkpoint := msg.CutCheckpoint(r.Outcomes)
	if opts.Actor == nil && (opts.MaxRetries == 0 || checkpoint != nil) {
		o.Apply(&job.Cancel{Task: t.ID})
	}
}
