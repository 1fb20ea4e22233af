package job

import (
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// MaxLineage bounds the bytes of arguments that a job keeps to make lost objects again.
const MaxLineage = 256 << 20

// MaxRetained bounds the bytes in object stores that a job keeps for the same purpose.
const MaxRetained = 256 << 20

// lineage is how a finished task's stored results can be made again. It lives as long as one of them
// has a record, and it keeps the records of the task's arguments.
type lineage struct {
	Call
	Rebuilds uint32
	Live     int    // records of its results
	Last     uint32 // no result has a higher index
	Cut      bool   // a generator that did not end by itself, after Last items
}

func (c *Call) size() int64 { return int64(len(c.Args) + len(c.Deps)*len(raygo.ObjectID{})) }

// remember keeps the lineage of a task whose results could be lost.
func (s *State) remember(t *Task, cut bool) {
	if !s.Shared || s.NoLineage || t.options().MaxRetries == 0 || s.lineage[t.ID] != nil {
		return
	}
	if s.Load.Lineage+t.size() > MaxLineage {
		s.LineageFull = true
		return
	}
	ln := &lineage{Call: t.Call, Last: uint32(t.options().NumReturns), Cut: cut}
	if t.stream != nil {
		ln.Last = t.stream.Produced
	}
	count := func(i uint32) {
		if s.Object(t.ID.Object(i)) != nil {
			ln.Live++
		}
	}
	for i := range ln.Last + 1 {
		count(i)
	}
	count(raygo.StreamIndex)
	count(raygo.CompletedIndex)
	if ln.Live == 0 {
		return
	}
	s.lineage[t.ID] = ln
	s.Load.Lineage += ln.size()
	for _, id := range slices.Concat(ln.Deps, ln.Pins) {
		s.Object(id).LineagePins++
	}
}

func (s *State) forget(ln *lineage) {
	delete(s.lineage, ln.ID)
	s.Load.Lineage -= ln.size()
	for _, id := range slices.Concat(ln.Deps, ln.Pins) {
		if o := s.Object(id); o != nil {
			o.LineagePins--
			o.mayGo()
		}
	}
}

// retain reports whether the bytes of an object that nothing needs are kept all the same, and counts
// them. They are if a task would need them to run again and nothing could make them, as for a put.
func (o *Object) retain() bool {
	s, c := o.job, o.Copies
	if c == nil {
		return false
	}
	s.Retained, c.Retained = s.Retained-c.Retained, 0
	if o.LineagePins == 0 || len(c.Holders) == 0 || s.lineage[o.ID.Task()] != nil || s.Task(o.ID.Task()) != nil ||
		o.Value.Size > MaxRetained-s.Retained {
		return false
	}
	s.Retained, c.Retained = s.Retained+o.Value.Size, o.Value.Size
	return true
}

// freed reports whether the bytes were deleted on purpose. Making them again is no retry.
func (o *Object) freed() bool { return o.Copies != nil && o.Copies.Freed }

// LacksArgs reports whether an argument was lost since the task became ready. See Stall.
func (t *Task) LacksArgs() bool {
	for o := range t.Arguments {
		switch b := o.Bytes(); {
		case o.Value.Kind == msg.None, b != nil && (b.Lost() || b.Value.Kind != msg.Stored):
			return true
		case o.Value.Kind == msg.Failed && slices.Contains(t.Deps, o.ID): // a failed part is passed on
			return true
		}
	}
	return false
}

func (e *Stall) apply(s *State) {
	if t := s.placing(e.Task); t != nil {
		t.awaitArgs()
	}
}

// rebuildIfLost has a lost object made again, or the lost parts of a composite.
func (o *Object) rebuildIfLost() {
	if b := o.Bytes(); b != nil && b.Lost() {
		b.rebuild()
	} else if b != nil && b.Value.Kind == msg.Inline {
		o.set(b.Value) // the result that it reuses came out smaller when it was made again
	}
	if o.Value.Kind != msg.Composite {
		return
	}
	for i := range o.Value.Parts {
		part := o.job.Object(o.ID.Task().Object(i + 1))
		if part != nil && part.Lost() {
			part.rebuild()
		}
		if part != nil && part.Value.Kind == msg.None {
			o.set(msg.Value{}) // the task that makes the part makes the whole
		}
	}
}

// rebuild runs the task of a lost object again, once for all who wait. If it cannot, the object fails.
func (o *Object) rebuild() {
	s, id := o.job, o.ID.Task()
	if t := s.Task(id); t != nil {
		o.set(msg.Value{})
		t.restartFor(o.ID.Index())
		return
	}
	if why := o.whyLost(); why != nil {
		o.set(msg.Fail(why))
		o.announce()
		return
	}
	ln := s.lineage[id]
	if !o.freed() {
		ln.Rebuilds++
	}
	ln.Attempt++
	t := &Task{Call: ln.Call, Crashes: ln.Rebuilds, Rebuilt: true}
	s.addTask(t)
	if t.Regen = t.options().Generator; ln.Cut {
		t.Until = ln.Last
	}
	t.Deps, t.Pins = s.pin(t.Deps), s.pin(t.Pins)
	o.set(msg.Value{})
	for i := range ln.Last + 1 {
		if other := s.Object(id.Object(i)); other != nil && other.Lost() {
			other.set(msg.Value{})
		}
	}
	if len(t.Deps) < len(ln.Deps) {
		t.fail(raygo.Fail(raygo.CodeObjectLost,
			"object %s was lost, and an argument of the task that made it is gone", o.ID))
		return
	}
	s.rebuilt = append(s.rebuilt, t)
}

// whyLost says why the object cannot be made again; nil if it can.
func (o *Object) whyLost() *raygo.Failure {
	const lost = "object %s was lost with the peers that held it"
	s := o.job
	switch ln := s.lineage[o.ID.Task()]; {
	case ln != nil:
		limit := s.class(ln.Number).Options.MaxRetries
		if o.freed() || within(ln.Rebuilds, limit) {
			return nil
		}
		return raygo.Fail(raygo.CodeObjectLost,
			lost+" for the %d. time; MaxRetries(%d) is used up (max attempts exceeded)", o.ID, ln.Rebuilds+1, limit)
	case !s.Shared:
		return raygo.Fail(raygo.CodeObjectLost, "object %s cannot be read any more: it was damaged on disk", o.ID)
	case o.Copies != nil && o.Copies.WithOwner:
		return raygo.Fail(raygo.CodeOwnerDied, "object %s: the peer that owned it died with its only copy, "+
			"and it cannot be made again: it was put, or its task has MaxRetries(0)", o.ID)
	case s.NoLineage:
		return raygo.Fail(raygo.CodeObjectLost, lost+", and its job began at a peer with --no-lineage", o.ID)
	case s.LineageFull:
		return raygo.Fail(raygo.CodeObjectLost, lost+", and how it was made is no longer remembered: "+
			"the job's lineage passed its limit of %d MiB", o.ID, MaxLineage>>20)
	}
	return raygo.Fail(raygo.CodeObjectLost,
		lost+", and cannot be made again: it was put, or its task was cancelled or has MaxRetries(0)", o.ID)
}

// restartFor begins a running generator anew because one of its items was lost. The other items stay
// what they are.
func (t *Task) restartFor(item uint32) {
	if t.stream == nil || item >= t.stream.Produced || t.Redo && item >= t.Reached {
		return // it is still to come
	}
	if t.Cancel != nil {
		return // its items are made again once it has ended
	}
	if t.Redo = true; t.At == "" {
		return
	}
	t.stop(true)
	t.takeBack()
	t.Attempt++
	if limit := t.options().MaxRetries; !within(t.Crashes, limit) {
		t.fail(raygo.Fail(raygo.CodeObjectLost,
			"item %d was lost and MaxRetries(%d) is used up (max attempts exceeded)", item, limit))
		return
	}
	t.Crashes++
	t.job.emit(Retry{Task: t})
}

// yieldedAgain takes an item that the generator has yielded before, if it was lost. A generator that
// was cut short the first time is stopped at the same item.
func (t *Task) yieldedAgain(out msg.Outcome) {
	if o := t.job.Object(t.ID.Object(out.Index)); o != nil && (o.Value.Kind == msg.None || o.Lost()) {
		o.fill(out.Value, out.Nested)
		o.announce()
	} else {
		t.job.discard(t.ID, out)
	}
	if t.Until > 0 && t.Reached >= t.Until && t.Cancel == nil {
		t.stop(false)
		t.takeBack()
		t.settle(msg.Value{})
		t.leaveTree()
		t.endRegen(msg.Value{})
	}
}

// endRegen ends a generator that ran again, with the failure v or with none. The items that it did
// not reach fail. Those that were lost again meanwhile are made once more.
func (t *Task) endRegen(v msg.Value) {
	s, reached := t.job, uint32(0)
	if v.Kind == msg.None {
		v, reached = failure(raygo.CodeObjectLost, "the generator ran again and yielded fewer items"), t.Reached
	}
	var open []raygo.ObjectID
	for id, o := range s.objects.all() {
		if id.Task() == t.ID && o.Value.Kind == msg.None && id.Index() < raygo.StreamIndex {
			open = append(open, id)
		}
	}
	slices.SortFunc(open, ByObjectID)
	for _, id := range open {
		if o := s.Object(id); id.Index() < reached && o.Value.Kind == msg.None {
			o.rebuild()
		} else {
			s.resolve(id, v, nil)
		}
	}
}
