package raygo

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime/debug"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// instance is the actor that lives in a worker. The task of its constructor is the worker's current one
// until the actor ends, and calls run beside it.
//
// The task goroutine runs the constructor, and Close. With one call at a time it runs the calls too, so a state
// that is bound to a thread by runtime.LockOSThread stays there.
type instance struct {
	// task is the task of the constructor, and out gathers its result.
	task  *running
	out   outbound
	state any       // an *S, once the constructor has returned
	close io.Closer // the state, if it is one
	// slots has a token for each call that runs in a goroutine of its own. It is nil if the actor
	// runs one call at a time.
	slots chan struct{}
	saver *saver // nil without checkpoints

	// retired says that retire has begun, so that Close is not called again if it ends its
	// goroutine.
	retired bool

	// calls has the calls of methods that have begun and not ended. It is guarded by s.mu.
	calls map[model.TaskID]*running
}

// runner says how the task goroutine runs a task, by the role of its function.
func (r role) runner() func(*worker, *running) {
	switch r {
	case roleConstructor:
		return (*worker).construct
	case roleMethod:
		return (*worker).runCall
	}
	return (*worker).runTask
}

// admit records a task that begins: as a call of the worker's actor, as the constructor of a new
// actor, or as an ordinary task. s.mu is held.
func (w *worker) admit(r *running) {
	switch {
	case w.actor != nil:
		r.actor = w.actor
		w.actor.calls[r.id] = r
	case r.class != nil && r.class.class.Options.Actor != nil:
		r.actor = &instance{task: r, calls: map[model.TaskID]*running{}}
		if opts := r.class.class.Options.Actor; opts.Checkpoint {
			r.actor.saver = &saver{eachCall: opts.CheckpointEvery == 0, called: map[*function]bool{}}
		}
		w.actor, w.current = r.actor, r
	default:
		w.current = r
	}
}

// dismiss forgets a task that has ended, and reports whether the worker has none left. s.mu is held.
func (w *worker) dismiss(r *running) (idle bool) {
	if w.current != r {
		delete(r.actor.calls, r.id)
		return false
	}
	w.current = nil
	return true
}

// find returns the task or call with that ID, if it has begun and not ended. s.mu is held.
func (w *worker) find(task model.TaskID) *running {
	switch {
	case w.current != nil && w.current.id == task:
		return w.current
	case w.actor != nil:
		return w.actor.calls[task]
	}
	return nil
}

// begun lists all that find would return. s.mu is held.
func (w *worker) begun() (all []*running) {
	if w.current != nil {
		all = append(all, w.current)
	}
	if w.actor != nil {
		for _, r := range w.actor.calls {
			all = append(all, r)
		}
	}
	return all
}

// construct runs a constructor. If that succeeds, its task goes on until retire.
func (w *worker) construct(r *running) {
	a := r.actor
	defer func() { // also after runtime.Goexit
		if a.state == nil {
			w.s.mu.Lock()
			w.takeNoMore()
			w.s.mu.Unlock()
			w.ended(r, &a.out)
		}
	}()
	if a.saver != nil && r.refused == nil {
		w.watchUnsaved(r.class.f.state)
	}
	w.invoke(r, &a.out)
	if a.state == nil {
		return
	}
	if a.saver != nil && !a.saver.restored {
		if err := w.sendCheckpoint(model.CheckpointIndex); err != nil {
			a.state = nil
			a.out.failWith(err)
			return
		}
	}
	if n := r.class.class.Options.Actor.ConcurrencyOf(""); n > 1 {
		a.slots = make(chan struct{}, n)
	}
	ready := ipc.Yield{Task: r.id, Award: r.award, Outcome: ipc.Outcome{
		Value: ipc.Value{Kind: ipc.ValueInline, Format: ipc.FormatRaw},
	}}
	_ = w.s.out.now(ipc.AppendYield(nil, &ready)) // it fails only if the peer is gone
}

// keepState takes what a constructor has returned.
func keepState[S any](out *outbound, state S) { out.r.actor.keep(&state, state) }

// keep takes the state, and a pointer to it.
func (a *instance) keep(pointer, state any) {
	a.state = pointer
	a.close, _ = state.(io.Closer)
	if a.saver != nil {
		a.saver.state, _ = state.(savable)
	}
}

// stateOf returns the state of the actor that runs a call.
func stateOf[S any](out *outbound) (S, error) {
	if a := out.r.actor; a != nil {
		if state, ok := a.state.(*S); ok {
			return *state, nil
		}
	}
	f := out.r.class.f
	return *new(S), fmt.Errorf("%s was called on an actor that is not a %s", f.name, f.state)
}

// runCall runs a call of a method. If the actor runs several at once, it only starts the call, and returns
// when there is room for the next.
func (w *worker) runCall(r *running) {
	if r.actor == nil || r.actor.slots == nil {
		w.runTask(r)
		return
	}
	slots := r.actor.slots
	if saver := r.actor.saver; saver != nil && saver.waitedInVain && len(slots) == 0 {
		w.resumeCheckpoints()
	}
	slots <- struct{}{}
	w.spawn(func() {
		defer func() {
			w.flushCall(len(slots) == 1)
			<-slots
		}()
		debug.SetPanicOnFault(true)
		w.run(r, new(outbound))
	})
	slots <- struct{}{}
	<-slots
}

// flushCall sends the result of a call that ran beside the task goroutine. While others run, it may wait a
// moment for theirs.
func (w *worker) flushCall(last bool) {
	if last {
		w.flushResults()
	} else {
		w.s.out.nudge(0)
	}
}

// takeNoMore makes the task goroutine stop after the task that it runs. s.mu is held.
func (w *worker) takeNoMore() {
	w.shutdown, w.queue = true, nil
	if w.wakeup != nil {
		w.wakeup.wake()
	}
}

// retire ends the worker's actor, if it has one that lives: it waits for the running calls, closes the
// state, and sends the result of the constructor's task.
func (w *worker) retire() {
	a := w.actor // only the task goroutine writes it
	if a == nil || a.state == nil || a.retired {
		return
	}
	a.retired = true
	defer w.ended(a.task, &a.out)
	for range cap(a.slots) {
		a.slots <- struct{}{}
	}
	// First, since Close may wait for goroutines that watch the constructor's context.
	a.task.cancel(errReturned)
	if a.close == nil || w.hosted != nil && w.s.failure() != nil { // in a simulation that is a kill
		return
	}
	a.task.body = func(context.Context, *outbound) error { return a.close.Close() }
	if err := a.task.call(a.task.ctx, &a.out); err != nil {
		fmt.Fprintf(os.Stderr, "raygo: close %s: %v\n", a.task.class.class.Options.Actor.Class, err)
	}
}
