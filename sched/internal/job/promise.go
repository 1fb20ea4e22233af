package job

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A ref that comes from another job names a copy in this one. It may have to be passed on before the
// original has a value, so a process promises the object first and puts its value later.

// promise answers model.OpPromise. It makes a record without a value for each nested ID that has
// none yet, which the asking process then holds and has to put. The answer has one byte for each
// ID: 1 if it was new, else 0.
func (s *State) promise(e *Submit, from *Proc) {
	isNew := make([]byte, len(e.Nested))
	for i, id := range e.Nested {
		if id.Job() != s.ID || id.Index() == model.StreamIndex || s.actorBehind(id) != nil || s.refer(id) != nil {
			continue
		}
		isNew[i] = 1
		o := s.newObject(id, 0)
		if id.Index() != model.HandleIndex {
			o.Put, o.Submitter = true, from.ID
			from.hold(o, 1)
		}
		o.mayGo()
	}
	s.answer(e, from, raw(isNew), e.Nested...)
}

// Promised reports whether a process still has to put the value of an object.
func (s *State) Promised(id model.ObjectID, by model.ProcID) bool {
	o := s.Object(id)
	return o != nil && o.Put && o.Submitter == by && o.Value.Kind == msg.None && o.Copies == nil
}

// keepPromise gives a promised object its value. from is the peer that has the bytes, if it is stored.
func (s *State) keepPromise(from string, id model.ObjectID, v msg.Value, nested []model.ObjectID) {
	s.Object(id).Submitter = 0
	s.resolve(from, id, v, nested)
}

// breakPromises fails the objects that a process has promised and not put, because it ends.
func (s *State) breakPromises(p *Proc) {
	for id := range p.refs.sorted() {
		switch {
		case !s.Promised(id, p.ID):
		case s.Object(id).wasPrivate():
			s.keepPromise(s.Owner, id, failure(model.CodeObjectFreed,
				"object %s was released when the process that made it ended", id), nil)
		default:
			s.keepPromise(s.Owner, id, failure(model.CodeObjectLost,
				"object %s is of another job, and the process that passed it on ended before it had a value", id), nil)
		}
	}
}
