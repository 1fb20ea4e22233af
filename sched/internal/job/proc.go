package job

import (
	"cmp"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// MaxKept bounds the objects that a detached job holds itself, under the first Rules. Later ones count them only as
// objects, like those that a driver holds.
const MaxKept = 1 << 20

// Proc is a process that is attached to the job.
type Proc struct {
	ID model.ProcID

	// Peer is the peer at which the process is attached. It is "" for a driver's first process that
	// has ended, and whose record stays, and for a visitor.
	Peer string

	Resumable
	Visiting

	// refs counts the process's holds on each object. Object.Refs is the sum over all processes.
	refs *index[int32]
}

// Holds counts the objects that the process has refs to.
func (p *Proc) Holds() int { return p.refs.n }

// HoldsOf counts the process's refs to one object.
func (p *Proc) HoldsOf(id model.ObjectID) int32 { return p.refs.get(id) }

// hold adds n holds on an object, or takes them away.
func (p *Proc) hold(o *Object, n int32) {
	p.refs.set(o.ID, p.refs.get(o.ID)+n)
	o.Refs += n
	if n < 0 {
		o.mayGo()
	}
}

func (e *Join) apply(s *State) {
	if s.procs[e.Proc] == nil {
		s.procs[e.Proc] = &Proc{ID: e.Proc, Peer: e.Peer, refs: newIndex[int32](s.ID)}
	}
}

func (e *Leave) apply(s *State) {
	if p := s.procs[e.Proc]; p != nil {
		s.leave(p, false)
	}
}

// leave handles the end of a process. The record of a detached job's first driver stays: the job itself
// keeps what that one held, for whoever goes on with the job.
func (s *State) leave(p *Proc, peerLost bool) {
	s.removeGroupsOf(p)
	s.breakPromises(p)
	if v := s.visitorOf(p); v != nil {
		s.emit(GuestLeft{v})
	}
	switch {
	case p.First != 0 && s.procs[p.First] != nil:
		s.leaveResumable(p, s.procs[p.First], peerLost)
	case p.ID != s.Driver:
		s.forgetProc(p, true)
	case s.mode.IsDetached() || s.plain:
		s.forgetProc(p, false)
		s.DriverLeft, p.Peer = true, ""
	default:
		driverLost.apply(s)
	}
}

// forgetProc removes a process from the waiters of the objects that it holds, and from the consumers of
// streams. With wholly, its holds and its record go too.
func (s *State) forgetProc(p *Proc, wholly bool) {
	for id, n := range p.refs.sorted() {
		o := s.Object(id)
		o.Waiters = slices.DeleteFunc(o.Waiters, func(w Waiter) bool { return w.Proc == p.ID })
		if wholly {
			o.Refs -= n
			o.mayGo()
		}
	}
	s.forgetConsumer(p.ID)
	if wholly {
		delete(s.procs, p.ID)
		if p.IsVisitor() {
			s.visitors--
		}
	}
}

func (e *Put) apply(s *State) {
	p := s.asker(e.Proc)
	if p != nil && s.Promised(e.Object, p.ID) {
		v := e.Value
		isWhole := v.Kind == msg.Composite && int(v.Parts) == len(e.Nested)
		if !isWhole || !s.Object(e.Object).wasPrivate() {
			v = msg.Sound(e.Object, v)
		}
		s.keepPromise(cmp.Or(p.Peer, s.Owner), e.Object, v, e.Nested)
		return
	}
	if p == nil || e.Object.Job() != s.ID || s.knows(e.Object.Task()) || s.Object(e.Object) != nil {
		return
	}
	o := s.newObject(e.Object, 0)
	o.Put = true
	o.fill(cmp.Or(p.Peer, s.Owner), msg.Sound(o.ID, e.Value), e.Nested)
	s.received(p, o.ID.Task()).hold(o, 1)
}

// holder is the record that counts the holds which a process asks for: its own, or the first
// driver's for those of a detached job itself. For a guest, its visitor stands in the place of the job.
func (s *State) holder(id model.ProcID, forJob bool) *Proc {
	switch p := s.asker(id); {
	case p == nil || !forJob:
		return p
	case p.Visitor != 0:
		return s.visitorOf(p)
	case s.mode.IsDetached():
		return s.procs[s.Driver]
	}
	return nil
}

func (e *Borrow) apply(s *State) {
	p := s.holder(e.Proc, e.ForJob)
	if p == nil || p.IsVisitor() { // A visitor holds only the results of its calls.
		return
	}
	for _, id := range e.Objects {
		switch o := s.refer(id); {
		case o == nil, e.ForJob && o.Kept:
		case !e.ForJob:
			if o.Submitter == 0 && o.Value.Kind == msg.None {
				o.Submitter = p.ID
			}
			p.hold(o, 1)
		case s.Kept >= MaxKept && s.LaterRules == 0:
			s.emit(KeepsTooMany{})
		default:
			s.Kept++
			o.Kept = true
			p.hold(o, 1)
		}
	}
}

func (e *Release) apply(s *State) {
	p := s.holder(e.Proc, e.ForJob)
	if p == nil {
		return
	}
	for _, id := range e.Objects {
		o, n := s.Object(id), p.refs.get(id)
		switch {
		case n == 0:
			continue
		case p.IsVisitor():
			p.hold(o, -n)
			continue
		case e.ForJob && s.DriverLeft: // nobody else can release what the first driver held
			p.hold(o, -n)
		case !e.ForJob || o.Kept:
			p.hold(o, -1)
		}
		if e.ForJob && o.Kept {
			o.Kept = false
			s.Kept--
		}
	}
}

func (e *Want) apply(s *State) {
	if s.procs[e.Proc] == nil {
		return
	}
	w := Waiter{e.Proc, e.Mode}
	for _, id := range e.Objects {
		if o := s.refer(id); o != nil {
			o.want(w)
		} else if last, ok := s.receipt(s.procs[e.Proc], id); ok {
			s.emit(&msg.Notify{Proc: w.Proc, Object: id, Value: last, Wanted: true, Mode: w.Mode})
		} else {
			s.refuse(w, id, failure(model.CodeObjectFreed, "object %s was released, or is of another job", id))
		}
	}
}

// want sends a process the value now, or makes it a waiter. A lost object is made again first.
func (o *Object) want(w Waiter) {
	o.rebuildIfLost()
	if o.Value.Kind != msg.None {
		o.notify(w, true)
	} else {
		o.addWaiter(w)
	}
}

func (o *Object) addWaiter(w Waiter) {
	if !slices.Contains(o.Waiters, w) {
		o.Waiters = append(o.Waiters, w)
	}
}
