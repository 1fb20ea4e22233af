package node

import (
	"context"
	"errors"
	"os"
	"sync"

	"github.com/libp2p/go-libp2p"

	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/sdk/ipc"
)

// Simulation replaces a peer's network, worker processes and socket. Programs connect by
// Node.Attach, and every job runs the current binary. Everything else is real. Package simnet
// builds clusters of such peers.
type Simulation struct {
	// Transport carries connections, in place of TCP and the handshake on it.
	Transport libp2p.Option
	// Dial opens the connections by which a newcomer asks to be admitted. Default: they fail.
	Dial member.Dialer
	// Worker serves tasks on conn as a worker process does, until the peer ends
	// it or ctx ends.
	Worker func(ctx context.Context, conn *ipc.Conn) error
}

// process is a worker process, or what stands for one.
type process interface {
	PID() int
	Kill()
	Done() <-chan struct{}
	Exit() launch.Exit
	DrainOutput()
	InLine() bool
	EndLines()
}

// startProcess starts a worker process and gives the connection with it.
func (w *worker) startProcess(spec launch.Spec) (process, *ipc.Conn, error) {
	s := w.n.cfg.Simulation
	if s == nil {
		p, err := w.job.launchWorker(spec)
		if err != nil {
			return nil, nil, err
		}
		return p, ipc.NewConn(p.Conn(), 0), nil
	}
	ours, theirs := ipc.Pipe(0)
	ctx, cancel := context.WithCancel(w.n.ctx)
	p := &simulated{cancel: cancel, conn: theirs, done: make(chan struct{})}
	w.n.wg.Go(func() {
		err := s.Worker(ctx, theirs)
		cancel()
		p.end(err)
	})
	return p, ours, nil
}

// simulated is a worker in this process. It cannot be killed: Kill only disconnects it, so that its
// results are lost.
type simulated struct {
	cancel context.CancelFunc
	conn   *ipc.Conn
	once   sync.Once
	done   chan struct{}
	exit   launch.Exit
}

func (p *simulated) end(err error) {
	p.once.Do(func() {
		if err != nil && !errors.Is(err, context.Canceled) {
			p.exit = launch.Exit{Code: 1, StderrTail: []string{err.Error()}}
		}
		close(p.done)
	})
}

// PID is this process.
func (p *simulated) PID() int { return os.Getpid() }

// Kill cuts the worker off.
func (p *simulated) Kill() {
	p.once.Do(func() {
		p.exit = launch.Exit{Code: -1, Signal: "SIGKILL"}
		close(p.done)
	})
	p.cancel()
	_ = p.conn.Close()
}

// Done is closed when the worker has ended or was cut off.
func (p *simulated) Done() <-chan struct{} { return p.done }

// Exit is how it ended.
func (p *simulated) Exit() launch.Exit { return p.exit }

// DrainOutput does nothing: the worker writes to this process's own output.
func (p *simulated) DrainOutput() {}

// InLine is false, for the same reason.
func (p *simulated) InLine() bool { return false }

// EndLines does nothing.
func (p *simulated) EndLines() {}

// Attach serves a program over a connection inside this process, to its end.
func (n *Node) Attach(conn *ipc.Conn) { n.wg.Go(func() { n.socket.serve(conn) }) }

// tier is how workers are isolated here.
func (n *Node) tier() string {
	if n.cfg.Simulation != nil {
		return "simulated"
	}
	return string(n.launcher.Tier())
}

// Linked lists the peers that this one has a link to.
func (n *Node) Linked() []string { return n.mesh.Linked() }
