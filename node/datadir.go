package node

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/libp2p/go-libp2p/core/crypto"
	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/sdk/ipc"
)

// dataDir is the peer's directory, locked against other peers.
type dataDir struct {
	path    string
	lock    *os.File
	private bool
	user    userDirs

	removeSocketDir func() error // nil unless the peer is private or a bridge
	// delegator is the data directory of the client that this peer acts as, or "".
	delegator string
}

const lockName = "lock"

// lockDataDir makes the directory that c names, and locks it.
func lockDataDir(c *Config) (_ *dataDir, err error) {
	d := &dataDir{path: c.DataDir, private: c.Private}
	defer func() {
		if err != nil {
			d.user.close()
		}
	}()
	switch {
	case c.Private && c.DataDir == "":
		d.path, d.lock, err = d.user.makePrivate()
	case c.DataDir == "":
		d.path, err = defaultDataDir()
	default: // absolute, because workers have other working directories
		d.path, err = filepath.Abs(c.DataDir)
	}
	if err != nil {
		return nil, fmt.Errorf("choose a data directory: %w", err)
	}
	if err := os.MkdirAll(d.path, 0o700); err != nil {
		return nil, fmt.Errorf("%w: make the data directory: %w", ErrConfig, err)
	}
	if d.lock == nil {
		d.lock, err = os.OpenFile(filepath.Join(d.path, lockName), os.O_CREATE|os.O_RDWR, 0o600)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: the data directory is not ours to write: %w", ErrConfig, err)
	}
	if err := unix.Flock(int(d.lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		holder, _ := io.ReadAll(io.LimitReader(d.lock, 32))
		_ = d.lock.Close()
		return nil, fmt.Errorf("data directory %s is %w (process %s): stop that one, or choose another with --data-dir",
			d.path, ErrInUse, holder)
	}
	switch {
	case c.Socket != "":
	case !c.Private && !c.sharesDataDir():
		c.Socket = ipc.DefaultSocket()
	default:
		if c.Socket, d.removeSocketDir, err = socketIn(d.path); err != nil {
			d.close()
			return nil, err
		}
	}
	_ = d.lock.Truncate(0)
	_, _ = d.lock.WriteAt([]byte(fmt.Sprint(os.Getpid())), 0)
	for _, sub := range []string{"keys", "tmp", "logs", "programs"} {
		if err := os.MkdirAll(filepath.Join(d.path, sub), 0o700); err != nil {
			d.close()
			return nil, fmt.Errorf("%w: make the data directory: %w", ErrConfig, err)
		}
	}
	return d, nil
}

// Dirs lists the directories that a peer with this configuration writes to.
func (c *Config) Dirs() ([]string, error) {
	dirs := []string{c.DataDir}
	if c.DataDir == "" {
		var err error
		if dirs[0], err = defaultDataDir(); err != nil {
			return nil, fmt.Errorf("choose a data directory: %w", err)
		}
	}
	if c.SpillDir != "" && c.SpillDir != "off" {
		dirs = append(dirs, c.SpillDir)
	}
	return dirs, nil
}

// keysDir is the directory of the peer's keys in its data directory.
const keysDir = "keys"

// historyDir is the archive of ended jobs in the data directory.
const historyDir = "history"

// keyName is the file of the peer's own key in keysDir.
const keyName = "peer.key"

func (d *dataDir) keys() string { return filepath.Join(d.path, keysDir) }

func (d *dataDir) spill(configured string) (string, error) {
	switch configured {
	case "off":
		return "", nil
	case "":
		configured = filepath.Join(d.path, "spill")
		if err := os.MkdirAll(configured, 0o700); err != nil {
			return "", fmt.Errorf("%w: make the spill directory: %w", ErrConfig, err)
		}
	}
	return configured, nil
}

// readKey reads the Ed25519 key of the peer that has a data directory.
func readKey(dataDir string) (crypto.PrivKey, error) {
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

// key reads the peer's key, or makes one.
func (d *dataDir) key() (crypto.PrivKey, error) {
	if key, err := readKey(d.path); !errors.Is(err, os.ErrNotExist) {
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
	return key, atomicfile.Write(filepath.Join(d.keys(), keyName), b) // a half-written key would be unusable
}

func (d *dataDir) close() {
	if d == nil {
		return
	}
	if d.private {
		_ = os.RemoveAll(d.path)
	}
	if d.removeSocketDir != nil {
		_ = d.removeSocketDir()
	}
	_ = d.lock.Close()
	d.user.close()
}
