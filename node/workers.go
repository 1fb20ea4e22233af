package node

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/internal/probe"
	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/node/machine"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// stopGrace is how long a worker that was asked to end may take.
const stopGrace = 5 * time.Second

// worker is a worker process of this peer.
type worker struct {
	n       *Node
	id      msg.WorkerID
	job     *job
	gpus    []string
	byBus   bool  // see gpuNames
	memory  int64 // its limit in bytes; 0: none
	started time.Time
	talks   atomic.Bool // it has written to its output
	unheard atomic.Bool // the reader of its output is stuck
	quiet   atomic.Bool // what it runs leaves no events

	waitsSince atomic.Int64 // when its task began to wait, in Unix nanoseconds; 0: it does not

	// The loop guards the rest.
	process process
	printer raygo.TaskID // the last task that wrote output
	proc    *proc        // once it registered
	asked   bool         // it was asked to end
	doomed  bool         // to be killed as soon as it is there
	leaves  bool         // its job is over, and its task has a moment to clean up

	probe *probe.Worker // set with proc

	script atomic.Pointer[ipc.Mark] // its task, if that is the script of a submitted job
}

// startWorker starts a process and serves it to its end. The loop is held.
func (n *Node) startWorker(e *msg.StartWorker) {
	j := n.jobs[e.Job]
	if j == nil || n.stopped {
		n.later(&msg.WorkerFailed{Worker: e.Worker, Reason: "the peer is stopping"})
		return
	}
	w := &worker{n: n, id: e.Worker, job: j, memory: e.Memory, started: time.Now()}
	w.gpus, w.byBus = n.gpuNames(e)
	n.workers[w.id] = w
	n.wg.Go(func() { w.run(e.Env) })
}

func (w *worker) run(env map[string]string) {
	n := w.n
	program, err := w.job.launchable(n.ctx)
	if err != nil {
		w.failed(err.Error())
		return
	}
	spec := launch.Spec{
		Program: program, Job: w.job.id, Env: env, GPUIDs: w.gpus, Memory: w.memory, Dir: w.job.Dir,
		Driver: w.job.Env, Away: w.job.guest, PeerHasGPUs: len(n.res.GPUIDs) > 0, GPUsByBus: w.byBus,
		AMD:     n.machine.GPUVendor == machine.AMD,
		Trusted: w.job.trusted(), Own: w.job.own, Least: n.cfg.leastTier(w.job.Isolation),
		Name:    fmt.Sprintf("worker-%d", w.id),
		Cleanup: ipc.CleanupOf(w.job.Cleanup),
		Output:  w.output,
	}
	if len(w.job.Args) > 0 {
		spec.Name, spec.Args = w.job.Args[0], w.job.Args[1:]
	}
	process, conn, err := w.startProcess(spec)
	if err != nil {
		w.failed(err.Error())
		return
	}
	n.mu.Lock()
	w.process = process
	doomed := w.doomed
	n.mu.Unlock()
	if doomed {
		process.Kill()
	}
	p := n.newProc(conn)
	p.pid = process.PID()
	err = w.welcome(p)
	defer w.probe.Close()
	if err != nil {
		process.Kill()
		<-process.Done()
		_ = p.conn.Close()
		if process.Exit().OutOfMemory {
			err = fmt.Errorf("the program was killed while it started: %s", w.overLimit())
		}
		w.failed(fmt.Sprintf("%v (%s)", err, process.Exit().Report()))
		return
	}
	p.serve()
	w.awaitScriptExit()
	// A worker that hung up is killed. The exception is one that cleans up after its job: killAfter
	// already covers it.
	n.mu.Lock()
	leaves := w.leaves
	n.mu.Unlock()
	if !leaves {
		process.Kill()
	}
	<-process.Done()
	n.turn(func() { w.scriptExited(process.Exit()) })
	n.mu.Lock()
	delete(n.workers, w.id)
	n.inspector.WorkerEnded(w.id, w.lastRow())
	n.mu.Unlock()
	gone := &msg.WorkerGone{Worker: w.id, Reason: process.Exit().Report()}
	if process.Exit().OutOfMemory {
		gone.OOM = w.overLimit()
	}
	n.do(gone)
}

// overLimit says why the kernel killed a worker in its control group.
func (w *worker) overLimit() string {
	return fmt.Sprintf("it used more than the %d MiB that its task asked for by Memory", w.memory>>20)
}

// lastRow describes a worker whose process has ended. The loop is held.
func (w *worker) lastRow() *ipc.WorkerRow {
	exit := w.process.Exit()
	tail := exit.StderrTail
	r := &ipc.WorkerRow{
		PID: w.process.PID(), JobID: w.job.id.String(), Program: w.job.Binary, GPUIDs: w.gpus,
		Started: w.started, Ended: time.Now(), Crashed: !w.asked, Exit: exit.String(),
	}
	if r.Crashed && len(tail) > 0 {
		r.Exit += "; the last it wrote on stderr: " + tail[len(tail)-1]
	}
	return r
}

func (w *worker) failed(reason string) {
	n := w.n
	n.mu.Lock()
	delete(n.workers, w.id)
	wanted := !w.doomed && !n.stopped
	n.mu.Unlock()
	if wanted {
		n.log.Warn("worker did not start", "worker", w.id, "program", w.job.Binary, "err", reason)
	}
	n.do(&msg.WorkerFailed{Worker: w.id, Reason: reason})
}

// welcome speaks the handshake with a fresh worker.
func (w *worker) welcome(p *proc) error {
	_ = p.conn.SetReadDeadline(time.Now().Add(w.n.cfg.WorkerStart))
	t, b, err := p.conn.Read()
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded) && w.job.python != nil:
		return fmt.Errorf("the worker did not register within %s", w.n.cfg.WorkerStart)
	case err != nil && w.job.python != nil:
		return fmt.Errorf("the worker did not register: %w", err)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("the program did not register within %s; does its main call raygo.Main or raygo.Init?",
			w.n.cfg.WorkerStart)
	case err != nil:
		return fmt.Errorf("the program ended before it registered; does its main call raygo.Main or raygo.Init? %w",
			err)
	}
	_ = p.conn.SetReadDeadline(time.Time{})
	if err := p.parseHello(t, b); err != nil {
		return err
	}
	if p.hello.Role != ipc.RoleWorker {
		return fmt.Errorf("the process says it is a %s", p.hello.Role)
	}
	if p.hello.Spool {
		if err := p.conn.OfferSpool(); err != nil {
			return err
		}
	}
	inside, err := probe.New(p.conn, p.hello.Dumps)
	if err != nil {
		return err
	}
	defer inside.Welcomed()
	p.worker, p.self, p.job = w.id, w, w.job
	w.n.turn(func() {
		p.register()
		w.proc, w.probe = p, inside
		if err = p.welcome(); err == nil {
			w.n.step(&msg.WorkerStarted{Worker: w.id, Proc: p.id, PID: p.pid})
		}
	})
	return err
}

// stopWorker asks a worker to end, or ends it. The loop is held.
func (n *Node) stopWorker(e *msg.StopWorker) {
	w := n.workers[e.Worker]
	if w == nil {
		return
	}
	w.asked = true
	switch {
	case w.process == nil:
		w.doomed = true
	case e.Over != "" && w.proc != nil && n.cfg.Simulation == nil:
		w.leaves = true
		why := raygo.Fail(raygo.CodeJobEnded, "the job is over: %s", e.Over)
		w.proc.send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeRefused, why) })
		w.killAfter(ipc.CleanupOf(w.job.Cleanup))
	case e.Kill || w.proc == nil:
		w.doomed = true
		w.process.Kill()
	default:
		w.proc.signal(ipc.TypeShutdown)
		w.killAfter(stopGrace)
	}
}

// killAfter kills a process that has not ended by itself after a while.
func (w *worker) killAfter(d time.Duration) {
	p := w.process
	w.n.wg.Go(func() {
		select {
		case <-p.Done():
		case <-time.After(d):
			p.Kill()
		}
	})
}
