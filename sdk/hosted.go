package raygo

import (
	"context"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/simhook"
)

// hosted is the state of a worker that runs inside another process. over is closed where a worker
// with a process of its own would exit.
type hosted struct {
	once sync.Once
	over chan struct{}
	// started may be nil.
	started simhook.Started
}

func (h *hosted) end() { h.once.Do(func() { close(h.over) }) }

// begins tells a simulation that a function starts, and waits for the end of the worker if that kills its peer.
func (h *hosted) begins(function string) {
	if h != nil && h.started != nil && h.started(function) {
		<-h.over
	}
}

// ServeOn runs a worker inside this process, for the peer at the other end of conn. It returns when
// the peer stops the worker or ctx ends. The worker is not isolated. Package simnet uses it to run
// a program's functions on simulated machines.
func ServeOn(ctx context.Context, conn *ipc.Conn) error {
	s, err := attach(ctx, conn, ipc.RoleWorker, config{inside: true}, nil)
	if err != nil {
		return err
	}
	w := s.worker
	w.hosted = &hosted{over: make(chan struct{}), started: simhook.Of(ctx)}
	s.routines.Go(w.execute)
	select {
	case <-w.hosted.over:
	case <-ctx.Done():
		w.hosted.end()
	}
	s.end(&ipc.Goodbye{State: ipc.JobFinished})
	return nil
}

// WithConn attaches over the in-process connection that dial returns. It is meant for simulations.
// The session does not reconnect, and the garbage collector releases no refs: they are held until
// Release or the end of the session.
func WithConn(dial func(ctx context.Context) (*ipc.Conn, error)) InitOption {
	return func(c *config) error { c.conn, c.inside = dial, true; return nil }
}
