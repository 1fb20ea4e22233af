// Package datadir manages the directories of a peer and of its user: the data directory and its lock, the temporary
// directories of private peers, and the list of paths that the user's peers hide from their tasks.
//
// # Shared homes
//
//   - If ~/.local/share/raygo itself contains a peer's key, that key stays with the host named in the file "host"
//     there.
//   - On a local disk that only one host has used, a host that was renamed keeps its identity. So does a new
//     container with the old one's volume.
//
// Sharing a home directory also works where locks are local to a host or absent (NFS's nolock, Lustre's localflock
// and noflock). Without locks, the temporary files of a peer that was killed are not removed. NFS, Lustre, GPFS,
// BeeGFS, CephFS, SMB and all FUSE mounts are among those that count as network file systems. Of these, only FUSE
// mounts are tested.
//
// # What is hidden
//
//   - A peer hides its own data directory, socket, spill files and cluster key. It also hides its user's default
//     directories, and creates them first if they are missing: ~/.local/share/raygo, ~/.local/share/raygo-client,
//     the directory of the default socket, and $TMPDIR/raygo-pUID, which holds private peers, bridges and the files
//     of raygo run, replay, demo and bench. It finds them by its own $HOME, $XDG_DATA_HOME, $XDG_RUNTIME_DIR and
//     $TMPDIR.
//   - A peer also hides the files of its user's other peers. Each peer records its paths in
//     ~/.local/share/raygo/hidden.json when it starts, and each job begins with the paths that are recorded at that
//     time. An entry outlives its peer. It expires when its path is gone, or when a data directory no longer has
//     keys/peer.key. The file holds 256 paths. A peer that cannot add its own logs a warning. If chmod makes a
//     directory above a recorded path inaccessible, jobs fail to start until access is restored.
package datadir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/lockdir"
	"github.com/raygo/raygo/node/internal/startup"
)

// Dir is a peer's directory, locked against other peers.
type Dir struct {
	Path    string
	Private bool // it is removed at Close
	// Delegator is the data directory of the client that this peer acts as, or "".
	Delegator string
	// Shelf is where jobs run: LastingShelf, which outlasts a reboot, or TempShelf, which may not. Either may be "".
	Shelf, LastingShelf, TempShelf string
	// OwnShelf is the one in Path, or "" if that is Private.
	OwnShelf   string
	namedShelf *lockdir.Shared // holds a Shelf that the user has named; may be nil
	usersShelf *lockdir.Shared // holds keptDir; may be nil
	packages   *os.File        // holds the directory of KeepPackages; may be nil
	// madeInHome has the directories that were made for keptDir, the deepest first.
	madeInHome []string

	named bool      // the user chose Path
	lock  *dataLock // nil if Path is temporary
	user  userDirs

	// scratch has the spill files and the tasks' temporary files. It is Path, unless hosts share that.
	scratch  string
	tempLock *os.File // held if scratch is temporary

	// unspare ends the lock that keeps cleaners of /tmp away from scratch (lockdir.Spare). It is nil if there is none.
	unspare func()

	removeSocketDir func() error // nil unless OwnSocket was called
}

// Open locks a data directory, and makes its subdirectories. Without a path that is the default one, or a temporary one
// if it is private.
func Open(path string, private bool) (*Dir, error) {
	d := &Dir{Private: private, named: path != ""}
	if err := d.take(path); err != nil {
		d.user.close()
		return nil, err
	}
	for _, dir := range []string{d.Keys(), d.Tmp(), d.Logs(), d.Programs()} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			d.Close()
			return nil, fmt.Errorf("%w: make the data directory: %w", startup.ErrConfig, err)
		}
	}
	if strings.Contains(d.scratch, "/tmp/") {
		d.unspare = lockdir.Spare(d.scratch)
	}
	return d, nil
}

// take makes the directory that path names, and locks it.
func (d *Dir) take(path string) (err error) {
	if d.Private && path == "" {
		if d.Path, d.tempLock, err = d.user.makePrivate(); err != nil {
			return fmt.Errorf("choose a data directory: %w", err)
		}
		d.scratch = d.Path
		return nil
	}
	named, err := filepath.Abs(path) // because workers have other working directories
	if path == "" {
		named, err = Default()
	}
	if err != nil {
		return fmt.Errorf("choose a data directory: %w", err)
	}
	here := siteOf(named)
	if path != "" {
		d.Path, d.scratch = named, named
		d.lock, err = here.lock(named, true)
		return err
	}
	if d.Path, d.lock, err = here.lockDefault(named); err != nil {
		return err
	}
	d.scratch = d.Path
	if here.network || d.Path != named {
		if d.scratch, d.tempLock, err = d.user.makePrivate(); err != nil {
			d.lock.release()
			return fmt.Errorf("make scratch space outside the shared home: %w", err)
		}
	}
	return nil
}

// OwnSocket returns a path for a socket that goes with the directory.
func (d *Dir) OwnSocket() (path string, err error) {
	path, d.removeSocketDir, err = socketIn(d.Path)
	return path, err
}

// keysDir is the directory of the peer's keys in its data directory.
const keysDir = "keys"

// The directories of the history and of the output of workers in a data directory.
const (
	historyDir = "history"
	logsDir    = "logs"
)

// keyName is the file of the peer's own key in keysDir.
const keyName = "peer.key"

// Keys has the peer's secrets.
func (d *Dir) Keys() string { return filepath.Join(d.Path, keysDir) }

// Tmp has the temporary files of tasks.
func (d *Dir) Tmp() string { return filepath.Join(d.scratch, "tmp") }

// Logs has the output of workers.
func (d *Dir) Logs() string { return filepath.Join(d.Path, logsDir) }

// Programs has the programs that the peer keeps.
func (d *Dir) Programs() string { return filepath.Join(d.Path, "programs") }

// JobLogs has the logs and the saved objects of detached jobs.
func (d *Dir) JobLogs() string { return filepath.Join(d.Path, "detached") }

// Packages has the Python packages that the peer has installed.
func (d *Dir) Packages() string {
	if d.packages != nil {
		return d.packages.Name()
	}
	return filepath.Join(d.Path, packagesDir)
}

const packagesDir = "python"

// Cache has the results of memoized calls. temporary says that the data directory does not last, so they go into the
// user's default one. It returns "" if the user has none.
func (d *Dir) Cache(temporary bool) string {
	if !temporary {
		return filepath.Join(d.Path, cacheDir)
	}
	return UsersCache()
}

const cacheDir = "cache"

// UsersCache is the Cache of the default data directory, or "" if the user has no home to write to.
func UsersCache() string {
	data, err := OfHost()
	if err != nil || checkHome(data) != nil {
		return ""
	}
	return filepath.Join(data, cacheDir)
}

// HistoryIn is where a data directory keeps the archive of ended jobs.
func HistoryIn(dataDir string) string { return filepath.Join(dataDir, historyDir) }

// MembershipIn is where a data directory keeps the peer's membership: among its keys.
func MembershipIn(dataDir string) string { return filepath.Join(dataDir, keysDir, "cluster") }

// Spill returns the directory for the object store to spill to, or "" for none.
func (d *Dir) Spill(configured string) (string, error) {
	named, _ := os.Stat(configured) // nil is no file's equal
	scratch, _ := os.Stat(d.scratch)
	if d.unspare != nil && os.SameFile(named, scratch) {
		configured = "" // the store would wait for the lock that spares this directory
	}
	switch configured {
	case "off":
		return "", nil
	case "":
		configured = filepath.Join(d.scratch, "spill")
		if err := os.MkdirAll(configured, 0o700); err != nil {
			return "", fmt.Errorf("%w: make the spill directory: %w", startup.ErrConfig, err)
		}
	}
	return configured, nil
}

// ReadKey reads the Ed25519 key of the peer that has a data directory.
func ReadKey(dataDir string) (crypto.PrivKey, error) {
	path := filepath.Join(dataDir, keysDir, keyName)
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if b, err = format.Body(path, b, "peer key", 1); err != nil {
		return nil, err
	}
	key, err := crypto.UnmarshalPrivateKey(b)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged (%w); move it away, and the peer makes another: "+
			"it has a new ID then, and needs a new invite if it was in a cluster", path, err)
	}
	return key, nil
}

// Key reads the peer's key, or makes one.
func (d *Dir) Key() (crypto.PrivKey, error) {
	if key, err := ReadKey(d.Path); !errors.Is(err, os.ErrNotExist) {
		return key, err
	}
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		return nil, err
	}
	b, err := crypto.MarshalPrivateKey(key)
	if err != nil {
		return nil, err
	}
	write := atomicfile.WriteSynced // Its logs count only under the ID that this key gives the peer.
	if d.Private {
		write = atomicfile.Write
	}
	return key, write(filepath.Join(d.Keys(), keyName), b)
}

// Close lets another peer have the directory, and removes what is temporary. It does nothing for nil.
func (d *Dir) Close() {
	if d == nil {
		return
	}
	if d.unspare != nil {
		defer d.unspare()
	}
	if d.Private {
		_ = os.RemoveAll(d.Path)
	}
	if d.removeSocketDir != nil {
		_ = d.removeSocketDir()
	}
	if d.tempLock != nil {
		_ = os.RemoveAll(d.scratch)
		_ = d.tempLock.Close()
	}
	d.lock.release()
	d.releaseShelves()
	d.user.close()
}

// Absolute makes a path usable from any directory. The listener keeps the relative one, because
// socket paths must be short.
func Absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}
