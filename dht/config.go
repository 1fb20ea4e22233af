package dht

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/prometheus/client_golang/prometheus"
)

// Errors that callers can test for.
var (
	ErrFull   = errors.New("dht: table is full") // a bound of Config is reached
	ErrClosed = errors.New("dht: closed")        // after Close
)

// Config says how a peer takes part. The zero value of a field is its default.
type Config struct {
	Host    host.Host // required
	Cluster string    // required: the cluster's ID, part of the protocol's name

	// Alive reports what the failure detector thinks of a peer; one that is
	// not alive is neither asked nor named. nil: everybody is.
	Alive func(peer.ID) bool
	// Member reports whether a peer may be in the routing table.
	// nil: everybody who got past the handshake.
	Member func(peer.ID) bool
	// Members lists known members to dial when the routing table is small. If it is nil, others
	// have to connect to us.
	Members func() []peer.AddrInfo
	// Addrs, if set, says where any member is dialled, and that Members lists them all. The routing table is
	// then filled from that list, and not by lookups, which dial dozens of peers. See [DHT.MemberChanged].
	Addrs func(peer.ID) []ma.Multiaddr
	// Peers is the expected size of the cluster; it sets how many peers keep
	// a record: 8 up to 200 peers, 20 above.
	Peers int

	// Reprovide is how often an announcement is repeated (10 min). A record expires after three
	// times that.
	Reprovide     time.Duration
	LookupTimeout time.Duration // the longest a Providers takes (1 s)

	MaxProvided int // CIDs that this peer announces (32,768)
	MaxQueue    int // how many of those may wait for their first announcement (16,384)
	MaxRecords  int // records kept for all peers (262,144); one peer may have an eighth
	Workers     int // peers told, and lookups made, at the same time (4)

	Registerer prometheus.Registerer // nil: not counted anywhere
	Logger     *slog.Logger          // nil: silent
}

// or sets *v to standard if it is zero.
func or[T comparable](v *T, standard T) {
	var zero T
	if *v == zero {
		*v = standard
	}
}

// check fills in the defaults.
func (c *Config) check() error {
	if c.Host == nil {
		return errors.New("dht: no host")
	}
	if c.Cluster == "" {
		return errors.New("dht: no cluster ID")
	}
	if c.Alive == nil {
		c.Alive = func(peer.ID) bool { return true }
	}
	if c.Member == nil {
		c.Member = func(peer.ID) bool { return true }
	}
	if c.Members == nil {
		c.Members = func() []peer.AddrInfo { return nil }
	}
	or(&c.Reprovide, 10*time.Minute)
	or(&c.LookupTimeout, time.Second)
	or(&c.MaxProvided, 32<<10)
	or(&c.MaxQueue, 16<<10)
	or(&c.MaxRecords, 256<<10)
	or(&c.Workers, 4)
	or(&c.Logger, slog.New(slog.DiscardHandler))
	for name, n := range map[string]int{
		"MaxProvided": c.MaxProvided, "MaxQueue": c.MaxQueue, "MaxRecords": c.MaxRecords, "Workers": c.Workers,
	} {
		if n < 0 {
			return fmt.Errorf("dht: %s is %d", name, n)
		}
	}
	return nil
}

// bucket returns Kademlia's k: the size of a bucket, and the number of peers that keep a record.
func (c *Config) bucket() int {
	if c.Peers > 200 {
		return 20
	}
	return 8
}
