package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// socket is where the programs of this machine connect.
type socket struct {
	n        *Node
	listener *net.UnixListener
	file     os.FileInfo // of the listener
}

// listen opens the socket. A stale file is replaced; one that a peer serves is
// not.
func (s *socket) listen() error {
	path := s.n.cfg.Socket
	if err := makeSocketDir(path); err != nil {
		return fmt.Errorf("%w: the socket's directory: %w", ErrConfig, err)
	}
	if c, err := net.DialTimeout("unix", path, time.Second); err == nil {
		_ = c.Close()
		return fmt.Errorf("socket %s is %w: stop that one, or choose another with --socket", path, ErrInUse)
	} else if !errors.Is(err, os.ErrNotExist) {
		if err := removeSocket(path); err != nil {
			return err
		}
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return fmt.Errorf("listen on socket %s: %w", path, err)
	}
	l.SetUnlinkOnClose(false) // by then the path may belong to another peer
	if s.file, err = os.Lstat(path); err == nil {
		err = os.Chmod(path, 0o600)
	}
	if err != nil {
		_ = l.Close()
		return fmt.Errorf("close socket %s to other users: %w", path, err)
	}
	s.listener = l
	return nil
}

// makeSocketDir creates the socket's directory. The default one may lie under /tmp, so it must
// belong to us alone. One that the user chose is not checked: the socket itself is private anyway.
func makeSocketDir(path string) error {
	if path == ipc.DefaultSocket() {
		return ipc.MakeSocketDir(path)
	}
	return os.MkdirAll(filepath.Dir(path), 0o700)
}

// absolute makes a path usable from any directory. The listener keeps the relative one, because
// socket paths must be short.
func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

func removeSocket(path string) error {
	st, err := os.Lstat(path)
	if err != nil {
		return nil
	}
	if st.Mode()&os.ModeSocket == 0 {
		return fmt.Errorf("%w: %s is there and is not a socket", ErrConfig, path)
	}
	return os.Remove(path)
}

// close closes the socket and removes its file, unless another peer has replaced that file.
func (s *socket) close() {
	if s.listener == nil {
		return
	}
	if st, err := os.Lstat(s.n.cfg.Socket); err == nil && os.SameFile(st, s.file) {
		_ = os.Remove(s.n.cfg.Socket)
	}
	_ = s.listener.Close()
}

// accept serves the socket.
func (s *socket) accept(ctx context.Context) error {
	stop := context.AfterFunc(ctx, s.close)
	defer stop()
	for {
		c, err := s.listener.AcceptUnix()
		switch {
		case errors.Is(err, net.ErrClosed) || ctx.Err() != nil:
			return nil
		case err != nil:
			s.n.log.Warn("accept on the socket", "err", err)
			if !errors.Is(err, os.ErrDeadlineExceeded) {
				time.Sleep(10 * time.Millisecond) // out of descriptors: let some close
			}
			continue
		}
		s.n.wg.Go(func() { s.attach(c) })
	}
}

// attach serves a process that connected to the socket, to its end.
func (s *socket) attach(c *net.UnixConn) {
	conn := ipc.NewConn(c, 0)
	if err := closedToWorkers(conn); err != nil {
		s.n.log.Warn("refused a program", "err", err)
		s.n.newProc(conn).hangUp(raygo.Fail(raygo.CodeRefused, "%v", err))
		return
	}
	s.serve(conn)
}

// serve speaks the handshake on a connection and serves the process at its other
// end.
func (s *socket) serve(c *ipc.Conn) {
	n := s.n
	p := n.newProc(c)
	defer func() { _ = p.conn.Close() }()
	err := p.greet()
	if err == nil {
		err = p.admit()
	}
	if err != nil {
		if !errors.Is(err, io.EOF) {
			n.log.Info("refused a program", "pid", p.pid, "err", err)
		}
		p.hangUp(p.forProgram(asFailure(err)))
		return
	}
	p.serve()
	p.driverEnded()
	n.do(&msg.ProcGone{Proc: p.id})
	n.turn(func() {
		if p.job != nil {
			p.job.drivers = slices.DeleteFunc(p.job.drivers, func(q *proc) bool { return q == p })
			p.job.tellReads()
			n.detached.driverLeft(p.job)
		}
	})
}

// closedToWorkers refuses connections from tasks, because the socket grants the rights of the
// peer's user. It checks at once, before the process ID can be reused.
func closedToWorkers(c *ipc.Conn) error {
	pid, _, err := c.PeerCred()
	if err != nil {
		return err
	}
	within, err := launch.IsWorker(pid)
	if err == nil && within {
		err = fmt.Errorf("process %d belongs to a task: tasks reach the cluster by the context that they are given, "+
			"not by the peer's socket", pid)
	}
	return err
}
