package raygo

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"runtime"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Stream delivers the items of a generator in order, while they are produced. Each item is consumed
// once, and only one goroutine may read at a time. A Stream can be an argument of another task,
// which then consumes it. The garbage collector closes a dropped stream.
type Stream[T any] struct {
	core *streamCore
}

// streamCore is a stream without its type.
type streamCore struct {
	s    *attachment
	task model.TaskID
	err  error // the call could not be made

	// resumed says that this core continues one of an earlier attachment. A stream of a detached
	// job goes on in the session's next attachment: see adoptStream.
	resumed bool
	// adopting makes sure that later is set once. later is the core that continues this one, or
	// nil.
	adopting sync.Once
	later    atomic.Pointer[streamCore]

	// mayBeQueued says that no item has come, and that askForFirst has yet to ask for one.
	mayBeQueued atomic.Bool
	// ofMethod says that an actor makes the items, so the stream has no CPU to lend.
	ofMethod atomic.Bool

	// Guarded by s.mu.
	next uint32 // index of the next item
	// produced is the number of items that the producer is known to have yielded.
	produced uint32
	// ended says that no more items will come. failure is then the reason, or nil for a normal end.
	ended   bool
	failure *outcome
	// told is the number of consumed items that were reported to the peer.
	told uint32
	// closed says that this process has closed the stream.
	closed  bool
	waiters []*waitNode
	// items has the values that the peer sent unasked and that are not consumed yet, by index.
	items map[uint32]*outcome
}

func (st *Stream[T]) linkedType() {}

// link of a nil Stream is that of the zero Ref.
func (st *Stream[T]) link() link {
	if st == nil {
		return link{}
	}
	return link{st: st.core.latest()}
}

// ID names the stream, "" when its call could not be made.
func (st *Stream[T]) ID() string {
	if st.core.err != nil {
		return ""
	}
	return st.core.task.Object(model.StreamIndex).String()
}

// String is the stream's ID.
func (st *Stream[T]) String() string { return st.ID() }

func (st *Stream[T]) argOf(*Stream[T]) {}
func (st *Stream[T]) add(c *call) {
	if c.err == nil {
		c.next++
		c.stream(st.core, st)
	}
}

func (st *Stream[T]) coreOf() *streamCore { return st.core }

// streamAt returns the stream at p, if that is what the type is.
func streamAt(c *codec, p unsafe.Pointer) (*streamCore, bool) {
	if !c.stream {
		return nil, false
	}
	if *(*unsafe.Pointer)(p) == nil {
		return &streamCore{err: errors.New("the stream is nil")}, true
	}
	return reflect.NewAt(c.typ, p).Elem().Interface().(streamLike).coreOf(), true
}

// streamLike is implemented by every *Stream.
type streamLike interface {
	coreOf() *streamCore
	setCore(*streamCore)
	closeWhenDropped()
}

// usable says whether the stream can be passed on in s.
func (st *streamCore) usable(s *attachment) error {
	switch {
	case st.err != nil:
		return st.err
	case s.adoptStream(st).s != s:
		return fmt.Errorf("the stream: %w", s.refuse(st.s))
	}
	return nil
}

// startStream sends the call of a generator.
func startStream[R any](c *call) *Stream[R] {
	st := &Stream[R]{core: c.submitStream()}
	st.closeWhenDropped()
	return st
}

func (st *Stream[T]) closeWhenDropped() {
	if st.core.err == nil && !st.core.s.conf.inside {
		runtime.AddCleanup(st, (*streamCore).close, st.core)
	}
}

// submitStream sends the call of a generator, and returns its stream. An error is kept in that.
func (c *call) submitStream() *streamCore {
	defer c.free()
	frame, err := c.finish()
	if err != nil {
		return &streamCore{err: err}
	}
	s := c.sc.s
	st := s.openStream(c.task)
	opts := &c.class.def.Options
	st.ofMethod.Store(opts.Method != nil)
	st.mayBeQueued.Store(opts.Method == nil && opts.HasDefaultBackpressure())
	if err := c.send(frame); err != nil {
		return &streamCore{err: err}
	}
	c.sc.follow(c.ctx, c.task)
	return st
}

// openStream registers the stream of a task, so that frames about it find it.
func (s *attachment) openStream(task model.TaskID) *streamCore {
	st := &streamCore{s: s, task: task, items: map[uint32]*outcome{}}
	s.mu.Lock()
	s.streams[task] = st
	s.touch()
	s.mu.Unlock()
	return st
}

// stream makes the stream that a task gets as an argument. It is closed when
// the task ends, or when the actor that got it has dropped it.
func (in *inbound) stream(task model.TaskID, c *codec, p unsafe.Pointer) error {
	s := in.r.w.s
	s.borrow(task.Object(model.StreamIndex))
	st := s.openStream(task)
	st.mayBeQueued.Store(true)
	_ = s.out.soon(ipc.AppendStreamMark(nil, ipc.TypeStreamOpen, task, 0))
	keepable := in.r.actor != nil && c.stream
	if !keepable {
		in.r.streams = append(in.r.streams, st)
	}
	if !c.stream {
		return fmt.Errorf("cannot pass a stream as a %s", c.typ)
	}
	v := reflect.New(c.typ.Elem())
	v.Interface().(streamLike).setCore(st)
	if keepable {
		v.Interface().(streamLike).closeWhenDropped()
	}
	reflect.NewAt(c.typ, p).Elem().Set(v)
	return nil
}

// setCore is how a stream of unknown type gets its core.
func (st *Stream[T]) setCore(c *streamCore) { st.core = c }

// streamState handles a StreamState frame.
func (s *attachment) streamState(m *ipc.StreamState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.streams[m.Task]
	if st == nil {
		if s.worker != nil && !m.Ended {
			s.worker.resume[m.Task] = resume{from: m.Produced}
		}
		return
	}
	st.produced = max(st.produced, m.Produced)
	if st.produced > 0 {
		st.mayBeQueued.Store(false)
	}
	st.ended = st.ended || m.Ended
	if m.Failure.Kind == ipc.ValueFailed {
		if st.resumed && m.Failure.Code == model.CodeObjectFreed {
			m.Failure = lostWhileAway(m.Task.Object(model.StreamIndex))
		}
		st.failure = outcomeOf(&m.Failure)
	}
	st.fire()
}

// fire wakes those that wait for the next item, if it or the end is there. s.mu
// is held.
func (st *streamCore) fire() {
	if !st.readyLocked() {
		return
	}
	for _, n := range st.waiters {
		n.w.fired(n.index, false)
	}
	st.waiters = nil
}

// readyLocked reports whether a read would not wait: an item, the end or an error is there. s.mu is
// held.
func (st *streamCore) readyLocked() bool {
	return st.err != nil || st.closed || st.next < st.produced || st.ended
}

// stash keeps the value of an item that nobody has taken yet. s.mu is held.
func (st *streamCore) stash(index uint32, o *outcome) {
	if index >= st.next && !st.closed && index < model.StreamIndex {
		st.items[index] = o
	}
}

var errStreamClosed = errors.New("the stream is closed")

// consume waits for the next item, and moves past it once read has succeeded. It returns false at the end.
func (st *streamCore) consume(ctx context.Context, read func(*scope, *streamCore, uint32) error) (bool, error) {
	sc, err := scopeOf(ctx)
	for err == nil {
		st = sc.s.adoptStream(st)
		i, more, failure := st.await(ctx, sc)
		if more {
			failure = read(sc, st, i)
		}
		if failure == nil {
			if more {
				st.taken(i)
			}
			return more, nil
		}
		sc, err = sc.resume(ctx, failure)
	}
	return false, err
}

// await waits for the next item and gives its index; false is the end.
func (st *streamCore) await(ctx context.Context, sc *scope) (uint32, bool, error) {
	switch {
	case st.err != nil:
		return 0, false, st.err
	case st.s != sc.s:
		return 0, false, fmt.Errorf("the stream: %w", sc.s.refuse(st.s))
	}
	for {
		st.s.mu.Lock()
		switch {
		case st.closed:
			st.s.mu.Unlock()
			return 0, false, errStreamClosed
		case st.next < st.produced:
			i := st.next
			st.s.mu.Unlock()
			return i, true, nil
		case st.ended:
			f := st.failure
			st.s.mu.Unlock()
			if f != nil {
				return st.next, false, f.failure(st.task.Object(st.next))
			}
			return st.next, false, nil
		}
		n := &waitNode{w: &waiter{left: 1, bad: -1}}
		st.waiters = append(st.waiters, n)
		st.s.mu.Unlock()
		st.tell()
		st.askForFirst()
		if err := sc.wait(ctx, ipc.BlockGet, n.w, pollGrace); err != nil {
			st.forget(n)
			return 0, false, waitError(ctx, "next item of stream "+st.task.String(), err)
		}
	}
}

// forget takes n off the list of waiters.
func (st *streamCore) forget(n *waitNode) {
	st.s.mu.Lock()
	defer st.s.mu.Unlock()
	for i, x := range st.waiters {
		if x == n {
			st.waiters = append(st.waiters[:i], st.waiters[i+1:]...)
			return
		}
	}
}

// taken moves past item i. The peer is told soon, since the producer may be
// waiting for it.
func (st *streamCore) taken(i uint32) {
	st.s.mu.Lock()
	st.next = max(st.next, i+1)
	delete(st.items, i)
	due := st.next-st.told >= 16 || st.next >= st.produced
	n := st.next
	if due {
		st.told = n
	}
	closed := st.closed
	st.s.mu.Unlock()
	if closed {
		return
	}
	if due {
		_ = st.s.out.soon(ipc.AppendStreamMark(nil, ipc.TypeStreamTaken, st.task, n))
	} else {
		st.s.out.mark(st)
	}
}

// tell reports newly consumed items to the peer.
func (st *streamCore) tell() {
	st.s.mu.Lock()
	n := st.next
	due := n > st.told && !st.closed
	st.told = max(st.told, n)
	st.s.mu.Unlock()
	if due {
		_, _ = st.s.out.append(ipc.AppendStreamMark(nil, ipc.TypeStreamTaken, st.task, n))
	}
}

// take makes the ref of item i.
func (st *streamCore) take(i uint32) *handle {
	h := st.s.intern(st.task.Object(i))
	st.s.mu.Lock()
	if o := st.items[i]; o != nil && h.e.out.Load() == nil {
		st.s.resolve(h.e, o)
	}
	delete(st.items, i)
	st.s.mu.Unlock()
	return h
}

// Refs yields a ref for each item as it is produced. If the producer fails, its error follows the
// last item. If ctx ends, the loop ends with that error, and a later loop can continue the stream.
func (st *Stream[T]) Refs(ctx context.Context) iter.Seq2[Ref[T], error] {
	return func(yield func(Ref[T], error) bool) {
		defer runtime.KeepAlive(st)
		for {
			var ref Ref[T]
			more, err := st.core.consume(ctx, func(_ *scope, core *streamCore, i uint32) error {
				ref.h = core.take(i)
				return nil
			})
			if err != nil {
				yield(ref, err)
			}
			if !more || !yield(ref, nil) {
				return
			}
		}
	}
}

// Values yields a copy of each item as it is produced, and frees the item. Errors are as for Refs.
func (st *Stream[T]) Values(ctx context.Context) iter.Seq2[T, error] {
	c := codecOf[T]()
	return func(yield func(T, error) bool) {
		defer runtime.KeepAlive(st)
		for {
			var v T
			more, err := st.core.consume(ctx, func(sc *scope, core *streamCore, i uint32) error {
				return core.value(ctx, sc, i, c, unsafe.Pointer(&v))
			})
			if err != nil {
				yield(v, err)
			}
			if !more || !yield(v, nil) {
				return
			}
		}
	}
}

// value stores item i at p. The stream itself keeps the item alive until it is
// taken, so nobody else need hold it.
func (st *streamCore) value(ctx context.Context, sc *scope, i uint32, c *codec, p unsafe.Pointer) error {
	st.s.mu.Lock()
	o := st.items[i]
	if o != nil && o.kind == ipc.ValueInline {
		st.s.mu.Unlock()
		return st.s.decode(c, p, o.format, o.bytes)
	}
	e := st.s.useLocked(st.task.Object(i))
	if o != nil && e.out.Load() == nil {
		st.s.resolve(e, o)
	}
	st.s.mu.Unlock()
	defer st.s.unuse(e)
	own := *sc
	own.copy = true
	return own.get(ctx, e, c, p)
}

// Take returns the refs of the first n items at once, before they exist. Refs and Values continue
// after them.
func (st *Stream[T]) Take(n int) []Ref[T] {
	refs := make([]Ref[T], max(n, 0))
	core := st.core.latest()
	for i := range refs {
		if core.err != nil {
			refs[i] = Ref[T]{h: failedHandle(core.s, core.err)}
			continue
		}
		refs[i] = Ref[T]{h: core.take(uint32(i))}
	}
	if core.err == nil && n > 0 {
		core.taken(uint32(n - 1))
	}
	runtime.KeepAlive(st)
	return refs
}

// Completed returns a ref to the list of all item refs. It is ready when the producer has ended,
// and fails if the producer did.
func (st *Stream[T]) Completed() Ref[[]Ref[T]] {
	if st.core.err != nil {
		return Ref[[]Ref[T]]{h: failedHandle(st.core.s, st.core.err)}
	}
	defer runtime.KeepAlive(st)
	return Ref[[]Ref[T]]{h: st.core.latest().s.intern(st.core.task.Object(model.CompletedIndex))}
}

// Close stops the producer, unless another process consumes the stream too, and
// frees what was not consumed.
func (st *Stream[T]) Close() { st.core.close() }

func (st *streamCore) close() {
	if st.err != nil {
		return
	}
	st = st.latest()
	s := st.s
	s.mu.Lock()
	was := st.closed
	st.closed = true
	st.items = nil
	if len(st.waiters) > 0 {
		defer s.poke()
	}
	st.fire()
	if s.streams[st.task] == st {
		delete(s.streams, st.task)
	}
	s.mu.Unlock()
	if was {
		return
	}
	frames := ipc.AppendStreamMark(nil, ipc.TypeStreamClose, st.task, 0)
	if st.resumed { // the job has kept what its first driver held
		frames = ipc.AppendIDs(frames, ipc.TypeLetGo, []model.ObjectID{st.task.Object(model.StreamIndex)})
	}
	_ = s.out.soon(frames)
}
