package raygo

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
)

// blockState says whether a task holds its CPU.
type blockState uint8

const (
	stateRunning  blockState = iota
	stateBlocked             // its CPU is given back
	stateResuming            // it asked for its CPU
)

// running is the task that a worker runs.
type running struct {
	w  *worker
	id model.TaskID
	// award numbers this placement of the task on a worker. Frames about the task carry it, so that
	// those about an earlier placement are ignored.
	award   uint32
	attempt uint32
	class   *workerClass
	actor   *instance // that it makes, or is a call of; nil for an ordinary task
	body    body
	// cached is nil unless the result is to be cached on disk.
	cached *cachedCall

	// refused is set if the task cannot run. It is sent as the task's result, and body is not called.
	refused *model.Failure

	span   ipc.SpanContext // parent of the task's calls; at first the caller's span
	ctx    context.Context
	cancel context.CancelCauseFunc

	// stopTimer releases the timer of the option Timeout, and is nil without one. Call it after cancel.
	stopTimer context.CancelFunc

	// stopped says that the peer has cancelled the task with a Stop frame.
	stopped atomic.Bool
	// progress is when Progress last sent an update that was not the final one, in Unix
	// nanoseconds.
	progress atomic.Int64
	start    time.Time
	// streams has the streams among the arguments, which are closed when the task ends.
	streams []*streamCore
	from    uint32 // items that earlier attempts yielded
	scope   scope
	// recopied is about the arguments that earlier tasks of this worker had copied too.
	recopied recopied

	// Guarded by s.mu.
	state    blockState
	blockers int       // the task's goroutines that wait in blocked
	waits    []*waiter // those that are done with that, and wait for Resume to give the CPU back
	// loans has the mappings that the task's Gets have made. They and mappedArguments end with the task.
	loans           []loan
	mappedArguments []*mapping
	credit          uint32 // items of the task's stream that were consumed
	// creditWait is the generator's wait for items to be consumed. It is nil while the generator
	// runs.
	creditWait *waiter
}

// begin decodes an Execute frame and makes it the current task, so that the next reader can apply a
// Stop or Credit to it. It returns nil if the frame is malformed.
func (w *worker) begin(frame []byte) *running {
	in, e := &w.in, &w.in.exec
	defer in.reset()
	err := e.Parse(frame)
	if err != nil {
		w.s.lost(err)
		return nil
	}
	r := &running{w: w, id: e.Task, award: e.Award, attempt: e.Attempt, span: ipc.SpanOf(e.Args.Raw)}
	r.ctx, r.cancel = context.WithCancelCause(context.Background()) // attachment.fail ends it
	w.s.mu.Lock()
	r.class = w.classes[e.Class]
	w.admit(r)
	if w.s.dead != nil {
		r.cancel(w.s.dead)
	}
	if at, ok := w.resume[e.Task]; ok {
		r.from, r.credit = at.from, at.credit
		delete(w.resume, e.Task)
	}
	w.s.mu.Unlock()
	if r.actor == nil {
		w.pipes.awaitEmpty()
		w.s.conn.SetAuthor(r.id)
	}
	r.scope = scope{s: w.s, task: r}
	switch {
	case r.class == nil:
		r.refused = model.Fail(model.CodeSetup,
			"the peer sent a task of class %d without defining that class", e.Class)
	case r.class.err != nil:
		r.refused = r.class.err
	case r.class.class.Options.Checkpoints() && in.hasCheckpoint(r.id): // An upgrade sends no arguments.
		in.r = r
		r.body = in.restorer()
	case len(e.Args.List) != len(r.class.f.params):
		r.refused = model.Fail(model.CodeSetup, "%s takes %d arguments and was sent %d",
			r.class.f.name, len(r.class.f.params), len(e.Args.List))
	default:
		in.r, r.cached = r, newCachedCall(e)
		r.body, err = r.class.f.prepare(in)
		if err != nil {
			r.refused = model.Fail(model.CodeApp, "decode the arguments: %v", err)
		}
		if in.hasTables {
			w.tables.trim(r.id)
		}
	}
	return r
}

// runTask runs an ordinary task on the task goroutine, with that goroutine's buffer for results.
func (w *worker) runTask(r *running) { w.run(r, &w.out) }

// run runs a task and sends its result.
func (w *worker) run(r *running, out *outbound) {
	defer w.ended(r, out)
	w.invoke(r, out)
}

// invoke calls the task's function, and leaves the result in out.
func (w *worker) invoke(r *running, out *outbound) {
	out.r, out.enc = r, newEncoder(w.s)
	r.start = time.Now()
	if r.refused != nil {
		out.fail(r.refused)
		return
	}
	w.hosted.begins(r.class.class.Function)
	out.enc.readers = r.class.readers()
	ctx := r.ctx
	if d := r.class.class.Options.Timeout; d > 0 {
		ctx, r.stopTimer = context.WithTimeoutCause(r.ctx, d, ErrTaskTimeout)
	}
	r.scope.base = ctx //nolint:fatcontext // it is set once for each attempt, and does not grow
	ctx = context.WithValue(ctx, scopeKey{}, &r.scope)
	if !r.span.IsZero() {
		ctx = r.enterSpan(ctx, r.span)
	}
	out.ctx = ctx
	err := r.call(ctx, out)
	out.conclude(ctx, err)
}

// call runs the function and turns a panic into an error. runtime.Goexit is handled by ended.
func (r *running) call(ctx context.Context, out *outbound) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = newPanicError(p)
		}
	}()
	if r.cached != nil {
		return r.cached.call(ctx, r.body, out)
	}
	return r.body(ctx, out)
}

// ended sends the result and forgets the task. It runs also when the function
// ended its goroutine.
func (w *worker) ended(r *running, out *outbound) {
	s := w.s
	if !out.concluded {
		out.fail(r.failure(model.CodeApp, "the function ended its goroutine (runtime.Goexit) without returning"))
	}
	r.cancel(errReturned)
	if r.recopied.took > 0 {
		w.copies.ended(r)
	}
	if r.stopTimer != nil {
		r.stopTimer()
	}
	for _, st := range r.streams {
		st.close()
	}
	var mark platform.Moment
	ran := time.Since(r.start)
	if r.actor == nil {
		w.pipes.mayHaveOutput = ran >= quickestWrite
	}
	marked := w.ownsCommands(r) && ran > commandStart
	if marked {
		mark = platform.Now()
	}
	s.mu.Lock()
	if marked {
		w.earlier = mark
	}
	for _, l := range r.loans {
		l.end()
	}
	for _, m := range r.mappedArguments { // before the result, at which the peer unpins them
		m.revoke()
	}
	r.loans, r.mappedArguments = nil, nil
	hasWaits := len(r.waits) > 0
	r.endWaits() // Goroutines may outlive their task, which gets no Resume any more.
	idle := w.dismiss(r)
	s.mu.Unlock()
	if hasWaits {
		s.poke() // One of them may be the reader.
	}
	w.ran.Store(true)
	if w.leaving.Load() {
		if idle {
			w.cleaned <- struct{}{}
		}
		return // the process ends now
	}
	out.send()
	w.unsent.Add(1)
}

// failure makes a failure of this attempt.
func (r *running) failure(code model.Code, message string) *model.Failure {
	f := &model.Failure{
		Code: code, Message: message, TaskID: r.id.String(), Peer: r.w.s.welcome.Peer,
		Attempt: int(r.attempt), PID: r.w.s.pid(), Host: hostname(),
	}
	if r.class != nil {
		f.Function = r.class.shown()
	}
	return f
}

// shown returns the name for failures: that of the option Name, or else the function's.
func (k *workerClass) shown() string {
	if k.class.Options.Name != "" {
		return k.class.Options.Name
	}
	return k.class.Function
}

// pid is this process's ID as the machine sees it.
func (s *attachment) pid() int {
	if s.welcome.PID != 0 {
		return s.welcome.PID
	}
	return os.Getpid()
}

// blocked gives up the task's CPU while it waits for w. An actor keeps its CPU.
func (r *running) blocked(ctx context.Context, kind ipc.BlockKind, w *waiter) error {
	s := r.w.s
	if r.actor != nil {
		return s.await(ctx, w)
	}
	return r.lendCPU(ctx, kind, w, func() error { return s.await(ctx, w) })
}

// lendCPU gives up the task's CPU while wait runs, unless w is done already. w may be nil. If several goroutines
// of a task block, the first gives up the CPU, and the last to wake takes it back.
func (r *running) lendCPU(ctx context.Context, kind ipc.BlockKind, w *waiter, wait func() error) error {
	s := r.w.s
	s.mu.Lock()
	for r.state == stateResuming && r.w.current == r {
		// Another goroutine has asked for the CPU. It can be given up again only once it is here.
		resumed := &waiter{left: 1, bad: -1}
		r.waits = append(r.waits, resumed)
		s.mu.Unlock()
		if err := s.await(ctx, resumed); err != nil {
			return err
		}
		s.mu.Lock()
	}
	if w != nil && w.done.Load() {
		s.mu.Unlock()
		return nil
	}
	r.blockers++
	first := r.state == stateRunning && r.w.current == r
	if first {
		r.state = stateBlocked
		r.w.queue = nil // On Blocked, the peer places the tasks that are queued here anew.
	}
	s.mu.Unlock()
	if first {
		_, _ = s.out.append(ipc.AppendBlocked(nil, ipc.Mark{Task: r.id, Award: r.award, Arg: uint8(kind)}))
	}
	err := wait()
	s.mu.Lock()
	r.blockers--
	if r.blockers > 0 || r.state == stateRunning || r.w.current != r {
		s.mu.Unlock()
		return err
	}
	last := r.state == stateBlocked
	r.state = stateResuming
	again := &waiter{left: 1, bad: -1}
	r.waits = append(r.waits, again)
	s.mu.Unlock()
	if last {
		_, _ = s.out.append(ipc.AppendUnblocked(nil, ipc.Mark{Task: r.id, Award: r.award, Arg: uint8(kind)}))
	}
	if rerr := s.await(context.Background(), again); rerr != nil && err == nil {
		err = rerr
	}
	return err
}

// resumed handles a Resume frame: the task has its CPU again.
func (w *worker) resumed(m ipc.Mark) {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	r := w.current
	if r == nil || r.id != m.Task || r.award != m.Award {
		return
	}
	r.state = stateRunning
	r.endWaits()
}

// endWaits wakes the goroutines that wait for the task's CPU. The attachment's mu is held.
func (r *running) endWaits() {
	for _, x := range r.waits {
		x.fired(0, false)
	}
	r.waits = nil
}
