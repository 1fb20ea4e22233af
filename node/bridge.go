package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/node/internal/datadir"
	"github.com/raygo/raygo/node/internal/history"
)

// A bridge is a client peer through which a program or a command reaches a cluster. A client machine has one
// membership, in ClientDir, and any number of bridges. The first runs in that directory, with its key. While it does,
// each other one is a private peer with a key of its own, to which the client's key delegates. All of them act as the
// same client.

// maxRemembered bounds the addresses that a bridge starts from. It seeks the other known peers too.
const maxRemembered = 8

// Remembered returns addresses of the cluster that this machine has joined as a client, the likeliest
// to answer first, or none. If join is an invite or a token, they are those of its cluster.
func Remembered(join string) (addrs []string, err error) {
	var named []string
	if join != "" {
		if _, named, err = member.Destination(join); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrConfig, err)
		}
	}
	dir := ClientDir()
	if dir == "" || !member.HasJoined(datadir.MembershipIn(dir)) || join != "" && !(&Config{Join: join}).joinedIn(dir) {
		return named, nil
	}
	joined, err := member.Kept(datadir.MembershipIn(dir))
	if err != nil {
		return nil, err
	}
	known, _ := mesh.OpenKnown(filepath.Join(dir, mesh.KnownFile), time.Now()) // the bridge reports a bad file
	addrs = known.Addrs()
	addrs = addrs[:min(len(addrs), maxRemembered)]
	for _, addr := range slices.Concat(named, joined.Addrs) {
		if !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs, nil
}

// KeptMembership returns the certificate that a data directory keeps, or fs.ErrNotExist. An empty
// dataDir is the default one.
func KeptMembership(dataDir string) (_ member.Certificate, err error) {
	if dataDir == "" {
		if dataDir, err = datadir.OfHost(); err != nil {
			return member.Certificate{}, os.ErrNotExist
		}
	}
	joined, err := member.Kept(datadir.MembershipIn(dataDir))
	return joined.Cert, err
}

// UsesClientDir reports whether the peer is a private bridge that takes this machine's membership,
// because it has no other credentials.
func (c *Config) UsesClientDir() bool {
	return c.Client && c.Private && c.DataDir == "" && c.ClusterKeyFile == "" && c.joinedIn(ClientDir())
}

// useClientDir completes the configuration of a bridge with this machine's membership.
func (c *Config) useClientDir() {
	if c.UsesClientDir() {
		c.Private, c.DataDir = false, ClientDir()
	}
}

// sharesDataDir reports whether the peer is a bridge whose data directory is ClientDir, which others want too.
func (c *Config) sharesDataDir() bool {
	return c.Client && !c.Private && c.DataDir != "" && c.DataDir == ClientDir()
}

// joinedIn reports whether a data directory has the membership that the configuration asks for.
func (c *Config) joinedIn(dir string) bool {
	if dir == "" || !member.HasJoined(datadir.MembershipIn(dir)) {
		return false
	}
	if c.Join != "" {
		cluster, _, err := member.Destination(c.Join)
		joined, keptErr := member.Kept(datadir.MembershipIn(dir))
		return err == nil && keptErr == nil && joined.Cert.Cluster == cluster
	}
	// A loopback address may also be that of this user's own peers, which share another key.
	saved := Config{DataDir: dir}
	return slices.ContainsFunc(c.Bootstrap, func(addr string) bool { return !isLoopback(addr) || saved.Met(addr) })
}

func isLoopback(addr string) bool {
	return strings.HasPrefix(addr, "/ip4/127.") || strings.HasPrefix(addr, "/ip6/::1/")
}

// openDataDir opens the peer's directory. A bridge that finds ClientDir in use becomes a private peer
// with that membership. If the other bridge is still joining, it waits for that.
func openDataDir(c *Config) (*datadir.Dir, error) {
	for begin := time.Now(); ; {
		d, err := lockDataDir(c)
		if !errors.Is(err, ErrInUse) || !c.sharesDataDir() {
			return d, err
		}
		if c.mayBorrow() {
			return borrowDataDir(c)
		}
		if time.Since(begin) > joinWait {
			return nil, fmt.Errorf("another command of this machine uses %s, which has no valid membership of "+
				"this cluster: end that command first", c.DataDir)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// mayBorrow reports whether the data directory has a valid membership of the wanted cluster.
func (c *Config) mayBorrow() bool {
	joined, err := member.Kept(datadir.MembershipIn(c.DataDir))
	return err == nil && time.Now().Before(joined.Cert.NotAfter) && (c.Join == "" || c.joinedIn(c.DataDir))
}

// borrowDataDir turns c into the configuration of a private peer that acts as the client in c.DataDir, and opens a
// temporary directory for it.
func borrowDataDir(c *Config) (*datadir.Dir, error) {
	client := c.DataDir
	c.DataDir, c.Private, c.JobLog = "", true, JobLogOff
	d, err := lockDataDir(c)
	if err != nil {
		return nil, err
	}
	d.Delegator = client
	if b, err := os.ReadFile(filepath.Join(client, mesh.KnownFile)); err == nil {
		_ = os.WriteFile(filepath.Join(d.Path, mesh.KnownFile), b, 0o600) // without it Bootstrap has to do
	}
	return d, nil
}

// leaveHistory gives the history of a bridge's jobs to the client that it acted as.
func (n *Node) leaveHistory() {
	if n.dir.Delegator == "" {
		return
	}
	err := history.HandOver(datadir.HistoryIn(n.dir.Path), datadir.HistoryIn(n.dir.Delegator))
	if err != nil {
		n.log.Warn("the jobs of this bridge will not be listed", "err", err)
	}
}
