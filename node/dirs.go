package node

import (
	"fmt"
	"os"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/lockdir"
	"github.com/raygo/raygo/node/internal/datadir"
	"github.com/raygo/raygo/node/internal/memoizer"
)

// Dirs lists the directories that a peer with this configuration writes to.
func (c *Config) Dirs() ([]string, error) {
	dirs := []string{c.DataDir}
	if c.DataDir == "" {
		var err error
		if dirs[0], err = datadir.OfHost(); err != nil {
			return nil, fmt.Errorf("choose a data directory: %w", err)
		}
		if lockdir.OnNetwork(dirs[0]) {
			dirs = append(dirs, os.TempDir())
		}
	}
	if c.SpillDir != "" && c.SpillDir != "off" {
		dirs = append(dirs, c.SpillDir)
	}
	if c.FilesDir != "" {
		dirs = append(dirs, c.FilesDir)
	}
	return dirs, nil
}

// lockDataDir takes the directory that c names, and chooses the socket if c does not.
func lockDataDir(c *Config) (*datadir.Dir, error) {
	d, err := datadir.Open(c.DataDir, c.Private)
	if err == nil {
		err = d.OpenShelves(c.FilesDir, c.FilesDirTemporary)
	}
	if err == nil && c.Provisioned {
		d.KeepPackages()
	}
	if err == nil && c.ShowsPast {
		err = d.LinkRuns()
	}
	switch {
	case err != nil:
		d.Close()
		return nil, err
	case c.Socket != "":
	case !c.Private && !c.sharesDataDir():
		c.Socket = ipc.DefaultSocket()
	default:
		if c.Socket, err = d.OwnSocket(); err != nil {
			d.Close()
			return nil, err
		}
	}
	return d, nil
}

// ClientDir returns the directory for the raygo command's saved membership, or "" if the user has
// no home. A peer on this machine is a separate member, with its own directory.
func ClientDir() string { return datadir.ClientDir() }

// TempDir makes a temporary directory that the peers of this user hide from their tasks. If the
// process is killed before it calls remove, the next such directory or private peer clears it away.
func TempDir() (path string, remove func() error, err error) { return datadir.TempDir() }

// SocketDir is TempDir for a directory that takes sockets with names of up to 24 bytes. It is below
// /tmp if $TMPDIR is too long for that.
func SocketDir() (path string, remove func() error, err error) { return datadir.SocketDir() }

// PrivateSockets lists the sockets of this user's private peers, the newest first. The peer of one may have ended.
func PrivateSockets() []string { return datadir.PrivateSockets() }

// Shelves lists the directories on this machine in which the user's peers may have left files of jobs. dirs are further
// values of Config.DataDir or Config.FilesDir.
func Shelves(dirs ...string) []string { return datadir.Shelves(dirs) }

// LocalCache lists the results that the user's private peers have cached on this machine, or removes them. The
// arguments are those of ipc.QueryCache and ipc.QueryClearCache.
func LocalCache(functions []string, remove bool) ([]ipc.CacheRow, error) {
	disk := memoizer.NewDisk(memoizer.DiskConfig{Path: datadir.UsersCache()})
	if remove {
		return disk.Clear(memoizer.LocalUser, functions)
	}
	return disk.List(memoizer.LocalUser, functions)
}
