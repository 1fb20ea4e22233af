// Package socket listens on a peer's Unix socket, and recreates the socket file if it is removed.
package socket

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/node/internal/startup"
)

// Socket is where the programs of this machine connect.
type Socket struct {
	path      string
	isDefault bool // it follows ipc.DefaultSocket
	accepted  func(*net.UnixConn)
	log       *slog.Logger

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

// Listen opens a socket. Run gives each connection to accepted, which must not block.
func Listen(path string, accepted func(*net.UnixConn), log *slog.Logger) (*Socket, error) {
	l, err := listenAt(path)
	if err != nil {
		return nil, err
	}
	return &Socket{
		path: path, isDefault: path == ipc.DefaultSocket(), accepted: accepted, log: log, listeners: []listener{l},
	}, nil
}

// listenAt replaces a stale file, but not one that a peer serves.
func listenAt(path string) (listener, error) {
	if err := makeSocketDir(path); err != nil {
		return listener{}, fmt.Errorf("%w: the socket's directory: %w", startup.ErrConfig, err)
	}
	if c, err := net.DialTimeout("unix", path, time.Second); err == nil {
		_ = c.Close()
		return listener{}, fmt.Errorf("socket %s is %w: stop that one, or choose another with --socket",
			path, startup.ErrInUse)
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

// removeSocket removes a stale socket file, and refuses to remove anything else.
func removeSocket(path string) error {
	st, err := os.Lstat(path)
	if err != nil {
		return nil
	}
	if st.Mode()&os.ModeSocket == 0 {
		return fmt.Errorf("%w: %s exists and is not a socket", startup.ErrConfig, path)
	}
	return os.Remove(path)
}

// Close closes the socket and removes its file, unless another peer has replaced that file. It does
// nothing for nil.
func (s *Socket) Close() {
	if s == nil {
		return
	}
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

// Run serves the socket until ctx ends.
func (s *Socket) Run(ctx context.Context) error {
	var accepting sync.WaitGroup
	defer accepting.Wait()
	defer s.Close()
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
func (s *Socket) restore() (_ listener, made bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	path := s.path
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
		s.log.Warn("the socket is gone, and cannot be made again", "err", err)
		return listener{}, false
	}
	s.log.Info("the socket file was removed; listening again", "socket", path)
	s.listeners = append(s.listeners, l)
	return l, true
}

// acceptAt serves a listener until it is closed.
func (s *Socket) acceptAt(l listener) {
	for {
		c, err := l.AcceptUnix()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			s.log.Warn("accept on the socket", "err", err)
			time.Sleep(10 * time.Millisecond) // out of descriptors: let some close
			continue
		}
		s.accepted(c)
	}
}
