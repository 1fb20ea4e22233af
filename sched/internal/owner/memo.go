package owner

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// A memoized task asks for a known result before it is placed. It asks again in two cases:
//
//   - The result depends on files, which only a worker can compare. The task is then placed with an offer among its
//     arguments. A worker that finds the files unchanged does not call the function, and returns a confirmation.
//   - A peer joins while the task waits. Its disk may have the result.

// memo says how far the lookup of a memoized result for the task has come.
type memo uint8

const (
	unasked memo = iota
	asked
	answered
	// loaded says that the answer's value is being entered as the result of an attempt: see takeLoaded.
	loaded
)

// cacheMiss is what an owner keeps of a task whose result a disk could have, but which has to be placed.
type cacheMiss struct {
	// offer is MemoAnswer.Args, and confirmed the worker's answer to it. Either may be nil.
	offer, confirmed []byte
}

// askForResult begins the lookup of a memoized task's result, and reports whether one was due.
func (t *task) askForResult() bool {
	s, opts := t.state, &t.class.state.Options
	if !opts.Memoize || t.memo != unasked || s.Rebuilt || opts.Generator || opts.NumReturns != 1 || opts.OnePart {
		return false
	}
	e := &msg.Memo{
		Task: s.ID, Award: s.Award, Class: t.class.id, Args: s.Args, Values: s.Values(), Sources: sourcesOf(s),
	}
	if t.miss != nil {
		e.Again, e.Confirmed = true, t.miss.confirmed
	}
	t.memo, t.miss = asked, nil
	t.class.o.g.step.Emit(e)
	return true
}

// MemoAnswer takes the answer to a msg.Memo.
func (o *Owner) MemoAnswer(e *msg.MemoAnswer) {
	state := o.State.Task(e.Task)
	isStale := state == nil || state.Award != e.Award || o.task(state).memo != asked
	if e.Holder != "" && e.Value.Kind == msg.None {
		if !isStale && o.g.peers[e.Holder] != nil {
			o.g.host.Open(o.State.ID, e.Holder)
		}
		return
	}
	isTaken := !isStale && o.task(state).takeAnswer(e)
	if e.Holder != "" && !isTaken && !o.countsOn(e.Holder, e.Value.Store) {
		o.free(job.Free{Peer: e.Holder, Object: e.Value.Store})
	}
}

// takeAnswer finishes the task with the answer's value and reports true, or else has the task placed.
func (t *task) takeAnswer(e *msg.MemoAnswer) bool {
	o := t.class.o
	t.memo = answered
	isUnusable := e.Holder != "" && (!o.g.isLinked(e.Holder) || t.state.Phase() != job.Placing)
	if e.Value.Kind == msg.None || isUnusable || !o.hasRoom(job.InlineBytes(&e.Value)) {
		if e.OnDisk {
			t.miss, o.hasCacheMisses = &cacheMiss{offer: e.Args}, true
		}
		t.enqueue(false)
		return false
	}
	t.Sent = o.g.step.Now.UnixNano()
	if e.Holder != "" {
		t.takeLoaded(e.Holder, e.Value)
	} else {
		o.Apply(&job.Reuse{Task: e.Task, Value: e.Value})
	}
	return true
}

// takeLoaded finishes the task with a value that a peer has read from its cache into its store. The log shows that
// as an attempt there, so the value has a lineage like any other, and followers of any release understand it.
func (t *task) takeLoaded(holder string, v msg.Value) {
	o, s := t.class.o, t.state
	o.giveTo(t, holder)
	t.memo = loaded
	o.Report(holder, &msg.TaskResult{
		Task: s.ID, Award: s.Award, Status: model.StatusOK, Started: t.Sent, Outcomes: []msg.Outcome{{Value: v}},
	})
	// The holder's core learns of the object by this request, which moves no bytes. It needs to know for a later owner.
	if obj := o.State.Object(v.Store); obj != nil && obj.IsAt(holder) {
		o.copies.askOnce(obj, holder)
	}
}

// takeConfirmation returns the report to apply in the place of r. An attempt that has only confirmed an offer counts
// as not started, and its task asks for the result again.
func (o *Owner) takeConfirmation(peer string, r *msg.TaskResult) *msg.TaskResult {
	if len(r.Outcomes) != 1 || !r.Outcomes[0].Value.IsConfirmation() {
		return r
	}
	state := o.State.Awarded(r.Task, r.Award)
	if state == nil || state.At != peer || !state.Class().Options.Memoize {
		return r
	}
	t := o.task(state)
	t.memo, t.miss = unasked, &cacheMiss{confirmed: r.Outcomes[0].Value.Bytes}
	return &msg.TaskResult{Task: r.Task, Award: r.Award, Status: model.StatusNotStarted}
}

// askCachesAgain repeats the lookups of the tasks that still wait for a place.
func (o *Owner) askCachesAgain() {
	if !o.hasCacheMisses {
		return
	}
	for _, state := range slices.Collect(o.State.Tasks) {
		if t := o.task(state); t.miss != nil && t.Queued() && !state.LacksArgs() {
			t.class.dispatcher.Remove(&t.Ticket)
			t.memo = unasked
			t.enqueue(false)
		}
	}
}
