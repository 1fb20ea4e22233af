package up

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/raygo/raygo/internal/atomicfile"
)

// drainedDir has an empty file for each SSH host that raygo drain has taken out, named by the index of its pool.
// Commands write these files and the autoscaler reads them, since only the autoscaler may write the state file.
const drainedDir = "drained"

// Host is an SSH host of the cluster.
type Host struct {
	// Name is as the user gave it to --ssh.
	Name string
	// Peer is the ID of its peer, if one has joined.
	Peer string
	// Starting says that a peer has been started there, and has not joined yet.
	Starting bool

	mark string
}

// Hosts returns the SSH hosts of the cluster that this machine has started, if the given peer is its local peer.
func Hosts(localPeer string) (hosts []Host) {
	d, err := Here()
	if err != nil {
		return nil
	}
	s, err := d.Load()
	if err != nil || s.Peer != localPeer {
		return nil
	}
	for pool := range s.Pools {
		if s.Pools[pool].Host == "" || s.Pools[pool].Dropped {
			continue
		}
		h := Host{Name: s.Pools[pool].Host, mark: d.drainMark(pool)}
		for _, m := range s.Machines {
			if m.Pool == pool && !m.Removing {
				h.Peer, h.Starting = m.Peer, m.Peer == ""
			}
		}
		hosts = append(hosts, h)
	}
	return hosts
}

// SetDrained says whether the autoscaler must leave the host without a peer.
func (h Host) SetDrained(drained bool) error {
	if !drained {
		return os.RemoveAll(h.mark)
	}
	if err := os.MkdirAll(filepath.Dir(h.mark), 0o700); err != nil {
		return err
	}
	return atomicfile.WriteSynced(h.mark, nil)
}

// DrainedNote tells the user how a drained host gets a peer again.
func DrainedNote(host string) string {
	return fmt.Sprintf("the autoscaler starts no peer on %s until 'raygo drain %[1]s --undo'", host)
}

// ReadDrained sets Drained in the pools of s. A mark that cannot be read counts as present.
func (d Dir) ReadDrained(s *State) {
	for pool := range s.Pools {
		_, err := os.Stat(d.drainMark(pool))
		s.Pools[pool].Drained = !errors.Is(err, fs.ErrNotExist)
	}
}

func (d Dir) drainMark(pool int) string { return filepath.Join(d.path(drainedDir), strconv.Itoa(pool)) }
