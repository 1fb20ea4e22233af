package raygo

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"time"
	"unsafe"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// A Get or Wait whose deadline has already passed still takes pollGrace to read frames that have
// arrived. It takes fetchGrace to fetch a value that is known to exist.
const (
	pollGrace  = time.Millisecond
	fetchGrace = time.Second
)

// Get waits for the value of ref. If the function failed, the error is a *TaskError.
//
// If the deadline of ctx passes, the error matches both ErrGetTimeout and context.DeadlineExceeded.
// The value can still be fetched later, unless that deadline also cancelled the call. With a
// deadline that has already passed, Get only polls.
//
// The value is the caller's own copy. To avoid the copy, see [View] and [Shared].
func Get[T any](ctx context.Context, ref Ref[T]) (T, error) {
	var v T
	err := getInto(ctx, ref.h, codecOf[T](), unsafe.Pointer(&v))
	runtime.KeepAlive(ref.h)
	hideBars()
	return v, err
}

// getInto stores the value of h's object at p.
func getInto(ctx context.Context, h *handle, c *codec, p unsafe.Pointer) error {
	sc, err := scopeNow(ctx)
	switch {
	case err != nil:
		return err
	case h == nil:
		return errZeroRef
	}
	if c.isShared && sc.task != nil && h.localError() == nil && h.e.out.Load() != freed {
		// One task may get any number of tables, so only those of its latest Get are spared.
		tables, user := &sc.task.w.tables, h.e.id.Task()
		defer tables.trim(user)
		return tables.load(user, h.e.id, c, p, func() (uint64, error) {
			err := sc.getValue(ctx, h, c, p)
			if err != nil {
				return 0, err
			}
			return h.adopted().e.size(), nil
		})
	}
	return sc.getValue(ctx, h, c, p)
}

// getValue is getInto for a caller that needs a new copy.
func (sc *scope) getValue(ctx context.Context, h *handle, c *codec, p unsafe.Pointer) (err error) {
	if o := h.e.out.Load(); o != nil && o.kind == ipc.ValueInline {
		return sc.s.decode(c, p, o.format, o.bytes)
	}
	for sc != nil {
		sc, err = sc.resume(ctx, sc.get(ctx, sc.s.adoptLost(h).e, c, p))
	}
	return err
}

// get waits for e's value and stores it at p.
func (sc *scope) get(ctx context.Context, e *entry, c *codec, p unsafe.Pointer) error {
	if err := sc.s.foreign(e); err != nil {
		return err
	}
	for {
		done, err := sc.fromEntry(ctx, e, c, p)
		if done {
			return err
		}
		if err := sc.waitValue(ctx, e, c); err != nil {
			return waitError(ctx, "get "+e.id.String(), err)
		}
	}
}

// foreign returns an error if e belongs to another session, or to a job that was lost with its
// peer. Values and failures that already arrived stay readable.
func (s *attachment) foreign(e *entry) error {
	if e.s == nil || e.s == s {
		return nil
	}
	if o := e.out.Load(); o != nil && (o.kind == ipc.ValueInline || o.kind == ipc.ValueFailed) {
		return nil
	}
	return fmt.Errorf("get %s: %w", e.id, s.refuse(e.s))
}

// waitValue waits until e's value is at hand.
func (sc *scope) waitValue(ctx context.Context, e *entry, c *codec) error {
	s := sc.s
	n := waitNode{w: &waiter{left: 1, bad: -1}, level: levelValue}
	s.mu.Lock()
	l := e.level()
	if l == levelValue {
		s.mu.Unlock()
		return nil
	}
	n.next, e.waiters = e.waiters, &n
	// The peer sends small results of this process's own calls unasked, so no Want frame is needed if this
	// one is likely to be small. If it turns out large, resolve asks for it.
	unasked := l == levelNothing && e.pushed && !e.inGraph && (c.small() || c.lastPushed.Load())
	want := e.asked != ipc.WantValue && !unasked
	if want {
		e.asked = ipc.WantValue
	}
	s.mu.Unlock()
	s.hints.waiting(e.id, s.welcome.Proc, uint32(s.seq.Load()))
	if want {
		_, _ = s.out.append(ipc.AppendWant(nil, ipc.WantValue, []model.ObjectID{e.id}))
	}
	if l > levelNothing || !e.pushed { // Warn if it takes long, unless it is this process's own call that runs.
		s.overdue.begin(n.w, e.id)
		defer s.overdue.end(n.w)
	}
	grace := pollGrace
	if l > levelNothing {
		grace = fetchGrace
	}
	err := sc.wait(ctx, ipc.BlockGet, n.w, grace)
	if err != nil {
		s.mu.Lock()
		remove(&e.waiters, &n)
		s.mu.Unlock()
		return err
	}
	o := e.out.Load()
	c.lastPushed.Store(o != nil && o.kind == ipc.ValueInline && len(o.bytes) <= ipc.PushLimit)
	return nil
}

// wait waits for w. If the deadline of ctx has already passed, it still waits for grace.
func (sc *scope) wait(ctx context.Context, kind ipc.BlockKind, w *waiter, grace time.Duration) error {
	if ctx.Err() != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		moment, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
		defer cancel()
		if err := sc.s.await(moment, w); err == nil || sc.s.failure() != nil {
			return err
		}
		return context.Cause(ctx)
	}
	if sc.task == nil || sc.keepsCPU {
		return sc.s.await(ctx, w)
	}
	return sc.task.blocked(ctx, kind, w)
}

// inBackground returns a context whose waits leave a task its CPU.
func inBackground(ctx context.Context) context.Context {
	sc, err := scopeNow(ctx)
	if err != nil || sc.task == nil {
		return ctx
	}
	background := *sc
	background.keepsCPU = true
	return context.WithValue(ctx, scopeKey{}, &background)
}

// awaitBackground calls wait, which waits for goroutines that use inBackground. A task lends its CPU meanwhile.
// wait must return when ctx ends.
func awaitBackground(ctx context.Context, wait func()) {
	sc, err := scopeNow(ctx)
	if err != nil || sc.task == nil || sc.task.actor != nil || sc.keepsCPU {
		wait()
		return
	}
	// An error is the end of ctx or of the session, which the caller finds for itself.
	_ = sc.task.lendCPU(ctx, ipc.BlockWait, nil, func() error {
		_ = sc.s.out.flush()
		wait()
		return nil
	})
}

// waitError returns the error of a failed wait, with context if ctx ended it.
func waitError(ctx context.Context, what string, err error) error {
	if ctx.Err() == nil {
		return err
	}
	if errors.Is(err, context.DeadlineExceeded) ||
		errors.Is(ctx.Err(), context.DeadlineExceeded) && !errors.Is(err, ErrTaskTimeout) {
		return timeoutError(what)
	}
	return &systemError{kinds: []error{err, ctx.Err()}, text: fmt.Sprintf("%s: %v", what, err)}
}

// small reports whether all values of the type fit in ipc.PushLimit, so the peer always pushes
// them.
func (c *codec) small() bool { return c.fast != reflect.Invalid && c.fast != reflect.String }

// fromEntry stores the value of e at p, if it is at hand. It reports false if the caller has to wait for it,
// and true if the Get is over, with or without an error.
func (sc *scope) fromEntry(ctx context.Context, e *entry, c *codec, p unsafe.Pointer) (bool, error) {
	o := e.out.Load()
	if o == nil {
		return false, nil
	}
	switch o.kind {
	case ipc.ValueInline:
		return true, sc.s.decode(c, p, o.format, o.bytes)
	case ipc.ValueFailed:
		return true, o.failure(e.id)
	case ipc.ValueStored:
		return sc.fromStore(e, o, c, p)
	case ipc.ValueComposite:
		return true, sc.gather(ctx, e, o, c, p)
	case valueMoved:
		return true, sc.get(ctx, sc.s.adoptLost(e.next.Load()).e, c, p)
	}
	return false, nil
}

// failure is the error of a failed outcome.
func (o *outcome) failure(id model.ObjectID) error {
	if o == freed {
		return freedError(id)
	}
	if o.err != nil {
		return o.err
	}
	var f model.Failure
	if err := ipc.Unmarshal(o.bytes, &f); err != nil {
		return fmt.Errorf("object %s failed, and its failure cannot be read: %w", id, err)
	}
	return errorOf(&f)
}
