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
	"sync"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// socket is where the programs of this machine connect.
type socket struct {
	n         *Node
	isDefault bool // it follows ipc.DefaultSocket

	mu        sync.Mutex
	listeners []listener // one for each path that has been the socket's and is still there: two at most
	closed    bool
}

// A listener accepts at one path.
type listener struct {
	*net.UnixListener
	path string
	file os.FileInfo
}

// inPlace reports whether the path still leads to this listener.
func (l listener) inPlace() bool {
	now, err := os.Lstat(l.path)
	return err == nil && os.SameFile(now, l.file)
}

// socketCheck is how often the peer looks whether its socket's file is still there.
const socketCheck = 5 * time.Second

// listen opens the socket.
func (s *socket) listen() error {
	l, err := listenAt(s.n.cfg.Socket)
	if err == nil {
		s.listeners, s.isDefault = []listener{l}, l.path == ipc.DefaultSocket()
	}
	return err
}

// listenAt replaces a stale file, but not one that a peer serves.
func listenAt(path string) (listener, error) {
	if err := makeSocketDir(path); err != nil {
		return listener{}, fmt.Errorf("%w: the socket's directory: %w", ErrConfig, err)
	}
	if c, err := net.DialTimeout("unix", path, time.Second); err == nil {
		_ = c.Close()
		return listener{}, fmt.Errorf("socket %s is %w: stop that one, or choose another with --socket", path, ErrInUse)
	} else if !errors.Is(err, os.ErrNotExist) {
		if err := removeSocket(path); err != nil {
			return listener{}, err
		}
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return listener{}, fmt.Errorf("listen on socket %s: %w", path, err)
	}
	l.SetUnlinkOnClose(false) // by then the path may belong to another peer
	file, err := os.Lstat(path)
	if err == nil {
		err = os.Chmod(path, 0o600)
	}
	if err != nil {
		_ = l.Close()
		return listener{}, fmt.Errorf("close socket %s to other users: %w", path, err)
	}
	return listener{l, path, file}, nil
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
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.listeners {
		if l.inPlace() {
			_ = os.Remove(l.path)
		}
		_ = l.Close()
	}
	s.listeners, s.closed = nil, true
}

// accept serves the socket until ctx ends.
func (s *socket) accept(ctx context.Context) error {
	var accepting sync.WaitGroup
	defer accepting.Wait()
	defer s.close()
	s.mu.Lock()
	for _, l := range s.listeners {
		accepting.Go(func() { s.acceptAt(l) })
	}
	s.mu.Unlock()
	check := time.NewTicker(socketCheck)
	defer check.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-check.C:
		}
		if l, made := s.restore(); made {
			accepting.Go(func() { s.acceptAt(l) })
		}
	}
}

// restore listens again if programs would find no socket. logind removes $XDG_RUNTIME_DIR at the
// user's last logout and makes it at the next login, and each moves the default socket. A socket
// whose directory the user chose and has removed stays away.
func (s *socket) restore() (_ listener, made bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	path := s.n.cfg.Socket
	if s.isDefault {
		path = ipc.DefaultSocket()
	} else if _, err := os.Stat(filepath.Dir(path)); err != nil {
		return listener{}, false
	}
	if _, err := os.Lstat(path); s.closed || !errors.Is(err, os.ErrNotExist) {
		return listener{}, false
	}
	var kept []listener
	for _, l := range s.listeners {
		if l.inPlace() {
			kept = append(kept, l)
		} else {
			_ = l.Close()
		}
	}
	s.listeners = kept
	l, err := listenAt(path)
	if err != nil {
		s.n.log.Warn("the socket is gone, and cannot be made again", "err", err)
		return listener{}, false
	}
	s.n.log.Info("programs would find no socket, so the peer listens again", "socket", path)
	s.listeners = append(s.listeners, l)
	return l, true
}

// acceptAt serves a listener until it is closed.
func (s *socket) acceptAt(l listener) {
	for {
		c, err := l.AcceptUnix()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			s.n.log.Warn("accept on the socket", "err", err)
			time.Sleep(10 * time.Millisecond) // out of descriptors: let some close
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
