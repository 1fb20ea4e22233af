package job

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// resultKind is how the tasks of a class hand over what they make. A task goes through the same phases
// whatever its kind, and calls these methods where its objects are concerned. In each, from is the peer
// that reported, and so has the bytes.
type resultKind interface {
	// promise makes the object that the submitter holds from the start, if there is one.
	promise(t *Task, submitter *Proc)
	// refer makes the record of another object of the unfinished task. It returns nil if the task
	// makes no such object.
	refer(t *Task, id model.ObjectID) *Object
	// yield takes an item that the current attempt sends before its end.
	yield(t *Task, from string, item msg.Outcome)
	// check returns why the outcomes of an attempt that succeeded are not those of this kind, or nil.
	check(t *Task, outs []msg.Outcome) *model.Failure
	// finish and fail give a value to every object of a task that was just settled.
	finish(t *Task, from string, outs []msg.Outcome)
	fail(t *Task, why msg.Value)
}

// kindsOf chooses what kind of result a class has, and how it recovers.
func kindsOf(o *model.Options) (resultKind, recovery) {
	switch {
	case o.Actor != nil:
		return creationResult{}, runAgain{}
	case o.Generator:
		return streamResult{}, resumeStream{}
	case o.Parts() > 0:
		return partsResult{}, runAgain{}
	}
	return singleResult{}, runAgain{}
}

// results is the kind of result of the task's class, unless the task only replaces lost items.
func (t *Task) results() resultKind {
	if t.Regen {
		return regeneratedItems{}
	}
	return t.Class().results
}

// singleResult is one object with index 0, or none if NumReturns is 0.
type singleResult struct{}

func (singleResult) promise(t *Task, submitter *Proc) {
	if t.options().NumReturns != 0 && !t.takeExpected(0) {
		o := t.job.newObject(t.ID.Object(0), t.Number)
		o.Submitter = submitter.ID
		submitter.hold(o, 1)
	}
}

func (singleResult) refer(t *Task, id model.ObjectID) *Object {
	if id.Index() != 0 || t.options().NumReturns == 0 {
		return nil
	}
	return t.job.newObject(id, t.Number)
}

func (singleResult) yield(t *Task, from string, item msg.Outcome) { t.job.discard(from, t.ID, item) }

func (singleResult) check(t *Task, outs []msg.Outcome) *model.Failure {
	return countMismatch(t.options(), outs)
}

func (singleResult) finish(t *Task, from string, outs []msg.Outcome) {
	if t.options().Memoize && len(outs) == 1 && len(outs[0].Nested) == 0 {
		t.job.emit(&msg.MemoKeep{Task: t.ID, Value: outs[0].Value})
	}
	t.deliver(from, outs)
}

func (singleResult) fail(t *Task, why msg.Value) { t.job.failObject(t.ID.Object(0), why) }

// partsResult is a composite with index 0, which contains the objects 1 to NumReturns. The submitter
// holds the composite. A part gets its record when somebody names it, or with its value.
type partsResult struct{ singleResult }

func (k partsResult) promise(t *Task, submitter *Proc) {
	k.singleResult.promise(t, submitter)
	for i := range uint32(t.options().Parts()) {
		if t.takeExpected(i + 1) {
			submitter.hold(t.job.Object(t.ID.Object(i+1)), -1)
		}
	}
}

func (partsResult) refer(t *Task, id model.ObjectID) *Object {
	if id.Index() > uint32(t.options().Parts()) {
		return nil
	}
	return t.job.newObject(id, t.Number)
}

func (partsResult) finish(t *Task, from string, outs []msg.Outcome) { t.deliver(from, outs) }

func (partsResult) fail(t *Task, why msg.Value) {
	for i := range t.options().Parts() + 1 {
		t.job.failObject(t.ID.Object(uint32(i)), why)
	}
}

// deliver gives each object its outcome. Parts come first, so that they exist when their composite is
// announced.
func (t *Task) deliver(from string, outs []msg.Outcome) {
	s := t.job
	for i := len(outs) - 1; i >= 0; i-- {
		id := t.ID.Object(uint32(i))
		if i > 0 && s.Object(t.ID.Object(0)) != nil && s.Object(id) == nil {
			s.newObject(id, t.Number) // the composite will contain it
		}
		v, nested := outs[i].Value, slices.Clip(outs[i].Nested)
		if v.Kind == msg.Composite {
			for k := range v.Parts {
				nested = append(nested, t.ID.Object(k+1))
			}
		} else {
			v = msg.Sound(id, v)
		}
		s.resolve(from, id, v, nested)
	}
}

// countMismatch is the failure of a report that lacks one value for each result, in order; else nil.
func countMismatch(o *model.Options, outs []msg.Outcome) *model.Failure {
	parts, got := o.Parts(), len(outs)
	if parts > 0 || got > 1 {
		got-- // the composite itself
	}
	ok := got == o.NumReturns
	for i := range outs {
		v := &outs[i].Value
		isTheComposite := i == 0 && parts > 0 && int(v.Parts) == parts
		if int(outs[i].Index) != i || v.Kind == msg.Composite && !isTheComposite {
			ok = false
		}
	}
	if ok {
		return nil
	}
	return &model.Failure{
		Code: model.CodeCountMismatch, Want: o.NumReturns, Got: got,
		Message: "the number of results does not match NumReturns",
	}
}
