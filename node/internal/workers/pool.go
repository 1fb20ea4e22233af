// Package workers starts the worker processes that the core requests, sends them their tasks, and reports their exit
// to the core. Package launch creates and isolates the processes, and package conns reads their frames.
//
// A class is a remote function together with its options. An award identifies one assignment of a task to a peer. A
// script is the program of a submitted job, and a proxy is a stand-in for an actor of another job (package gateway).
// "The loop is held" means that the caller holds the peer's mutex (package loop).
//
//	pool.go                   executing the core's effects on workers
//	worker.go, simulated.go   the life cycle of one process
//	isolation.go, denial.go   the isolation of tasks, and explaining the errors that it causes
//	python.go, gpus.go        interpreters, packages and GPUs
//	output.go                 the output of tasks
//	script.go, lease.go       the process of a submitted job's program
//	children.go               processes that join the job of the task that started them
//	files.go, leftbehind.go   the job's directory, and explaining which files were not sent there
//	memory.go                 the guard against running out of memory
package workers

import (
	"context"
	"log/slog"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/internal/process/machine"
	"github.com/raygo/raygo/node/internal/conns"
	"github.com/raygo/raygo/node/internal/fetch"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/inspect"
	"github.com/raygo/raygo/node/internal/jobfiles"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/memoizer"
	"github.com/raygo/raygo/node/internal/output"
	"github.com/raygo/raygo/node/internal/probe"
)

// Config is what a Pool works with.
type Config struct {
	Self    string // this peer's ID
	Loop    *loop.Loop
	Jobs    *jobs.Table
	Files   *jobfiles.Store
	Memos   *memoizer.Cache
	Conns   *conns.Table
	Fetcher *fetch.Fetcher
	Book    *history.Book // records how long tasks waited
	Output  *output.Files // keeps what workers print
	Probes  *probe.Counts // metrics of the buffers for workers' stacks and debuggers

	Launcher *launch.Launcher // nil in a simulation
	// Simulate takes the place of a worker process in a simulation.
	Simulate func(context.Context, *ipc.Conn) error

	Isolation   Isolation
	Pythons     *Pythons
	Machine     *machine.Machine
	GPUIDs      []string      // that the peer offers
	WorkerStart time.Duration // how long a worker may take to its first message

	// Ended is told of each worker whose process has ended. The loop is held.
	Ended  func(msg.WorkerID, *ipc.WorkerRow)
	Logger *slog.Logger
	// Disk is told of writes that fail.
	Disk *disk.Monitor
}

// Pool has the worker processes of a peer. The loop is held for all its methods but GuardMemory and KillScripts.
type Pool struct {
	Config
	workers    map[msg.WorkerID]*worker
	pythonJobs map[*jobs.Job]*pythonJob
	// guardTick paces GuardMemory. It is nil until that runs.
	guardTick *beat.Lazy
}

// New makes an empty pool.
func New(cfg Config) *Pool {
	pool := &Pool{Config: cfg, workers: map[msg.WorkerID]*worker{}, pythonJobs: map[*jobs.Job]*pythonJob{}}
	if pool.Launcher != nil && !pool.Isolation.oneProgram() {
		pool.Loop.Go(pool.prunePackages) // it also measures what an earlier run left
	}
	return pool
}

// Start starts a process and serves it to its end.
func (pool *Pool) Start(e *msg.StartWorker) {
	j := pool.Jobs.Get(e.Job)
	if j == nil || pool.Loop.Stopped() {
		pool.Loop.Later(&msg.WorkerFailed{Worker: e.Worker, Reason: "the peer is stopping"})
		return
	}
	w := &worker{
		pool: pool, id: e.Worker, job: j, memory: e.Memory, started: time.Now(), sent: map[msg.ClassID]bool{},
	}
	w.gpus, w.accelerators = pool.gpuNames(e), e.Accelerators
	w.env = e.Env
	pool.workers[w.id] = w
	pool.Loop.Go(func() { w.run(e.Env) })
}

// Stop asks a worker to end, or ends it.
func (pool *Pool) Stop(e *msg.StopWorker) {
	w := pool.workers[e.Worker]
	if w == nil {
		return
	}
	w.stopAsked = true
	script := w.script.Load()
	switch {
	case script != nil && script.mayGoOnElsewhere(): // Another peer may start a copy, and two must not run.
		w.process.Kill()
	case script != nil && script.execs && e.Over != "":
		script.interrupt()
	case w.process == nil: // It is still starting, and run will kill it.
		w.doomed = true
	case e.Over != "" && w.proc != nil && pool.Launcher != nil: // The job has ended: the worker may clean up.
		w.cleansUp = true
		why := model.Fail(model.CodeJobEnded, "the job is over: %s", e.Over)
		w.proc.Send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeRefused, why) })
		w.killAfter(ipc.CleanupOf(w.job.Cleanup))
	case e.Kill || w.proc == nil:
		w.doomed = true
		w.proc.MarkKilled()
		w.process.Kill()
	default:
		w.cleansUp = true
		w.proc.Signal(ipc.TypeShutdown)
		w.killAfter(model.ActorShutdown)
	}
}

// ClassesFreed tells workers to forget classes that their job no longer uses. A class is a remote function
// together with its options.
func (pool *Pool) ClassesFreed(e *msg.ClassesFreed) {
	for _, w := range pool.workers {
		if w.job.ID != e.Job {
			continue
		}
		for _, id := range e.Classes {
			if w.sent[id] {
				delete(w.sent, id)
				w.proc.Send(func(b []byte) []byte { return ipc.AppendForget(b, uint32(id)) })
			}
		}
	}
}

// Execute sends a task to its worker. If the worker has not been sent the task's class yet, that goes first.
func (pool *Pool) Execute(e *msg.Execute) {
	w := pool.workers[e.Worker]
	if w == nil || w.proc == nil {
		return
	}
	pool.guardTick.Stir()
	p := w.proc
	cl := pool.Jobs.Class(e.Class)
	if cl != nil && cl.Def.Options.NoEvents != w.quiet.Load() {
		w.quiet.Store(cl.Def.Options.NoEvents)
	}
	if cl != nil && cl.Def.Options.Actor != nil {
		w.becomeActor(e.Task, cl.Def.Options.Actor)
	}
	if w.job.Script != nil && cl != nil && cl.Def.Options.Name == ipc.ScriptName {
		w.beginScript(e, &cl.Def.Options)
	}
	if cl != nil && cl.Def.Options.Memoize {
		pool.Memos.Begin(&w.memos, w.job, &cl.Def, e)
	}
	if cl != nil && !w.sent[e.Class] {
		w.sent[e.Class] = true
		if cl.Def.Options.Name == ipc.CommandName && w.job.PythonCode == nil {
			w.process.TieDescendants()
		}
		p.Send(func(b []byte) []byte { return ipc.AppendNumbered(b, ipc.TypeClass, uint32(e.Class), &cl.Def) })
	}
	x := ipc.Execute{
		Task: e.Task, Attempt: e.Attempt, Award: e.Award, Class: uint32(e.Class), Args: ipc.Args{Raw: e.Args},
	}
	if len(e.Values) > 0 {
		w.addValues(&x, e)
	}
	p.Send(func(b []byte) []byte {
		if e.Stream && (e.From > 0 || e.Taken > 0) {
			b = ipc.AppendStreamState(b, &ipc.StreamState{Task: e.Task, Produced: e.From})
			b = ipc.AppendStreamMark(b, ipc.TypeCredit, e.Task, e.Taken)
		}
		w.executes.Add(ipc.Mark{Task: e.Task, Award: e.Award})
		return ipc.AppendExecute(b, &x)
	})
}

// NoteMemo implements conns.Worker.
func (w *worker) NoteMemo(n *ipc.MemoNote) { w.memos.Note(n) }

// Finished implements conns.Worker.
func (w *worker) Finished(r *msg.Result) { w.pool.Memos.End(&w.memos, r) }

// Resume lets a task that has waited go on.
func (pool *Pool) Resume(e *msg.Resume) {
	w := pool.workers[e.Worker]
	if w == nil || w.proc == nil {
		return
	}
	if since := w.waitsSince.Swap(0); since != 0 && !w.quiet.Load() {
		pool.Book.Waited(e.Task, w.process.PID(), since)
	}
	w.proc.Mark(ipc.TypeResume, ipc.Mark{Task: e.Task, Award: e.Award})
}

// StopTask asks a worker to stop one of its tasks.
func (pool *Pool) StopTask(e *msg.Stop) {
	if w := pool.workers[e.Worker]; w != nil && w.script.Load() != nil {
		w.script.Load().interrupt()
		return
	}
	pool.procOf(e.Worker).Mark(ipc.TypeStop, ipc.Mark{Task: e.Task, Award: e.Award})
}

// Credit lets a generator yield more items.
func (pool *Pool) Credit(e *msg.Credit) {
	pool.procOf(e.Worker).Send(func(b []byte) []byte { return ipc.AppendStreamMark(b, ipc.TypeCredit, e.Task, e.N) })
}

// Recall takes back the tasks that a worker has not begun, or else asks the worker for them.
func (pool *Pool) Recall(e *msg.Recall) {
	w := pool.workers[e.Worker]
	if w == nil {
		return
	}
	marks, ok := w.executes.TakeBack(w.authors.conn.Load())
	if !ok {
		w.proc.Signal(ipc.TypeRecall)
		return
	}
	returned := &msg.Returned{Worker: w.id}
	for _, m := range marks {
		returned.Tasks = append(returned.Tasks, msg.Mark{Task: m.Task, Award: m.Award})
	}
	pool.Loop.Later(returned)
}

// procOf returns a worker's process, or nil if it has gone or not registered yet.
func (pool *Pool) procOf(id msg.WorkerID) *conns.Proc {
	if w := pool.workers[id]; w != nil {
		return w.proc
	}
	return nil
}

// EndJob gives back what the workers of an ended job had in common.
func (pool *Pool) EndJob(j *jobs.Job) {
	pool.endPython(j)
	pool.Files.EndJob(j)
	if pool.Launcher != nil {
		pool.Launcher.EndJob(j.ID)
	}
}

// Len counts the workers, also those that are starting.
func (pool *Pool) Len() int { return len(pool.workers) }

// Describe returns what the core does not know of a living worker.
func (pool *Pool) Describe(id msg.WorkerID) (inspect.Worker, bool) {
	w := pool.workers[id]
	if w == nil {
		return inspect.Worker{}, false
	}
	return inspect.Worker{
		Program: w.job.Binary, GPUs: w.gpus, Started: w.started,
		Quiet: w.quiet.Load(), WaitsSince: w.waitsSince.Load(), Probe: w.probe,
	}, true
}
