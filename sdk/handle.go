package raygo

import (
	"runtime"
	"slices"
	"weak"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// newEntry makes the entry of an object that this process made, without a
// handle.
func (s *attachment) newEntry(id model.ObjectID) *entry {
	e := &entry{s: s, id: id, asked: askedNothing}
	if id.Index() == model.HandleIndex {
		e.out.Store(noValue)
	}
	return e
}

// noValue is the outcome of an actor's handle. It counts as arrived, so that nobody asks the peer
// for it.
var noValue = &outcome{kind: ipc.ValueInline, format: ipc.FormatCBOR, bytes: []byte{cborNull}}

// found makes the entry of an object that is known by its ID. s.mu is held.
func (s *attachment) found(id model.ObjectID) *entry {
	e := s.newEntry(id)
	if s.dead != nil {
		e.out.Store(s.lostOutcome())
	}
	s.table.put(e)
	return e
}

// handleOf makes a handle with a GC cleanup. The caller counts it in e.handles.
func handleOf(e *entry) *handle {
	h := &handle{e: e}
	if s := e.s; s == nil || !s.conf.inside {
		runtime.AddCleanup(h, (*entry).handleGone, e)
	}
	return h
}

// handleGone runs when no Ref points to a handle of e any more.
func (e *entry) handleGone() {
	s := e.s
	s.mu.Lock()
	s.letGo(e)
	s.mu.Unlock()
}

// letGo drops one handle or internal use of e, and forgets e after the last. s.mu is held.
func (s *attachment) letGo(e *entry) {
	e.handles--
	if e.handles > 0 || e.leaked {
		return
	}
	s.table.drop(e)
	if o := e.out.Load(); o != nil && o.kind == ipc.ValueStored && !o.stored.inUse() {
		// The value was fetched but never read, so it is still pinned.
		e.out.Store(&outcome{kind: ipc.ValueElsewhere, format: o.format, size: o.size})
		s.unpin(e.id)
	}
	if n := e.holds; n > 0 {
		e.holds = 0
		s.release.add(e.id, int(n))
	}
}

// made registers the entry of an object that this process submitted or put.
func (s *attachment) made(e *entry) *handle {
	e.handles, e.holds = 1, 1
	s.mu.Lock()
	s.table.put(e)
	s.touch()
	s.mu.Unlock()
	return handleOf(e)
}

// intern returns the handle for an ID that came from elsewhere, and creates one if none is alive.
// It sends a Borrow if this process did not hold the object yet.
func (s *attachment) intern(id model.ObjectID) *handle {
	s.mu.Lock()
	h, fresh := s.internLocked(id)
	s.mu.Unlock()
	if fresh {
		if !s.conf.inside {
			runtime.AddCleanup(h, (*entry).handleGone, h.e)
		}
	}
	return h
}

// internLocked is intern with s.mu held. fresh says that h is new and still needs its GC cleanup.
func (s *attachment) internLocked(id model.ObjectID) (h *handle, fresh bool) {
	e := s.table.get(id)
	if e == nil {
		e = s.found(id)
		s.touch()
	} else if h := e.self.Value(); h != nil {
		return h, false
	}
	if e.holds == 0 {
		e.holds = 1
		s.borrow(id)
	}
	h = &handle{e: e}
	e.handles++
	e.self = weak.Make(h)
	return h, true
}

// useLocked finds or creates the entry of id for internal use, without telling the peer. The entry
// stays in the table until unuse. s.mu is held.
func (s *attachment) useLocked(id model.ObjectID) *entry {
	e := s.table.get(id)
	if e == nil {
		e = s.found(id)
	}
	e.handles++
	return e
}

// unuse ends uses that useLocked began.
func (s *attachment) unuse(es ...*entry) {
	s.mu.Lock()
	for _, e := range es {
		s.letGo(e)
	}
	s.mu.Unlock()
}

// escape makes the handle findable by its ID. It is called before the ID leaves this process, so
// that the ID gives an equal ref if it comes back.
func (h *handle) escape() {
	e := h.e
	if e.s == nil {
		return
	}
	e.s.mu.Lock()
	if e.self.Value() == nil {
		e.self = weak.Make(h)
	}
	e.s.mu.Unlock()
}

// keep makes a detached job hold an object whose ID is handed out, so that a later program can ask
// for it.
func (h *handle) keep() {
	s := h.e.s
	if s == nil || !s.welcome.Detached || h.e.out.Load() == freed {
		return
	}
	s.mu.Lock()
	kept := h.e.kept
	h.e.kept = true
	s.mu.Unlock()
	if next := s.successor(); next != nil {
		next.adopt(h)
	} else if !kept {
		_ = s.send(record{frame: ipc.AppendIDs(nil, ipc.TypeKeep, []model.ObjectID{h.e.id})})
	}
	runtime.KeepAlive(h) // the handle must hold the object until Keep is queued
}

// releaseUnnamed releases this process's refs when a detached job's first driver ends. Objects
// whose IDs were handed out stay, because the job holds them.
func (s *attachment) releaseUnnamed() {
	s.mu.Lock()
	var ids []model.ObjectID
	for e := range s.table.all() {
		if !e.leaked && s.dead == nil { // else the next attachment holds them
			for range e.holds {
				ids = append(ids, e.id)
			}
			e.holds = 0
		}
	}
	s.mu.Unlock()
	for part := range slices.Chunk(ids, ipc.MaxIDs) {
		_, _ = s.out.append(ipc.AppendIDs(nil, ipc.TypeRelease, part))
	}
}

// closeStreams closes the streams that a detached job would keep for its first driver. Those of an
// attachment that was lost stay open, for the next one.
func (s *attachment) closeStreams() {
	var streams []*streamCore
	s.mu.Lock()
	for _, st := range s.streams {
		if s.dead == nil && (s.beganJob || st.resumed) {
			streams = append(streams, st)
		}
	}
	s.mu.Unlock()
	for _, st := range streams {
		st.close()
	}
}

// failedHandle is the handle of a call that could not be made.
func failedHandle(s *attachment, err error) *handle {
	e := &entry{s: s}
	e.out.Store(&outcome{kind: ipc.ValueFailed, err: err})
	return &handle{e: e}
}

// localError is the error of a call that could not be made, nil for others.
func (h *handle) localError() error {
	if o := h.e.out.Load(); o != nil && o.kind == ipc.ValueFailed {
		return o.err
	}
	return nil
}

// touch notes that refs were made, so that releaseLoop will prompt a garbage collection to find the
// dropped ones. s.mu is held.
func (s *attachment) touch() {
	if s.touched {
		return
	}
	s.touched = true
	select {
	case s.release.made <- struct{}{}:
	default:
	}
}
