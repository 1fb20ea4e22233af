package node

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/lockdir"
	"github.com/raygo/raygo/sdk/ipc"
)

// dataDir is the peer's directory, locked against other peers.
type dataDir struct {
	path    string
	lock    *dataLock // nil if path is temporary
	private bool
	user    userDirs

	// scratch has the spill files and the tasks' temporary files. It is path, unless hosts share that.
	scratch  string
	tempLock *os.File // held if scratch is temporary

	removeSocketDir func() error // nil unless the peer is private or a bridge
	// delegator is the data directory of the client that this peer acts as, or "".
	delegator string
}

// take makes the directory that c names, and locks it.
func (d *dataDir) take(c *Config) (err error) {
	if c.Private && c.DataDir == "" {
		if d.path, d.tempLock, err = d.user.makePrivate(); err != nil {
			return fmt.Errorf("choose a data directory: %w", err)
		}
		d.scratch = d.path
		return nil
	}
	named, err := filepath.Abs(c.DataDir) // because workers have other working directories
	if c.DataDir == "" {
		named, err = defaultDataDir()
	}
	if err != nil {
		return fmt.Errorf("choose a data directory: %w", err)
	}
	here := siteOf(named)
	if c.DataDir != "" {
		d.path, d.scratch = named, named
		d.lock, err = here.lock(named, true)
		return err
	}
	if d.path, d.lock, err = here.lockDefault(named); err != nil {
		return err
	}
	d.scratch = d.path
	if here.network || d.path != named {
		if d.scratch, d.tempLock, err = d.user.makePrivate(); err != nil {
			d.lock.release()
			return fmt.Errorf("make scratch space outside the shared home: %w", err)
		}
	}
	return nil
}

// lockDataDir takes the directory that c names, and furnishes it.
func lockDataDir(c *Config) (_ *dataDir, err error) {
	d := &dataDir{private: c.Private}
	if err := d.take(c); err != nil {
		d.user.close()
		return nil, err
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
	for _, dir := range []string{d.keys(), d.tmp(), filepath.Join(d.path, "logs"), filepath.Join(d.path, "programs")} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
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
		if dirs[0], err = hostDataDir(); err != nil {
			return nil, fmt.Errorf("choose a data directory: %w", err)
		}
		if lockdir.OnNetwork(dirs[0]) {
			dirs = append(dirs, os.TempDir())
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

func (d *dataDir) tmp() string { return filepath.Join(d.scratch, "tmp") }

func (d *dataDir) spill(configured string) (string, error) {
	switch configured {
	case "off":
		return "", nil
	case "":
		configured = filepath.Join(d.scratch, "spill")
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
	if d.tempLock != nil {
		_ = os.RemoveAll(d.scratch)
		_ = d.tempLock.Close()
	}
	d.lock.release()
	d.user.close()
}
