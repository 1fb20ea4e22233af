package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/internal/process/machine"
	"github.com/raygo/raygo/node/internal/conns"
	"github.com/raygo/raygo/node/internal/datadir"
	"github.com/raygo/raygo/node/internal/detached"
	"github.com/raygo/raygo/node/internal/fetch"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/httpport"
	"github.com/raygo/raygo/node/internal/identity"
	"github.com/raygo/raygo/node/internal/jobfiles"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/logwriter"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/memoizer"
	"github.com/raygo/raygo/node/internal/names"
	"github.com/raygo/raygo/node/internal/output"
	"github.com/raygo/raygo/node/internal/programs"
	"github.com/raygo/raygo/node/internal/queryserver"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/node/internal/saved"
	"github.com/raygo/raygo/node/internal/socket"
	"github.com/raygo/raygo/node/internal/startup"
	"github.com/raygo/raygo/node/internal/tracing"
	"github.com/raygo/raygo/node/internal/usage"
	"github.com/raygo/raygo/node/internal/workers"
	"github.com/raygo/raygo/objects"
)

// ErrInUse is wrapped when another peer serves the socket or the data
// directory.
var ErrInUse = startup.ErrInUse

// ErrConfig is wrapped by errors about the configuration.
var ErrConfig = startup.ErrConfig

// Node is a peer. Its fields do not change after New: the parts have the state.
type Node struct {
	cfg Config
	log *slog.Logger
	// born is when New was called.
	born time.Time
	self identity.Peer
	tag  uint32 // see mesh.TagOf

	// ctx ends when the peer stops for good. It does not end while the peer only drains.
	ctx    context.Context
	cancel context.CancelFunc

	// What the peer has of its machine: see open.go.
	dir      *datadir.Dir
	machine  machine.Machine
	res      msg.Resources
	store    *objects.Store
	disk     *disk.Monitor
	saved    *saved.Dir       // nil if the logs of detached jobs are in memory only
	launcher *launch.Launcher // nil in a simulation, like socket
	pythons  *workers.Pythons
	programs *programs.Dir
	output   *output.Files
	port     *httpport.Port
	socket   *socket.Socket
	// defaultSocket is nil unless a provisioned peer has found it free.
	defaultSocket *socket.Socket

	// These parts only observe.
	book     *history.Book
	meter    *usage.Meter
	spans    *tracing.Tracer // nil if nobody wants them
	registry *prometheus.Registry

	// The parts, each after those that it uses: see parts.go.
	loop     *loop.Loop
	mesh     *mesh.Mesh // nil for a peer that works alone
	fetcher  *fetch.Fetcher
	remotes  *remotes.Table
	jobLogs  *logwriter.Store
	jobs     *jobs.Table
	files    *jobfiles.Store
	memos    *memoizer.Cache
	detached *detached.Keeper
	names    *names.Service
	conns    *conns.Table
	workers  *workers.Pool
	queries  *queryserver.Server

	// drainOrders wakes runOrderedDrains after a command. It has room for one wake-up.
	drainOrders chan struct{}

	// ballast is never read: see ballastSize.
	ballast []byte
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
		cfg: cfg, log: cfg.Logger, born: time.Now(), book: history.NewBook(cfg.MaxEvents),
		registry: prometheus.NewRegistry(), drainOrders: make(chan struct{}, 1),
	}
	if cfg.Simulation == nil { // Simulated peers share one heap.
		n.ballast = make([]byte, ballastSize)
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	return n, n.open()
}

// ID is the peer's libp2p peer ID.
func (n *Node) ID() string { return n.self.ID }

// Reads reports whether the peer is a member with the read-only role.
func (n *Node) Reads() bool { return n.self.Reads }

// Run serves until ctx ends and everything the peer started has ended too. ready
// is called once, when programs can connect.
func (n *Node) Run(ctx context.Context, ready func(Ready)) error {
	defer n.close()
	n.mesh.Recall()
	if err := n.jobLogs.Open(); err != nil {
		return err
	}
	n.names.Open()
	freezeLogs := sync.OnceFunc(func() { n.loop.Do(&msg.Stopping{}) })
	stop := context.AfterFunc(ctx, func() {
		n.awaitGoodbyes()
		n.detached.PassAllOn()
		freezeLogs() // or a worker that ends with the context would be logged as crashed, and use up a restart
		n.cancel()
	})
	defer stop()
	parts := []func(context.Context) error{
		n.store.Run, n.guardMemory, n.queries.Run, n.files.Run, n.loop.Run, n.disk.Run, n.runOrderedDrains,
	}
	if n.port.Addr != "" {
		parts = append(parts, n.serveHTTP)
	}
	if n.cfg.JobLog != JobLogOff {
		parts = append(parts, n.jobLogs.Run)
	}
	if n.mesh != nil {
		parts = append(parts, n.mesh.Run, n.remotes.Measure, n.detached.Run)
	}
	if !n.cfg.Client && n.cfg.Simulation == nil { // a client is not listed, and a simulation has no machine
		parts = append(parts, func(ctx context.Context) error { return n.meter.Run(ctx, n.queries.Counts) })
	}
	if n.spans != nil {
		parts = append(parts, n.spans.Run)
	}
	if n.cfg.Simulation == nil {
		parts = append(parts, n.launcher.Run, n.socket.Run)
	}
	if n.cfg.leavesPast() {
		parts = append(parts, n.preparePast)
	}
	if n.defaultSocket != nil {
		parts = append(parts, n.defaultSocket.Run)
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
		ready(Ready{
			Ready: true, ID: n.self.ID, Addrs: n.mesh.Addrs(), Socket: datadir.Absolute(n.cfg.Socket),
			HTTP: n.port.Addr,
		})
		select {
		case <-n.ctx.Done():
		case first = <-errs:
			ended++
		}
	}
	freezeLogs() // before Leave, which others take as proof that this peer commits no more
	n.workers.KillScripts()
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

func (n *Node) guardMemory(ctx context.Context) error {
	return n.workers.GuardMemory(ctx,
		workers.MemoryGuard{High: n.cfg.MemoryHigh, Every: n.cfg.MemoryCheck, Probe: n.cfg.MemoryProbe})
}

func (n *Node) serveHTTP(ctx context.Context) error {
	var page http.Handler
	if n.cfg.Page != nil {
		page = n.cfg.Page(n)
	}
	return n.port.Serve(ctx, n.registry, page)
}

// endAll ends every job and waits until no process and no connection is left.
func (n *Node) endAll() {
	n.loop.Turn(func() {
		n.loop.Stop()
		for j := range n.jobs.All() {
			if j.Owner() == "" && !j.HasLog() {
				n.loop.Step(&msg.JobEnded{Job: j.ID, Reason: "the peer stopped"})
			}
		}
		n.remotes.Stop()
		for j := range n.jobs.All() { // the remaining jobs go on elsewhere, so they end only here
			n.loop.Step(&msg.JobEnded{Job: j.ID, Reason: "the peer stopped"})
		}
	})
	n.socket.Close()
	n.defaultSocket.Close()
	n.conns.Stop()
	n.loop.Wait()
}

// Attach serves a program over a connection inside this process, to its end.
func (n *Node) Attach(conn *ipc.Conn) { n.loop.Go(func() { n.conns.Serve(conn) }) }

// Ask answers a question with the rights of a local raygo command, for the page on the HTTP port.
// It calls fn with each part of the answer, one call at a time.
func (n *Node) Ask(ctx context.Context, q *ipc.Query, fn func(body []byte) error) error {
	return n.queries.AnswerPage(ctx, q, fn)
}

// Linked lists the peers that this one has a link to.
func (n *Node) Linked() []string { return n.mesh.Linked() }
