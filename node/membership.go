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
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/internal/hostport"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/node/internal/datadir"
)

// alone reports whether the configuration wants no other peers at all: a peer
// that serves one program needs none unless it is told so.
func (c *Config) alone() bool {
	return c.Alone ||
		c.Private && len(c.Listen) == 0 && len(c.Bootstrap) == 0 && c.ClusterKeyFile == "" && c.Join == "" && !c.MDNS
}

// InCluster reports whether the peer will be a member of a cluster beyond this
// user's peers on this machine: by the configuration, or by an earlier run with
// an invite.
func (c *Config) InCluster() bool {
	if c.ClusterKeyFile != "" || c.Join != "" || c.JoinFile != "" {
		return true
	}
	dir := c.DataDir
	if dir == "" && !c.Private {
		dir, _ = datadir.OfHost() // without one there is nothing kept
	}
	return member.HasJoined(datadir.MembershipIn(dir))
}

// Met reports whether the peer at a multiaddr is one that an earlier run with this data directory met.
func (c *Config) Met(addr string) bool {
	known, _ := mesh.OpenKnown(filepath.Join(c.DataDir, mesh.KnownFile), time.Now()) // a bad file names nobody
	joined, _ := member.Kept(datadir.MembershipIn(c.DataDir))
	info, err := peer.AddrInfoFromString(addr)
	if err != nil {
		return slices.ContainsFunc(slices.Concat(known.Addrs(), joined.Addrs), func(a string) bool {
			return a == addr || strings.HasPrefix(a, addr+"/p2p/")
		})
	}
	id := info.ID.String()
	return known.Has(id) || slices.ContainsFunc(joined.Addrs, func(a string) bool { return strings.HasSuffix(a, id) })
}

// maxJoinFile bounds what is read of a file with an invite or a token.
const maxJoinFile = 64 << 10

// JoinText returns an invite or token that is given either as text or as a file, or "" for neither.
func JoinText(text, file string) (string, error) {
	if file == "" {
		return text, nil
	}
	if text != "" {
		return "", errors.New("--join and --join-file: give one of them")
	}
	if _, _, err := member.Destination(file); err == nil {
		return "", errors.New("--join-file takes the name of a file; give the text itself to --join")
	}
	f, err := os.Open(file)
	if err != nil {
		return "", fmt.Errorf("read the invite or token: %w", err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxJoinFile))
	if err == nil {
		_, _, err = member.Destination(string(b))
	}
	if err != nil {
		return "", fmt.Errorf("read the invite or token in %s: %w", file, err)
	}
	return string(b), nil
}

// completeMembership reads JoinFile, makes multiaddrs of Bootstrap, and gives a bridge this machine's
// membership.
func (c *Config) completeMembership() (err error) {
	if c.CertificateTTL < 0 || c.CertificateTTL > member.MaxTTL {
		return fmt.Errorf("certificates last at most %d days, not %s", member.MaxTTL/(24*time.Hour), c.CertificateTTL)
	}
	if c.Join, err = JoinText(c.Join, c.JoinFile); err != nil {
		return err
	}
	c.Bootstrap = slices.Clone(c.Bootstrap)
	for i, addr := range c.Bootstrap {
		c.Bootstrap[i] = hostport.Peer(addr)
	}
	c.Announce = slices.Clone(c.Announce)
	for i, addr := range c.Announce {
		c.Announce[i] = hostport.Announced(addr)
	}
	c.useClientDir()
	return nil
}

// joinWait is the timeout for redeeming an invite.
const joinWait = 30 * time.Second

// joinCluster makes the peer a member unless it works alone. A client's or reader's certificate
// overrides the configuration: such a peer offers nothing.
func (n *Node) joinCluster() (*mesh.Known, error) {
	if n.cfg.alone() {
		return nil, nil
	}
	if err := checkBootstrap(n.cfg.Bootstrap); err != nil {
		return nil, err
	}
	known, err := mesh.OpenKnown(filepath.Join(n.dir.Path, mesh.KnownFile), time.Now())
	if err != nil {
		n.log.Warn("start without the peers of the last run", "err", err)
	}
	membership, err := n.enroll(n.ctx, known.Addrs())
	if err != nil {
		return nil, err
	}
	if role := membership.Role(); role != member.RolePeer && !n.cfg.Client {
		n.log.Info("this peer offers no resources, because its role does not run tasks", "role", role)
		n.cfg.Client = true
	}
	n.self.Reads = membership.Role() == member.RoleRead
	n.self.Membership = membership
	return known, nil
}

// enroll loads or obtains the peer's certificate. If it has expired, the members at the known
// addresses are asked to renew it.
func (n *Node) enroll(ctx context.Context, known []string) (*member.Opened, error) {
	c := &n.cfg
	loopback := c.LoopbackDir
	if loopback == "" {
		loopback = filepath.Dir(ipc.DefaultSocket())
		if err := ipc.MakeSocketDir(ipc.DefaultSocket()); err != nil {
			return nil, fmt.Errorf("create a directory for the key that this user's peers share: %w", err)
		}
	}
	role := member.RolePeer
	if c.Client {
		role = member.RoleClient
	}
	ctx, cancel := context.WithTimeout(ctx, joinWait)
	defer cancel()
	cfg := member.OpenConfig{
		Key: n.self.Key, Dir: datadir.MembershipIn(n.dir.Path), LoopbackDir: loopback,
		KeyFile: c.ClusterKeyFile, Invite: c.Join, Bootstrap: slices.Concat(c.Bootstrap, known),
		Role: role, TTL: c.CertificateTTL, Logger: n.log,
	}
	if s := c.Simulation; s != nil && s.Dial != nil {
		cfg.Dial = s.Dial
	} else if s != nil { // its addresses are made up, and must not be dialled on the real network
		cfg.Dial = func(context.Context, ma.Multiaddr) (net.Conn, error) { return nil, errors.ErrUnsupported }
	}
	if client := n.dir.Delegator; client != "" {
		var err error
		if cfg.Delegator, err = datadir.ReadKey(client); err != nil {
			return nil, fmt.Errorf("read the key of this machine's membership: %w", err)
		}
		cfg.DelegatorDir = datadir.MembershipIn(client)
	}
	o, err := member.Open(ctx, cfg)
	switch {
	case errors.Is(err, member.ErrInvite) || errors.Is(err, member.ErrToken) || err != nil && c.ClusterKeyFile != "":
		return nil, fmt.Errorf("%w: become a member of the cluster: %w", ErrConfig, err)
	case err != nil:
		return nil, fmt.Errorf("become a member of the cluster: %w", err)
	}
	if err := o.CheckListen(c.Listen); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	return o, nil
}

// Seat returns what follows the peers that replace each other at a multiaddr without an ID.
func (n *Node) Seat(addr string) *mesh.Seat { return n.mesh.Seat(addr) }

// checkBootstrap rejects malformed bootstrap addresses.
func checkBootstrap(addrs []string) error {
	for _, s := range addrs {
		if _, err := peer.AddrInfoFromString(s); err != nil && !member.WithoutID(s) {
			return fmt.Errorf("%w: find other peers at %q: want a multiaddr with the peer's ID, "+
				"as /ip4/10.0.0.1/tcp/4001/p2p/12D3…, or host:port: %w", ErrConfig, s, err)
		}
	}
	return nil
}

// CreateCluster makes the key of a new cluster in a file that only its owner may
// read, by default in the user's data directory, and returns the file and the
// cluster's ID. It replaces no file.
func CreateCluster(file string) (path, id string, err error) {
	a, err := member.NewAuthority()
	if err != nil {
		return "", "", err
	}
	return saveClusterKey(a, file)
}

// DeriveCluster is CreateCluster for the key that all machines with one secret arrive at.
func DeriveCluster(file string, secret io.Reader) (path, id string, err error) {
	text, err := io.ReadAll(io.LimitReader(secret, member.MaxSecret+1))
	if err != nil {
		return "", "", fmt.Errorf("read the secret: %w", err)
	}
	a, err := member.DeriveAuthority(text)
	if err != nil {
		return "", "", err
	}
	return saveClusterKey(a, file)
}

func saveClusterKey(a *member.Authority, file string) (path, id string, err error) {
	if file == "" {
		dir, err := datadir.Default()
		if err != nil {
			return "", "", err
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return "", "", fmt.Errorf("make the data directory: %w", err)
		}
		file = member.DefaultKeyFile(dir)
	}
	if file, err = filepath.Abs(file); err != nil {
		return "", "", err
	}
	return file, a.ClusterID(), a.Save(file)
}
