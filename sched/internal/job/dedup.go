package job

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Another job calls an actor through a proxy, which attaches to the actor's job as a guest. If the actor has
// checkpoints, each call must count once, even if the proxy loses its connection or starts again elsewhere.
// So the proxy makes its calls in the name of a visitor: a record among the processes that outlasts the
// guests. A call has the same ID however often it is sent, and the visitor holds its result until the proxy
// says that it will not be sent again. Package internal/ipc has the proxy's side.

// Visiting is what a job knows about a visitor, or about a guest of one. It is zero for other processes.
type Visiting struct {
	// Visitor is the ID of the visitor. In the visitor's own record it is its own ID.
	Visitor model.ProcID

	// The other fields are set only in the visitor's record. Guest is the latest process that has come in
	// its name, and Award is that of the proxy's incarnation. No other process may act for the visitor.
	Guest model.ProcID
	Award uint32

	// Lasts says that the actor can outlive the job's program.
	Lasts bool
}

// Visit gives an embedded field the name that it has in the layout of the log.
type Visit = msg.ProxyAttach

// ProxyAttach is the entry that makes a process the guest of a visitor.
type ProxyAttach struct {
	Proc model.ProcID
	Visit
}

// GuestLeft is the result that says that a visitor has no guest now. Leave gives up waiting for the next.
type GuestLeft struct{ Visitor *Proc }

// visitingProc restores a Visiting from a snapshot.
type visitingProc struct {
	Proc model.ProcID
	Visiting
}

func (e *visitingProc) apply(s *State) {
	p := s.procs[e.Proc]
	if p == nil || p.Visitor != 0 {
		return
	}
	p.Visiting, s.extended = e.Visiting, true
	if p.IsVisitor() {
		s.visitors++
	}
}

// IsVisitor reports whether the record is a visitor's.
func (p *Proc) IsVisitor() bool { return p.Visitor != 0 && p.Visitor == p.ID }

// Visitors counts the job's visitors.
func (s *State) Visitors() int { return s.visitors }

func (e *ProxyAttach) apply(s *State) {
	s.extended = true
	guest, a := s.procs[e.Proc], s.actors[e.Actor]
	if guest == nil || guest.Visitor != 0 || guest.First != 0 || e.Visitor == 0 {
		return
	}
	if e.Begins && s.procs[e.Visitor] == nil && a.Saves() && a.creation != nil {
		lasts := s.mode.IsDetached() || a.creation.Lasts
		(&Join{Proc: e.Visitor}).apply(s)
		(&visitingProc{e.Visitor, Visiting{Visitor: e.Visitor, Lasts: lasts}}).apply(s)
	}
	v := s.procs[e.Visitor]
	if v == nil || !v.IsVisitor() {
		return
	}
	guest.Visitor = v.ID
	// The processes of one peer have rising IDs, so this also tells the connections of one incarnation apart.
	if e.Award > v.Award || e.Award == v.Award && guest.ID > v.Guest {
		v.Guest, v.Award = guest.ID, e.Award
	}
}

// visitorOf returns the visitor for which a process may act, or nil.
func (s *State) visitorOf(p *Proc) *Proc {
	if p == nil || p.Visitor == 0 {
		return nil
	}
	if v := s.procs[p.Visitor]; v != nil && v.Guest == p.ID {
		return v
	}
	return nil
}

// visitReceipt answers a guest that asks for the object model.Receipt. The value is one byte, a
// model.VisitState. ok is false for any other request.
func (s *State) visitReceipt(p *Proc, id model.ObjectID) (answer msg.Value, ok bool) {
	if id != model.Receipt(s.ID, p.ID) {
		return answer, false
	}
	state := model.VisitOpen
	if v := s.visitorOf(p); v == nil {
		state = model.VisitSuperseded
	} else if v.Lasts {
		state = model.VisitLasting
	}
	return raw([]byte{byte(state)}), true
}

// retain has a visitor hold the result of the call that its guest has just submitted. A generator has no such
// result yet, and is never sent twice.
func (s *State) retain(guest *Proc, call model.TaskID) {
	v := s.visitorOf(guest)
	if v == nil || !v.ID.Gave(call) {
		return
	}
	if o := s.Object(call.Object(0)); o != nil {
		v.hold(o, 1)
	}
}

// submittedAgain gives a guest the result of a call that the job has already, as if it had just submitted it.
func (s *State) submittedAgain(guest *Proc, call model.TaskID) {
	v := s.visitorOf(guest)
	if v == nil || !v.ID.Gave(call) {
		return
	}
	w, id := Waiter{guest.ID, model.WantExists}, call.Object(0)
	if o := s.refer(id); o != nil {
		guest.hold(o, 1)
		o.want(w)
	} else {
		s.refuse(w, id, failure(model.CodeObjectFreed, "call %s has run, and its result was released", call))
	}
}
