package workers

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/devices"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/internal/process/machine"
	"github.com/raygo/raygo/node/internal/conns"
	"github.com/raygo/raygo/node/internal/gateway"
	"github.com/raygo/raygo/node/internal/jobfiles"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/memoizer"
	"github.com/raygo/raygo/node/internal/probe"
)

// worker is a worker process of this peer. It is a conns.Worker.
type worker struct {
	pool    *Pool
	id      msg.WorkerID
	job     *jobs.Job
	gpus    []string // its GPUs, by the names that the process is given
	memory  int64    // its limit in bytes; 0: none
	started time.Time
	// accelerators has the IDs of its other devices, by resource.
	accelerators map[string][]string
	// env is the Env of its classes.
	env map[string]string
	// memos has its calls whose results are to be cached on disk.
	memos memoizer.Attempts

	// folder is held by the worker of a submitted program, and is nil for others. Only run uses it.
	folder *jobfiles.Open

	// program is the Go program that the worker runs, if any. Only run uses it.
	program *launch.Program

	// hasPrinted is set for good when the process first writes to stdout or stderr.
	hasPrinted atomic.Bool

	// readerStuck says that waitForReader has given up on the reader of the job's output. The worker is not
	// slowed down again until that reader has caught up.
	readerStuck atomic.Bool

	// quiet mirrors the option NoEvents of the last task that the worker was sent.
	quiet atomic.Bool

	waitsSince atomic.Int64 // when its task began to wait, in Unix nanoseconds; 0: it does not

	// The loop guards the rest.
	//
	// process is nil until the process has been started.
	process process

	lastPrinter model.TaskID // the last task that wrote output

	// proc is the connection with the process. It is nil until the process has registered.
	proc *conns.Proc

	sent map[msg.ClassID]bool // the classes that it knows

	executes ipc.Executes // the tasks that it was sent

	// stopAsked says that the peer wanted the worker to end, so its exit is not reported as a crash.
	stopAsked bool

	// doomed says that the worker has been killed, or is to be killed as soon as its process exists.
	doomed bool

	// cleansUp says that the worker has time to end in order, because it retires or its job is over. A timer kills the
	// process then, so it is not killed when its connection closes.
	cleansUp bool

	// probe asks the worker for its stacks, and relays its debugger. It is set with proc.
	probe *probe.Worker

	lines   openLines
	authors authors

	script atomic.Pointer[script] // nil unless it runs the program of a submitted job
	actor  atomic.Pointer[actor]  // nil unless it is one
}

// start starts the worker's process, or the goroutine of a proxy, and gives the connection with it.
func (w *worker) start(env map[string]string) (process, *ipc.Conn, error) {
	pool := w.pool
	if env[gateway.WorkerMark] != "" {
		return w.startProxy()
	}
	isOthers := !w.job.Own && !pool.Isolation.trusts(w.job)
	if isOthers && pool.Launcher != nil && pool.Isolation.refusesOthers(pool.Launcher) {
		return nil, nil, errOthersJob
	}
	program, err := w.job.Launchable(pool.Loop.Context())
	if err != nil {
		return nil, nil, err
	}
	w.program = program
	spec := launch.Spec{
		Program: program, Job: w.job.ID, Env: env, GPUIDs: w.gpus, Memory: w.memory, Dir: w.job.Dir,
		Driver: w.job.Environment(), Away: w.job.Guest, Ambient: w.job.Ambient, Private: w.job.Private,
		PeerHasGPUs: len(pool.GPUIDs) > 0, GPUsByBus: pool.Machine.GPUsByBus,
		Accelerators: w.accelerators, PeersTPUs: len(pool.Machine.Accelerators[devices.TPU]),
		AMD: pool.Machine.GPUVendor == machine.AMD, GPULimit: pool.Machine.GPULimit,
		Trusted: pool.Isolation.trusts(w.job), Own: w.job.Own, Least: pool.Isolation.leastTier(w.job.Isolation),
		Name:    fmt.Sprintf("worker-%d", w.id),
		Cleanup: ipc.CleanupOf(w.job.Cleanup),
		Output:  w.output, OutputPart: w.outputPart, BeforeOutput: w.noteAuthor,
		Serve:  pool.childrenOf(w.job.ID),
		JobDir: w.holdJobDir,
	}
	if len(w.job.Args) > 0 {
		spec.Name, spec.Args = w.job.Args[0], w.job.Args[1:]
	}
	if w.job.Script != nil && env[ipc.ScriptVariable]+env[olderScriptVariable] != "" {
		spec.Script = ipc.ScriptSocketVariable
		spec.Prepare = w.prepareScript
	}
	return w.startProcess(spec)
}

// run is the whole life of a worker: it starts the process, serves its connection, and tells the core when
// the process has ended or has failed to start.
func (w *worker) run(env map[string]string) {
	pool := w.pool
	process, conn, err := w.start(env)
	defer w.folder.Release()
	if err != nil {
		if cause := w.checkLibraries(err.Error()); cause != nil {
			err = fmt.Errorf("%w (%w)", cause, err)
		}
		w.failed(err.Error())
		return
	}
	pool.Loop.Lock()
	w.process = process
	doomed := w.doomed
	pool.Loop.Unlock()
	if doomed {
		process.Kill()
	}
	p := pool.Conns.NewProc(conn)
	if env[gateway.WorkerMark] != "" {
		p.MarkProxy()
	}
	inside, err := w.welcome(p, conn)
	if err != nil {
		process.Kill()
		<-process.Done()
		_ = conn.Close()
		if cause := w.checkLibraries(process.Exit().Report()); cause != nil {
			err = cause
		}
		if process.Exit().OutOfMemory {
			err = fmt.Errorf("the program was killed while it started: %s", w.overLimit())
		}
		w.failed(fmt.Sprintf("%v (%s)", err, process.Exit().Report()))
		return
	}
	defer inside.Close()
	p.Serve()
	if s := w.script.Load(); s != nil {
		s.finish()
	}
	// A worker that hung up is killed. The exception is one that cleans up: killAfter already covers it.
	pool.Loop.Lock()
	cleansUp := w.cleansUp
	pool.Loop.Unlock()
	if !cleansUp {
		process.Kill()
	}
	<-process.Done()
	pool.Loop.Turn(w.tellCrash)
	gone := &msg.WorkerGone{Worker: w.id, Reason: w.withHost(process.Exit().Report())}
	if process.Exit().OutOfMemory {
		gone.OOM = w.overLimit()
	}
	pool.Loop.Turn(func() {
		delete(pool.workers, w.id)
		pool.Ended(w.id, w.lastRow())
		pool.Loop.Step(gone)
	})
}

// checkLibraries returns an error if report, of a failed start, is due to the program's C libraries.
func (w *worker) checkLibraries(report string) error {
	err := w.program.CheckLibraries(report)
	if err == nil || w.job.PythonCode != nil { // Python's own libraries fail with the same words.
		return nil
	}
	return errors.New(w.withHost(err.Error()))
}

// withHost names this machine in the reason for a failure, if the job has come from another peer.
func (w *worker) withHost(reason string) string {
	if !w.job.Guest || w.pool.Machine.Hostname == "" {
		return reason
	}
	return fmt.Sprintf("on host %s: %s", w.pool.Machine.Hostname, reason)
}

// overLimit says why the kernel killed a worker in its control group.
func (w *worker) overLimit() string {
	return fmt.Sprintf("it used more than the %d MiB that its task asked for with Memory", w.memory>>20)
}

// lastRow describes a worker whose process has ended. The loop is held.
func (w *worker) lastRow() *ipc.WorkerRow {
	exit := w.process.Exit()
	tail := exit.StderrTail
	r := &ipc.WorkerRow{
		PID: w.process.PID(), JobID: w.job.ID.String(), Program: w.job.Binary, GPUIDs: w.gpus,
		Started: w.started, Ended: time.Now(), Crashed: !w.stopAsked, Exit: exit.String(),
	}
	if w.stopAsked && w.pool.Loop.Core().Evicted(w.id) {
		r.Exit += "; its placement group was removed, or gave up its bundle here"
	}
	if r.Crashed && len(tail) > 0 {
		r.Exit += "; its last output on stderr: " + tail[len(tail)-1]
	}
	return r
}

// failed forgets a worker that did not get as far as to register, and tells the core why.
func (w *worker) failed(reason string) {
	pool := w.pool
	pool.Loop.Lock()
	delete(pool.workers, w.id)
	wanted := !w.doomed && !pool.Loop.Stopped()
	pool.Loop.Unlock()
	if wanted {
		pool.Logger.Warn("worker did not start", "worker", w.id, "program", w.job.Binary, "err", reason)
	}
	pool.Loop.Do(&msg.WorkerFailed{Worker: w.id, Reason: reason})
}

// welcome speaks the handshake with a fresh worker.
// It returns the worker's own probe, since that of a script's driver may replace w.probe at any time.
func (w *worker) welcome(p *conns.Proc, conn *ipc.Conn) (*probe.Worker, error) {
	_ = conn.SetReadDeadline(time.Now().Add(w.pool.WorkerStart))
	t, b, err := conn.Read()
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded) && w.job.PythonCode != nil:
		return nil, fmt.Errorf("the worker did not register within %s", w.pool.WorkerStart)
	case err != nil && w.job.PythonCode != nil:
		return nil, fmt.Errorf("the worker did not register: %w", err)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, fmt.Errorf("the program did not register within %s; does its main call raygo.Main or raygo.Init?",
			w.pool.WorkerStart)
	case err != nil:
		return nil, fmt.Errorf("the program ended before it registered; does its main call raygo.Main or raygo.Init? "+
			"If main can fail before that call, begin it with raygo.ServeIfWorker(): %w", err)
	}
	_ = conn.SetReadDeadline(time.Time{})
	hello, err := p.ParseHello(t, b)
	if err != nil {
		return nil, err
	}
	if hello.Role != ipc.RoleWorker {
		return nil, fmt.Errorf("the process says it is a %s", hello.Role)
	}
	if hello.Spool {
		if err := conn.OfferSpool(); err != nil {
			return nil, err
		}
		w.authors.conn.Store(conn)
	}
	inside, err := probe.New(conn, hello.Dumps, w.pool.Probes)
	if err != nil {
		return nil, err
	}
	defer inside.Welcomed()
	if hello.TellsLoading {
		inside.TellsLoading()
	}
	pid := w.process.PID()
	w.pool.Loop.Turn(func() {
		w.proc, w.probe = p, inside
		var id model.ProcID
		if id, err = p.EnterWorker(w, w.id, pid, w.job); err == nil {
			w.job.ShowInventory(hello.Inventory)
			w.pool.Loop.Step(&msg.WorkerStarted{Worker: w.id, Proc: id, PID: pid})
		}
	})
	if err != nil {
		inside.Close()
		return nil, err
	}
	return inside, nil
}

// killAfter kills a process that has not ended by itself after a while.
func (w *worker) killAfter(d time.Duration) {
	p := w.process
	w.pool.Loop.Go(func() {
		select {
		case <-p.Done():
		case <-time.After(d):
			p.Kill()
		}
	})
}

func (w *worker) GPUs() []string                    { return w.gpus }
func (w *worker) Accelerators() map[string][]string { return w.accelerators }
func (w *worker) HasMemoryLimit() bool              { return w.memory > 0 }
func (w *worker) Quiet() bool                       { return w.quiet.Load() }
func (w *worker) Talks() bool                       { return w.hasPrinted.Load() }
func (w *worker) Blocked()                          { w.waitsSince.Store(time.Now().UnixNano()) }

func (w *worker) Probed(t ipc.Type, payload []byte) error { return w.probe.Handle(t, payload) }
