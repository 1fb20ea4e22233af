package raygo

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sdk/internal/govalue"
)

// PutOption is an option of Put.
type PutOption func(*putSettings)

type putSettings struct{ replicas int }

// Replicas copies a large value in the background until n peers hold it, and again when one of them
// dies. The default is one copy, and the limit 1024. A value from Put cannot be recomputed, so it
// is only as durable as its copies. Values up to 100 KiB get a second one unasked.
func Replicas(n int) PutOption {
	return func(s *putSettings) { s.replicas = n }
}

// Put stores a copy of v and returns a ref to it. Pass the ref to many tasks instead of sending v
// with each call.
//
// If the store is full, Put waits for room, and may fail with ErrStoreFull or ErrOutOfDisk. It also
// fails if v cannot be encoded, or is itself a Ref or a Stream.
func Put[T any](ctx context.Context, v T, opts ...PutOption) (Ref[T], error) {
	var ps putSettings
	for _, o := range opts {
		o(&ps)
	}
	if ps.replicas < 0 || ps.replicas > maxReplicas {
		return Ref[T]{}, fmt.Errorf("put: Replicas(%d): want 0 to %d", ps.replicas, maxReplicas)
	}
	var h *handle
	sc, err := scopeOf(ctx)
	for sc != nil {
		h, err = sc.putValue(ctx, codecOf[T](), unsafe.Pointer(&v))
		sc, err = sc.resume(ctx, err)
	}
	if err == nil && ps.replicas > 1 && h.e.out.Load().kind == ipc.ValueElsewhere {
		err = h.e.s.send(record{frame: ipc.AppendReplicate(nil, h.e.id, uint32(ps.replicas))})
	}
	return Ref[T]{h: h}, err
}

// maxReplicas bounds the copies of one value.
const maxReplicas = 1024

// putValue encodes the value at p and makes an object of it.
func (sc *scope) putValue(ctx context.Context, c *codec, p unsafe.Pointer) (*handle, error) {
	if govalue.IsLink(c.typ) || c.typ.Kind() == reflect.Pointer && govalue.IsLink(c.typ.Elem()) {
		return nil, fmt.Errorf(
			"put a %s: it is a ref already; pass it on as it is, or put a struct or slice that holds it", c.typ)
	}
	if err := c.plan.Survey().Refused; err != nil {
		return nil, fmt.Errorf("put: %w", err)
	}
	if c.isRaw(p) && len(c.rawBytes(p)) > sc.s.inFrame() {
		h, err := sc.putBytes(ctx, ipc.FormatRaw, c.rawBytes(p), nil)
		if err == nil || !sc.s.fallBackToFrame(len(c.rawBytes(p)), err) {
			return h, err
		}
	}
	e := newEncoder(sc.s)
	defer e.free()
	e.readers = sc.readers()
	f, err := e.append(c, p)
	if err != nil {
		return nil, fmt.Errorf("put: %w", err)
	}
	h, err := sc.putBytes(ctx, f, e.buf, e.nested)
	if err != nil && sc.s.fallBackToFrame(len(e.buf), err) {
		return sc.putBytes(ctx, f, e.buf, e.nested)
	}
	return h, err
}

// putBytes makes an object of encoded bytes.
func (sc *scope) putBytes(ctx context.Context, f ipc.Format, b []byte, nested []model.ObjectID) (*handle, error) {
	return sc.putObject(ctx, f, b, nested, false)
}

// putObject is putBytes. isArgument says that the object only serves one call: see ipc.TypeArgument.
func (sc *scope) putObject(
	ctx context.Context, f ipc.Format, b []byte, nested []model.ObjectID, isArgument bool,
) (*handle, error) {
	s := sc.s
	if err := checkNested(len(nested)); err != nil {
		return nil, fmt.Errorf("put: %w", err)
	}
	if err := sc.awaitJournal(ctx); err != nil {
		return nil, err
	}
	id := s.nextTask().Object(0)
	r := record{task: id.Task()}
	e := s.newEntry(id)
	e.pushed = true
	v := ipc.Value{Kind: ipc.ValueInline, Format: f, Bytes: b}
	o := &outcome{kind: ipc.ValueInline, format: f, size: uint64(len(b))}
	if len(b) > s.inFrame() {
		var err error
		if v, err = sc.store(ctx, id, f, b); err != nil {
			return nil, fmt.Errorf("put %d bytes: %w", len(b), err)
		}
		o.kind, r.large = ipc.ValueElsewhere, s.keepLarge(f, b, nested)
	} else {
		o.bytes = append([]byte(nil), b...)
	}
	e.out.Store(o)
	h := s.made(e)
	if len(o.bytes) > ipc.PushLimit && !isArgument {
		recentPuts.add(e)
	}
	if isArgument { // If this fails, so does the Put.
		_, _ = s.out.append(ipc.AppendIDs(nil, ipc.TypeArgument, []model.ObjectID{id}))
	}
	enc := newEncoder(s)
	enc.buf = ipc.AppendPut(enc.buf, id, &v, nested)
	r.frame = enc.buf
	err := s.send(r)
	enc.free()
	if err != nil {
		return nil, err
	}
	return h, nil
}

// allocWait waits for room in the arena.
type allocWait struct {
	w     waiter
	value ipc.Value
	fail  error
	// isGranted says that the room is there, and the peer only makes its pages. That is the task's own work.
	isGranted atomic.Bool
}

// granted notes that allocations have room.
func (s *attachment) granted(ids []model.ObjectID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range ids {
		if a := s.allocs[id]; a != nil {
			a.isGranted.Store(true)
		}
	}
}

// roomGrace is how long a task waits for room before it gives up its CPU. A shorter wait costs less
// than starting another task.
const roomGrace = 10 * time.Millisecond

// room waits until the peer grants or refuses an allocation.
func (sc *scope) room(ctx context.Context, a *allocWait) error {
	if sc.task == nil {
		return sc.s.await(ctx, &a.w)
	}
	moment, cancel := context.WithTimeout(ctx, roomGrace)
	defer cancel()
	if err := sc.s.await(moment, &a.w); err == nil || ctx.Err() != nil || sc.s.failure() != nil {
		return err
	}
	if a.isGranted.Load() {
		return sc.s.await(ctx, &a.w)
	}
	return sc.task.blocked(ctx, ipc.BlockRoom, &a.w)
}

// store writes bytes into the arena as the object id.
func (sc *scope) store(ctx context.Context, id model.ObjectID, f ipc.Format, b []byte) (ipc.Value, error) {
	s := sc.s
	a := &allocWait{w: waiter{left: 1, bad: -1}}
	s.mu.Lock()
	s.allocs[id] = a
	s.mu.Unlock()
	if _, err := s.out.append(ipc.AppendAlloc(nil, id, uint64(len(b)))); err != nil {
		return ipc.Value{}, s.sendError(err)
	}
	err := sc.room(ctx, a)
	s.mu.Lock()
	delete(s.allocs, id)
	if err == nil {
		err = a.fail
	} else if a.value.Kind == ipc.ValueStored { // it came in the same moment
		err = nil
	}
	s.mu.Unlock()
	if err != nil {
		if ctx.Err() != nil {
			_ = s.out.soon(ipc.AppendIDs(nil, ipc.TypeAbandon, []model.ObjectID{id}))
			return ipc.Value{}, waitError(ctx, "wait for free space in the object store", err)
		}
		return ipc.Value{}, err
	}
	if err := s.arena.write(a.value.Offset, b); err != nil {
		_ = s.out.soon(ipc.AppendIDs(nil, ipc.TypeAbandon, []model.ObjectID{id}))
		return ipc.Value{}, err
	}
	return ipc.Value{Kind: ipc.ValueStored, Format: f, ID: id, Offset: a.value.Offset, Size: uint64(len(b))}, nil
}

// alloced handles the peer's answer to an Alloc frame. Room that nobody waits for any more is given
// back.
func (s *attachment) alloced(r *ipc.Resolved) {
	s.mu.Lock()
	a := s.allocs[r.ID]
	if a != nil {
		switch r.Value.Kind {
		case ipc.ValueStored:
			a.value = r.Value
		case ipc.ValueFailed:
			a.fail = outcomeOf(&r.Value).failure(r.ID)
		default:
			a.fail = errors.New("the peer's answer to an allocation is malformed")
		}
		a.w.fired(0, false)
	}
	s.mu.Unlock()
	if a == nil && r.Value.Kind == ipc.ValueStored {
		_ = s.out.soon(ipc.AppendIDs(nil, ipc.TypeAbandon, []model.ObjectID{r.ID}))
	}
}

// Release gives up refs at once, without waiting for the garbage collector. Afterwards this process
// must not use any ref to the same objects, nor a [View] of them.
// Releasing a stream closes it. Releasing the last handle of an actor ends that, after its unfinished calls.
func Release(refs ...AnyRef) {
	for _, r := range refs {
		l := linkOf(r)
		l.h = l.h.latest()
		switch {
		case l.st != nil:
			l.st.close()
		case l.h != nil && l.h.e.s != nil && l.h.localError() == nil:
			l.h.e.s.releaseHandle(l.h)
		}
	}
}

// releaseHandle gives up all of this process's holds on h's object, and its view. Later uses of the
// ref fail with ErrObjectFreed.
func (s *attachment) releaseHandle(h *handle) {
	e := h.e
	s.mu.Lock()
	if o := e.out.Load(); o != nil && o.stored != nil && o.stored.view != nil {
		loan{o.stored.view, pinned{s, e, o}}.end()
	}
	holds, kept := e.holds, e.kept
	e.holds, e.kept = 0, false
	s.table.drop(e)
	if e.out.Load() != freed {
		if o := e.out.Load(); o != nil && o.kind == ipc.ValueStored && !o.stored.inUse() {
			s.unpin(e.id) // Otherwise its last user does.
		}
		if e.waiters != nil {
			defer s.poke()
		}
		s.resolve(e, freed)
	}
	s.mu.Unlock()
	if holds > 0 {
		ids := make([]model.ObjectID, holds)
		for i := range ids {
			ids[i] = e.id
		}
		_ = s.out.soon(ipc.AppendIDs(nil, ipc.TypeRelease, ids))
	}
	if kept {
		_ = s.send(record{frame: ipc.AppendIDs(nil, ipc.TypeLetGo, []model.ObjectID{e.id})})
	}
}
