// Package inspect answers queries about a cluster: status, lists, summaries, explain, logs, timelines, and the
// dashboard's data. It is read-only, except that it relays a task's debugger (stacks.go).
//
// [Inspector.Answer] is the entry point. query.go answers for this peer alone, from the core and the [history.Book].
// gather.go queries all peers and merges their answers. Each attempt is reported once: by the job's owner while that
// is linked, and afterwards by the peer that ran it (counts.go). In a large cluster, queries that programs poll are
// sent only to the peers that have the answer (owners.go), or once on behalf of many callers (nodes.go).
//
// In the background, the package samples the activity of jobs (sample.go), collects the samples for the jobs that
// this peer owns (accounts.go), and diagnoses why they wait (stalls.go, holdings.go).
//
// A list buffers 20,000 rows, or twice its limit, and beyond that its total may count a row twice (gather.go). A peer
// reports up to 100,000 objects as spilled (spilled.go). It serves 8,192 followed logs, and 256 for any one peer.
//
// Long scans release the peer's mutex periodically (scan.go), so a query never stalls scheduling.
package inspect

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/hostnames"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/access"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/output"
	"github.com/raygo/raygo/node/internal/probe"
	"github.com/raygo/raygo/node/internal/usage"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched"
)

// State is what a peer knows beside its core. The lock is the peer's loop: it must be held to read
// the core and to call the other methods.
type State interface {
	sync.Locker
	// Class returns a class of a running job, or nil.
	Class(msg.ClassID) *history.Class
	// Worker returns a living worker.
	Worker(msg.WorkerID) (Worker, bool)
	// Jobs returns a new map of the jobs that run here: true for those that this peer owns.
	Jobs() map[model.JobID]bool
	// Owner returns the peer that owns a job, which is "" for this one. It reports false unless the job runs here.
	Owner(model.JobID) (string, bool)
	// JobRow describes a job if this peer owns it.
	JobRow(*sched.JobView) (ipc.JobRow, bool)
	// Linked returns a new set of the peers that the core has a link to.
	Linked() map[string]bool
	// Offers says what those of them have that are no clients.
	Offers() []msg.PeerUp
	// BareRow describes one of the Jobs, without its counts.
	BareRow(model.JobID) ipc.JobRow
	// Warn shows a warning to a job's drivers.
	Warn(job model.JobID, text string)
}

// Worker is what a peer knows of a worker process and its core does not.
type Worker struct {
	Program    string
	GPUs       []string
	Started    time.Time
	Quiet      bool  // its task leaves no events
	WaitsSince int64 // when its task began to wait, in Unix nanoseconds; 0 if it does not

	Probe *probe.Worker // nil until the worker has registered
}

// Peers is the way to the other peers. A *mesh.Mesh is one.
type Peers interface {
	// Linked lists the peers that can be asked.
	Linked() []string
	// AskParts asks one peer and calls each with the parts of its answer.
	AskParts(ctx context.Context, peer string, op wire.Op, body []byte, each func([]byte) error) error
	// AskEach asks several peers, calls part with the parts of their answers, and returns their errors.
	AskEach(
		ctx context.Context, peers []string, op wire.Op, body []byte, wait time.Duration,
		part func(peer string, body []byte) error,
	) map[string]error
	// IsLarge reports whether the cluster is too large for every peer to be connected to every other.
	IsLarge() bool
	// IsIdle reports whether a question to that peer alone has to wait for a dial.
	IsIdle(peer string) bool
	// Silent describes the known peers that are not among those that answered.
	Silent(answered []ipc.NodeRow) []ipc.NodeRow
	// Absent lists the peers that this one remembers and has no link to.
	Absent() []string
	// Lost lists those of them that have not said goodbye. It may ask one of the responsive peers.
	Lost(ctx context.Context, responsive []string) []string
	// Warnings says what is wrong with this peer's membership and links.
	Warnings() []ipc.Warning
}

// Config is what an Inspector reads.
type Config struct {
	Self    string // this peer's ID
	Host    string // its machine's name
	Started time.Time
	Client  bool // it offers nothing, and is not listed as a node
	Reader  bool // it may only look, and lets another peer gather its answers

	Core   *sched.Core
	State  State
	Peers  Peers // nil for a peer that works alone
	Book   *history.Book
	Store  *objects.Store
	Output *output.Files
	Meter  *usage.Meter

	// Row describes this peer. It is called without the lock.
	Row func() ipc.NodeRow
	// Waiting describes the detached jobs whose logs are here and that have no owner. It is called without
	// the lock, and may be nil.
	Waiting func() []ipc.JobRow
	// IsLost asks the other peers whether every copy of a job is gone for good. It is called like Waiting.
	IsLost func(context.Context, *ipc.JobRow) bool
	// Stuck warns of the detached jobs that cannot go on here. It is called like Waiting.
	Stuck func() []ipc.Warning
	// NameHosts adds the names of machines to the IDs of peers in a message. It may be nil.
	NameHosts func(string) string
	// Hosts answers ipc.QueryHosts. It may be nil.
	Hosts func() hostnames.Map
	// Command takes the queries that this package does not know, such as cancel.
	Command func(context.Context, *Asker, *ipc.Query) (any, error)

	HistoryDir  string // where the book is archived; "" for nowhere
	HistorySize int64  // bytes there, at most

	Registerer prometheus.Registerer
	Logger     *slog.Logger
	// Disk is told of writes that fail.
	Disk *disk.Monitor
}

// Inspector answers questions at one peer. It is safe for concurrent use.
type Inspector struct {
	cfg   Config
	log   *slog.Logger
	id    string
	born  time.Time
	state State
	core  *sched.Core
	book  *history.Book
	// names has the functions that have their own series of metrics.
	names functionNames

	// lists and parts bound the long answers under way: for the whole cluster, and for this peer alone. The former wait
	// for the latter at other peers, so the two must not share a bound.
	lists, parts lists

	// watched has the jobs that this peer owns or has owned, until their accounts are closed. The lock of state guards
	// it. sampled wakes watchJobs.
	watched map[model.JobID]*watchedJob
	sampled chan struct{}

	meter workerMeter
	// activities belongs to the goroutine of keepAccounts.
	activities activities

	capacity capacity
	// censuses has the other peers' latest rows, for each way to ask for them. The map itself never changes.
	censuses map[censusKind]*census
	// fetchedEnds is a []string with the ends of jobs that gathering.settle has last asked for in full. Some are never
	// recorded, such as the loss of an owner, and must not be asked for with each list.
	fetchedEnds atomic.Value

	archiver *history.Archiver // nil without an archive
	// written has the version of each living actor and group that the archive was last given. Only the archiver's
	// goroutine uses it.
	written  map[model.TaskID]version
	lookback lookback
	// archived says that the Inspector knows one archived job and nothing else: see openArchived.
	archived bool
	// cut says that the history of that job is incomplete.
	cut bool
}

// New returns an Inspector. It fails if the archive cannot be opened.
func New(cfg Config) (in *Inspector, err error) {
	in = &Inspector{
		cfg: cfg, log: cfg.Logger, id: cfg.Self, born: cfg.Started, state: cfg.State, core: cfg.Core, book: cfg.Book,
		lists: make(lists, maxLists), parts: make(lists, maxLists), censuses: newCensuses(),
		watched: map[model.JobID]*watchedJob{}, sampled: make(chan struct{}, 1),
	}
	for job, identity := range cfg.Output.Earlier() {
		in.book.Belongs(job, identity)
		in.book.Left(job)
	}
	cfg.Output.Spare(in.book.Runs)
	cfg.Registerer.MustRegister(scrape.Func(cfg.Output.Scrape))
	if cfg.HistoryDir != "" {
		in.archiver, err = history.OpenArchiver(history.ArchiveConfig{
			Self: cfg.Self, Dir: cfg.HistoryDir, Size: cfg.HistorySize, Book: cfg.Book, Running: in.unfinished,
			Changed: in.changed, Disk: cfg.Disk, Registerer: cfg.Registerer, Logger: cfg.Logger,
		})
		if errors.Is(err, history.ErrFull) {
			return nil, err
		}
		if err != nil {
			in.log.Error("this run keeps no history on disk", "err", err)
		}
	}
	cfg.Registerer.MustRegister(scrape.Func(in.metrics), scrape.Func(in.actorMetrics), scrape.Func(in.groupMetrics))
	return in, nil
}

// Run keeps the accounts of jobs and the archive up to date until ctx ends.
func (in *Inspector) Run(ctx context.Context) error {
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() { in.keepAccounts(ctx) })
	background.Go(func() { in.watchJobs(ctx) })
	if in.archiver == nil {
		<-ctx.Done()
		return nil
	}
	return in.archiver.Run(ctx)
}

// Answer answers a question. It gives the last part to last, and those before it to a.Part. A long
// answer waits for its turn, and fails with model.CodeQueueFull after ten seconds without one.
func (in *Inspector) Answer(ctx context.Context, a *Asker, q *ipc.Query, last func(body []byte) error) error {
	if q.Op == ipc.QueryHosts {
		return last(ipc.Marshal(in.hosts()))
	}
	if isList(q.Op) {
		all := in.parts
		if a.Wide {
			all = in.lists
		}
		if f := all.enter(ctx, a.Lists); f != nil {
			return f
		}
		defer all.leave(a.Lists)
	}
	body, err := in.ask(ctx, a, q)
	if err != nil {
		return err
	}
	if x, ok := body.(*ipc.Explanation); ok && a.Wide {
		in.explainActor(ctx, a, x)
	}
	if a.Wide && in.cfg.NameHosts != nil {
		nameHosts(body, in.cfg.NameHosts)
	}
	return last(ipc.Marshal(a.rows(body)))
}

// Asker is the party that put a question.
type Asker struct {
	Caller access.Caller // on whose behalf it asks
	// TaskOf is the job of the task that asks, or zero. A task has no Caller, and may look into its own job only.
	TaskOf model.JobID
	// Wide asks for what the whole cluster knows, not only this peer.
	Wide bool
	// Governs lets it decide who is a member. Commands of this machine's user may; tasks and other
	// peers may not.
	Governs bool
	// Lists bounds its long answers: each holds a place in the channel until it is sent.
	Lists chan struct{}
	// Part takes each part of the answer but the last. Several goroutines may call it at once.
	Part func(body []byte)
	// Gone reports that the answer is no longer wanted.
	Gone func() bool

	// denied says that a check of rights has failed while the answer was made.
	denied atomic.Bool
}

// Denied reports whether the answer may lack something that another Caller would have got.
func (a *Asker) Denied() bool { return a.denied.Load() }

// op returns the operation by which other peers are asked on the asker's behalf.
func (a *Asker) op() wire.Op {
	if a.Caller == (access.Caller{}) {
		return wire.OpLook // or they would answer with this peer's rights
	}
	return wire.OpQuery
}
