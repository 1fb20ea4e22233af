// Package jobs holds the state of a job that a peer keeps outside its core: the job's program, its classes, its
// drivers, and how it ends.
//
// A class is a remote function together with its options. A driver is a user's program that is attached to a job. A
// job's owner is the peer that schedules it, and its followers are the peers that replicate its log. A detached job
// outlives its drivers, and a script is the program of a submitted job. "The loop is held" means that the caller
// holds the peer's mutex (package loop).
//
//	table.go, job.go     the jobs at this peer, and creating one
//	classes.go           a job's classes
//	guest.go             jobs that other peers own, and fetching their programs
//	programs.go          keeping the program of a job that began here
//	archives.go          a job's additional files
//	download.go          receiving programs and archives; upload.go sends them
//	ownership.go         changes of a detached job's owner
//	placement.go         where a submitted program runs
//	end.go, script.go    ending a job
//	hosting.go           keeping a job open for its detached actors
//	output.go, pace.go   forwarding the output of tasks to drivers
package jobs

import (
	"iter"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/node/internal/fetch"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/identity"
	"github.com/raygo/raygo/node/internal/logwriter"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/programs"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/node/internal/tracing"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched"
)

// Config is what a Table works with.
type Config struct {
	Self     *identity.Peer
	Loop     *loop.Loop
	Store    *objects.Store
	Mesh     *mesh.Mesh // nil for a peer that works alone
	Remotes  *remotes.Table
	Fetcher  *fetch.Fetcher
	Programs *programs.Dir
	JobLogs  *logwriter.Store
	Book     *history.Book
	Spans    *tracing.Tracer // nil if nobody wants them

	RequireIsolation string        // of the jobs that begin here
	WorkerStart      time.Duration // how long a worker waits for a program whose transfer has stalled
	Client           bool          // the peer runs no tasks, and gives its detached jobs away
	Private          bool          // its data directory goes with it
	Simulated        bool          // every job runs the current binary

	// NewID gives the ID of a job that begins at this peer.
	NewID func() model.JobID

	Registerer prometheus.Registerer
	Logger     *slog.Logger
	// Disk is told of writes that fail.
	Disk *disk.Monitor
}

// Table has the jobs that run at a peer: its own, and those of other peers.
type Table struct {
	Config
	// Unpacker must be set before the first job begins.
	Unpacker Unpacker
	// removing is held while archives are removed, and for reading while one comes into use.
	removing sync.RWMutex
	// taken counts the jobs that this peer took over from owners that were gone.
	taken prometheus.Counter
	// archives counts those of the running jobs.
	archives prometheus.Gauge

	// The loop guards the rest.
	running map[model.JobID]*Job
	// keeping has the jobs whose programs are still being copied, even if they have ended.
	keeping map[model.JobID]*Job
	// classes has the classes of all running jobs, whose numbers are unique at this peer.
	classes map[msg.ClassID]*history.Class
	// nextClass is the number that newClassID gave out last.
	nextClass  msg.ClassID
	endedHere  uint64 // attempts that ended at this peer
	failedHere uint64 // those that failed
}

// New makes an empty table.
func New(cfg Config) *Table {
	t := &Table{
		Config: cfg, running: map[model.JobID]*Job{}, keeping: map[model.JobID]*Job{},
		classes: map[msg.ClassID]*history.Class{},
		taken: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "raygo_jobs_taken_over_total", Help: "Jobs that this peer took over after their owner was lost.",
		}),
		archives: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "raygo_job_archives", Help: "Archives of files that running jobs need at this peer.",
		}),
	}
	cfg.Registerer.MustRegister(t.taken, t.archives)
	return t
}

// Get returns a running job, or nil. The loop is held.
func (t *Table) Get(id model.JobID) *Job { return t.running[id] }

// Find returns a running job, or nil. The loop must not be held.
func (t *Table) Find(id model.JobID) *Job {
	t.Loop.Lock()
	defer t.Loop.Unlock()
	return t.running[id]
}

// All yields the running jobs. The loop is held.
func (t *Table) All() iter.Seq[*Job] { return maps.Values(t.running) }

// AttemptEnded records the end of an attempt. The loop is held.
func (t *Table) AttemptEnded(e *msg.Ended) {
	if e.Failure.Code == model.CodeJobEnded {
		if j := t.running[e.Job]; j != nil && j.HasLeft() { // the task goes on with its job
			return
		}
	}
	if e.Peer == "" {
		t.endedHere++
		if e.State == model.Failed {
			t.failedHere++
		}
	}
	if e.Needs != nil {
		t.Book.Ended(e, &history.Class{Job: e.Job, Def: ipc.Class{Options: *e.Needs}, Demand: sched.Shape(e.Needs)})
		return
	}
	cl := t.classes[e.Class]
	t.Book.Ended(e, cl)
	if t.Spans != nil && cl != nil {
		t.Spans.Attempt(e, cl)
	}
	if e.Final && e.Function == ipc.ScriptName && e.Parent.IsZero() {
		if j := t.running[e.Job]; j != nil && j.Script != nil {
			j.scriptEnded(&e.Failure)
		}
	}
}

// Attempts counts the attempts that have ended at this peer, and those of them that failed. The loop is held.
func (t *Table) Attempts() (ended, failed uint64) { return t.endedHere, t.failedHere }
