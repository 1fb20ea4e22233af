package raygo

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/draining"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
)

// worker runs the tasks that the peer sends, one at a time. One goroutine runs them, which is called the
// task goroutine: see execute.
type worker struct {
	s *attachment

	// Only the task goroutine uses these, again for each task.
	in  inbound
	out outbound

	tables tables
	copies copyWatch
	pipes  outputPipes

	unsent atomic.Int32 // results since the last flushResults
	late   *time.Timer  // calls flushResults if the task goroutine does not get to it in time

	// Guarded by s.mu.
	//
	// queue has the tasks that the peer has sent ahead and that have not begun.
	queue []queued
	// current is the running task or, in an actor, the task of its constructor. It is nil in an
	// idle worker.
	current *running
	actor   *instance // set for good once a constructor has begun
	// classes has the functions and options that the peer has defined, by their number.
	classes map[uint32]*workerClass
	// resume says, for retried generators that have not begun yet, where they continue.
	resume map[model.TaskID]resume
	saving *[]*handle // collects the refs in the actor's state while that is encoded
	// shutdown says that the worker takes no new tasks, and ends once its queue is empty.
	shutdown bool
	earlier  platform.Moment // processes started before it are not the current task's
	wakeup   *waiter         // the task goroutine waits for the queue

	ran    atomic.Bool // a task ran since the last time the worker was idle
	hosted *hosted     // set if the worker runs inside another process

	leaving atomic.Bool // the session is over, and soon the process
	// cleaned is signalled when the running task ends after leaving was set.
	cleaned chan struct{}
}

// queued is an Execute frame that was read by a goroutine other than the task goroutine.
type queued struct {
	frame []byte
	mark  ipc.Mark
}

// workerClass is a function with its options as the peer has defined it, resolved in this program.
type workerClass struct {
	class ipc.Class
	f     *function
	// err says why tasks of the class cannot run, as when the program lacks the function. f is then
	// nil.
	err *model.Failure
	run func(*worker, *running)
}

func newWorker(s *attachment) *worker {
	w := &worker{
		s: s, classes: map[uint32]*workerClass{}, resume: map[model.TaskID]resume{}, cleaned: make(chan struct{}, 1),
	}
	w.earlier = platform.Now()
	w.late = time.AfterFunc(time.Hour, w.flushResults)
	w.late.Stop()
	return w
}

// serve runs tasks until the peer ends the worker. It does not return.
func (w *worker) serve() {
	if runtime.GOMAXPROCS(0) < 2 && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(2) // so that the socket is read at once while a task computes
	}
	// The kernel sends this when the peer is gone, however it went. So does Slurm or systemd, to all.
	term := make(chan os.Signal, 1)
	signal.Notify(term, syscall.SIGTERM)
	w.pipes.open()
	go w.execute()
	for range term {
		if !w.peerDrains() {
			w.s.lost(io.EOF)
		}
	}
}

// peerDrains reports whether a SIGTERM was meant for the peer. No task ends or begins until that is
// known, or else the signal might end a later task than the one that it met.
func (w *worker) peerDrains() bool {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	return draining.Await()
}

// execute is the task goroutine: the goroutine that runs tasks. If a task calls runtime.Goexit, a new
// goroutine takes over.
func (w *worker) execute() {
	clean := false
	defer func() {
		if !clean {
			w.spawn(w.execute)
		}
	}()
	debug.SetPanicOnFault(true)
	for r := w.next(); r != nil; r = w.next() {
		if r.class == nil {
			w.runTask(r)
		} else {
			r.class.run(w, r)
		}
	}
	w.retire()
	clean = true
	if w.s.failure() == nil {
		w.exit()
	}
}

// spawn starts a goroutine. A hosted worker waits for those at its end.
func (w *worker) spawn(f func()) {
	if w.hosted != nil {
		w.s.routines.Go(f)
		return
	}
	go f()
}

// next returns the next task, or nil if the worker is to end.
func (w *worker) next() *running {
	s := w.s
	for {
		s.mu.Lock()
		if s.dead != nil {
			s.mu.Unlock()
			return nil
		}
		if w.checkpointDue() {
			s.mu.Unlock()
			w.saveAsAsked()
			continue
		}
		if len(w.queue) > 0 {
			q := w.queue[0]
			w.queue = w.queue[1:]
			s.mu.Unlock()
			w.sendResults(true)
			if r := w.begin(q.frame); r != nil {
				return r
			}
			continue
		}
		end := w.shutdown
		if w.wakeup == nil || w.wakeup.done.Load() {
			w.wakeup = &waiter{left: 1, bad: -1}
		}
		wake := w.wakeup
		s.mu.Unlock()
		if end {
			return nil
		}
		if !s.pump.take() {
			w.sendResults(false)
			s.poke() // if the watch is reading, let it stop
			if err := s.park(context.Background(), wake); err != nil {
				return nil // the session is over, and leave ends the process
			}
			continue
		}
		r, more := w.read(wake)
		if r != nil {
			return r
		}
		if !more {
			return nil
		}
	}
}

// read reads frames until it finds a task, and decodes that in place. It also returns when wake is
// done, which means that another reader queued a task.
func (w *worker) read(wake *waiter) (*running, bool) {
	s := w.s
	defer s.pump.give()
	for {
		if wake.done.Load() {
			return nil, true
		}
		w.sendResults(s.conn.Buffered())
		t, b, err := s.conn.Read()
		if err != nil {
			if s.interrupted(err) {
				continue
			}
			s.lost(err)
			return nil, false
		}
		if t == ipc.TypeExecute && !w.handedOver() {
			if r := w.begin(b); r != nil {
				return r, true
			}
			continue
		}
		if err := s.handle(t, b); err != nil {
			s.lost(err)
			return nil, false
		}
	}
}

// While more tasks wait, results are sent in batches: each write wakes a chain of processes. A batch
// is about a quarter of what the peer sends ahead, so more comes before the worker runs dry.
const (
	resultsMost  = 64
	resultsDelay = time.Millisecond
)

// sendResults flushes, unless more tasks wait and the batch is still small. Then a timer covers the
// case that the next task is long.
func (w *worker) sendResults(more bool) {
	switch n := w.unsent.Load(); {
	case !more || n >= resultsMost || n > 0 && w.s.out.sinceFlush() >= resultsDelay:
		w.late.Stop()
		w.flushResults()
	case n == 1:
		w.late.Reset(2 * resultsDelay)
	}
}

func (w *worker) flushResults() {
	w.unsent.Store(0) // first, so that a result which misses this flush is counted
	_ = w.s.out.flush()
}

// handle acts on the frames that only workers get.
func (w *worker) handle(t ipc.Type, p []byte) error {
	s := w.s
	switch t {
	case ipc.TypeClass:
		var c ipc.Class
		id, err := ipc.ParseNumbered(p, &c)
		if err != nil {
			return err
		}
		s.mu.Lock()
		w.classes[id] = resolveClass(c)
		s.mu.Unlock()
	case ipc.TypeForget:
		id, err := ipc.ParseForget(p)
		if err != nil {
			return err
		}
		s.mu.Lock()
		delete(w.classes, id)
		s.mu.Unlock()
	case ipc.TypeExecute:
		return w.enqueue(p)
	case ipc.TypeStop, ipc.TypeResume:
		m, err := ipc.ParseMark(p)
		if err != nil {
			return err
		}
		if t == ipc.TypeStop {
			w.stop(m)
		} else {
			w.resumed(m)
		}
	case ipc.TypeStack:
		return w.sendStack()
	case ipc.TypeRecall:
		w.giveBack()
	case ipc.TypeCredit:
		task, n, err := ipc.ParseStreamMark(p)
		if err != nil {
			return err
		}
		w.credit(task, n)
	case ipc.TypeShutdown:
		s.mu.Lock()
		w.shutdown = true
		if w.wakeup != nil {
			w.wakeup.wake()
		}
		s.mu.Unlock()
	}
	return nil
}

// resolveClass finds the function of c in this program, and checks its role and its signature.
func resolveClass(c ipc.Class) *workerClass {
	k := &workerClass{class: c, f: functionNamed(c.Function), run: roleOf(&c.Options).runner()}
	if c.Function == readyMethod.name {
		k.f = readyMethod
	}
	switch {
	case k.f == nil:
		k.err = model.Fail(model.CodeSetup, "the worker's program has no function %q: register it in a "+
			"package-level variable of a package that the program always imports, not after the start", c.Function)
	case k.f.role != roleOf(&c.Options):
		k.err = model.Fail(model.CodeSetup, "%s is %s, and was called as %s",
			c.Function, k.f.role, roleOf(&c.Options))
		k.f = nil
	case c.Signature == "":
		k.f, k.err = k.f.forPython(&c.Options)
	case k.f.sig == c.Signature:
	case len(c.Code) > 1 && bytes.Equal(c.Code[1:], k.f.outline):
		valueHost{}.Warn(fmt.Sprintf("%s was called by a build whose structs have other fields: it runs the code of "+
			"its own build, and gets and returns only the fields that both builds have", c.Function))
	default:
		k.err = model.Fail(model.CodeSetup, "function %q has other types in the worker's program (signature %s) "+
			"than in the driver's (%s): they are different builds", c.Function, k.f.sig, c.Signature)
		k.f = nil
	}
	return k
}

// enqueue keeps a task that arrived while another runs. While the task is
// blocked nothing is kept: the peer places such tasks anew.
func (w *worker) enqueue(p []byte) error {
	e, err := ipc.ParseExecute(p)
	if err != nil {
		return err
	}
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	if w.shutdown || w.handedOver() || w.current != nil && w.current.state != stateRunning {
		return nil
	}
	w.queue = append(w.queue, queued{frame: append([]byte(nil), p...), mark: ipc.Mark{Task: e.Task, Award: e.Award}})
	if w.wakeup != nil {
		w.wakeup.wake()
	}
	return nil
}

// giveBack returns the tasks that have not begun.
func (w *worker) giveBack() {
	w.s.mu.Lock()
	var ms []ipc.Mark
	for _, q := range w.queue {
		ms = append(ms, q.mark)
	}
	w.queue = nil
	w.s.mu.Unlock()
	_ = w.s.out.now(ipc.AppendReturned(nil, ms))
}

// stop cancels the task's context, or takes it out of the queue. For a constructor's task it begins the
// orderly end of the actor.
func (w *worker) stop(m ipc.Mark) {
	s := w.s
	s.mu.Lock()
	if r := w.find(m.Task); r != nil && r.award == m.Award {
		if r.actor != nil && r.actor.task == r {
			w.takeNoMore()
			s.mu.Unlock()
			return
		}
		first := !r.stopped.Swap(true)
		cancel, mark := r.cancel, w.earlier
		s.mu.Unlock()
		if first && w.ownsCommands(r) {
			// They are listed before the task learns of its end, so that commands which clean up are spared.
			go endCommands(commandsSince(mark))
		}
		cancel(ErrTaskCancelled)
		return
	}
	for i, q := range w.queue {
		if q.mark.Task == m.Task && q.mark.Award == m.Award {
			w.queue = append(w.queue[:i:i], w.queue[i+1:]...)
			s.mu.Unlock()
			_ = s.out.now(ipc.AppendResult(nil, &ipc.Result{
				Task: m.Task, Award: m.Award, Status: ipc.StatusNotStarted,
			}))
			return
		}
	}
	s.mu.Unlock()
}

// ownsCommands reports whether the commands that start while r runs are its own. Those of an actor's call
// may be the actor's, or another call's.
func (w *worker) ownsCommands(r *running) bool { return w.hosted == nil && r.actor == nil }

// free wakes the task goroutine, which can read for itself again.
func (w *worker) free() {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	if w.wakeup != nil {
		w.wakeup.wake()
	}
}

// exit ends an idle worker that was asked to.
func (w *worker) exit() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = w.s.out.flush()
	_ = w.s.conn.Drain(ctx)
	if w.hosted != nil {
		w.hosted.end()
		return
	}
	os.Exit(0)
}

// orphaned ends a worker whose peer is gone or whose job is over. The running task's context is
// already cancelled.
func (w *worker) orphaned() {
	if w.hosted != nil {
		w.hosted.end()
		return
	}
	if !w.leaving.Swap(true) {
		go w.leave()
	}
}

// leave kills this process and its children, once the running task has returned or its cleanup time
// is up.
func (w *worker) leave() {
	// The task's output may have no reader now. SIGPIPE must not cut its cleanup short.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	w.s.mu.Lock()
	busy := w.current != nil
	w.s.mu.Unlock()
	if busy {
		select {
		case <-w.cleaned:
		case <-time.After(ipc.CleanupOf(w.s.welcome.Cleanup)):
		}
	}
	if syscall.Getpgrp() == os.Getpid() {
		_ = syscall.Kill(0, syscall.SIGKILL)
	}
	os.Exit(1)
}

// idleGarbage is the heap size above which an idle worker returns memory to the system.
const idleGarbage = 64 << 20

// idle gives memory back to the system if a worker has run tasks, is idle now, and has a large
// heap. The watch calls it when nothing has happened for a few milliseconds.
func (s *attachment) idle() {
	if s.worker == nil {
		return
	}
	if ran := s.worker.ran.Swap(false); !ran {
		return
	}
	s.mu.Lock()
	busy := s.worker.current != nil
	s.mu.Unlock()
	if busy {
		s.worker.ran.Store(true)
		return
	}
	sample := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/unused:bytes"},
	}
	metrics.Read(sample)
	var held uint64
	for i := range sample {
		held += sample[i].Value.Uint64()
	}
	if held > idleGarbage+ballastSize {
		debug.FreeOSMemory()
	}
}
