package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	raygo "github.com/raygo/raygo/sdk"
)

// stage holds the processes and buffers that workloads share. Each is created on first use and kept for later
// workloads, so that its start is not timed.
type stage struct {
	quick   bool   // see Options.Quick
	dir     string // a temporary directory for sockets, which close removes
	profile string // see Options.Profile

	// The peer of the single-peer workloads, and the driver's session at it that most of them use.
	address string
	peer    *process
	sctx    context.Context // carries session
	session *raygo.Session
	unprof  func() // stops the CPU profiles of driver and workers, and writes them

	// The echo, which is the floor of calls: processes that pass frames as a peer and its workers do.
	echo        string      // the path of the socket that the echo's peer listens on
	echoParts   []*process  // the echo's peer, followed by its workers
	client      *echoClient // this process as a driver of the echo
	drivers     []*process  // drivers of the real peer, for the workload with several drivers
	echoDrivers []*process  // drivers of the echo, for that workload's floor

	source, target []byte      // the buffers that large values are copied from and to
	queued         *queueTimes // the result of the last run of the queue workload, or nil

	at      *world   // the cluster of the workloads between peers, or nil
	streams *streams // the bare libp2p connection that their floors use, or nil
	landing []byte   // the buffer that receives the floor of a transfer
}

// size returns full, or the smaller number in a quick run.
func (st *stage) size(full, quick int) int {
	if st.quick {
		return quick
	}
	return full
}

// startPeer starts the peer once.
func (st *stage) startPeer() error {
	if st.peer != nil {
		return nil
	}
	p, address, err := startProcess("peer", st.profile)
	if err != nil {
		return err
	}
	st.peer, st.address = p, address
	return nil
}

// driver returns a context in the session that most workloads share.
func (st *stage) driver(ctx context.Context) (context.Context, error) {
	if st.sctx != nil {
		return st.sctx, nil
	}
	if err := st.startPeer(); err != nil {
		return nil, err
	}
	var err error
	if st.sctx, st.session, err = st.attach(ctx); err != nil {
		return nil, err
	}
	if err := warm(st.sctx); err != nil {
		return nil, err
	}
	st.unprof, err = profileAll(st.sctx, st.profile)
	return st.sctx, err
}

// attach opens a new session, and so a new job, at the stage's peer. The caller must close it.
func (st *stage) attach(ctx context.Context) (context.Context, *raygo.Session, error) {
	if err := st.startPeer(); err != nil {
		return nil, nil, err
	}
	return raygo.Init(ctx, raygo.Address(st.address), raygo.JobName("raygo bench"))
}

// warm makes some calls to start workers and define classes.
func warm(ctx context.Context) error {
	if err := taskCalls(ctx, 2000, 200); err != nil {
		return fmt.Errorf("first calls: %w", err)
	}
	return nil
}

// startEcho starts the echo's peer and workers, connects st.client, and warms them up. Later calls do nothing.
func (st *stage) startEcho() error {
	if st.client != nil {
		return nil
	}
	st.echo = filepath.Join(st.dir, "echo.sock")
	start := func(role string, args ...string) error {
		p, _, err := startProcess(role, args...)
		if err == nil {
			st.echoParts = append(st.echoParts, p)
		}
		return err
	}
	if err := start("echo-peer", st.echo); err != nil {
		return err
	}
	for i := range echoWorkers {
		if err := start("echo-worker", st.echo, fmt.Sprint(i)); err != nil {
			return err
		}
	}
	var err error
	if st.client, err = newEchoClient(st.echo, 0); err != nil {
		return err
	}
	return st.client.calls(2000, 200)
}

// close ends everything that was started.
func (st *stage) close() {
	if st.session != nil {
		st.unprof()
		_ = st.session.Close()
	}
	if st.client != nil {
		_ = st.client.conn.Close()
	}
	if st.at != nil {
		st.at.close()
	}
	if st.streams != nil {
		st.streams.close()
	}
	all := append(append(append([]*process{}, st.drivers...), st.echoDrivers...), st.peer)
	for _, p := range append(all, st.echoParts...) {
		if p != nil {
			p.stop()
		}
	}
	_ = os.RemoveAll(st.dir)
}

// errWrong says that a workload's result is not what was computed.
var errWrong = errors.New("a result is wrong")
