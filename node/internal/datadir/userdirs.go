package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/lockdir"
)

// userDirs are the directories where this user's peers and commands keep secrets by default. Every
// peer hides all of them from its tasks, so a new one belongs in prepare.
type userDirs struct {
	// warn limits the warning about the directory of private peers to one.
	warn sync.Once
	tmp  string // takes the place of $TMPDIR, if set

	mu sync.Mutex
	// private is the parent of private peers' directories. It is held against removal, which would also remove the
	// mounts that hide it.
	private *lockdir.Shared
}

// Default is the default data directory. Hosts that share it have one each: see OfHost.
func Default() (string, error) {
	if dir := os.Getenv("XDG_DATA_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "raygo"), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("%w; set --data-dir", err)
	}
	return filepath.Join(home, ".local", "share", "raygo"), nil
}

// ClientDir returns the directory for the raygo command's saved membership, or "" if the user has
// no home. A peer on this machine is a separate member, with its own directory.
func ClientDir() string {
	dir, err := Default()
	if err != nil {
		return ""
	}
	return dir + "-client"
}

// privateParent returns the parent of private peers' directories, which stays until close. Its
// name is short, because it is part of their sockets' paths.
func (u *userDirs) privateParent() (string, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.private.There() {
		u.private.Release()
		var err error
		u.private, err = lockdir.Share(privateParentIn(cmp.Or(u.tmp, os.TempDir())))
		if err != nil {
			return "", err
		}
	}
	return u.private.Path(), nil
}

func privateParentIn(tmp string) string {
	return Absolute(filepath.Join(tmp, fmt.Sprint("raygo-p", os.Geteuid())))
}

// makePrivate makes a private peer's directory. Another user can take the usual parent's name. That
// must not stop the peer or expose it, so it then uses the default data directory.
func (u *userDirs) makePrivate() (path string, lock *os.File, err error) {
	parent, unusable := u.privateParent()
	if unusable != nil {
		if parent, err = Default(); err == nil {
			parent = filepath.Join(parent, "private")
			err = makeInHome(parent)
		}
		if err != nil {
			return "", nil, fmt.Errorf("%w; set TMPDIR to another directory", unusable)
		}
	}
	return lockdir.Kind{Lock: lockName}.Make(parent)
}

// TempDir makes a temporary directory that the peers of this user hide from their tasks. If the
// process is killed before it calls remove, the next such directory or private peer clears it away.
func TempDir() (path string, remove func() error, err error) {
	return tempDirIn("")
}

// SocketDir is TempDir for a directory that takes sockets with names of up to 24 bytes. It is below
// /tmp if $TMPDIR is too long for that.
func SocketDir() (path string, remove func() error, err error) {
	path, remove, err = TempDir()
	if err != nil || fitsSocket(filepath.Join(path, strings.Repeat("x", 24))) {
		return path, remove, err
	}
	if err := remove(); err != nil {
		return "", nil, err
	}
	return tempDirIn("/tmp")
}

// fitsSocket reports whether a socket can have this path, and a peer can name it in JSON.
func fitsSocket(path string) bool { return ipc.CheckSocketPath(path) == nil && utf8.ValidString(path) }

// socketIn returns a path for a socket in dir. If that does not fit, it is one in a new directory
// below /tmp. Only then does remove do anything.
func socketIn(dir string) (path string, remove func() error, err error) {
	const name = "peer.sock"
	path = filepath.Join(dir, name)
	if fitsSocket(path) {
		return path, func() error { return nil }, nil
	}
	dir, remove, err = tempDirIn("/tmp")
	if err != nil {
		return "", nil, fmt.Errorf("%s cannot be a socket's path, and creating one in /tmp failed: %w", path, err)
	}
	short := filepath.Join(dir, name)
	_ = os.Symlink(short, path) // without the link, only PrivateSockets misses the peer
	return short, remove, nil
}

// tempDirIn is like TempDir, but uses tmp in place of $TMPDIR unless it is empty.
func tempDirIn(tmp string) (path string, remove func() error, err error) {
	u := &userDirs{tmp: tmp}
	dir, lock, err := u.makePrivate()
	if err != nil {
		u.close()
		return "", nil, err
	}
	remove = func() error {
		defer u.close()
		defer lock.Close()
		return os.RemoveAll(dir)
	}
	path = filepath.Join(dir, "t") // so that none of the caller's files is taken for the lock
	if err := os.Mkdir(path, 0o700); err != nil {
		return "", nil, errors.Join(err, remove())
	}
	return path, remove, nil
}

// prepare lists the directories, and makes the missing ones: a mount can only hide what is there,
// and a key may arrive while a job runs. A failure, as in a read-only home, does not stop the job,
// since the user's other processes cannot make the directory either.
func (u *userDirs) prepare(log *slog.Logger) []string {
	dirs := []string{filepath.Dir(ipc.DefaultSocket())}
	_ = makeInHome(dirs[0])
	if data, err := Default(); err == nil {
		for _, dir := range []string{data, ClientDir()} {
			_ = makeInHome(dir)
			dirs = append(dirs, dir)
		}
	}
	parent, err := u.privateParent()
	if err != nil {
		u.warn.Do(func() { log.Warn("the directory of private peers cannot be hidden from tasks", "err", err) })
		return dirs
	}
	return append(dirs, parent)
}

// makeInHome makes a directory and its parents, if checkHome allows that.
func makeInHome(dir string) error {
	if err := checkHome(dir); err != nil {
		return err
	}
	return os.MkdirAll(dir, 0o700)
}

// checkHome returns an error if root would make dir in another user's directory. That happens under sudo -E, and
// would lock that user out of it.
func checkHome(dir string) error {
	var st unix.Stat_t
	up := dir
	for errors.Is(unix.Stat(up, &st), fs.ErrNotExist) && up != filepath.Dir(up) {
		up = filepath.Dir(up)
	}
	if os.Geteuid() == 0 && st.Uid != 0 {
		return fmt.Errorf("%s belongs to user %d", up, st.Uid)
	}
	return nil
}

func (u *userDirs) close() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.private.Release()
	u.private = nil
}

// PrivateSockets lists the sockets of this user's private peers that have the same $TMPDIR or $RAY_TMPDIR, the newest
// first. The peer of one may have ended. Python's _peer.private_address does the same.
func PrivateSockets() []string {
	made := map[string]time.Time{}
	for _, tmp := range []string{os.TempDir(), cmp.Or(os.Getenv("RAY_TMPDIR"), os.TempDir())} {
		parent := privateParentIn(tmp)
		if ipc.CheckSocketDir(filepath.Join(parent, "any")) != nil { // another user could have put them there
			continue
		}
		dirs, _ := os.ReadDir(parent) // then there are none
		for _, dir := range dirs {
			socket := filepath.Join(parent, dir.Name(), "peer.sock")
			if target, err := os.Readlink(socket); err == nil { // see socketIn
				socket = target
			}
			if info, err := os.Stat(socket); err == nil {
				made[socket] = info.ModTime()
			}
		}
	}
	return slices.SortedFunc(maps.Keys(made), func(a, b string) int { return made[b].Compare(made[a]) })
}
