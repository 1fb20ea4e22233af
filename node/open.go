package node

import (
	"cmp"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"path/filepath"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sys/unix"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/fetch"
	"github.com/raygo/raygo/node/inspect"
	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/node/machine"
	"github.com/raygo/raygo/node/mesh"
	"github.com/raygo/raygo/node/output"
	"github.com/raygo/raygo/node/programs"
	"github.com/raygo/raygo/node/python"
	"github.com/raygo/raygo/node/tracing"
	"github.com/raygo/raygo/node/usage"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// open prepares everything that Run serves. What it opened is closed again if a
// later step fails.
func (n *Node) open() (err error) {
	if n.dir, err = openDataDir(&n.cfg); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			n.close()
		}
	}()
	if n.cfg.Simulation == nil {
		if err = ipc.CheckSocketPath(n.cfg.Socket); err != nil {
			return fmt.Errorf("%w: listen on socket %s: %w; choose a shorter one with --socket",
				ErrConfig, n.cfg.Socket, err)
		}
	}
	var key crypto.PrivKey
	var keyErr error
	var identifying sync.WaitGroup // side by side: each takes a millisecond or two
	identifying.Go(func() { key, keyErr = n.identify() })
	n.machine, err = machine.Detect(n.ctx, machine.Options{GPUs: n.cfg.GPUs})
	if identifying.Wait(); keyErr != nil {
		return keyErr
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	known, err := n.joinCluster(key)
	if err != nil {
		return err
	}
	n.cfg.labelGPUs(&n.machine)
	if n.res, err = n.cfg.resources(&n.machine); err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if n.cfg.MaxWorkers == 0 {
		n.cfg.MaxWorkers = 64 + 16*int(max(1, n.res.CPU/raygo.Unit))
	}
	spill, err := n.dir.spill(n.cfg.SpillDir)
	if err != nil {
		return err
	}
	if n.cfg.ObjectStoreMemory == 0 {
		// The store's own default knows nothing of a container's limit or a batch job's allocation.
		n.cfg.ObjectStoreMemory = n.machine.Memory / 10 * 3
	}
	sc := objects.Config{
		Limit: n.cfg.ObjectStoreMemory, SpillDir: spill, DiskHigh: n.cfg.DiskHigh,
		PutWait: n.cfg.PutWait, Logger: n.log,
		Dropped: func(ids []raygo.ObjectID) { n.fetcher.Evicted(ids) },
		Named:   func(id raygo.ObjectID, c cid.Cid) { n.fetcher.Named(id, c) },
	}
	if n.cfg.alone() {
		sc.HashWorkers = -1 // no other peer will ask for a CID, and hashing takes a CPU from the readers
	}
	if err = sc.Validate(); err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if n.store, err = objects.Open(sc); err != nil {
		return fmt.Errorf("open the object store: %w", err)
	}
	n.cfg.ObjectStoreMemory = n.store.Usage().Limit // in whole pages
	if n.cfg.Simulation == nil {
		n.launcher, err = launch.New(launch.Config{
			TempDir: n.dir.tmp(), MaxTier: n.cfg.maxTier(),
			Groups: n.cfg.Groups, HasGPUs: len(n.res.GPUIDs) > 0, Logger: n.log,
			Hide: append(n.secrets(), n.cfg.Hide...), HideAlso: n.othersSecrets,
		})
	}
	if err != nil {
		return fmt.Errorf("prepare to start workers: %w", err)
	}
	if err = errors.Join(n.checkIsolation(), n.findPythons()); err != nil {
		return err
	}
	if n.logs, err = output.Open(filepath.Join(n.dir.path, "logs")); err != nil {
		return fmt.Errorf("open the log directory: %w", err)
	}
	err = n.newCore(sched.Config{
		Self: n.id, Seed: uint64(n.tag), Resources: n.res, Labels: n.cfg.Labels, Alone: n.cfg.GiveUp && n.cfg.alone(),
		MaxWorkers: n.cfg.MaxWorkers, MaxTasks: n.cfg.MaxTasks, NoLineage: n.cfg.NoLineage,
		MaxArgs:    min(max(n.cfg.ObjectStoreMemory/4, 64<<20), 256<<20),
		MaxValues:  min(max(n.res.Memory/8, 128<<20), 4<<30),
		WorkerIdle: n.cfg.WorkerIdle, HoldMemory: n.cfg.Groups != nil, Disk: n.cfg.JobLog != JobLogOff,
		Platform: python.Platform(platform, python.Versions(n.pythons)),
	})
	if err != nil {
		return err
	}
	n.programs = programs.Dir{
		Path: filepath.Join(n.dir.path, "programs"), Logger: n.log,
		Needed: func(now time.Time) ([]string, error) { return n.jobLogs.dir.Programs(now) }, // Run opens them
		Checked: func(m objects.Manifest) {
			if n.mesh != nil {
				n.mesh.Swarm.HasProgram(m)
			}
		},
	}
	n.timer, n.lateTimer = time.NewTimer(time.Hour), time.NewTimer(time.Hour)
	n.metrics = newMetrics(n)
	if err = n.listenHTTP(); err != nil {
		return err
	}
	n.jobLogs.prepare()
	if err = n.openMesh(key, known); err != nil {
		return err
	}
	n.fetcher = fetch.New(n.ctx, fetch.Config{
		Self: n.id, Store: n.store, Mesh: n.mesh, Loop: fetchLoop{n}, Brought: n.book.Brought, Logger: n.log,
		Disk: n.jobLogs.objects,
	})
	if err = n.openInspector(); err != nil || n.cfg.Simulation != nil {
		return err
	}
	if err = n.socket.listen(); err == nil {
		n.noteSecrets()
	}
	return err
}

// openInspector prepares everything that only looks at the peer.
func (n *Node) openInspector() (err error) {
	registry := n.metrics.registry
	n.meter = usage.New(cmp.Or(n.store.SpillPath(), n.dir.path), len(n.res.GPUIDs) > 0, n.log)
	cfg := inspect.Config{
		Self: n.id, Started: n.born, Client: n.cfg.Client, Reader: n.reads,
		Core: n.core, State: state{n}, Book: n.book, Store: n.store, Output: n.logs, Meter: n.meter,
		Waiting: n.detached.waiting,
		Row:     state{n}.nodeRow, Command: commands{n}.run, Registerer: registry, Logger: n.log,
	}
	if n.mesh != nil {
		cfg.Peers = n.mesh
	}
	if n.cfg.Simulation == nil {
		registry.MustRegister(scrape.Func(n.meter.Metrics))
		if n.spans = tracing.New(n.id, Version, n.log); n.spans != nil {
			registry.MustRegister(scrape.Func(n.spans.Metrics))
		}
		if n.cfg.HistorySize > 0 && (!n.dir.private || n.dir.delegator != "") {
			cfg.HistoryDir, cfg.HistorySize = filepath.Join(n.dir.path, historyDir), n.cfg.HistorySize
		}
	}
	n.inspector, err = inspect.New(cfg)
	return err
}

// identify reads the peer's key, or makes it.
func (n *Node) identify() (crypto.PrivKey, error) {
	key, err := n.dir.key()
	if err != nil {
		return nil, fmt.Errorf("read the peer's key: %w", err)
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("derive the peer's ID: %w", err)
	}
	n.key, n.id, n.tag = key, id.String(), mesh.TagOf([]byte(id))
	// Start at a random number. Other peers' jobs outlive a restart, so process IDs must not
	// repeat.
	n.nextProc = mathrand.Uint32()
	return key, nil
}

// resources are what the peer offers.
func (c *Config) resources(m *machine.Machine) (r msg.Resources, err error) {
	cpus := c.CPUs
	switch {
	case c.Client:
		return msg.Resources{Custom: map[string]raygo.Quantity{}}, nil
	case cpus < 0:
		cpus = m.CPUs
	}
	if r.CPU, err = raygo.QuantityOf(cpus); err != nil {
		return r, fmt.Errorf("CPUs: %w", err)
	}
	r.GPUIDs = m.GPUIDs
	r.Memory = c.Memory
	if r.Memory == 0 {
		r.Memory = m.Memory / 10 * 7
	}
	r.Custom = map[string]raygo.Quantity{}
	for name, v := range c.Resources {
		if name == raygo.CPU || name == raygo.GPU || name == raygo.Memory || name == "" {
			return r, fmt.Errorf("custom resource %q: the name is taken; there are flags for CPUs, GPUs and memory",
				name)
		}
		if r.Custom[name], err = raygo.QuantityOf(v); err != nil {
			return r, fmt.Errorf("resource %s: %w", name, err)
		}
	}
	return r, nil
}

// orChoose adds advice to an error from listening on an address.
func orChoose(err error, flag string) error {
	switch {
	case errors.Is(err, unix.EADDRINUSE):
		return fmt.Errorf("%w: stop the program that listens there, or choose another address or port with %s (port "+
			"0 is one that is free)", err, flag)
	case errors.Is(err, unix.EADDRNOTAVAIL):
		return fmt.Errorf("%w: no interface of this machine has that address; choose another with %s", err, flag)
	}
	return err
}

// close gives back what open took.
func (n *Node) close() {
	n.cancel()
	n.socket.close()
	n.mesh.Close()
	if n.launcher != nil {
		n.launcher.Close()
	}
	if n.logs != nil {
		n.logs.Close()
	}
	n.endRecord()
	n.leaveHistory()
	n.dir.close()
}
