// Package conns serves the processes that are connected to a peer: drivers, workers and commands. It turns their
// frames (package ipc) into events for the core, and the core's answers into frames.
//
//	handshake.go          which processes may connect, and to which job
//	proc.go, batch.go     reading a connection
//	decode.go             decoding each type of frame
//	alloc.go              allocating shared memory
//	equal.go              deduplicating equal arguments
//	notify.go, driver.go  results and output for a process
//	questions.go          queries and their answers
//	names.go, proxies.go  names and actors of other jobs
//	children.go           processes that a task or a submitted program has started
//	backlog.go            when the peer stops reading from a process
//
// A class is a remote function together with its options. A process defines it once, and then refers to it by
// number. A job's owner is the peer that schedules it. A script is the program of a submitted job, and a proxy is a
// local stand-in for an actor of another job (package gateway). "The loop is held" means that the caller holds the
// peer's mutex (package loop).
//
// A process that stops reading fills only its own bounded buffer, and blocks no other process. Further notifications
// are recorded compactly, and sent when it reads again. A job with too many unfinished calls is told to stop
// submitting, and the peer stops reading from a driver that ignores this. It always reads from workers, because
// their results free capacity.
package conns

import (
	"context"
	"log/slog"
	"maps"
	mathrand "math/rand/v2"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/detached"
	"github.com/raygo/raygo/node/internal/fetch"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/identity"
	"github.com/raygo/raygo/node/internal/inspect"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/names"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/node/internal/tracing"
	"github.com/raygo/raygo/objects"
)

// Config is what a Table works with.
type Config struct {
	Self     *identity.Peer
	Tag      uint32 // the upper half of the IDs of this peer's processes
	Socket   string // as programs are told
	Loop     *loop.Loop
	Store    *objects.Store
	Fetcher  *fetch.Fetcher
	Remotes  *remotes.Table
	Jobs     *jobs.Table
	Detached *detached.Keeper
	Names    *names.Service
	Book     *history.Book
	Spans    *tracing.Tracer // nil if nobody wants them

	// ViewBudget is ipc.Welcome.ViewBudget.
	ViewBudget uint64
	// Answer answers a question, as inspect.Inspector.Answer does.
	Answer func(ctx context.Context, a *inspect.Asker, q *ipc.Query, last func([]byte) error) error

	LinesDropped prometheus.Counter
	Registerer   prometheus.Registerer
	Logger       *slog.Logger
}

// Table has the processes that are attached to a peer.
type Table struct {
	Config

	// scratch is the buffer of InFrame. The loop guards it.
	scratch []byte

	cutOff, sharedBytes, uncompared prometheus.Counter

	// The loop guards the rest.
	procs map[model.ProcID]*Proc
	// late has the processes for which notices or a count of dropped lines wait until they read again.
	late map[*Proc]struct{}
	// allOutput has the guests that are shown all that a job prints: see model.MethodOptions.AllOutput.
	allOutput map[jobPair]*Proc
	// holds has the repeated arguments that are kept between calls, and heldBytes is their size.
	holds     map[model.ObjectID]*hold
	heldBytes uint64
	// nextProc is the lower half of the latest process ID.
	nextProc uint32
}

// New makes an empty table.
func New(cfg Config) *Table {
	t := &Table{
		Config: cfg, procs: map[model.ProcID]*Proc{}, late: map[*Proc]struct{}{}, allOutput: map[jobPair]*Proc{},
		// Other peers' jobs outlive a restart, so process IDs must not repeat.
		nextProc: mathrand.Uint32(),
		cutOff: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "raygo_programs_cut_off_total",
			Help: "Programs disconnected because they stopped reading replies.",
		}),
		holds: map[model.ObjectID]*hold{},
		sharedBytes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "raygo_equal_argument_bytes_total",
			Help: "Bytes of arguments that were deduplicated against an earlier object.",
		}),
		uncompared: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "raygo_equal_argument_overflows_total",
			Help: "Values excluded from argument deduplication because of a limit.",
		}),
	}
	cfg.Registerer.MustRegister(t.cutOff, t.sharedBytes, t.uncompared)
	return t
}

// Counts describe the attached processes.
type Counts struct {
	Procs   int
	Workers int // among them
	Backlog int // bytes that wait for them to read
	Missed  int // notices and answers that wait behind those
	// HeldBytes is the size of the repeated arguments that are kept between calls.
	HeldBytes uint64
}

// Counts sums up the table. The loop is held.
func (t *Table) Counts() Counts {
	c := Counts{Procs: len(t.procs), HeldBytes: t.heldBytes}
	for _, p := range t.procs {
		if p.worker != 0 {
			c.Workers++
		}
		c.Backlog += p.conn.Backlog()
		c.Missed += len(p.missed)
	}
	return c
}

// Stop disconnects the drivers and commands. Workers end with their jobs.
func (t *Table) Stop() {
	t.Loop.Lock()
	procs := slices.Collect(maps.Values(t.procs))
	t.Loop.Unlock()
	for _, p := range procs {
		if p.worker == 0 {
			p.hangUp(model.Fail(model.CodePeerDied, "the peer stopped"))
		}
	}
}
