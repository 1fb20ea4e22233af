package raygo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// A detached job can get out of its driver's reach: the driver's machine was offline, or its peer is no
// longer the owner. The session then attaches again. Calls wait for that, and refs of the earlier
// attachment stand for the same objects in the next one.

// suspended reports whether the attachment has ended because its job is out of reach.
func (s *attachment) suspended() bool {
	return s.ctx.Err() != nil && errors.Is(context.Cause(s.ctx), ErrNotKnownYet)
}

// resume returns the scope in which to repeat a wait that ended with err. If there is none, it returns
// the error of that wait.
func (sc *scope) resume(ctx context.Context, err error) (*scope, error) {
	if err == nil || sc.session == nil || !errors.Is(err, ErrNotKnownYet) {
		return nil, err
	}
	if sc.s.failure() != nil {
		<-sc.s.ctx.Done() // waiters are woken just before
	}
	next, _ := scopeOf(ctx)
	switch {
	case next != sc:
		return next, nil
	case sc.session.Err() != nil:
		return nil, context.Cause(sc.session)
	case ctx.Err() != nil:
		return nil, waitError(ctx, "wait for the job", errors.Join(err, context.Cause(ctx)))
	}
	return nil, err
}

// adopt returns the handle that stands for h's object in s. That is h, unless it is of an earlier
// attachment to the same detached job. Then s takes a hold on the object, and h is linked to the
// new handle.
func (s *attachment) adopt(h *handle) *handle {
	h = h.adopted()
	if h == nil || h.e.s == s || h.e.s == nil {
		return h
	}
	e, earlier := h.e, h.e.s
	if earlier.successor() != s || e.id.Job() != s.welcome.Job && !h.isActor() || e.out.Load() == freed {
		return h
	}
	next := s.intern(e.id)
	earlier.mu.Lock()
	kept, leaked := e.kept, e.leaked
	earlier.mu.Unlock()
	s.mu.Lock()
	next.e.carried, next.e.leaked = true, next.e.leaked || leaked
	s.mu.Unlock()
	e.next.Store(next)
	if kept { // the job may not have heard of that
		next.keep()
	}
	return next
}

// adopted returns what adopt has last returned for h, or h. It takes no lock.
func (h *handle) adopted() *handle {
	for h != nil && h.e.next.Load() != nil {
		h = h.e.next.Load()
	}
	return h
}

// adoptLost is adopt for reading: a value that arrived before stays readable without the job.
func (s *attachment) adoptLost(h *handle) *handle {
	if h != nil && h.e.s != s {
		if o := h.e.out.Load(); o != nil && (o.kind == ipc.ValueInline || o.kind == ipc.ValueFailed && o.err == nil) {
			return h
		}
	}
	return s.adopt(h)
}

// successor returns the attachment that has taken the place of s in its detached job, or nil.
func (s *attachment) successor() *attachment {
	if s == nil || !s.welcome.Detached {
		return nil
	}
	if last := s.last.Load(); last != s {
		return last
	}
	return nil
}

// latest returns the handle that stands for h's object in its session's last attachment.
func (h *handle) latest() *handle {
	if h != nil {
		if next := h.e.s.successor(); next != nil {
			return next.adopt(h)
		}
	}
	return h
}

// adoptStream is adopt for a stream. It goes on after the last item that was consumed.
func (s *attachment) adoptStream(st *streamCore) *streamCore {
	for st.later.Load() != nil {
		st = st.later.Load()
	}
	if st.err != nil || st.s == s || st.s.successor() != s || st.task.Job() != s.welcome.Job {
		return st
	}
	st.adopting.Do(func() {
		next := &streamCore{s: s, task: st.task, items: map[uint32]*outcome{}, resumed: true}
		var items []*entry
		st.s.mu.Lock()
		next.next, next.produced, next.closed = st.next, st.next, st.closed
		for e := range st.s.table.all() {
			if e.id.Task() == st.task {
				items = append(items, e)
			}
		}
		st.s.mu.Unlock()
		for _, e := range items { // the job may not have heard of these refs, and frees items that are taken
			s.adopt(&handle{e: e})
		}
		if !next.closed {
			s.mu.Lock()
			s.streams[st.task] = next
			s.touch()
			s.mu.Unlock()
			s.borrow(st.task.Object(model.StreamIndex))
			_ = s.out.soon(ipc.AppendStreamMark(nil, ipc.TypeStreamOpen, st.task, 0))
		}
		st.later.Store(next)
	})
	return s.adoptStream(st)
}

// latest returns the stream as it goes on in its session's last attachment.
func (st *streamCore) latest() *streamCore {
	if next := st.s.successor(); next != nil {
		return next.adoptStream(st)
	}
	return st
}

// attachFirst is attach for a new session. While the state of its job is not known, it asks again for as
// long as Reconnect allows.
func (s *Session) attachFirst(ctx context.Context) (*attachment, error) {
	until := time.Now().Add(s.conf.reconnect)
	var unknown error // the peer's last answer
	for {
		a, err := s.attach(ctx, nil)
		switch {
		case err != nil && unknown != nil && ctx.Err() != nil:
			return nil, fmt.Errorf("%w; %w", unknown, context.Cause(ctx))
		case !errors.Is(err, ErrNotKnownYet) || time.Now().After(until):
			return a, err
		case unknown == nil:
			say("%v; waiting up to %s", err, s.conf.reconnect)
		}
		unknown = err
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("%w; %w", unknown, context.Cause(ctx))
		case <-time.After(firstRedial):
		}
	}
}

// awaitSafety waits until a detached job would lose nothing without this program and its machine.
func (s *attachment) awaitSafety(hurried bool) error {
	for began, announced := time.Now(), false; ; {
		safety, err := s.askSafety(hurried)
		switch {
		case errors.Is(err, ErrRefused), errors.Is(err, ErrSessionClosed):
			return nil // the peer is of a release that cannot say, or the job has ended
		case err != nil:
			return fmt.Errorf("leave job %s: it may lose values that it cannot recompute: %w", s.welcome.Job, err)
		case safety.Safe && safety.Text != "":
			say("job %s: %s", s.welcome.Job, safety.Text)
			return nil
		case safety.Safe:
			return nil
		case !announced && time.Since(began) > confirmWait/2:
			say("waiting to leave job %s: %s", s.welcome.Job, safety.Text)
			announced = true
		}
	}
}

// askSafety asks the peer whether the detached job can do without this machine. hurried shortens
// the wait.
func (s *attachment) askSafety(hurried bool) (safety ipc.Safety, err error) {
	wait := 3 * confirmWait
	if hurried {
		wait = confirmHurried
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	err = s.query(ctx, &ipc.Query{Op: ipc.QuerySafe}, &safety)
	return safety, err
}

// adoptAll is adoptLost for a list. It returns refs itself if nothing changes.
func adoptAll[T any](s *attachment, refs []Ref[T]) []Ref[T] {
	if !slices.ContainsFunc(refs, func(r Ref[T]) bool { return r.h != nil && r.h.e.s != s }) {
		return refs
	}
	adopted := make([]Ref[T], len(refs))
	for i := range refs {
		adopted[i].h = s.adoptLost(refs[i].h)
	}
	return adopted
}
