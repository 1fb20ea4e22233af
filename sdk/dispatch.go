package raygo

import (
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// freed is the outcome of an object that this process released.
var freed = &outcome{kind: ipc.ValueFailed, err: ErrObjectFreed}

func freedError(id model.ObjectID) error {
	return &systemError{
		kinds: []error{ErrObjectFreed}, text: fmt.Sprintf("%v: %s was released by this process", ErrObjectFreed, id),
	}
}

// handle acts on one frame. The payload is valid until it returns. An error is
// the end of the connection.
func (s *attachment) handle(t ipc.Type, p []byte) error {
	switch t {
	case ipc.TypeReady:
		r, err := ipc.ParseReady(p)
		if err == nil {
			s.ready(&r)
		}
		return err
	case ipc.TypeAlloced:
		r, err := ipc.ParseAlloced(p)
		if err == nil {
			s.alloced(&r)
		}
		return err
	case ipc.TypeGranted:
		ids, err := ipc.ParseIDs(p)
		s.granted(ids)
		return err
	case ipc.TypeLimits:
		l, err := ipc.ParseLimits(p)
		if err == nil {
			s.limit(l)
		}
		return err
	case ipc.TypeStreamState:
		st, err := ipc.ParseStreamState(p)
		if err == nil {
			s.streamState(&st)
		}
		return err
	case ipc.TypeLog:
		var l ipc.Log
		if err := ipc.Unmarshal(p, &l); err != nil {
			return err
		}
		if l.Summary != "" {
			s.summarize(&l)
			return nil
		}
		l.Lines = slices.DeleteFunc(l.Lines, s.hints.isRepeated)
		printLog(&l)
	case ipc.TypeAnswer:
		var a ipc.Answer
		n, err := ipc.ParseNumbered(p, &a)
		if err != nil {
			return err
		}
		s.answered(n, func(k *ask) { k.answer = a })
	case ipc.TypeCancelled:
		n, o, err := ipc.ParseCancelled(p)
		if err != nil {
			return err
		}
		s.answered(n, func(k *ask) { k.outcome = o })
	case ipc.TypeRefused:
		var f model.Failure
		if err := ipc.Unmarshal(p, &f); err != nil {
			return err
		}
		return errorOf(&f)
	default:
		if t == ipc.TypeStack && len(p) > 0 {
			return s.startProfile(p)
		}
		if s.worker != nil {
			return s.worker.handle(t, p)
		}
		if t == ipc.TypeStack {
			return s.sendScriptsStack()
		}
	}
	return nil
}

// ready handles a Ready frame.
func (s *attachment) ready(r *ipc.Resolved) {
	v := &r.Value
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.table.get(r.ID)
	if e == nil {
		s.readyUnknown(r)
		return
	}
	if old := e.out.Load(); old != nil && old.kind != ipc.ValueElsewhere {
		if v.Kind == ipc.ValueStored {
			s.unpin(r.ID)
		}
		return
	}
	if e.carried && v.Kind == ipc.ValueFailed && v.Code == model.CodeObjectFreed {
		*v = lostWhileAway(r.ID)
	}
	s.resolve(e, outcomeOf(v))
}

// readyUnknown handles a Ready frame for an object that is not in the table: a stream's item, or an
// object that was dropped meanwhile. s.mu is held.
func (s *attachment) readyUnknown(r *ipc.Resolved) {
	if s.journal != nil && r.ID == s.receipt() {
		s.confirmed()
		return
	}
	if st := s.streams[r.ID.Task()]; st != nil && r.Value.Kind != ipc.ValueStored {
		st.stash(r.ID.Index(), outcomeOf(&r.Value))
		return
	}
	if r.Value.Kind == ipc.ValueStored {
		s.unpin(r.ID)
	}
}

// resolve sets the outcome of e and wakes its waiters. s.mu is held.
func (s *attachment) resolve(e *entry, o *outcome) {
	e.out.Store(o)
	e.asked = askedNothing
	if e.waiters == nil {
		return
	}
	e.waiters = fire(e.waiters, e.level(), o.kind == ipc.ValueFailed)
	if e.waiters == nil {
		return
	}
	e.asked = ipc.WantLocal // those who still wait want more than what came
	for n := e.waiters; n != nil; n = n.next {
		if n.level == levelValue {
			e.asked = ipc.WantValue
		}
	}
	_, _ = s.out.append(ipc.AppendWant(nil, e.asked, []model.ObjectID{e.id}))
	s.out.later()
}

// outcomeOf copies a value out of its frame.
func outcomeOf(v *ipc.Value) *outcome {
	o := &outcome{kind: v.Kind, format: v.Format, away: v.Away, size: v.Size, parts: v.Parts}
	switch v.Kind {
	case ipc.ValueInline, ipc.ValueFailed:
		o.bytes = append([]byte(nil), v.Bytes...)
		o.size = uint64(len(v.Bytes))
	case ipc.ValueStored:
		o.stored = &stored{offset: v.Offset, size: v.Size}
	}
	return o
}

// unpin tells the peer that this process no longer reads a stored value.
func (s *attachment) unpin(id model.ObjectID) {
	_, _ = s.out.append(ipc.AppendIDs(nil, ipc.TypeUnpin, []model.ObjectID{id}))
	s.out.later()
}
