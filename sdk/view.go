package raygo

import (
	"reflect"
	"unsafe"

	"github.com/raygo/raygo/internal/ipc"
)

// Number has the types whose slices travel as plain memory.
type Number interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~float32 | ~float64
}

// View is a slice that is read in place. Use it as the type of a task's parameter, or get it from a ref with
// [AsView]. A large one is then not copied: all processes of a machine share the bytes in its object store.
//
// Do not change a View, and do not keep it. In a task it is valid until the task returns. In a driver or an actor
// it is valid until its ref is released, or the session ends or loses its peer. A write or a later read is a memory
// fault, which fails a task and ends a driver. An actor's arguments, a stream's items and a View inside another
// value are copies.
type View[T Number] []T

func (View[T]) isView() {}

var typeView = reflect.TypeFor[interface{ isView() }]()

// AsView returns a ref to the same object, whose value is read without a copy.
func AsView[S ~[]T, T Number](ref Ref[S]) Ref[View[T]] { return Ref[View[T]]{h: ref.h} }

// shareFrom is the size from which a task gets a plain slice as a copy-on-write mapping. Otherwise each worker
// would need its own copy of a huge table.
const shareFrom = 64 << 20

// access is the way in which a process gets a stored value.
type access uint8

const (
	copied access = iota
	readOnly
	copyOnWrite
)

// accessTo chooses the access to a value. size includes the values that are read together with it.
func (sc *scope) accessTo(c *codec, f ipc.Format, size uint64) access {
	switch {
	case f != ipc.FormatRaw || c.raw == 0 || sc.copy || c.isShared:
		return copied
	case c.view:
		return readOnly
	case size >= shareFrom && sc.task != nil && sc.task.actor == nil:
		return copyOnWrite
	}
	return copied
}

// fromStore reads the value of e from the arena into p. It reports false if o is no longer e's outcome, and the
// caller must start over.
func (sc *scope) fromStore(e *entry, o *outcome, c *codec, p unsafe.Pointer) (bool, error) {
	value := pinned{sc.s, e, o}
	m, isCurrent := sc.beginRead(value, sc.accessTo(c, o.format, max(o.size, sc.together)))
	switch {
	case !isCurrent:
		return false, nil
	case m != nil:
		return true, c.decode(p, o.format, m.bytes, true)
	}
	defer value.endCopy()
	return true, sc.s.copyOut(o, c, p)
}

// beginRead maps a value, or else begins a copy, which the caller must end. It does neither if the value has moved.
func (sc *scope) beginRead(value pinned, how access) (m *mapping, isCurrent bool) {
	sc.s.mu.Lock()
	defer sc.s.mu.Unlock()
	if value.e.out.Load() != value.o {
		return nil, false
	}
	m = sc.mapValue(value, how)
	if m == nil {
		value.beginCopy()
	}
	return m, true
}

// mapValue returns a mapping of a value for Get. It returns nil if the value must be copied, as when the process
// would map more bytes than its peer allows. s.mu is held.
func (sc *scope) mapValue(value pinned, how access) *mapping {
	s, st := sc.s, value.o.stored
	inTask := sc.task != nil && sc.task.actor == nil
	hasReturned := inTask && sc.task.w.current != sc.task
	switch {
	case how == copied, hasReturned:
		return nil
	case how == readOnly && st.view != nil:
		return st.view
	case !value.fitsBudget():
		return nil
	}
	m := s.arena.mapValue(value.e.id, st, how)
	if m == nil {
		return nil
	}
	l := value.lend(m)
	if inTask {
		sc.task.loans = append(sc.task.loans, l)
	} else {
		s.views[m] = l
	}
	return m
}

// copyOut copies a value out of the arena and decodes it.
func (s *attachment) copyOut(o *outcome, c *codec, p unsafe.Pointer) error {
	b := make([]byte, o.stored.size)
	if err := s.arena.read(o.stored, b); err != nil {
		return err
	}
	return s.decodeFrom(c, p, o.format, b, true)
}
