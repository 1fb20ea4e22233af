package raygo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// A call is cancelled when its context ends. Contexts that share a Done channel share one follower,
// however many calls are made.

// follower knows the calls that are to be cancelled when a context ends.
type follower struct {
	s *attachment
	// base is the own context of the scope that made the calls: see spared. It is nil in the driver
	// of an ordinary job, and in that of a detached job if it had ended before the first call.
	base context.Context
	// session ends when the session does. It is nil except in the driver of a detached job.
	session context.Context
	// ctx is the context whose end cancels the calls.
	ctx context.Context
	followed
	// stop keeps ended from being called, and reports whether it was in time.
	stop func() bool

	mu sync.Mutex // guards calls, over
	// calls has the calls' sequence numbers as ranges: pairs of the first and the one after the
	// last.
	calls []uint32
	// over is the failure that the calls get. It is nil until they have been cancelled.
	over *model.Failure
}

// followed is the key of a follower: the Done channel of its context, and the process ID in the
// task IDs of its calls.
type followed struct {
	done <-chan struct{}
	proc model.ProcID // in their IDs
}

// followers holds the followers of a session.
type followers struct {
	last atomic.Pointer[follower] // cache: the next call usually has the same context

	mu  sync.Mutex // guards all
	all map[followed]*follower
}

// maxSpans is how many ranges of calls a follower keeps before it prunes those that are finished or
// have no ref. There are many ranges when calls alternate between contexts.
const maxSpans = 4096

// errReturned is the cause that cancels a task's context when the task returns.
var errReturned = errors.New("the task has returned")

// cancelDelay is how long a detached job's driver holds a cancel back. A deferred cancel on the
// driver's way out looks like any other. Only the end of the session, which follows, tells them apart.
const cancelDelay = time.Second

// follow arranges for a submitted call to be cancelled when ctx ends. There are two exceptions. A
// task's calls survive its return, because they may be its result. A driver's calls in a detached
// job survive the driver's end.
func (sc *scope) follow(ctx context.Context, task model.TaskID) {
	done := ctx.Done()
	if done == nil || sc.task != nil && done == sc.base.Done() {
		return
	}
	fs := &sc.s.followers
	f := fs.last.Load()
	key := followed{done, task.Proc()}
	if f == nil || f.followed != key {
		f = fs.of(ctx, sc, key)
		fs.last.Store(f)
	}
	f.add(task.Seq())
}

// handOver has the calls so far of one context follow another instead.
func (sc *scope) handOver(from, to context.Context) {
	fs := &sc.s.followers
	fs.mu.Lock()
	f := fs.all[followed{from.Done(), sc.s.welcome.Proc}]
	fs.mu.Unlock()
	if f == nil || !f.stop() {
		return
	}
	f.forget()
	f.mu.Lock()
	calls := f.unfinished(f.calls, false)
	f.mu.Unlock()
	for i := 0; i < len(calls); i += 2 {
		for seq := calls[i]; seq < calls[i+1]; seq++ {
			sc.follow(to, model.NewTaskID(sc.s.welcome.Job, f.proc, seq))
		}
	}
}

// of returns the follower for key, and makes it if there is none.
func (fs *followers) of(ctx context.Context, sc *scope, key followed) *follower {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f := fs.all[key]
	if f == nil {
		f = &follower{s: sc.s, base: sc.base, session: sc.session, ctx: ctx, followed: key}
		if f.session != nil && f.base.Err() != nil {
			f.base = nil // the program went on without it, so it says nothing about the driver's end
		}
		if fs.all == nil {
			fs.all = map[followed]*follower{}
		}
		fs.all[key] = f
		f.stop = context.AfterFunc(ctx, f.ended) // outlives the session only if ctx does, and then does nothing
	}
	return f
}

// add notes a call. One that was made as the context ended is cancelled here.
func (f *follower) add(seq uint32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch n := len(f.calls); {
	case f.over != nil:
		f.contextOver([]uint32{seq, seq + 1})
	case n > 0 && f.calls[n-1] == seq:
		f.calls[n-1]++
	default:
		if n >= 2*maxSpans && n&(n-1) == 0 {
			f.calls = f.unfinished(f.calls, true)
		}
		f.calls = append(f.calls, seq, seq+1)
	}
}

// ended is called when the context ends. The driver of a detached job holds a cancel back for
// cancelDelay, but not a deadline.
func (f *follower) ended() {
	if f.session != nil && !f.expired() {
		time.AfterFunc(cancelDelay, f.end)
		return
	}
	f.end()
}

func (f *follower) expired() bool { return errors.Is(f.ctx.Err(), context.DeadlineExceeded) }

// end cancels the calls unless they are spared, and forgets the follower.
func (f *follower) end() {
	if !f.spared() {
		f.cancel()
	}
	f.forget()
}

func (f *follower) forget() {
	fs := &f.s.followers
	fs.mu.Lock()
	defer fs.mu.Unlock()
	delete(fs.all, f.followed)
	fs.last.CompareAndSwap(f, nil)
}

// spared reports whether the context ended only because the task or the detached job's driver did.
func (f *follower) spared() bool {
	if f.session != nil {
		return !f.expired() && (f.session.Err() != nil || f.base != nil && errors.Is(f.base.Err(), context.Canceled))
	}
	// The task returned, or was stopped, which its peer knows.
	return f.base != nil && f.base.Err() != nil && errors.Is(context.Cause(f.ctx), context.Cause(f.base))
}

// cancelExpired cancels the calls whose deadline has passed. A driver that leaves a detached job
// calls it, because it may be quicker than their followers.
func (fs *followers) cancelExpired() {
	fs.mu.Lock()
	all := slices.Collect(maps.Values(fs.all))
	fs.mu.Unlock()
	for _, f := range all {
		if f.session != nil && f.expired() {
			f.cancel()
		}
	}
}

// cancel cancels the calls of a context that has ended. A second call does nothing.
func (f *follower) cancel() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.over = whyOver(f.ctx)
	if calls := f.unfinished(f.calls, false); len(calls) > 0 {
		f.contextOver(calls)
	}
	f.calls = nil
}

// contextOver cancels calls, in the attachment that has their job now.
func (f *follower) contextOver(calls []uint32) {
	s, m := cmp.Or(f.s.successor(), f.s), &ipc.ContextOver{Calls: calls, Why: f.over}
	if f.proc != s.welcome.Proc {
		m.Proc = f.proc
	}
	// Sending fails only if the connection is lost, which ends the job unless it is detached.
	_ = s.send(record{frame: ipc.AppendBody(nil, ipc.TypeContextOver, m)})
	_ = s.out.flush()
}

// whyOver is the failure of calls whose context has ended.
func whyOver(ctx context.Context) *model.Failure {
	cause := context.Cause(ctx)
	f := model.Fail(model.CodeCancelled, "the context that it was called with has ended: %v", cause)
	f.Causes = causesIn(errors.Join(cause, ctx.Err()), anyBuild)
	if len(ipc.Marshal(f)) > ipc.MaxWhy {
		f.Message, f.Causes = clip(f.Message, ipc.MaxReason), causesIn(ctx.Err(), anyBuild)
	}
	return f
}

// overError returns the error of a call whose context had already ended.
func overError(ctx context.Context, function string) error {
	cause := context.Cause(ctx)
	return &systemError{
		kinds: []error{ErrTaskCancelled, cause, ctx.Err()},
		text:  fmt.Sprintf("%v: %s was not called, its context had ended: %v", ErrTaskCancelled, function, cause),
	}
}

// unfinished returns the calls whose results are not known here. Calls whose refs were dropped may
// still be running, so they are included unless forget is set.
func (f *follower) unfinished(calls []uint32, forget bool) (left []uint32) {
	s, all := f.s, uint32(0)
	for i := 0; i < len(calls); i += 2 {
		all += calls[i+1] - calls[i]
	}
	if all > 4*maxSpans && !forget || s.failure() != nil {
		return calls // the peer can filter them faster, or knows better
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := 0; i < len(calls); i += 2 {
		for seq := calls[i]; seq < calls[i+1]; seq++ {
			task := model.NewTaskID(s.welcome.Job, f.proc, seq)
			over := forget
			if st := s.streams[task]; st != nil {
				over = st.ended
			} else if e := s.table.get(task.Object(0)); e != nil {
				over = e.out.Load() != nil && e.pushed // else it is the first item of a stream that was dropped
			}
			switch n := len(left); {
			case over:
			case n > 0 && left[n-1] == seq:
				left[n-1]++
			default:
				left = append(left, seq, seq+1)
			}
		}
	}
	return left
}
