// Package queryserver serves queries from programs, commands, other peers and the dashboard. It passes read-only
// queries to package inspect, which it gives access to the peer's tables. It executes the others itself: cancel,
// recover, replay, invite and revoke.
package queryserver

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/internal/appmetrics"
	"github.com/raygo/raygo/node/internal/detached"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/httpport"
	"github.com/raygo/raygo/node/internal/identity"
	"github.com/raygo/raygo/node/internal/inspect"
	"github.com/raygo/raygo/node/internal/jobfiles"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/memoizer"
	"github.com/raygo/raygo/node/internal/names"
	"github.com/raygo/raygo/node/internal/output"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/node/internal/usage"
	"github.com/raygo/raygo/node/internal/workers"
	"github.com/raygo/raygo/objects"
)

// Config is what a Server works with.
type Config struct {
	Self     *identity.Peer
	Loop     *loop.Loop
	Jobs     *jobs.Table
	Files    *jobfiles.Store
	Memos    *memoizer.Cache
	Workers  *workers.Pool
	Remotes  *remotes.Table
	Detached *detached.Keeper
	Names    *names.Service
	Mesh     *mesh.Mesh // nil for a peer that works alone
	Store    *objects.Store
	Book     *history.Book
	Output   *output.Files
	Meter    *usage.Meter
	Port     *httpport.Port

	// Drain begins, changes or undoes the drain of this peer.
	Drain func(*ipc.DrainRequest) error

	// What the peer says of itself.
	Version string
	Started time.Time
	Labels  map[string]string
	Pythons []string
	Tier    string

	Client    bool // the peer offers nothing, and is not listed as a node
	Simulated bool // it has no machine to measure
	HasPage   bool // Port serves the dashboard

	HistoryDir  string // where the book is archived; "" for nowhere
	HistorySize int64

	Registerer prometheus.Registerer
	Logger     *slog.Logger
	// Disk is told of writes that fail.
	Disk *disk.Monitor
}

// pageLists bounds the long answers that are under way for the HTTP port.
const pageLists = 4

// Server answers the questions that reach a peer.
type Server struct {
	Config
	inspector *inspect.Inspector
	// paging is the semaphore that bounds the long answers for the HTTP port to pageLists.
	paging chan struct{}
	// recorded has the metrics that programs record.
	recorded appmetrics.Table

	// cancels has a channel for each cancellation that a command waits for, by the number of its request. The loop
	// guards it and nextCancel, the latest such number.
	cancels    map[uint32]chan model.CancelOutcome // those that commands wait for
	nextCancel uint32
}

// New makes a Server, and opens the archive of ended jobs.
func New(cfg Config) (_ *Server, err error) {
	s := &Server{Config: cfg, paging: make(chan struct{}, pageLists), cancels: map[uint32]chan model.CancelOutcome{}}
	ic := inspect.Config{
		Self: s.Self.ID, Started: s.Started, Client: s.Client, Reader: s.Self.Reads,
		Core: s.Loop.Core(), State: &state{Locker: s.Loop, jobs: s.Jobs, workers: s.Workers, remotes: s.Remotes},
		Book: s.Book, Store: s.Store, Output: s.Output, Meter: s.Meter, Disk: s.Disk,
		Waiting: s.Detached.Waiting, Stuck: s.warnings, Row: s.nodeRow, Command: s.command,
		HistoryDir: s.HistoryDir, HistorySize: s.HistorySize, Registerer: s.Registerer, Logger: s.Logger,
	}
	ic.Host, _ = os.Hostname() // without it, peers are named by their IDs
	if s.Mesh != nil {
		ic.Peers, ic.NameHosts, ic.IsLost = s.Mesh, s.Mesh.NameHosts, s.Detached.IsLost
		ic.Hosts = s.Mesh.Hosts
	}
	if s.inspector, err = inspect.New(ic); err != nil {
		return nil, err
	}
	s.Registerer.MustRegister(scrape.Func(s.recorded.Metrics))
	return s, nil
}

// warnings says what the parts of this peer cannot mend by themselves.
func (s *Server) warnings() []ipc.Warning { return append(s.Detached.Stuck(), s.Files.Warnings()...) }

// Run does the background work of package inspect until ctx ends.
func (s *Server) Run(ctx context.Context) error { return s.inspector.Run(ctx) }

// WorkerEnded keeps the last row of a worker. The loop is held.
func (s *Server) WorkerEnded(id msg.WorkerID, row *ipc.WorkerRow) { s.inspector.WorkerEnded(id, row) }

// Answer answers a process of this machine.
func (s *Server) Answer(ctx context.Context, a *inspect.Asker, q *ipc.Query, last func([]byte) error) error {
	return s.inspector.Answer(ctx, a, q, last)
}

// AnswerPage answers a question with the rights of a local raygo command, for the page on the HTTP port.
// It calls fn with each part of the answer, one call at a time.
func (s *Server) AnswerPage(ctx context.Context, q *ipc.Query, fn func(body []byte) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	turn := make(chan struct{}, 1) // parts may come from several peers at once
	a := &inspect.Asker{
		Wide: true, Governs: true, Caller: s.Self.Caller(), Lists: s.paging,
		Gone: func() bool { return ctx.Err() != nil },
		Part: func(b []byte) {
			turn <- struct{}{}
			defer func() { <-turn }()
			if ctx.Err() == nil {
				if err := fn(b); err != nil {
					cancel(err)
				}
			}
		},
	}
	err := s.inspector.Answer(ctx, a, q, func(b []byte) error { a.Part(b); return nil })
	return cmp.Or(context.Cause(ctx), err)
}

// AnswerPeer answers what a command asked of another peer.
func (s *Server) AnswerPeer(ctx context.Context, ask *mesh.Question) ([]byte, error) {
	a := &inspect.Asker{Wide: ask.Op == wire.OpQueryAll}
	if ask.Op == wire.OpQuery {
		a.Caller = s.Mesh.CallerAt(ask.From)
	}
	if ask.Op == wire.OpLook {
		a.TaskOf = s.jobOfAsker(ask)
	}
	return s.answerAs(ctx, a, ask)
}

// jobOfAsker returns the job of the task for which a peer asks, or zero. The task gets no right that its peer lacks.
func (s *Server) jobOfAsker(ask *mesh.Question) model.JobID {
	var q ipc.Query
	if ipc.Unmarshal(ask.Body, &q) != nil {
		return model.JobID{}
	}
	job, err := model.ParseJobID(q.TaskOf)
	if err != nil || s.Book.MayUse(s.Mesh.CallerAt(ask.From), job) != nil {
		return model.JobID{}
	}
	return job
}

// AnswerSurvey answers a question that other peers have passed on, with no rights to any job. If the asker could be
// told more, it returns mesh.ErrAskDirectly.
func (s *Server) AnswerSurvey(ctx context.Context, ask *mesh.Question) ([]byte, error) {
	a := &inspect.Asker{}
	last, err := s.answerAs(ctx, a, ask)
	if a.Denied() || remotes.FailedWith(err, model.CodeNotYours) {
		return nil, mesh.ErrAskDirectly
	}
	return last, err
}

// answerAs answers another member's question with the rights of a, and returns the last part of the answer.
func (s *Server) answerAs(ctx context.Context, a *inspect.Asker, ask *mesh.Question) (last []byte, err error) {
	var q ipc.Query
	if err := ipc.Unmarshal(ask.Body, &q); err != nil {
		return nil, err
	}
	if err := s.Mesh.MayQuery(ask.From, q.Op); err != nil {
		return nil, err
	}
	a.Governs = q.Op == ipc.QueryDrain && q.ID == s.Self.ID && a.Caller.HasKey
	a.Lists, a.Part = ask.Lists, ask.Part
	a.Gone = func() bool { return ctx.Err() != nil }
	err = s.inspector.Answer(ctx, a, &q, func(b []byte) error { last = b; return nil })
	return last, err
}
