package raygo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Ref stands for a value of type T that may not exist yet. It is small and comparable: two refs to
// the same object are equal.
//
// A ref can be part of an argument or result, and then arrives as a ref. Inside an any, its type
// must be registered: see [RegisterType].
type Ref[T any] struct {
	_ [0]*T
	h *handle
}

// AnyRef is implemented by every Ref, *Stream and Actor.
type AnyRef interface {
	// ID is the object's ID in hexadecimal, "" when there is none.
	ID() string
	link() link
}

// link is what an AnyRef points to, without its type: the handle of an object and, for a Stream, the stream.
// The zero link is that of the zero Ref.
type link struct {
	h  *handle
	st *streamCore
}

var errZeroRef = errors.New("this is the zero Ref: no call made it")

var errNestedStream = errors.New("a stream must be an argument of its own, not a part of another value")

// ID returns the object's ID in hexadecimal, or "" for the zero Ref and for a call that could not
// be made. In a detached job, calling ID keeps the object until Release or the end of the job, so
// that RefOf can find it in another process.
func (r Ref[T]) ID() string {
	if r.h == nil || r.h.e.id.IsZero() {
		return ""
	}
	r.h.escape()
	r.h.keep()
	return r.h.e.id.String()
}

// String returns r.ID(). So printing a ref in a detached job keeps its object.
func (r Ref[T]) String() string { return r.ID() }

func (r Ref[T]) link() link  { return link{h: r.h.adopted()} }
func (r Ref[T]) linkedType() {}

// linkOf is r's link; a nil AnyRef is as the zero Ref.
func linkOf(r AnyRef) link {
	if r == nil {
		return link{}
	}
	return r.link()
}

// travel prepares a ref to be encoded inside a value, and returns its handle and its object's ID. The handle
// is nil for the zero Ref. It fails for a stream, for a released ref, and for that of a call which could not
// be made.
func (l link) travel() (*handle, model.ObjectID, error) {
	if l.st != nil {
		return nil, model.ObjectID{}, errNestedStream
	}
	if l.h == nil {
		return nil, model.ObjectID{}, nil
	}
	if err := l.h.localError(); err != nil {
		return nil, model.ObjectID{}, err
	}
	if o := l.h.e.out.Load(); o != nil && o == freed {
		return nil, model.ObjectID{}, freedError(l.h.e.id)
	}
	l.h.escape()
	return l.h, l.h.e.id, nil
}

// MarshalCBOR writes the object's ID as 24 bytes. raygo cannot track a ref that you encode
// yourself, so its object then lives until Release or the end of the job.
func (r Ref[T]) MarshalCBOR() ([]byte, error) {
	h, id, err := r.link().travel()
	if err != nil {
		return nil, err
	}
	if h == nil {
		return []byte{cborNull}, nil
	}
	// The ref is counted if raygo itself is encoding it, in a value or in an actor's checkpoint. Otherwise
	// the program is, and nobody knows where the ID will go.
	leaks := h.e.encoding.Load() == 0 && h.e.s != nil
	if leaks {
		inCheckpoint := h.e.s.noteSaved(h)
		leaks = !inCheckpoint
	}
	if leaks {
		h.keep()
		h.e.s.mu.Lock()
		h.e.leaked = true
		h.e.s.mu.Unlock()
		h.e.s.hints.leaked(id)
	}
	return append([]byte{cborBytes | 24, byte(len(id))}, id[:]...), nil
}

// UnmarshalCBOR reads what MarshalCBOR wrote, in a process that has a session
// of the same job.
func (r *Ref[T]) UnmarshalCBOR(b []byte) error {
	if len(b) == 1 && b[0] == cborNull {
		*r = Ref[T]{}
		return nil
	}
	major, n, at := readHead(b)
	var id model.ObjectID
	if major != cborBytes || n != uint64(len(id)) || len(b) != at+len(id) {
		return fmt.Errorf("decode a ref: want %d bytes, have %x", len(id), b)
	}
	copy(id[:], b[at:])
	s := sessions.sole.Load()
	if s == nil || s.welcome.Job != id.Job() || sessions.decoder.Load() != nil { // A value may have many thousand refs.
		id = copyOf(id)
		s = sessionFor(id)
	}
	if s == nil {
		return fmt.Errorf("decode ref %s: this process has no session of its job", id)
	}
	r.h = s.intern(id)
	return nil
}

// RefOf returns the ref for an ID from Ref.ID, usually after attaching to a detached job. The
// object must have type T and belong to the session's job.
func RefOf[T any](ctx context.Context, objectID string) Ref[T] {
	sc, err := scopeOf(ctx)
	if err != nil {
		return Ref[T]{h: failedHandle(nil, err)}
	}
	id, err := model.ParseObjectID(objectID)
	if err != nil {
		return Ref[T]{h: failedHandle(sc.s, err)}
	}
	if id.Job() != sc.s.welcome.Job {
		return Ref[T]{
			h: failedHandle(sc.s, fmt.Errorf("object %s belongs to job %s, this session to job %s: pass raygo.Attach",
				id, id.Job(), sc.s.welcome.Job)),
		}
	}
	h := sc.s.intern(id)
	sc.s.mu.Lock()
	h.e.kept = h.e.kept || sc.s.welcome.Detached // Whoever handed the ID out has made the job keep it.
	sc.s.mu.Unlock()
	return Ref[T]{h: h}
}

// sessions lists the open sessions, because refs are decoded without a context. A process usually
// has one.
var sessions struct {
	sync.RWMutex
	open []*attachment
	// sole is the only one of open, or nil. It is read without the lock.
	sole atomic.Pointer[attachment]

	// decoder is the session that gets the refs which are being decoded. It is needed if several are open,
	// and nil between decodings. decoding is held while it is set.
	decoding sync.Mutex
	decoder  atomic.Pointer[attachment]

	// reading counts the values with refs that sessions are decoding. While it is 0, a ref that is decoded
	// is taken to be decoded by the program itself.
	reading atomic.Int32
}

// setOpenSessions replaces sessions.open. The caller has its lock.
func setOpenSessions(open []*attachment) {
	sessions.open = open
	sessions.sole.Store(nil)
	if len(open) == 1 {
		sessions.sole.Store(open[0])
	}
}

// decode reads a copy of a value, and gives the refs in it to s. That matters where one process has several
// sessions of a job, as the driver and the workers of a simulation are.
func (s *attachment) decode(c *codec, p unsafe.Pointer, f ipc.Format, b []byte) error {
	return s.decodeFrom(c, p, f, b, false)
}

// decodeFrom is decode for a caller that may give b up. With inPlace, the value may point into it.
func (s *attachment) decodeFrom(c *codec, p unsafe.Pointer, f ipc.Format, b []byte, inPlace bool) error {
	if c.fast != reflect.Invalid || !c.plan.Survey().Links && !c.traits.links {
		return c.decode(p, f, b, inPlace)
	}
	sessions.reading.Add(1)
	defer sessions.reading.Add(-1)
	if severalSessions() {
		defer s.decodeRefs()()
	}
	return c.decode(p, f, b, inPlace)
}

// decodeRefs gives s the refs that this process decodes until done is called.
func (s *attachment) decodeRefs() (done func()) {
	sessions.decoding.Lock()
	sessions.decoder.Store(s)
	return func() {
		sessions.decoder.Store(nil)
		sessions.decoding.Unlock()
	}
}

// copyOf returns the ID that a ref has in the job whose value is being decoded. If the value came from another
// job, that is the ID of the ref's copy. A ref that the program decodes by itself keeps its ID.
func copyOf(id model.ObjectID) model.ObjectID {
	if sessions.reading.Load() == 0 || id.Index() == model.HandleIndex || id.Index() == model.StreamIndex {
		return id
	}
	if s := sessions.decoder.Load(); s != nil {
		return id.In(s.welcome.Job)
	}
	sessions.RLock()
	defer sessions.RUnlock()
	if len(sessions.open) == 0 {
		return id
	}
	return id.In(sessions.open[0].welcome.Job) // It was the only one when the decoding began.
}

func severalSessions() bool {
	sessions.RLock()
	defer sessions.RUnlock()
	return len(sessions.open) > 1
}

// sessionFor returns the session that gets a decoded ref, or nil. Only an actor's handle may be of another job.
func sessionFor(id model.ObjectID) *attachment {
	isActor := id.Index() == model.HandleIndex
	if s := sessions.decoder.Load(); s != nil && (isActor || s.welcome.Job == id.Job()) {
		return cmp.Or(s.successor(), s)
	}
	sessions.RLock()
	defer sessions.RUnlock()
	for _, s := range slices.Backward(sessions.open) {
		if s.welcome.Job == id.Job() {
			return s
		}
	}
	if n := len(sessions.open); isActor && n > 0 {
		return sessions.open[n-1]
	}
	return nil
}
