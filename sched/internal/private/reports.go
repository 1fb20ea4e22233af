package private

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// This file has what a table does about the executor's reports. Each passes BeforeReport, may wait in its worker's gate
// (sched/gate.go), and then comes to Report.

// maxDetoured bounds served.detoured. A direct call with more such children reports through the owner in any case.
const maxDetoured = 64

// isPrivateValue reports whether an outcome may stay unknown to the owner.
func isPrivateValue(o *msg.Outcome) bool {
	return o.Value.Kind != msg.Stored && len(o.Nested) == 0 && !o.IsCheckpoint()
}

// endsPrivately reports whether a first attempt has ended in a way that needs no owner. isClosed says that its stream
// was closed.
func endsPrivately(r *msg.TaskResult, opts *model.Options, isClosed bool) bool {
	for i := range r.Outcomes {
		if !isPrivateValue(&r.Outcomes[i]) {
			return false
		}
	}
	switch r.Status {
	case model.StatusOK, model.StatusFailed:
		return r.Failure == nil
	case model.StatusRetry:
		return r.Failure == nil && opts.MaxRetries == 0
	case model.StatusCancelled:
		return isClosed
	}
	return false
}

// sizeOf is about what outcomes take in a message.
func sizeOf(outcomes ...msg.Outcome) (size int) {
	for i := range outcomes {
		size += 64 + len(outcomes[i].Value.Bytes)
	}
	return size
}

func (t *Table) childrenOf(parent model.TaskID) []*call {
	return slices.SortedFunc(maps.Keys(t.children[parent]), byOrder)
}

// BeforeOutcomes publishes the refs inside what an attempt has made. If it has stored a value, that publishes a private
// task too, since the owner may be asked for a copy before it gets the report.
func (t *Table) BeforeOutcomes(task model.TaskID, made ...msg.Outcome) {
	for i := range made {
		t.Expose(made[i].Nested...)
		if made[i].Value.Kind != msg.Stored {
			continue
		}
		if id, _ := t.run.StoresResults(task); t.classes[id] != nil {
			t.classes[id].stores = true
		}
		if c := t.calls[task]; c != nil && c.route == nil && made[i].IsStoredMedium() {
			t.publish(msg.DetourResult, c)
		}
	}
}

// BeforeReport publishes what must outlive an attempt that has ended in a process. It returns the calls that the
// attempt has made and that have yet to reach their actors. Its report must wait until [Host.Settle] has named each, so
// that whoever gets its result cannot overtake them, and the loss of this peer cannot lose them.
func (t *Table) BeforeReport(r *msg.TaskResult, proc model.ProcID) (awaited []model.TaskID) {
	t.BeforeOutcomes(r.Task, r.Outcomes...)
	t.exposePuts(proc)
	if len(t.children[r.Task]) == 0 {
		return nil
	}
	needsOwner := func(c *call) bool {
		return c.route == nil || c.phase == awaitsArgs || c.process.id != proc || c.hasRetries()
	}
	outliving := slices.DeleteFunc(t.childrenOf(r.Task), func(c *call) bool { return !needsOwner(c) })
	for _, c := range outliving {
		if c.route != nil {
			c.class.miss(msg.DetourOutlived)
		}
	}
	t.publish(msg.DetourOutlived, outliving...)
	calls := slices.DeleteFunc(t.childrenOf(r.Task), func(c *call) bool { return !c.route.await(c) })
	isAwaited := func(c *call) bool { return c.isAwaited }
	t.after(answerWait, func() bool { return slices.ContainsFunc(calls, isAwaited) }, func() {
		late := slices.DeleteFunc(calls, func(c *call) bool { return !c.isAwaited })
		t.publish(msg.DetourNoRoute, late...)
		for _, c := range late { // Further reports should not wait for the same silent peer.
			if c.route.state == open {
				c.route.askWithoutWaiting()
			}
		}
	})
	for _, c := range calls {
		awaited = append(awaited, c.id())
	}
	return awaited
}

// Report takes the end of an attempt, and reports whether that stays private. Otherwise the caller passes it on.
func (t *Table) Report(r *msg.TaskResult) (isPrivate bool) {
	if r.Award != msg.FirstAward {
		return false
	}
	if s := t.served[r.Task]; s != nil {
		return s.takeResult(r)
	}
	c := t.calls[r.Task]
	if c == nil || c.route != nil {
		return false
	}
	wasGivenBack := r.Status == model.StatusNotStarted && r.Failure == nil
	if r.Status == model.StatusOK {
		c.class.measure(r.Run)
	}
	switch {
	case wasGivenBack || endsPrivately(r, &c.class.spec.Options, false):
		c.takeResult(r)
		return true
	case r.Status == model.StatusOK:
		t.publish(msg.DetourResult, c)
	default: // The owner may know that this peer is sick.
		c.class.miss(msg.DetourFailure)
		t.publish(msg.DetourFailure, c)
	}
	return false
}

// Item is Report for an item of a generator. The refs inside must have been exposed.
func (t *Table) Item(item *msg.Yielded) (isPrivate bool) {
	if item.Award != msg.FirstAward {
		return false
	}
	if s := t.served[item.Task]; s != nil {
		return s.takeItem(item)
	}
	c := t.calls[item.Task]
	if c == nil || c.route != nil {
		return false
	}
	if !isPrivateValue(&item.Outcome) || t.isFull(1) {
		t.publish(msg.DetourResult, c)
		return false
	}
	t.tickLater()
	c.takeItem(item)
	return true
}

// Stopping publishes the calls of an attempt that is being cancelled, so that a recursive cancel reaches them.
func (t *Table) Stopping(task model.TaskID) { t.publish(msg.DetourCancel, t.childrenOf(task)...) }

// noteHost prepares a call for the owner whose parent is a direct call, of which the owner does not know.
func (t *Table) noteHost(r *msg.Submit, opts *model.Options) {
	s := t.served[r.Parent]
	if s == nil || s.state == toOwner || s.inlet.proc != r.Proc {
		return
	}
	r.Host, s.hasPublicChildren = &s.inlet.name.Actor, true
	// Until such a call has ended, only the owner can keep it ahead of the calls that follow from the parent's result.
	// And only if that result passes the owner is it certain that the owner has the call, and can retry it.
	switch {
	case s.result != nil, opts.Actor != nil, opts.Request != nil, opts.Method == nil && opts.MaxRetries == 0:
	case len(s.detoured) < maxDetoured:
		s.detoured, t.detoured[r.Task] = append(s.detoured, r.Task), s
	default:
		s.hasManyDetoured = true
	}
}

// Answered notes an answer of the owner to a process here.
func (t *Table) Answered(answer msg.Answer) {
	var task model.TaskID
	switch a := answer.(type) {
	case *msg.Notify:
		task = a.Object.Task()
	case *msg.StreamState:
		task = a.Task
	case *msg.Limits:
		delete(t.overdrawn, a.Proc)
		if a.Publish {
			t.overdrawn[a.Proc] = true
		}
	}
	if s := t.detoured[task]; s != nil {
		delete(t.detoured, task)
		s.detoured = slices.DeleteFunc(s.detoured, func(id model.TaskID) bool { return id == task })
	}
}

// HasInlets reports whether the end of an actor has to pass MayEnd.
func (t *Table) HasInlets() bool { return len(t.inlets) > 0 }

// MayEnd reports whether the owner may hear now that an incarnation of an actor has ended. It would fail the calls that
// are published after that, so their results must be acknowledged or claimed first. If it reports true, the
// incarnation's inlets are gone.
func (t *Table) MayEnd(end *msg.TaskResult) bool {
	to := msg.Mark{Task: end.Task, Award: end.Award}
	inlets := slices.DeleteFunc(t.sortedInlets(), func(in *inlet) bool { return in.to != to })
	hasMade := func(s *served) bool {
		return len(s.items) > 0 || (s.result != nil && s.result.Status != model.StatusNotStarted)
	}
	keeps := func(in *inlet) bool { return slices.ContainsFunc(in.sortedCalls(), hasMade) }
	until, waits := t.endings[end.Task]
	isKilled := end.Status == model.StatusCancelled // The owner has failed all calls already.
	if !isKilled && slices.ContainsFunc(inlets, keeps) && (!waits || t.step.Now.Before(until)) {
		if !waits {
			t.beginEnd(end.Task, inlets)
		}
		return false
	}
	delete(t.endings, end.Task)
	for _, in := range inlets {
		in.isEnding = false
		in.close()
		for _, s := range in.sortedCalls() {
			s.discard()
			s.forget()
		}
	}
	return true
}

// beginEnd asks the callers of an actor that has ended for their acks.
func (t *Table) beginEnd(actor model.TaskID, inlets []*inlet) {
	t.endings[actor] = t.step.Now.Add(endWait)
	for _, in := range inlets {
		in.isEnding, in.out.WantsAcks = true, true
		in.answer()
	}
	t.limitEnd(actor, inlets[0].proc)
}

// limitEnd has MayEnd asked again after endWait. Time without an owner does not count, since no claim can come.
func (t *Table) limitEnd(actor model.TaskID, proc model.ProcID) {
	until := t.endings[actor]
	t.after(endWait, func() bool { return t.endings[actor].Equal(until) }, func() {
		if t.host.ReachesOwner() {
			t.host.RetryEnd(proc)
			return
		}
		t.endings[actor] = t.step.Now.Add(endWait)
		t.limitEnd(actor, proc)
	})
}
