package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/fetch"
	"github.com/raygo/raygo/node/history"
	"github.com/raygo/raygo/node/inspect"
	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/node/machine"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/memo"
	"github.com/raygo/raygo/node/mesh"
	"github.com/raygo/raygo/node/output"
	"github.com/raygo/raygo/node/programs"
	"github.com/raygo/raygo/node/python"
	"github.com/raygo/raygo/node/tracing"
	"github.com/raygo/raygo/node/usage"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/msg"
)

// ErrInUse is wrapped when another peer serves the socket or the data
// directory.
var ErrInUse = errors.New("in use by another peer")

// ErrConfig is wrapped by errors about the configuration.
var ErrConfig = errors.New("bad configuration")

// Node is a peer.
type Node struct {
	cfg      Config
	log      *slog.Logger
	dir      *dataDir
	key      crypto.PrivKey
	id       string
	tag      uint32
	born     time.Time
	machine  machine.Machine
	res      msg.Resources
	store    *objects.Store
	launcher *launch.Launcher
	programs programs.Dir
	pythons  []python.Interpreter
	packages *python.Cache
	socket   socket
	http     string
	token    string // that the HTTP port wants
	metrics  *metrics
	fetcher  *fetch.Fetcher
	detached detachedJobs
	jobLogs  jobLogs

	membership *member.Opened // nil, like mesh, for a peer that works alone
	mesh       *mesh.Mesh

	inspector *inspect.Inspector
	book      *history.Book
	logs      *output.Files
	meter     *usage.Meter
	spans     *tracing.Tracer // nil if nobody wants them
	paging    chan struct{}   // semaphore for long answers to the dashboard
	reads     bool            // this peer is a member that may only look

	ctx    context.Context // ends when the peer stops at once
	cancel context.CancelFunc
	wg     sync.WaitGroup // connections, workers and everything they start

	mu sync.Mutex // the loop: guards core and all fields below

	core         *sched.Core
	record       recording // of the core's events
	procs        map[raygo.ProcID]*proc
	jobs         map[raygo.JobID]*job
	keeping      map[raygo.JobID]*job // running or ended, whose programs are still being copied
	classes      map[msg.ClassID]*history.Class
	workers      map[msg.WorkerID]*worker
	memos        *memo.Table
	pending      []msg.Event              // what effects gave rise to; stepped in the same turn
	dirty        []*proc                  // connections with unflushed frames
	remotes      map[string]*remote       // peers to which there is a link
	dead         map[string]*msg.PeerDead // linked peers that have been declared dead
	dirtyRemotes []*remote                // those with unflushed frames
	late         map[*proc]struct{}
	commands     map[uint32]chan raygo.CancelOutcome // cancels asked for by commands
	timer        *time.Timer
	armed        time.Time
	lateTimer    *time.Timer // triggers pushLate
	lookAt       time.Time   // when it fires; zero: nothing waits
	nextProc     uint32
	nextClass    msg.ClassID
	nextAsk      uint32
	endedHere    uint64 // attempts that ended at this peer
	failedHere   uint64 // those that failed
	draining     bool
	stopped      bool
	idle         chan struct{} // closed when draining and nothing runs
	ballast      []byte
}

// ballastSize is an allocation that makes garbage collections rarer. It is never touched, so it
// takes no real memory.
const ballastSize = 32 << 20

// New validates cfg and prepares a peer: its directory, key and socket. Run
// serves it and gives everything back.
func New(cfg Config) (*Node, error) {
	if err := cfg.complete(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	n := &Node{
		paging: make(chan struct{}, pageLists), book: history.NewBook(cfg.MaxEvents),
		cfg: cfg, log: cfg.Logger, born: time.Now(),
		procs: map[raygo.ProcID]*proc{}, jobs: map[raygo.JobID]*job{}, classes: map[msg.ClassID]*history.Class{},
		keeping: map[raygo.JobID]*job{},
		remotes: map[string]*remote{}, dead: map[string]*msg.PeerDead{},
		workers: map[msg.WorkerID]*worker{}, memos: memo.New(),
		late: map[*proc]struct{}{}, commands: map[uint32]chan raygo.CancelOutcome{}, idle: make(chan struct{}),
		ballast: make([]byte, ballastSize),
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.socket.n, n.detached.n, n.jobLogs.n = n, n, n
	n.detached.publishing = make(chan struct{}, 1)
	return n, n.open()
}

// ID is the peer's libp2p peer ID.
func (n *Node) ID() string { return n.id }

// Reads reports whether the peer is a member that may only look.
func (n *Node) Reads() bool { return n.reads }

// Run serves until ctx ends and everything the peer started has ended too. ready
// is called once, when programs can connect.
func (n *Node) Run(ctx context.Context, ready func(Ready)) error {
	defer n.close()
	if err := n.jobLogs.open(); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() {
		n.detached.passAllOn()
		n.cancel()
	})
	defer stop()
	parts := []func(context.Context) error{
		n.store.Run, n.serveHTTP, memoryGuard{n}.run, n.inspector.Run, n.keepTime,
	}
	if n.jobLogs.dir != nil {
		parts = append(parts, n.jobLogs.run)
	}
	if n.mesh != nil {
		parts = append(parts, n.mesh.Run, n.measure)
	}
	if !n.cfg.Client && n.cfg.Simulation == nil { // a client is not listed, and a simulation has no machine
		parts = append(parts, func(ctx context.Context) error { return n.meter.Run(ctx, state{n}.counts) })
	}
	if n.spans != nil {
		parts = append(parts, n.spans.Run)
	}
	if n.cfg.Simulation == nil {
		parts = append(parts, n.launcher.Run, n.socket.accept)
	}
	errs := make(chan error, len(parts))
	inner, cancelParts := context.WithCancel(context.WithoutCancel(ctx))
	defer cancelParts()
	for _, run := range parts {
		go func() { errs <- run(inner) }()
	}
	ended := 0
	first := n.mesh.Meet()
	if first == nil {
		ready(Ready{Ready: true, ID: n.id, Addrs: n.mesh.Addrs(), Socket: absolute(n.cfg.Socket), HTTP: n.http})
		select {
		case <-n.ctx.Done():
		case first = <-errs:
			ended++
		}
	}
	n.do(&msg.Stopping{}) // before Leave, which others take as proof that this peer commits no more
	n.mesh.Leave()
	n.cancel()
	n.endAll()
	cancelParts()
	for ; ended < len(parts); ended++ {
		first = errors.Join(first, <-errs)
	}
	if errors.Is(first, context.Canceled) {
		return nil
	}
	return first
}

// Drain stops new tasks and waits for the running ones, at most Config.DrainTimeout. It may be
// called more than once.
func (n *Node) Drain(ctx context.Context) error {
	if n.launcher != nil {
		n.launcher.Drain()
	}
	n.announceDrain()
	ctx, cancel := context.WithTimeout(ctx, n.cfg.DrainTimeout)
	defer cancel()
	select {
	case <-n.idle:
	case <-n.ctx.Done():
		return nil
	case <-ctx.Done():
		return fmt.Errorf("drain: tasks still run after %s: %w", n.cfg.DrainTimeout, ctx.Err())
	}
	return n.detached.handOver(ctx)
}

// announceDrain tells the core and the other peers that this one is about to leave.
func (n *Node) announceDrain() {
	n.turn(func() {
		if !n.draining {
			n.draining = true
			n.log.Info("draining: no new tasks", "timeout", n.cfg.DrainTimeout)
			n.step(&msg.Drain{})
		}
	})
	n.mesh.Advertise(true)
}

// endAll ends every job and waits until no process and no connection is left.
func (n *Node) endAll() {
	var procs []*proc
	n.turn(func() {
		n.stopped = true
		for id, j := range n.jobs {
			if j.owner() == "" && !j.Detached {
				n.step(&msg.JobEnded{Job: id, Reason: "the peer stopped"})
			}
		}
		for id, r := range n.remotes { // what runs here for others ends too
			r.full = true // send it nothing more
			n.step(&msg.PeerDown{Peer: id, Reason: "this peer stopped"})
			delete(n.remotes, id)
		}
		for id := range n.jobs { // the remaining jobs go on elsewhere, so they end only here
			n.step(&msg.JobEnded{Job: id, Reason: "the peer stopped"})
		}
		procs = slices.Collect(maps.Values(n.procs))
	})
	n.socket.close()
	for _, p := range procs {
		if p.worker == 0 {
			p.hangUp(raygo.Fail(raygo.CodePeerDied, "the peer stopped"))
		}
	}
	n.wg.Wait()
}
