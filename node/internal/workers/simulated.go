package workers

import (
	"context"
	"errors"
	"os"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/node/internal/gateway"
)

// process is a worker process, or a goroutine that stands for one. *launch.Process is the real one.
type process interface {
	PID() int
	Kill()
	// TieDescendants makes every process that the worker starts end with it.
	TieDescendants()
	Done() <-chan struct{}
	Exit() launch.Exit
	// DrainOutput passes on every whole line that the worker has written to stdout and stderr so far.
	DrainOutput()
	// InLine reports whether output is held back because its line has no newline yet.
	InLine() bool
	// EndLines passes that output on without waiting for the newline.
	EndLines()
}

// startProcess starts a worker process and returns the connection to it. A simulation has no Launcher, and gets a
// goroutine instead.
func (w *worker) startProcess(spec launch.Spec) (process, *ipc.Conn, error) {
	for _, name := range ipc.ArchivesIn(spec.Env[ipc.ArchivesVariable]) {
		if _, err := w.job.Archive(w.pool.Loop.Context(), name); err != nil {
			return nil, nil, err
		}
	}
	if w.pool.Launcher != nil {
		p, err := w.pool.launch(w.job, spec)
		if err != nil {
			return nil, nil, err
		}
		return p, ipc.NewConn(p.Conn(), 0), nil
	}
	return w.startGoroutine(os.Getpid(), w.pool.Simulate)
}

// startProxy starts the worker of a proxy: an actor that forwards its calls to an actor of another job. The worker is
// a goroutine of the peer. Its process ID is 0, so that the peer's memory is not counted as the worker's.
func (w *worker) startProxy() (process, *ipc.Conn, error) {
	return w.startGoroutine(0, func(ctx context.Context, conn *ipc.Conn) error {
		return gateway.Serve(ctx, conn, w.pool.Conns.GuestFrom(w.job.ID, w.job.User(), w.job.FormerUser), w.relay)
	})
}

// startGoroutine runs serve as a worker inside this process, connected by an in-memory pipe.
func (w *worker) startGoroutine(pid int, serve func(context.Context, *ipc.Conn) error) (process, *ipc.Conn, error) {
	ours, theirs := ipc.Pipe(0)
	// A peer that stops kills the worker. If only its context ended, it could still answer its tasks with that.
	ctx, cancel := context.WithCancel(context.WithoutCancel(w.pool.Loop.Context()))
	p := &simulated{pid: pid, cancel: cancel, conn: theirs, done: make(chan struct{})}
	w.pool.Loop.Go(func() {
		spare := context.AfterFunc(w.pool.Loop.Context(), p.Kill)
		defer spare()
		err := serve(ctx, theirs)
		cancel()
		p.end(err)
	})
	return p, ours, nil
}

// simulated is a worker in this process. It cannot be killed: Kill only disconnects it, so that its
// results are lost.
type simulated struct {
	pid    int
	cancel context.CancelFunc
	conn   *ipc.Conn
	once   sync.Once
	done   chan struct{}
	exit   launch.Exit
}

// end records how the goroutine has returned, unless it was killed before.
func (p *simulated) end(err error) {
	p.once.Do(func() {
		if err != nil && !errors.Is(err, context.Canceled) {
			p.exit = launch.Exit{Code: 1, StderrTail: []string{err.Error()}}
		}
		close(p.done)
	})
}

// PID is this process, or 0.
func (p *simulated) PID() int { return p.pid }

// Kill cuts the worker off.
func (p *simulated) Kill() {
	p.once.Do(func() {
		p.exit = launch.Exit{Code: -1, Signal: "SIGKILL"}
		close(p.done)
	})
	_ = p.conn.Close() // first, or a task could still report its cancelled context as its own failure
	p.cancel()
}

// Done is closed when the worker has ended or was cut off.
func (p *simulated) Done() <-chan struct{} { return p.done }

// Exit is how it ended.
func (p *simulated) Exit() launch.Exit { return p.exit }

// TieDescendants does nothing: the worker has no processes of its own.
func (p *simulated) TieDescendants() {}

// DrainOutput does nothing: the worker writes to this process's own output.
func (p *simulated) DrainOutput() {}

// InLine is false, for the same reason.
func (p *simulated) InLine() bool { return false }

// EndLines does nothing.
func (p *simulated) EndLines() {}
