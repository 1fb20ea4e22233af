// Package p2p runs a peer inside a program. Import it to run or reach a cluster without installing
// raygo's commands.
//
//	raygo.Main(run, p2p.Embedded(p2p.Config{NumCPUs: 4}))
//
// It makes the binary larger, because it links a whole peer.
package p2p

import (
	"log/slog"
	"time"

	"github.com/raygo/raygo/node"
)

// Config configures a peer inside a program. The zero value is a private peer that uses the whole
// machine, and removes its files when it stops.
type Config struct {
	// NumCPUs is how many CPUs tasks may use; 0 means all of the machine's, a
	// negative number none.
	NumCPUs float64
	// NumGPUs is how many GPUs tasks may use; 0 means those that are found, a
	// negative number none.
	NumGPUs int
	// Memory in bytes that tasks may ask for by Memory(...); 0 means 70 % of
	// the machine's.
	Memory int64
	// Resources are the custom resources.
	Resources map[string]float64
	// Labels describe the peer to label strategies.
	Labels map[string]string
	// ObjectStoreMemory bounds shared memory for objects, in bytes; 0 means
	// 30 % of the machine's memory.
	ObjectStoreMemory int64
	// SpillDir is the directory for objects that do not fit in memory; "off" turns spilling off.
	// Default: a folder in DataDir.
	SpillDir string
	// DataDir holds the peer's key, cached programs, logs and spill files. Default: a temporary
	// directory that is removed when the peer stops.
	DataDir string
	// Socket is the path that other programs and the raygo command can connect
	// to. Default: a file in the data directory.
	Socket string
	// HTTP is the loopback address of the metrics endpoint. Default: "off".
	HTTP string
	// Isolation and RequireIsolation take the same tiers as the flags of raygo-peer: "user",
	// "namespaces", "landlock" or "process-group". The program's own tasks are not isolated from
	// it.
	Isolation, RequireIsolation string
	// Hide lists files and directories that tasks of other programs must not see. They must exist.
	Hide []string
	// MaxWorkers bounds worker processes. Default: 64 + 16 per CPU.
	MaxWorkers int
	// WorkerIdle is how long an idle worker is kept. By default, a job keeps up to one for each CPU until it ends.
	WorkerIdle time.Duration
	// DrainTimeout is how long running tasks get when the peer is drained.
	// Default: 30 s.
	DrainTimeout time.Duration
	// Listen lists the multiaddrs to listen on. Default: none; the peer can still dial others
	// through Bootstrap.
	Listen []string
	// Announce lists addresses to advertise besides Listen: multiaddrs, host:port, or a host alone.
	Announce []string
	// Bootstrap lists peers to connect to first, as multiaddrs or host:port.
	Bootstrap []string
	// ClusterKeyFile is the path of the cluster's key. Without it or Join, the peer can only join
	// this user's peers on this machine.
	ClusterKeyFile string
	// Join is an invite to a cluster, or a join token. The membership is saved in DataDir.
	Join string
	// QUIC adds the QUIC transport. MDNS finds peers of the cluster on the local network. HolePunch is
	// like the flag of raygo-peer; holes are also punched without it.
	QUIC, HolePunch, MDNS bool
	// Relay has no effect, since peers use relays unless NoRelay is set.
	Relay bool
	// NoRelay keeps the peer from relaying for other members, and from using relays.
	NoRelay bool
	// Logger takes the peer's log. Default: discard.
	Logger *slog.Logger
}

// node converts c to a node.Config.
func (c Config) node() node.Config {
	n := node.Config{
		Listen: c.Listen, Announce: c.Announce, Bootstrap: c.Bootstrap, ClusterKeyFile: c.ClusterKeyFile, Join: c.Join,
		QUIC: c.QUIC, HolePunch: c.HolePunch, MDNS: c.MDNS, NoRelay: c.NoRelay,
		DataDir: c.DataDir, Socket: c.Socket, Private: c.DataDir == "",
		CPUs: c.NumCPUs, GPUs: c.NumGPUs, Memory: c.Memory, Resources: c.Resources, Labels: c.Labels,
		ObjectStoreMemory: c.ObjectStoreMemory, SpillDir: c.SpillDir, HTTP: c.HTTP,
		Isolation: c.Isolation, RequireIsolation: c.RequireIsolation, GiveUp: true, MaxWorkers: c.MaxWorkers,
		WorkerIdle: c.WorkerIdle, DrainTimeout: c.DrainTimeout, Hide: c.Hide, Logger: c.Logger,
	}
	n.CPUs, n.GPUs = offered(c.NumCPUs), offered(c.NumGPUs)
	if n.HTTP == "" {
		n.HTTP = "off"
	}
	return n
}

// offered converts a count for package node. Here 0 means all and negative means none; there it is
// the reverse.
func offered[N int | float64](n N) N {
	switch {
	case n == 0:
		return -1
	case n < 0:
		return 0
	}
	return n
}
