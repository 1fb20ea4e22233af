package raygo

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime"
	"time"
	"unsafe"
)

// WaitOption is an option of Wait.
type WaitOption func(*waitSettings)

type waitSettings struct {
	timeout time.Duration
	// bounded says that timeout applies, even if it is 0.
	bounded bool
	// elsewhere says that a ref is ready even if its value is only on another machine.
	elsewhere bool
}

// WithTimeout bounds Wait: when d has passed it returns what is ready, without
// an error. 0 polls.
func WithTimeout(d time.Duration) WaitOption {
	return func(s *waitSettings) { s.timeout, s.bounded = max(d, 0), true }
}

// FetchLocal sets whether a ref counts as ready only once its value is on this machine. The default
// is true, so Wait fetches the values of all its refs. Pass false for large results that only other
// tasks read.
func FetchLocal(local bool) WaitOption {
	return func(s *waitSettings) { s.elsewhere = !local }
}

// Wait waits until n of refs are ready. It returns at most n ready refs and the rest, both in input
// order. A failed object counts as ready. A stream is ready when its next item or its end has
// arrived. If ctx ends first, Wait returns an error together with valid lists.
//
// The refs must be distinct, and n must be from 1 to len(refs). With no refs, Wait returns at once.
//
// To consume many refs one by one, pass pending as it was returned to the next call: the cost of
// the loop is then linear. pending may share memory with refs.
func Wait[R AnyRef](ctx context.Context, refs []R, n int, opts ...WaitOption) (ready, pending []R, err error) {
	sc, err := scopeNow(ctx)
	switch {
	case err != nil:
		return nil, refs, err
	case len(refs) == 0:
		return nil, nil, nil
	case n < 1 || n > len(refs):
		return nil, refs, fmt.Errorf("wait for %d of %d refs: want at least 1 and at most all", n, len(refs))
	}
	var conf waitSettings
	for _, o := range opts {
		o(&conf)
	}
	if sc.session == nil {
		return waitIn(ctx, sc, refs, n, &conf)
	}
	until := time.Now().Add(conf.timeout)
	for {
		ready, pending, err = waitIn(ctx, sc, refs, n, &conf)
		why := sc.s.failure()
		if !errors.Is(why, ErrNotKnownYet) {
			return ready, pending, err
		}
		// The refs have only failed with the attachment.
		limited, cancel := ctx, func() {}
		if conf.bounded {
			limited, cancel = context.WithDeadline(ctx, until)
		}
		sc, err = sc.resume(limited, why)
		cancel()
		if errors.Is(err, ErrGetTimeout) && ctx.Err() == nil {
			return nil, refs, nil
		}
		if err != nil {
			return nil, refs, err
		}
		conf.timeout = max(time.Until(until), 0)
	}
}

// waitIn is Wait within one attachment.
func waitIn[R AnyRef](
	ctx context.Context, sc *scope, refs []R, n int, conf *waitSettings,
) (ready, pending []R, err error) {
	linkAt := func(i int) link { return linkOf(refs[i]) }
	key := waitKey{uintptr(unsafe.Pointer(unsafe.SliceData(refs))), len(refs), conf.elsewhere}
	set := sc.s.recallWait(key)
	if set == nil {
		if set, err = sc.newWaitSet(len(refs), linkAt, conf.elsewhere); err != nil {
			return nil, refs, err
		}
	}
	at, err := sc.waitFor(ctx, set, n, linkAt, conf)
	if errors.Is(err, errChanged) { // the caller changed the slice meanwhile
		set.leave()
		if set, err = sc.newWaitSet(len(refs), linkAt, conf.elsewhere); err == nil {
			at, err = sc.waitFor(ctx, set, n, linkAt, conf)
		}
	}
	ready, pending = split(refs, at)
	if set != nil {
		sc.s.keepWait(set, waitKey{uintptr(unsafe.Pointer(unsafe.SliceData(pending))), len(pending), conf.elsewhere})
	}
	runtime.KeepAlive(refs)
	if err != nil {
		err = waitError(ctx, "wait", err)
	}
	return ready, pending, err
}

// split removes the elements at the given ascending indices from refs. If they are all at the
// front, the rest is not copied.
func split[R any](refs []R, at []int) (ready, pending []R) {
	if len(at) == 0 {
		return nil, refs
	}
	ready = make([]R, 0, len(at))
	for _, i := range at {
		ready = append(ready, refs[i])
	}
	if last := at[len(at)-1]; last == len(at)-1 {
		return ready, refs[last+1 : len(refs) : len(refs)]
	}
	pending = make([]R, 0, len(refs)-len(at))
	from := 0
	for _, i := range at {
		pending = append(pending, refs[from:i]...)
		from = i + 1
	}
	return ready, append(pending, refs[from:]...)
}

// AsCompleted yields refs in the order in which they become ready, without fetching their values.
// It stops early if ctx ends, so check ctx.Err() afterwards. If the session or its peer ends, it
// yields the remaining refs, and Get returns their errors.
func AsCompleted[R AnyRef](ctx context.Context, refs []R) iter.Seq[R] {
	return func(yield func(R) bool) {
		completionOrder(ctx, refs)(func(i int) bool { return yield(refs[i]) })
	}
}

// completionOrder is AsCompleted with indices. It does not read a ref again once it has yielded its index.
func completionOrder[R AnyRef](ctx context.Context, refs []R) iter.Seq[int] {
	return func(yield func(int) bool) {
		sc, err := scopeOf(ctx)
		if err != nil { // Get returns this error for each ref
			for i := range refs {
				if !yield(i) {
					return
				}
			}
			return
		}
		for _, r := range refs {
			sc.s.adopt(linkOf(r).h)
		}
		set := sc.enrollWaitSet(len(refs), func(i int) link { return linkOf(refs[i]) }, true)
		defer set.leave()
		for range refs {
			i, err := sc.nextOf(ctx, set)
			if err != nil || !yield(int(i)) {
				return
			}
		}
		runtime.KeepAlive(refs)
	}
}
