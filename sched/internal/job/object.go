package job

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Object is the record behind a ref: the value once there is one, and who still needs it. It goes
// when nobody does (invariant 6).
type Object struct {
	ID model.ObjectID

	// Value has Kind None until the object is resolved, and again while a lost object is being made
	// anew.
	Value msg.Value

	// Nested are the refs inside the value. Each adds one to the Contained of the object that it
	// names.
	Nested []model.ObjectID

	// Copies says where the bytes are. It is nil for an object that has never been stored.
	Copies *Copies

	// Waiters are the processes that have asked for the value and have not been answered.
	Waiters []Waiter

	// Submitter is a process that is told the value without asking, if it still holds a ref by
	// then. Usually it is the one that submitted the task.
	Submitter model.ProcID

	// Maker is the number of the class of the object's task. It is 0 if no task makes the object,
	// or if the class was dropped. See also privateMaker.
	Maker uint32

	// These count what keeps the object (invariant 6). Refs counts the holds of processes. TaskPins
	// counts the unfinished tasks and the checkpoints that refer to it. Contained counts the
	// objects that have it in Nested. Check verifies all three.
	Refs      int32
	TaskPins  int32
	Contained int32

	// LineagePins counts the finished tasks that would need the object to run again. They keep its
	// record, but its bytes only if those could not be made again: see Object.retain.
	LineagePins int32

	// Untaken marks a generator's item that no consumer has taken yet. Its stream keeps it.
	Untaken bool

	// Kept says that a detached job holds the object itself. That hold is counted among those of
	// the job's first driver.
	Kept bool

	// Put says that a process supplies the value, and no task.
	Put bool

	// Anchored marks the handle of a living actor with KeepAlive, which stays although nobody holds
	// it.
	Anchored bool

	// listed is true while the object is in State.unneeded, so that it is added only once.
	listed bool

	// published is set only in a private State: see MarkPublished.
	published bool

	job *State

	// dependents are the tasks that wait for the value. Some may have been settled meanwhile.
	dependents []*Task
}

// Waiter is a process that has asked for an object.
type Waiter struct {
	Proc model.ProcID
	Mode model.WantMode
}

// Needed reports whether anything but lineage keeps the object.
func (o *Object) Needed() bool {
	return o.Refs > 0 || o.TaskPins > 0 || o.Contained > 0 || o.Untaken || o.Anchored
}

// Function names the function that makes the object; "" if none does.
func (o *Object) Function() string {
	if cl := o.job.class(o.Maker); cl != nil {
		return cl.Function
	}
	return ""
}

func (s *State) newObject(id model.ObjectID, maker uint32) *Object {
	o := &Object{ID: id, Maker: maker, job: s}
	s.objects.set(id, o)
	if ln := s.lineage[id.Task()]; ln != nil {
		ln.Live++
	}
	return o
}

// refer returns the record of an object that somebody names, and makes it if that is a part or an item
// which has none yet. It returns nil if the object is gone or never existed.
func (s *State) refer(id model.ObjectID) *Object {
	if o := s.Object(id); o != nil {
		return o
	}
	if t := s.Task(id.Task()); t != nil {
		return t.results().refer(t, id)
	}
	return s.referToSettled(id)
}

// referToSettled makes the record of an object that a settled task did not make: an item past the end of
// its stream, the list of the items, or a part of a failed result. It returns nil for others.
func (s *State) referToSettled(id model.ObjectID) *Object {
	if st := s.streams[id.Task()]; st != nil && st.Ended {
		return st.late(id)
	}
	// Who asks late for a part of a failed result is told the same as who asked early.
	whole := s.Object(id.Task().Object(0))
	if id.Index() >= model.HandleIndex || whole == nil || whole.Value.Kind != msg.Failed {
		return nil
	}
	o := s.newObject(id, whole.Maker)
	o.set(whole.Value)
	o.mayGo()
	return o
}

// InlineBytes is what a value adds to Load.Values. Failures add nothing: they are shared.
func InlineBytes(v *msg.Value) int64 {
	if v.Kind == msg.Inline {
		return int64(len(v.Bytes))
	}
	return 0
}

// set replaces the value, and keeps Load.Values and State.rebuilding in step. It tells nobody.
func (o *Object) set(v msg.Value) {
	o.job.Load.Values += InlineBytes(&v) - InlineBytes(&o.Value)
	if o.Value.Kind != msg.None {
		o.job.setbacks++
	}
	o.Value = v
	if v.Kind != msg.None {
		o.unlistRebuilding()
	}
}

// resolve gives an object its value, once (invariant 1). from is the peer that has the bytes, if it is stored.
func (s *State) resolve(from string, id model.ObjectID, v msg.Value, nested []model.ObjectID) {
	if o := s.Object(id); o != nil && o.Value.Kind == msg.None {
		o.fill(from, v, nested)
		o.announce()
	} else if v.Store == id {
		s.discard(from, id.Task(), msg.Outcome{Index: id.Index(), Value: v})
	}
}

// failObject resolves an object to a failure.
func (s *State) failObject(id model.ObjectID, why msg.Value) { s.resolve(s.Owner, id, why, nil) }

// fill gives the object a value that the peer from has just made, and keeps the objects that it refers
// to. It tells no waiter: see announce.
func (o *Object) fill(from string, v msg.Value, nested []model.ObjectID) {
	o.set(v)
	if o.HasBytes() {
		o.madeAt(from)
	}
	for _, id := range nested {
		if in := o.job.refer(id); in != nil && in != o {
			o.contain(in)
		}
	}
}

// contain records that the object's value has a ref to in, which keeps that from being freed.
func (o *Object) contain(in *Object) {
	in.Contained++
	o.Nested = append(o.Nested, in.ID)
}

// announce tells everybody who waits that the object has its value.
func (o *Object) announce() {
	if p := o.job.procs[o.Submitter]; p != nil && p.refs.get(o.ID) > 0 {
		o.tell(p.ID)
	} else {
		o.tell()
	}
	o.wake()
}

// tell sends the value to the waiters, and to the processes in others, which have not asked for it.
func (o *Object) tell(others ...model.ProcID) {
	for _, w := range o.Waiters {
		o.notify(w, true)
	}
	for _, id := range others {
		if !slices.ContainsFunc(o.Waiters, func(w Waiter) bool { return w.Proc == id }) {
			o.notify(Waiter{Proc: id}, false)
		}
	}
	o.Waiters = nil
}

func (o *Object) notify(w Waiter, wanted bool) {
	if !o.job.quiet {
		o.job.emit(o.Notice(w, wanted))
	}
}

// Notice returns the message that tells a process the object's value, and where its bytes are. wanted
// says that the process has asked for it.
func (o *Object) Notice(w Waiter, wanted bool) *msg.Notify {
	s := o.job

	n := s.notes.New()
	*n = msg.Notify{Proc: w.Proc, Object: o.ID, Value: o.Value, Wanted: wanted, Mode: w.Mode}
	if !s.plain { // the reader may be a proxy
		n.Nested = o.Nested
	}
	if b := o.Bytes(); b != nil && s.Shared {
		if p := s.procs[w.Proc]; !b.onlyAtOwner() || p != nil && p.Peer != s.Owner {
			src := b.Source()
			n.Source = &src
		}
	}
	return n
}

// refuse tells a waiter that it will not get an object.
func (s *State) refuse(w Waiter, id model.ObjectID, why msg.Value) {
	s.emit(&msg.Notify{Proc: w.Proc, Object: id, Value: why, Wanted: true, Mode: w.Mode})
}

// addDependent has a task wait for the object. Those that have ended meanwhile go before the list grows.
func (o *Object) addDependent(t *Task) {
	if n := len(o.dependents); n >= 64 && n == cap(o.dependents) {
		o.dependents = slices.DeleteFunc(o.dependents, func(t *Task) bool { return t.Settled })
		o.dependents = slices.Grow(o.dependents, len(o.dependents))
	}
	o.dependents = append(o.dependents, t)
}

// wake tells the tasks that wait for the object that it has its value. Each fails if the value is a
// failure, and otherwise becomes ready if it waits for nothing else.
func (o *Object) wake() {
	for _, t := range o.dependents {
		t.waiting--
		o.noteReader(t)
		switch {
		case t.Settled:
		case o.Value.Kind == msg.Failed:
			o.job.doomed = append(o.job.doomed, doom{t, o.Value})
		case t.waiting == 0:
			o.job.emit(Ready{t})
		}
	}
	o.dependents = nil
	o.mayGo()
}

// mayGo has the object freed at the end of the entry, unless something needs it by then.
func (o *Object) mayGo() {
	if !o.listed && !o.Needed() {
		o.listed = true
		o.job.unneeded = append(o.job.unneeded, o)
	}
}

// collect frees an object that nothing needs. Lineage keeps its record, and only such stored
// bytes as could not be made again.
func (o *Object) collect() {
	s := o.job
	o.listed = false
	if o.Needed() || s.Object(o.ID) != o {
		return
	}
	if a := s.actorBehind(o.ID); a != nil {
		a.unwanted()
		defer a.mayGo()
	}
	if o.retain() {
		return
	}
	if len(o.Holders()) > 0 {
		o.Copies.Freed = true
	}
	if o.published {
		s.emit(Collected{o.ID})
	}
	o.freeBytes()
	if o.LineagePins > 0 && o.Value.Kind != msg.None {
		return
	}
	s.objects.set(o.ID, nil)
	o.unlistRebuilding()
	s.Load.Values -= InlineBytes(&o.Value)
	if ln := s.lineage[o.ID.Task()]; ln != nil {
		ln.Live--
		if ln.Live <= 0 {
			s.dropLineage(ln)
		}
	}
	for _, w := range o.Waiters {
		s.refuse(w, o.ID, failure(model.CodeObjectFreed, "object %s was released", o.ID))
	}
	switch st := s.streams[o.ID.Task()]; {
	case st == nil:
	case o.ID.Index() == model.StreamIndex:
		st.release()
	case o.Value.Kind == msg.None:
		st.unexpect()
	}
	for _, id := range o.Nested {
		if in := s.Object(id); in != nil {
			in.Contained--
			in.mayGo()
		}
	}
}
