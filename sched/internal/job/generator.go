package job

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// streamResult is the resultKind of a generator. Its results are items, each of which is an object from the
// moment that it is yielded. The task has a stream from its submission until it is settled.
type streamResult struct{}

// promise makes the generator's stream, and the handle by which the submitter holds that.
func (streamResult) promise(t *Task, submitter *Proc) {
	s, opts := t.job, t.options()
	t.stream = &stream{
		ID: t.ID, Fixed: opts.FixedYields, Limit: opts.NumReturns, Consumers: []model.ProcID{submitter.ID},
		job: s, task: t,
	}
	s.streams[t.ID] = t.stream
	handle := s.newObject(t.ID.Object(model.StreamIndex), 0)
	handle.set(msg.Value{Kind: msg.Inline})
	submitter.hold(handle, 1)
}

// refer makes the record of an item, or of the list of all items, that is still to come.
func (streamResult) refer(t *Task, id model.ObjectID) *Object {
	if !t.stream.isToCome(id.Index()) {
		return nil
	}
	o := t.job.newObject(id, t.Number)
	t.stream.expect(o)
	return o
}

// yield adds the next item to the stream. An item that the stream has had is discarded, unless it
// replaces a lost one. A gap fails the task.
func (streamResult) yield(t *Task, from string, item msg.Outcome) {
	s, st := t.job, t.stream
	switch {
	case item.Index < st.Produced && t.Redo:
		t.replaceIfLost(from, item)
	case item.Index < st.Produced: // an earlier attempt has yielded it
		s.discard(from, t.ID, item)
	case item.Index > st.Produced, item.Index >= model.MaxYields:
		s.discard(from, t.ID, item)
		t.fail(model.Fail(model.CodeApp, "it yielded item %d after %d items; the limit is %d",
			item.Index, st.Produced, model.MaxYields))
		t.stop(false)
	default:
		st.add(from, item)
	}
}

func (streamResult) check(*Task, []msg.Outcome) *model.Failure    { return nil }
func (streamResult) finish(t *Task, from string, _ []msg.Outcome) { t.stream.end(from, msg.Value{}) }
func (streamResult) fail(t *Task, why msg.Value)                  { t.stream.end("", why) }

// resumeStream is the recovery of a generator. Consumers may have seen its items, so each stays what it is
// unless its bytes are lost. The last column names the fields of Task that are set in each case.
//
//	what happened                     the next attempt         it ends             mark
//	an attempt failed                 skips the items so far   by itself
//	the same, with FixedYields        begins at item 0         by itself
//	an item is lost while it runs     begins at item 0         by itself           Redo
//	an item is lost after its end     begins at item 0         by itself           Regen
//	the same, if it was cut short     begins at item 0         where it did then   Regen, Until
type resumeStream struct{}

func (resumeStream) startAt(t *Task, a *msg.Assigned) {
	a.Stream = true
	if t.Regen {
		a.Taken = unlimitedCredit
		return
	}
	st := t.stream
	credit := st.credit()
	a.Taken, a.NoReader = credit.N, credit.NoReader
	if !st.Fixed && !t.Redo {
		a.From = st.Produced
	}
}

func (resumeStream) dropAttempt(t *Task) {
	if !t.Regen && t.stream.Fixed {
		t.stream.dropHeld()
	}
}

// keepLineage remembers an ended generator's call and how far it got, so that lost items can be
// made again.
func (resumeStream) keepLineage(t *Task, outs []msg.Outcome, why msg.Value) {
	if t.Regen {
		runAgain{}.keepLineage(t, outs, why)
		return
	}
	st := t.stream
	failed := why.Kind != msg.None
	if failed {
		// The items before a failure stay readable. But what was cancelled runs no more (invariant 8).
		onlyClosed := t.Cancel != nil && t.Cancel.Closed
		if st.Produced == 0 || st.Fixed || why.Code == model.CodeCancelled && !onlyClosed {
			return
		}
	}
	t.job.addLineage(lineage{Call: t.Call, Last: st.Produced, Cut: failed})
}

func (resumeStream) rebuild(t *Task, ln *lineage) {
	t.Regen = true
	if ln.Cut {
		t.Until = ln.Last
	}
}

// lost restarts an unfinished generator from item 0, because one of its items was lost. It does nothing if
// the current attempt will still yield that item.
func (resumeStream) lost(t *Task, item uint32) {
	switch {
	case t.Regen: // If this run has passed the item already, regeneratedItems.finish starts another.
		return
	case item >= t.stream.Produced, t.Redo && item >= t.Reached:
		return
	case t.Cancel != nil: // its items are made again once it has ended
		return
	}
	t.Redo = true
	if t.At == "" {
		return
	}
	t.stop(true)
	t.takeBack()
	t.Attempt++
	if limit := t.options().MaxRetries; !within(t.Crashes, limit) {
		t.fail(model.Fail(model.CodeObjectLost,
			"item %d was lost and MaxRetries(%d) is used up (max attempts exceeded)", item, limit))
		return
	}
	t.Crashes++
	t.job.emit(Retry{Task: t})
}

// replaceIfLost handles an item that the generator yields for a second time. It becomes the object's value
// if the first was lost, and is discarded otherwise.
func (t *Task) replaceIfLost(from string, item msg.Outcome) {
	o := t.job.Object(t.ID.Object(item.Index))
	if o == nil || o.Value.Kind != msg.None && !o.Lost() {
		t.job.discard(from, t.ID, item)
		return
	}
	o.fill(from, item.Value, item.Nested)
	o.announce()
}

// regeneratedItems is the resultKind of a generator that runs again after its stream has ended. The task has
// no stream and makes no new object: it only replaces the items that were lost.
type regeneratedItems struct{}

func (regeneratedItems) promise(*Task, *Proc) {}

func (regeneratedItems) refer(t *Task, id model.ObjectID) *Object { return t.job.referToSettled(id) }

func (k regeneratedItems) yield(t *Task, from string, item msg.Outcome) {
	t.replaceIfLost(from, item)
	if t.Until > 0 && t.Reached >= t.Until && t.Cancel == nil {
		t.stop(false)
		t.takeBack()
		t.settle(msg.Value{})
		t.leaveTree()
		k.finish(t, from, nil)
	}
}

func (regeneratedItems) check(*Task, []msg.Outcome) *model.Failure { return nil }

// finish fails the lost items that this run did not reach. Items that were lost after the run had passed
// them are made again by another run.
func (regeneratedItems) finish(t *Task, _ string, _ []msg.Outcome) {
	s := t.job
	for _, o := range t.itemsToRebuild() {
		if o.ID.Index() < t.Reached && o.Value.Kind == msg.None {
			o.rebuild()
		} else {
			s.failObject(o.ID, failure(model.CodeObjectLost, "the generator ran again and yielded fewer items"))
		}
	}
}

func (regeneratedItems) fail(t *Task, why msg.Value) {
	for _, o := range t.itemsToRebuild() {
		t.job.failObject(o.ID, why)
	}
}

// itemsToRebuild are the task's lost items that have no new value yet, in order.
func (t *Task) itemsToRebuild() (items []*Object) {
	for _, i := range slices.Sorted(maps.Keys(t.job.rebuilding[t.ID])) {
		if i < model.StreamIndex {
			items = append(items, t.job.Object(t.ID.Object(i)))
		}
	}
	return items
}
