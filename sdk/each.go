package raygo

import (
	"context"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// Result is what [Each] yields for one input.
type Result[A, R any] struct {
	// Index is the position of Input among the inputs, from 0. It is -1 with an error that concerns
	// no single input, such as the end of the context.
	Index int
	Input A
	Value R
}

// EachOption is an option of [Each] and [EachSeq].
type EachOption func(*eachSettings) error

type eachSettings struct {
	// limit is 0 if the limit follows the size of the cluster.
	limit     int
	unordered bool
	// label is "" unless progress is shown.
	label string
}

// Limit sets how many calls of [Each] may be running or waiting to be read at a time. The default
// is four for each CPU of the cluster, and at least 32.
func Limit(n int) EachOption {
	return func(s *eachSettings) error {
		if n < 1 {
			return fmt.Errorf("Limit(%d): want at least 1", n)
		}
		s.limit = n
		return nil
	}
}

// Unordered makes [Each] yield results as they complete, so that a slow call holds up no other.
func Unordered() EachOption {
	return func(s *eachSettings) error { s.unordered = true; return nil }
}

// ShowProgress makes [Each] draw a progress bar with this label, if stderr is a terminal. In a task
// it reports through [Progress] instead.
func ShowProgress(label string) EachOption {
	return func(s *eachSettings) error { s.label = label + " "; return nil }
}

// Each makes one call for each input, a limited number at a time, and yields the results in the
// order of the inputs. call is usually the method Remote of a task:
//
//	for r, err := range raygo.Each(ctx, Square.Remote, numbers) {
//		if err != nil {
//			return err
//		}
//		fmt.Println(r.Input, r.Value)
//	}
//
// call runs in this goroutine, so it can also be a closure that adds arguments or chains several
// tasks. It must submit them with the context that it is given.
//
// A failed call yields its input with the error, and the loop may go on. Leaving the loop cancels
// the unfinished calls, and a loop that runs to its end cancels nothing. If ctx or the session ends,
// Each yields that error and stops.
//
// The options are [Limit], [Unordered] and [ShowProgress]. Use [Map] for results that only other
// tasks read.
func Each[A, R any](
	ctx context.Context, call func(context.Context, A) Ref[R], inputs []A, opts ...EachOption,
) iter.Seq2[Result[A, R], error] {
	return each(ctx, call, slices.Values(inputs), len(inputs), opts)
}

// EachSeq is [Each] for an iterator, which may be endless. It takes an input only when the limit
// leaves room for its call. The iterator runs in this goroutine, so no result is yielded while the
// iterator blocks.
func EachSeq[A, R any](
	ctx context.Context, call func(context.Context, A) Ref[R], inputs iter.Seq[A], opts ...EachOption,
) iter.Seq2[Result[A, R], error] {
	return each(ctx, call, inputs, 0, opts)
}

// each implements Each and EachSeq. total is the number of inputs, or 0 if that is not known.
func each[A, R any](
	ctx context.Context, call func(context.Context, A) Ref[R], inputs iter.Seq[A], total int, opts []EachOption,
) iter.Seq2[Result[A, R], error] {
	return func(yield func(Result[A, R], error) bool) {
		w := &callWindow[A, R]{yield: yield, arrivals: make(chan eachCall[A, R]), ready: map[int]eachCall[A, R]{}}
		if err := w.apply(opts); err != nil {
			w.abort(err)
			return
		}
		w.bar = newProgressBar(ctx, w.label, total)
		defer w.bar.finish()
		defer w.watchers.Wait()
		loop := newLoopContext(ctx)
		defer loop.leave()
		for input := range inputs {
			w.add(loop, input, call(loop, input))
			if !w.deliver(loop, w.currentLimit(loop)-1) {
				return
			}
		}
		if w.deliver(loop, 0) {
			loop.complete()
		}
	}
}

// loopContext is the context of a loop's calls. It ends if the loop is left early, and otherwise with its parent.
type loopContext struct {
	context.Context
	parent     context.Context
	cancel     context.CancelFunc
	isComplete bool
}

func newLoopContext(parent context.Context) *loopContext {
	ctx, cancel := context.WithCancel(parent)
	return &loopContext{Context: ctx, parent: parent, cancel: cancel}
}

func (loop *loopContext) leave() {
	if !loop.isComplete {
		loop.cancel()
	}
}

// complete lets the loop's calls go on. A server runs any number of loops under one parent, which must not remember
// them all. So the parent takes over the calls, and the context is cancelled once nothing can reach it.
func (loop *loopContext) complete() {
	loop.isComplete = true
	sc, err := scopeNow(loop)
	if err != nil {
		return
	}
	sc.handOver(loop, loop.parent)
	if !sc.s.conf.inside {
		runtime.AddCleanup(loop, func(cancel context.CancelFunc) { cancel() }, loop.cancel)
	}
}

func (s *eachSettings) apply(opts []EachOption) error {
	for _, o := range opts {
		if o == nil {
			continue
		}
		if err := o(s); err != nil {
			return fmt.Errorf("option: %w", err)
		}
	}
	return nil
}

// eachCall is the call that was made for one input.
type eachCall[A, R any] struct {
	index int
	input A
	ref   Ref[R]
}

// callWindow holds the calls of one loop that were made and not yet yielded. The loop's goroutine
// owns it. Each call has a watcher, a goroutine that only sends the call to arrivals when it has ended.
type callWindow[A, R any] struct {
	eachSettings
	yield func(Result[A, R], error) bool
	bar   *progressBar

	watchers sync.WaitGroup
	arrivals chan eachCall[A, R]
	// ready has the calls that have arrived, by the position at which they are to be yielded.
	ready map[int]eachCall[A, R]
	// These count calls, and yielded <= arrived <= made.
	made, arrived, yielded int

	// cpus is the size of the cluster at the time counted.
	cpus    int
	counted time.Time
}

// The default limit, and how often it is adapted to the cluster.
const (
	leastDefaultLimit = 32
	callsPerCPU       = 4
	recountCPUsAfter  = 10 * time.Second
)

// currentLimit returns how many calls the window may hold. A short loop never asks for the size of
// the cluster.
func (w *callWindow[A, R]) currentLimit(ctx context.Context) int {
	if w.limit > 0 {
		return w.limit
	}
	if w.made-w.yielded >= leastDefaultLimit && time.Since(w.counted) > recountCPUsAfter {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if total, err := ClusterResources(ctx); err == nil { // Otherwise the last count serves.
			w.cpus = int(total[model.CPU])
		}
		w.counted = time.Now()
	}
	return max(leastDefaultLimit, callsPerCPU*w.cpus)
}

// add starts to watch a call. Its value is fetched into this machine's store, which can spill, and
// is decoded only when its turn comes.
func (w *callWindow[A, R]) add(ctx context.Context, input A, ref Ref[R]) {
	c := eachCall[A, R]{w.made, input, ref}
	w.made++
	w.watchers.Go(func() {
		_, _, _ = Wait(inBackground(ctx), []Ref[R]{ref}, 1) // Get reports the error.
		select {
		case w.arrivals <- c:
		case <-ctx.Done():
		}
	})
}

// deliver yields the results that are due, and waits for more until at most keep calls are left. It
// reports whether the loop goes on.
func (w *callWindow[A, R]) deliver(ctx context.Context, keep int) bool {
	for w.yielded < w.made {
		if ctx.Err() != nil {
			w.abort(waitError(ctx, "wait for results", context.Cause(ctx)))
			return false
		}
		if c, ok := w.ready[w.yielded]; ok {
			if !w.yieldResult(ctx, c) {
				return false
			}
			continue
		}
		select {
		case c := <-w.arrivals:
			w.arrive(c)
			continue
		default:
		}
		w.bar.show()
		if w.made-w.yielded <= keep {
			break
		}
		awaitBackground(ctx, func() { w.awaitDue(ctx) })
	}
	return true
}

// awaitDue waits until the result that is to be yielded next has arrived, or ctx has ended.
func (w *callWindow[A, R]) awaitDue(ctx context.Context) {
	for {
		select {
		case c := <-w.arrivals:
			w.arrive(c)
		case <-ctx.Done():
			return
		}
		if _, isDue := w.ready[w.yielded]; isDue {
			return
		}
		w.bar.show()
	}
}

func (w *callWindow[A, R]) arrive(c eachCall[A, R]) {
	position := c.index
	if w.unordered {
		position = w.arrived
	}
	w.ready[position] = c
	w.arrived++
	w.bar.advance()
}

// yieldResult reports whether the loop goes on. It leaves the ref to the garbage collector, because
// the program may have kept a copy.
func (w *callWindow[A, R]) yieldResult(ctx context.Context, c eachCall[A, R]) bool {
	delete(w.ready, w.yielded)
	w.yielded++
	value, err := Get(ctx, c.ref)
	w.bar.hide() // The loop's body may print.
	if err != nil {
		if over := sessionFailure(ctx); over != nil { // All further calls would fail too.
			w.abort(over)
			return false
		}
	}
	return w.yield(Result[A, R]{Index: c.index, Input: c.input, Value: value}, err)
}

// sessionFailure returns why no call can be made with ctx, or nil.
func sessionFailure(ctx context.Context) error {
	sc, err := scopeOf(ctx)
	if err != nil {
		return err
	}
	return sc.s.failure()
}

// abort yields an error that ends the loop.
func (w *callWindow[A, R]) abort(err error) {
	w.bar.hide()
	w.yield(Result[A, R]{Index: -1}, err)
}
