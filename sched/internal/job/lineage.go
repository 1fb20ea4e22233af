package job

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// MaxLineage bounds the bytes of arguments that a job keeps to make lost objects again.
const MaxLineage = 256 << 20

// MaxRetained bounds the bytes in object stores that a job keeps for the same purpose.
const MaxRetained = 256 << 20

// lineage is how a finished task's stored results can be made again. It lives as long as one of them
// has a record, and it keeps the records of the task's arguments.
type lineage struct {
	Call

	// Rebuilds counts how often the task has run again for lost objects. MaxRetries limits it.
	Rebuilds uint32

	// Live counts the task's results that have a record. The lineage is dropped when it falls to 0.
	Live int

	// Last bounds the indices of the task's results. For a generator it is the number of items.
	Last uint32

	// Cut marks a generator that failed or was closed after Last items. If it runs again, it is
	// stopped at the same place.
	//
	// Of a constructor it says that the actor was ended for lack of a handle, and so may be revived. A
	// snapshot has no Failure.Reason to tell that by, and 0.3.0 would refuse a new field.
	Cut bool
}

// size is what the call adds to Load.Lineage, in bytes.
func (c *Call) size() int64 { return int64(len(c.Args) + len(c.Deps)*len(model.ObjectID{})) }

// addLineage keeps the lineage of a task whose results could be lost, unless it has one already.
func (s *State) addLineage(ln lineage) {
	if !s.Shared || s.NoLineage || s.class(ln.Number).Options.MaxRetries == 0 || s.lineage[ln.ID] != nil {
		return
	}
	if s.class(ln.Number).Options.Method != nil && s.actors[actorOf(ln.Pins)].Saves() {
		return // Running it again would change the state twice.
	}
	if s.Load.Lineage+ln.size() > MaxLineage {
		s.LineageFull = true
		return
	}
	count := func(i uint32) {
		if s.Object(ln.ID.Object(i)) != nil {
			ln.Live++
		}
	}
	for i := range ln.Last + 1 {
		count(i)
	}
	count(model.StreamIndex)
	count(model.CompletedIndex)
	if ln.Live == 0 {
		return
	}
	s.lineage[ln.ID] = new(ln)
	s.Load.Lineage += ln.size()
	for _, id := range slices.Concat(ln.Deps, ln.Pins) {
		s.Object(id).LineagePins++
	}
}

// dropLineage drops a lineage, and its pins on the task's arguments.
func (s *State) dropLineage(ln *lineage) {
	delete(s.lineage, ln.ID)
	s.Load.Lineage -= ln.size()
	for _, id := range slices.Concat(ln.Deps, ln.Pins) {
		if o := s.Object(id); o != nil {
			o.LineagePins--
			o.mayGo()
		}
	}
}

// retain reports whether the bytes of an object that nothing needs are kept all the same, and updates
// Progress.Retained. They are kept, up to MaxRetained, if a task would need them to run again and no
// task could make them again, as for a put.
func (o *Object) retain() bool {
	s, c := o.job, o.Copies
	if c == nil {
		return false
	}
	s.Retained -= c.Retained
	c.Retained = 0
	if o.LineagePins == 0 || len(c.Holders) == 0 || s.lineage[o.ID.Task()] != nil || s.Task(o.ID.Task()) != nil ||
		o.Value.Size > MaxRetained-s.Retained {
		return false
	}
	s.Retained += o.Value.Size
	c.Retained = o.Value.Size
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
			o.awaitRebuild() // the task that makes the part makes the whole
		}
	}
}

// rebuild runs the task of a lost object again, once for all who wait. If it cannot, the object fails.
func (o *Object) rebuild() {
	s, id := o.job, o.ID.Task()
	if t := s.Task(id); t != nil && t.options().Generator && t.actor.Saves() {
		o.set(msg.Fail(o.loss("item %s was lost with the peers that held it, and reconstructing it would change the "+
			"state of %s twice", o.ID, t.actor)))
		o.announce()
		return
	}
	if t := s.Task(id); t != nil {
		o.awaitRebuild()
		t.recovery().lost(t, o.ID.Index())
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
	t.recovery().rebuild(t, ln)
	t.Deps, t.Pins = s.pin(t.Deps), s.pin(t.Pins)
	o.awaitRebuild()
	for i := range ln.Last + 1 {
		if other := s.Object(id.Object(i)); other != nil && other.Lost() {
			other.awaitRebuild()
		}
	}
	if len(t.Deps) < len(ln.Deps) {
		t.fail(o.loss(
			"object %s was lost, and an argument of the task that made it is gone", o.ID))
		return
	}
	t.role().rerun(t)
	s.rebuilt = append(s.rebuilt, t)
}

// MayRunTwice reports whether the task may start elsewhere while an unreachable peer may still run it. That
// would exceed a limit on the concurrent calls of its function.
func (t *Task) MayRunTwice() bool { return msg.Movable(t.options()) && !msg.IsLimited(t.options()) }

// CanBeMadeElsewhere reports whether the object could be made again without the peer that made it.
func (o *Object) CanBeMadeElsewhere() bool {
	s, id := o.job, o.ID.Task()
	if t := s.Task(id); t != nil {
		return t.MayRunTwice()
	}
	return o.whyLost() == nil && msg.Movable(&s.class(s.lineage[id].Number).Options)
}

// whyLost says why the object cannot be made again; nil if it can.
func (o *Object) whyLost() *model.Failure {
	const lost = "object %s was lost with the peers that held it"
	s := o.job
	switch ln := s.lineage[o.ID.Task()]; {
	case ln != nil:
		limit := s.class(ln.Number).Options.MaxRetries
		if o.freed() || within(ln.Rebuilds, limit) {
			return nil
		}
		return o.loss(
			"object %s was lost %s with the peers that held it; MaxRetries(%d) is used up (max attempts exceeded)",
			o.ID, msg.Many(int(ln.Rebuilds)+1, "time"), limit)
	case !s.Shared:
		return o.loss("object %s cannot be read any more: it was damaged on disk", o.ID)
	case o.Copies != nil && o.Copies.WithOwner:
		return model.Fail(model.CodeOwnerDied, "object %s: the peer that owned it died with its only copy, "+
			"and it cannot be recomputed: it came from Put, or its task has MaxRetries(0)", o.ID)
	case s.NoLineage:
		return o.loss(lost+", and its job began at a peer with --no-lineage", o.ID)
	case s.LineageFull:
		return o.loss(lost+", and cannot be recomputed: "+
			"the job's lineage passed its limit of %d MiB", o.ID, MaxLineage>>20)
	}
	return o.loss(
		lost+", and cannot be recomputed: it came from Put, or its task was cancelled or has MaxRetries(0)", o.ID)
}

// awaitRebuild clears the value of an object that is to be made again, and lists it in State.rebuilding.
func (o *Object) awaitRebuild() {
	o.set(msg.Value{})
	o.listRebuilding()
}

func (o *Object) listRebuilding() {
	s, task := o.job, o.ID.Task()
	if s.rebuilding[task] == nil {
		s.rebuilding[task] = map[uint32]bool{}
	}
	s.rebuilding[task][o.ID.Index()] = true
}

func (o *Object) unlistRebuilding() {
	s := o.job
	if len(s.rebuilding) == 0 {
		return
	}
	task := o.ID.Task()
	delete(s.rebuilding[task], o.ID.Index())
	if len(s.rebuilding[task]) == 0 {
		delete(s.rebuilding, task)
	}
}

// loss is the failure that says why the object is not to be had.
func (o *Object) loss(format string, args ...any) *model.Failure {
	f := model.Fail(model.CodeObjectLost, format, args...)
	f.Object = o.ID.String()
	return f
}
