package job

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A driver of a detached job that loses its peer attaches again as another process. The record of its first
// process stands for it meanwhile: that holds its refs, and knows how far its calls and puts have come. So the
// driver can send exactly the rest again. Package internal/ipc has its side.

// Resumable is what a job knows about a process of such a driver. It is zero for others.
type Resumable struct {
	// First is the first process of the same driver. In that process's own record it is its own ID.
	First model.ProcID

	// Resends is true while the process sends again what the driver's earlier processes had sent.
	// It may use their IDs meanwhile.
	Resends bool

	// Current and Last are set only in the record of the first process. Current is the driver's
	// latest process. Last is the ID of the last Submit or Put that the job has received from any
	// of them, so the driver sends again what came after it.
	Current model.ProcID
	Last    model.TaskID
}

// Resume is an entry that ties a process to the first one of its driver, which may be itself.
type Resume struct {
	Proc model.ProcID
	msg.Resumption
}

// Away is a result: the driver with this first process has lost its peer. Leave gives up waiting for it.
type Away struct{ First *Proc }

// resumableProc restores a Resumable from a snapshot.
type resumableProc struct {
	Proc model.ProcID
	Resumable
}

func (e *resumableProc) apply(s *State) {
	if p := s.procs[e.Proc]; p != nil {
		p.Resumable, s.extended = e.Resumable, true
	}
}

func (e *Resume) apply(s *State) {
	s.extended = true
	p, first := s.asker(e.Proc), s.procs[e.First]
	switch {
	case p == nil || first == nil || !s.mode.IsDetached() || p.Visitor != 0:
	case p == first && p.First == 0:
		p.First, p.Current = p.ID, p.ID
	case p == first || first.First != first.ID:
	case e.Done && p.Resends && p.First == first.ID:
		p.Resends = false
		s.releaseEarlier(first)
	case !e.Done && p.First == p.ID && p.ID != s.Driver:
		if earlier := s.procs[first.Current]; earlier != nil {
			s.suspend(earlier, first)
		}
		p.Resumable, first.Current = Resumable{First: first.ID, Resends: true}, p.ID
	}
}

// asker returns the record of a process whose requests count, or nil. Those of a driver's earlier
// process may come late, and do not count.
func (s *State) asker(id model.ProcID) *Proc {
	if p := s.procs[id]; p != nil && (p.First == 0 || p.Peer != "") {
		return p
	}
	return nil
}

// received notes a Submit or a Put of a process, and returns the record that holds what it makes.
func (s *State) received(p *Proc, id model.TaskID) *Proc {
	if p.First == 0 || id.Seq() >= model.SeqLimit {
		return p
	}
	first := s.procs[p.First]
	if first == nil {
		return p
	}
	first.Last = id
	if p.Resends {
		return first
	}
	return p
}

// receipt answers a resending process that asks for the object model.Receipt. The value is the ID of the
// last Submit or Put that the job has from its driver. A guest has a receipt of its own kind. ok is false
// for any other request.
func (s *State) receipt(p *Proc, id model.ObjectID) (v msg.Value, ok bool) {
	if p.Visitor != 0 {
		return s.visitReceipt(p, id)
	}
	first := s.procs[p.First]
	if !p.Resends || first == nil || id != model.Receipt(s.ID, p.ID) {
		return v, false
	}
	last := first.Last
	return raw(last[:]), true
}

// suspend ends the process p of a driver, and moves its holds to the record of the driver's first
// process, where they wait for the next one.
func (s *State) suspend(p, first *Proc) {
	if p != first {
		for id, n := range p.refs.sorted() {
			first.hold(s.Object(id), n)
		}
	}
	s.forgetProc(p, p != first)
	first.Peer = ""
	s.DriverLeft = s.DriverLeft || first.ID == s.Driver
}

// leaveResumable is leave for a process of a driver that may attach again.
func (s *State) leaveResumable(p, first *Proc, peerLost bool) {
	if p.ID != first.Current && !s.IsAway(first) {
		return // the driver has gone on without it
	}
	s.suspend(p, first)
	switch {
	case first.ID == s.Driver: // the job keeps what that one held
	case peerLost || p.Resends:
		s.emit(Away{first})
	default:
		s.forgetProc(first, true)
	}
}

// IsAway reports whether a record is the first one of a driver that has no process now.
func (s *State) IsAway(first *Proc) bool {
	return first.First == first.ID && s.asker(first.Current) == nil
}

// releaseEarlier drops the holds that a driver's first record had for it. Those of the job itself stay.
func (s *State) releaseEarlier(first *Proc) {
	s.forgetProc(first, false)
	var held []*Object
	for id := range first.refs.sorted() {
		held = append(held, s.Object(id))
	}
	for _, o := range held {
		n := first.refs.get(o.ID)
		if o.Kept && first.ID == s.Driver {
			n--
		}
		first.hold(o, -n)
	}
}

// MayGive reports whether a process may use an ID for a call or a put.
func (s *State) MayGive(proc model.ProcID, id model.TaskID) bool {
	if proc.Gave(id) {
		return true
	}
	p := s.procs[proc]
	return p != nil && (p.Resends || s.visitorOf(p) != nil && p.Visitor.Gave(id))
}

// MayHaveGiven reports whether an ID may have been made by a process, or by an earlier process of the
// same driver.
func (s *State) MayHaveGiven(proc model.ProcID, id model.TaskID) bool {
	p := s.procs[proc]
	return proc.Gave(id) || p != nil && p.First != 0 && p.First != proc
}

// Giver returns the process that made a task's ID. If that process is gone, it returns the number that
// is in the ID.
func (s *State) Giver(id model.TaskID) model.ProcID {
	switch {
	case s.procs[id.Proc()] != nil:
		return id.Proc()
	case s.lastGiver.Gave(id):
		return s.lastGiver
	}
	s.lastGiver = id.Proc()
	for _, p := range s.Procs() {
		if p.ID.Gave(id) {
			s.lastGiver = p.ID
		}
	}
	return s.lastGiver
}
