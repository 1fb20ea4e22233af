package ipc

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// DefaultSocket is where a peer of this user listens unless it is told
// otherwise: $XDG_RUNTIME_DIR/raygo/peer.sock, else /tmp/raygo-<uid>/peer.sock.
// A batch job inherits that variable from the login node without the directory, so it counts only
// if the directory can be written to.
func DefaultSocket() string {
	const writeAndSearch = 0o3
	if dir := os.Getenv("XDG_RUNTIME_DIR"); filepath.IsAbs(dir) && syscall.Access(dir, writeAndSearch) == nil {
		return filepath.Join(dir, "raygo", "peer.sock")
	}
	return filepath.Join("/tmp", "raygo-"+strconv.Itoa(os.Getuid()), "peer.sock")
}

// MaxSocketPath is the longest path, in bytes, that a socket may have.
const MaxSocketPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// CheckSocketPath returns a clear error if path is too long for a socket. The system would only say
// "invalid argument".
func CheckSocketPath(path string) error {
	if len(path) > MaxSocketPath {
		return fmt.Errorf("the path has %d bytes, and the limit for a socket is %d", len(path), MaxSocketPath)
	}
	return nil
}

// CheckSocketDir checks that only this user can have created the socket at path. Its parent must be
// a real directory that this user owns and others cannot access. If that is missing, the error is
// fs.ErrNotExist.
func CheckSocketDir(path string) error {
	dir := filepath.Dir(path)
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	switch {
	case !info.IsDir():
		return fmt.Errorf("%s is not a directory", dir)
	case ok && int(st.Uid) != os.Getuid():
		return fmt.Errorf("%s belongs to user %d, not to you (%d): %w", dir, st.Uid, os.Getuid(), fs.ErrPermission)
	case info.Mode().Perm()&0o077 != 0:
		return fmt.Errorf("%s is open to other users (mode %o, want 700): %w",
			dir, info.Mode().Perm(), fs.ErrPermission)
	}
	return nil
}

// MakeSocketDir makes the directory of path, closed to others, or verifies the
// one that is there.
func MakeSocketDir(path string) error {
	if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return CheckSocketDir(path)
}

// AppendFrames adds complete frames to what is to be sent and returns how many
// bytes wait. It copies b and waits when the limit is exceeded.
func (n *Conn) AppendFrames(b []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for n.limit > 0 && len(n.out) > n.limit && n.err == nil {
		n.wake()
		n.more.Wait()
	}
	if n.err != nil {
		return 0, n.err
	}
	n.out = append(n.out, b...)
	return len(n.out), nil
}
