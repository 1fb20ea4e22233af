package node

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/process/cgroup"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/internal/process/machine"
	"github.com/raygo/raygo/node/internal/datadir"
	"github.com/raygo/raygo/node/internal/workers"
)

// Config says what a peer is and may use. The zero value, completed by New, is a peer that only
// this machine can reach, and that offers no CPUs or GPUs.
type Config struct {
	// DataDir holds the peer's key, kept programs, logs and spill files; one
	// peer at a time may use it. Default: $XDG_DATA_HOME/raygo, else
	// ~/.local/share/raygo. With Private: a temporary directory that goes with
	// the peer.
	DataDir string
	// Socket is the path that programs connect to. Default: ipc.DefaultSocket,
	// or a file in DataDir with Private.
	Socket string
	// Private makes a peer for one program: its data directory and socket are
	// its own and are removed at its end.
	Private bool
	// ShowsPast makes a private peer answer questions about the jobs of the user's private peers that have ended.
	ShowsPast bool
	// Provisioned says that raygo up has started the peer, with a DataDir and a Socket that go with it. It then also
	// listens at ipc.DefaultSocket, unless another peer does, and keeps the packages that it installs with the files of
	// its jobs.
	Provisioned bool

	// CPUs is what the peer offers, in whole CPUs; negative means all of the
	// machine's. 0 is allowed: such a peer runs no task that asks for a CPU.
	CPUs float64
	// GPUs is the number of GPUs offered; negative means what is found.
	GPUs int
	// Memory in bytes that tasks may ask for by Memory(...); 0 means 70 % of
	// the machine's.
	Memory int64
	// Resources are the custom resources.
	Resources map[string]float64
	// Labels describe the peer to label strategies.
	Labels map[string]string

	// ObjectStoreMemory bounds shared memory for objects; 0 means 30 % of the
	// machine's memory.
	ObjectStoreMemory int64
	// SpillDir takes objects that memory has no room for. Default:
	// DataDir/spill. "off" turns spilling off.
	SpillDir string
	// DiskHigh is the share of the spill disk above which nothing more is
	// written to it. Default 0.95.
	DiskHigh float64

	// Pythons are the interpreters for tasks of other peers' jobs, one for each version.
	// Default: those that python.Find finds.
	Pythons []string
	// Isolation is the strongest of launch.Tiers to use for tasks. Default: the
	// strongest that the machine allows.
	Isolation string
	// RequireIsolation is the weakest tier that a peer needs to run tasks of this peer's jobs.
	// Default: any.
	RequireIsolation string
	// Hide lists files and directories that tasks must not see, besides raygo's own. They must
	// exist. What is put into such a directory later is hidden too.
	Hide []string

	// PutWait is how long a value may wait for room in the store. Default 30 s.
	PutWait time.Duration

	// HTTP is the address of the metrics, and of Page: loopback only, "off", or ""
	// for a free loopback port.
	HTTP string
	// Page returns the handler for the rest of the HTTP port, behind the token. Default: none.
	Page func(*Node) http.Handler

	// GracePeriod is how long a peer may be frozen or cut off before what it has is given up.
	// It sets that for the whole cluster. Default: what the other peers have, or 60 s.
	GracePeriod time.Duration
	// FullMesh is the size of the largest cluster in which this peer stays connected to all others. In a larger
	// one it keeps up to 16 neighbours, and dials the others when it needs them. Default 32.
	FullMesh int
	// Transient says that this machine may go away at any time, as a laptop does. Its jobs are then owned by
	// peers that stay. A Client is always transient.
	Transient bool

	// WorkerIdle is how long an idle worker is kept. By default, a job keeps up to one for each CPU until it ends.
	WorkerIdle time.Duration
	// WorkerStart is how long a worker may take to its first message. Default
	// 30 s.
	WorkerStart time.Duration
	// MaxWorkers bounds worker processes, blocked ones included. Default: 64 +
	// 16 per CPU. Past it only tasks deeper than every started one are begun.
	MaxWorkers int
	// MaxTasks bounds the unfinished tasks of all jobs. One job may use three quarters of what the
	// others leave; further calls wait. Default 4,000,000.
	MaxTasks int
	// NoLineage makes a lost object an error in the jobs that begin at this peer. They then keep
	// no arguments of finished tasks.
	NoLineage bool
	// Publish says when a job's owner hears of the calls and puts of this peer's workers: PublishOnNeed (the default),
	// PublishAlways or PublishAtRandom.
	Publish string
	// MaxEvents bounds the ended attempts that are listed and drawn, at 130 bytes each.
	// All are counted. Default 500,000.
	MaxEvents int
	// Record is a file for the scheduler's events, which 'raygo debug replay' reads. Recording
	// stops at 1 GiB. Default: none.
	Record string
	// HistorySize bounds the on-disk history of this peer's jobs, in bytes; the oldest goes first.
	// Default 256 MiB; negative keeps none. A private peer keeps 16 MiB at most.
	HistorySize int64
	// CacheSize bounds the results of memoized calls on disk, in bytes. Default 10 GiB; negative keeps none.
	CacheSize int64
	// FilesDir is the directory below which jobs run, and what they write stays. Default: the data directory, or
	// the user's default one for a private peer.
	FilesDir string
	// FilesDirTemporary says that neither FilesDir nor DataDir lasts. Files are then kept as those of a private peer.
	FilesDirTemporary bool
	// EphemeralDisk says that the machine's disks go with this peer. Other peers then keep their copies of its files.
	EphemeralDisk bool
	// KeepFiles is how long those files stay after their job. By default they stay until somebody removes them.
	KeepFiles time.Duration
	// JobLog says how the logs of detached jobs are stored: JobLogSync (the default), JobLogWrite or
	// JobLogOff. A private peer stores none.
	JobLog string
	// DrainTimeout is how long running tasks get when the peer is asked to
	// stop. Default 30 s.
	DrainTimeout time.Duration
	// MemoryHigh is the share of the machine's memory in use above which the
	// out-of-memory guard ends a worker. Default 0.95; 0 < x <= 1. A value
	// above 1 turns the guard off.
	MemoryHigh float64
	// Groups are the control groups that limit tasks to the memory they asked for. Default: no
	// limits.
	Groups *cgroup.Tree
	// MemoryCheck is the guard's period. Default 250 ms.
	MemoryCheck time.Duration
	// MemoryProbe says how much memory there is and how much is available, in
	// place of the machine. Default: the machine and its control groups.
	MemoryProbe func() (total, available int64)

	// Listen are the multiaddrs to listen on. Default: in a cluster, those that were last given; else
	// 127.0.0.1, at the port of the last run if that is free; none with Private. Anything but loopback
	// needs a membership.
	Listen []string
	// Announce are the addresses to tell others besides those listened on: multiaddrs, host:port, or a host alone.
	Announce []string
	// Bootstrap are peers to join: multiaddrs, with or without /p2p/ID, or host:port.
	Bootstrap []string
	// ClusterKeyFile is the cluster's key: a peer that has it admits itself.
	ClusterKeyFile string
	// CertificateTTL is how long the certificates last that a peer with the key issues. Default 90 days.
	CertificateTTL time.Duration
	// Join is an invite or a join token, swapped for a certificate kept in DataDir.
	Join string
	// JoinFile is a file that has one, in place of Join.
	JoinFile string
	// LoopbackDir holds the key that the peers of one user on one machine share
	// when no cluster is configured. Default: the directory of the default socket.
	LoopbackDir string
	// Client makes a peer that offers nothing and owns the jobs of its
	// programs: the bridge of a program to a cluster. With Private, and no credentials
	// of its own, it has the membership in ClientDir.
	Client bool
	// Alone turns the network off: a peer of this machine's programs only.
	Alone bool
	// GiveUp fails calls at once if this peer can never run them and no other peer can join.
	// Default: they wait.
	GiveUp bool
	// QUIC, HolePunch, PortMap and MDNS turn on the features of the same names in host.Config.
	QUIC, HolePunch, PortMap, MDNS bool
	// NoRelay keeps the peer from relaying for other members, and from using relays.
	NoRelay bool
	// Reach says whether others can dial this peer: "public" or "private". Default: detected if
	// HolePunch or PortMap is on, otherwise public.
	Reach string

	// Simulation makes a peer of a simulated machine, without sockets and
	// processes. Default: nil, a peer of this machine.
	Simulation *Simulation

	// Logger takes the peer's log. Default: discard.
	Logger *slog.Logger
}

// The values of Config.Publish.
const (
	// PublishOnNeed lets workers call actors directly, and keeps their nested tasks and small puts at this peer.
	PublishOnNeed = "on-need"
	// PublishAlways sends all that through the job's owner.
	PublishAlways = "always"
	// PublishAtRandom changes between the two at random steps. It is for tests.
	PublishAtRandom = "random"
)

// publishing has the core's setting for each value of Config.Publish.
var publishing = map[string]msg.Publishing{
	"": msg.PublishOnNeed, PublishOnNeed: msg.PublishOnNeed, PublishAlways: msg.PublishAlways,
	PublishAtRandom: msg.PublishAtRandom,
}

// The values of Config.JobLog.
const (
	JobLogWrite = "write" // a job outlives the processes of all its peers
	JobLogSync  = "sync"  // and a power cut on all of them: each batch waits for fsync
	JobLogOff   = "off"   // the log is in memory only
)

// Simulation replaces a peer's network, worker processes and socket. Programs connect by
// Node.Attach, and every job runs the current binary. Everything else is real. Package simnet
// builds clusters of such peers.
type Simulation struct {
	// NewCluster says that no earlier cluster may dial this peer, so that it need not wait for one.
	NewCluster bool
	// Transport carries connections, in place of TCP and the handshake on it.
	Transport libp2p.Option
	// Dial opens the connections by which a newcomer asks to be admitted. Default: they fail.
	Dial member.Dialer
	// Worker serves tasks on conn as a worker process does, until the peer ends
	// it or ctx ends.
	Worker func(ctx context.Context, conn *ipc.Conn) error
	// Disk is under the logs and the saved objects. Default: the machine's.
	Disk disk.Device
	// NewJobID gives the ID of each job that begins at the peer. The ID decides which peers own and follow the job. It
	// must not repeat, even after a restart. Default: random.
	NewJobID func() [8]byte
}

// Ready is what a peer says when it serves: the line raygo-peer prints.
type Ready struct {
	Ready  bool     `json:"ready"`
	ID     string   `json:"id"`
	Addrs  []string `json:"addrs"`
	Socket string   `json:"socket"`
	HTTP   string   `json:"http"`
}

// Version is the version of this build.
const Version = "0.8.0"

// defaultHistory is the default of Config.HistorySize.
const defaultHistory = 256 << 20

// DefaultCacheSize is the default of Config.CacheSize.
const DefaultCacheSize = 10 << 30

// complete fills in defaults and checks the rest.
func (c *Config) complete() error {
	if err := c.completeMembership(); err != nil {
		return err
	}
	switch {
	case c.Publish != PublishAlways && publishing[c.Publish] == msg.PublishAlways:
		return fmt.Errorf("publish %q: choose on-need, always or random", c.Publish)
	case c.JobLog != "" && c.JobLog != JobLogWrite && c.JobLog != JobLogSync && c.JobLog != JobLogOff:
		return fmt.Errorf("job log %q: choose write, sync or off", c.JobLog)
	case c.Private:
		c.JobLog = JobLogOff
	case c.JobLog == "":
		c.JobLog = JobLogSync
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	for field, d := range map[*time.Duration]time.Duration{
		&c.WorkerIdle: 0, &c.WorkerStart: 30 * time.Second, &c.KeepFiles: 0,
		&c.DrainTimeout: 30 * time.Second,
		&c.GracePeriod:  0,
		&c.MemoryCheck:  250 * time.Millisecond,
		&c.PutWait:      30 * time.Second,
	} {
		if *field < 0 {
			return fmt.Errorf("a time of %s is negative", *field)
		}
		*field = cmp.Or(*field, d)
	}
	for field, d := range map[*int]int{
		&c.MaxTasks: 4_000_000, &c.MaxEvents: 500_000, &c.FullMesh: mesh.DefaultFullMesh,
	} {
		if *field < 0 {
			return fmt.Errorf("a limit of %d is negative", *field)
		}
		*field = cmp.Or(*field, d)
	}
	c.HistorySize = cmp.Or(c.HistorySize, defaultHistory)
	c.CacheSize = cmp.Or(c.CacheSize, DefaultCacheSize)
	c.MemoryHigh = cmp.Or(c.MemoryHigh, 0.95)
	if c.MemoryHigh < 0 {
		return fmt.Errorf("memory share %v is negative", c.MemoryHigh)
	}
	for _, tier := range []string{c.Isolation, c.RequireIsolation} {
		if tier != "" && !slices.Contains(launch.Tiers, launch.Tier(tier)) {
			return fmt.Errorf("no such isolation as %q: want one of %v", tier, launch.Tiers)
		}
	}
	if c.MaxWorkers < 0 {
		return fmt.Errorf("%d workers", c.MaxWorkers)
	}
	return c.checkHide()
}

// checkHide makes the paths in Hide absolute. It refuses those that no mount can cover.
func (c *Config) checkHide() error {
	c.Hide = slices.Clone(c.Hide)
	for i, path := range c.Hide {
		c.Hide[i] = datadir.Absolute(path)
		switch real, err := filepath.EvalSymlinks(c.Hide[i]); {
		case path == "" || real == "/":
			return fmt.Errorf("hide %q from tasks: name a file, or a directory other than /", path)
		case err != nil:
			return fmt.Errorf("hide %s from tasks: %w; make it before the peer starts", path, err)
		}
	}
	return nil
}

func (c *Config) isolation() workers.Isolation {
	return workers.Isolation{
		Most: c.Isolation, Required: c.RequireIsolation, Hide: c.Hide, Private: c.Private, Alone: c.alone(),
	}
}

// resources are what the peer offers.
func (c *Config) resources(m *machine.Machine) (r msg.Resources, err error) {
	cpus := c.CPUs
	switch {
	case c.Client:
		return msg.Resources{Custom: map[string]model.Quantity{}}, nil
	case cpus < 0:
		cpus = m.CPUs
	}
	if r.CPU, err = model.QuantityOf(cpus); err != nil {
		return r, fmt.Errorf("CPUs: %w", err)
	}
	r.GPUIDs, r.GPUAliases, r.Accelerators = m.GPUIDs, m.GPUAliases, m.Accelerators
	r.Memory = c.Memory
	if r.Memory == 0 {
		r.Memory = m.Memory / 10 * 7
	}
	r.Custom = map[string]model.Quantity{}
	for name, v := range c.Resources {
		if name == model.CPU || name == model.GPU || name == model.Memory || name == "" {
			return r, fmt.Errorf("custom resource %q: the name is taken; there are flags for CPUs, GPUs and memory",
				name)
		}
		if r.Custom[name], err = model.QuantityOf(v); err != nil {
			return r, fmt.Errorf("resource %s: %w", name, err)
		}
	}
	return r, nil
}

// acceleratorLabel is the label that Python's accelerator_type selects.
const acceleratorLabel = "ray.io/accelerator-type"

// labelGPUs adds the model of the machine's GPUs to the labels, unless the user has named one.
func (c *Config) labelGPUs(m *machine.Machine) {
	if m.GPUModel == "" || c.Client {
		return
	}
	labels := map[string]string{acceleratorLabel: m.GPUModel}
	maps.Copy(labels, c.Labels)
	c.Labels = labels
}
