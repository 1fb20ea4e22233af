package job

import (
	"math"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Every peer keeps its private calls and puts in a State of its own, which has no log: see sched/internal/private.
// This file has what it takes to move records from there to the owner's State. They arrive as entries of the kinds
// that every release knows.

// Collected is a result: the record of an object that was Published has gone.
type Collected struct{ Object model.ObjectID }

// MarkPublished notes in a private State that the owner has the object too.
func (o *Object) MarkPublished() { o.published = true }

// Published reports whether MarkPublished was called.
func (o *Object) Published() bool { return o.published }

// Dependents are the tasks that wait for the object's value. Some may be settled.
func (o *Object) Dependents() []*Task { return o.dependents }

// CanRefer reports whether a request that names the object would find it, or make its record.
func (s *State) CanRefer(id model.ObjectID) bool {
	if s.Object(id) != nil {
		return true
	}
	if st := s.streams[id.Task()]; st != nil {
		return st.isToCome(id.Index())
	}
	if t := s.Task(id.Task()); t != nil {
		return t.options().NumReturns != 0 && id.Index() <= uint32(t.options().Parts())
	}
	whole := s.Object(id.Task().Object(0))
	return whole != nil && whole.Value.Kind == msg.Failed && id.Index() < model.HandleIndex
}

// ObjectsOf returns the records of the objects of an unfinished task or of a stream, with the stream's handle.
func (s *State) ObjectsOf(id model.TaskID) (all []*Object) {
	var indices uint32
	if st := s.streams[id]; st != nil {
		indices = max(st.Produced, st.Asked)
	} else if t := s.Task(id); t != nil {
		indices = uint32(t.options().Parts()) + 1
	}
	add := func(index uint32) {
		if o := s.Object(id.Object(index)); o != nil {
			all = append(all, o)
		}
	}
	for i := range indices {
		add(i)
	}
	add(model.CompletedIndex)
	add(model.StreamIndex)
	return all
}

// Position says how far a stream has come. It is nil if there is no such stream.
func (s *State) Position(id model.TaskID) *msg.StreamPosition {
	st := s.streams[id]
	if st == nil {
		return nil
	}
	return &msg.StreamPosition{
		Produced: st.Produced, Taken: st.Taken, Digest: st.digest, Ended: st.Ended, Failure: st.Failure,
		Stopped: st.task != nil && st.task.Cancel != nil,
	}
}

// StreamAt returns the entries that put a stream at a position. Its handle must have a record.
func StreamAt(id model.TaskID, consumer model.ProcID, at *msg.StreamPosition) []Entry {
	produced := min(at.Produced, model.MaxYields)
	st := &stream{
		ID: id, Consumers: []model.ProcID{consumer}, Produced: produced, Taken: min(at.Taken, produced),
		Ended: at.Ended, Failure: at.Failure,
	}
	return []Entry{st, NewYield("", &msg.Yielded{Task: id, Digest: at.Digest})}
}

// keepPublishedItems has a stream keep those of its untaken items that were published before it.
func (st *stream) keepPublishedItems() {
	for o := range st.items(st.Taken, st.Produced) {
		o.Untaken = o.Untaken || (o.wasPrivate() && !st.Released)
	}
}

// privateMaker is the Maker of a record that Expect has made. The rules for such records apply to no others, so the
// logs of earlier releases keep their meaning.
const privateMaker = math.MaxInt32

func (o *Object) wasPrivate() bool { return o.Maker == privateMaker }

// Expect returns the entries that make a record without a value for an object that is private to a process. The
// process holds it, and has promised its value: see Promised.
func Expect(id model.ObjectID, by model.ProcID) []Entry {
	record := &Object{ID: id, Put: true, Submitter: by, Maker: privateMaker}
	return []Entry{record, &Borrow{Proc: by, Objects: []model.ObjectID{id}}}
}

// IsExpected reports whether the object was made by Expect, and still has neither a value nor a task.
func (o *Object) IsExpected() bool {
	return o.wasPrivate() && o.job.Promised(o.ID, o.Submitter)
}

// Expected returns the objects that are expected of a process.
func (p *Proc) Expected(s *State) (all []model.ObjectID) {
	for id := range p.refs.sorted() {
		if o := s.Object(id); o.IsExpected() && o.Submitter == p.ID {
			all = append(all, id)
		}
	}
	return all
}

// precedesItsCall reports whether a Submit is new although its object 0 has a record. That is so if the object is
// expected, or is an item that was published before its stream.
func (s *State) precedesItsCall(e *Submit) bool {
	first, opts := s.objects.task(&e.Task), &s.class(uint32(e.Class)).Options
	if first == nil || !first.wasPrivate() || s.Task(e.Task) != nil || s.streams[e.Task] != nil {
		return false
	}
	takesResult := first.IsExpected() && opts.Actor == nil && opts.Request == nil && opts.NumReturns != 0
	return e.Proc.Gave(e.Task) && (opts.Generator || takesResult)
}

// takeExpected makes an expected object a result of the task, and reports whether there is one with that index.
func (t *Task) takeExpected(index uint32) bool {
	o := t.job.Object(t.ID.Object(index))
	if o == nil || !o.IsExpected() {
		return false
	}
	o.Put, o.Maker = false, t.Number
	return true
}

// Counting returns the entry that adds private calls to the job's counts.
func (s *State) Counting(finished, failed int) Entry {
	p := s.Progress
	p.Finished += finished
	p.Failed += failed
	return &p
}

// Children yields the unfinished tasks that the task has submitted, the youngest first.
func (t *Task) Children(yield func(*Task) bool) {
	for k := t.child; k != nil; k = k.next {
		if !yield(k) {
			return
		}
	}
}

// FirstAttemptAt returns the task if a peer has its first attempt, even if it is settled, and otherwise nil.
func (s *State) FirstAttemptAt(id model.TaskID, peer string) *Task {
	isIt := func(t *Task) bool { return t != nil && t.ID == id && t.At == peer && t.Attempt == 0 }
	if t := s.Task(id); isIt(t) {
		return t
	}
	for _, t := range s.lingering {
		if isIt(t) {
			return t
		}
	}
	return nil
}
