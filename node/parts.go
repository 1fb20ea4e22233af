package node

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/host"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/process/python"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/internal/conns"
	"github.com/raygo/raygo/node/internal/datadir"
	"github.com/raygo/raygo/node/internal/detached"
	"github.com/raygo/raygo/node/internal/fetch"
	"github.com/raygo/raygo/node/internal/inspect"
	"github.com/raygo/raygo/node/internal/jobfiles"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/logwriter"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/memoizer"
	"github.com/raygo/raygo/node/internal/probe"
	"github.com/raygo/raygo/node/internal/programs"
	"github.com/raygo/raygo/node/internal/queryserver"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/node/internal/router"
	"github.com/raygo/raygo/node/internal/saved"
	"github.com/raygo/raygo/node/internal/startup"
	"github.com/raygo/raygo/node/internal/workers"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched"
)

// The parts of a peer know each other only as this file tells them. A part is made after those that it
// uses. Where it needs a later one, it gets a function, which is not called before Run.

// openLoop makes the core and its loop.
func (n *Node) openLoop() (err error) {
	core := sched.Config{
		Self: n.self.ID, Seed: uint64(n.tag), Resources: n.res, Labels: n.cfg.Labels,
		Alone:      n.cfg.GiveUp && n.cfg.alone(),
		MaxWorkers: n.cfg.MaxWorkers, MaxTasks: n.cfg.MaxTasks, NoLineage: n.cfg.NoLineage,
		MaxArgs:    min(max(n.cfg.ObjectStoreMemory/4, 64<<20), 256<<20),
		MaxValues:  min(max(n.res.Memory/8, 128<<20), 4<<30),
		WorkerIdle: n.cfg.WorkerIdle, HoldMemory: n.cfg.Groups != nil, Disk: n.cfg.JobLog != JobLogOff,
		Grace: n.cfg.GracePeriod, Transient: n.cfg.Transient || n.cfg.Client,
		FullMesh: model.FullMesh(n.cfg.FullMesh), Publishing: publishing[n.cfg.Publish],
		Platform: python.Platform(jobs.Platform, n.pythons.Versions()),
	}
	n.loop, err = loop.New(n.ctx, loop.Config{
		Core: core, Record: n.cfg.Record, Carry: n.carry, Logger: n.log,
		CatchUp: func() bool {
			forConns, forRemotes := n.conns.CatchUp(), n.remotes.CatchUp()
			return forConns || forRemotes
		},
	})
	return err
}

// openParts makes the parts that use the loop. known has the peers of earlier runs.
func (n *Node) openParts(known *mesh.Known) error {
	n.openMonitor()
	n.openDisk()
	n.openMetrics()
	handler := &router.Handler{}
	if err := n.openMesh(handler, known); err != nil {
		return err
	}
	linesDropped := prometheus.NewCounter(prometheus.CounterOpts{
		Name: "raygo_log_lines_dropped_total", Help: "Lines of output dropped because the driver was not reading.",
	})
	n.registry.MustRegister(linesDropped)
	n.fetcher = fetch.New(n.ctx, fetch.Config{
		Self: n.self.ID, Store: n.store, Mesh: n.mesh, Loop: n.loop, Bringing: n.book.Bringing, Logger: n.log,
		Disk: n.saved,
	})
	n.remotes = remotes.New(remotes.Config{
		Self: n.self.ID, Mesh: n.mesh, Loop: n.loop, Store: n.store, LinesDropped: linesDropped, Logger: n.log,
		HasJob: func(id model.JobID) bool { return n.jobs.Get(id) != nil },
	})
	n.openJobs()
	n.openProcesses(linesDropped)
	if err := n.openQueries(); err != nil {
		return err
	}
	*handler = router.Handler{
		Files: n.files,
		Self:  n.self.ID, Version: Version, Loop: n.loop, Mesh: n.mesh, Remotes: n.remotes, Jobs: n.jobs,
		JobLogs: n.jobLogs, Memos: n.memos, Detached: n.detached, Names: n.names, Queries: n.queries, Book: n.book,
	}
	return nil
}

// diskHigh is the default of Config.DiskHigh.
const diskHigh = 0.95

// openDisk makes the places for programs, and for the objects that are saved beside the logs of detached jobs.
func (n *Node) openDisk() {
	n.programs = &programs.Dir{
		Path: n.dir.Programs(), Logger: n.log,
		Needed: func(now time.Time) ([]string, error) {
			names, err := n.jobLogs.NeededPrograms(now)
			return append(names, n.jobs.NeededCode()...), err
		},
		Checked: func(m objects.Manifest) {
			if n.mesh != nil {
				n.mesh.Swarm.HasProgram(m)
			}
		},
	}
	n.programs.Resume()
	if n.cfg.JobLog == JobLogOff {
		return
	}
	n.saved = saved.New(saved.Config{
		Path: n.dir.JobLogs(), DiskHigh: cmp.Or(n.cfg.DiskHigh, diskHigh), Disk: n.disk, Device: n.cfg.device(),
		MakeRoom: func(size uint64) { n.memos.Yield(n.dir.Path, size, nil) },
		Damaged: func(id model.ObjectID, err error) {
			n.log.Error("a saved object is damaged, and is set aside", "object", id, "err", err)
			n.loop.Go(func() { n.loop.Do(&msg.Saved{Job: id.Job(), Gone: []model.ObjectID{id}}) })
		},
	})
}

// openMesh prepares the links to other peers. Nothing is sent before Run.
func (n *Node) openMesh(handler mesh.Handler, known *mesh.Known) (err error) {
	if n.self.Membership == nil {
		return nil
	}
	c := &n.cfg
	cfg := mesh.Config{
		Dir: n.dir.Path, Membership: n.self.Membership, Known: known, Bootstrap: c.Bootstrap,
		Client: c.Client, KeepPort: len(c.Listen) == 0 && !c.Private && !c.Client,
		KeepListen: !c.Private && !c.Client, RequireIsolation: c.RequireIsolation,
		Store: n.store, Programs: n.programs.Path, Grace: c.GracePeriod, FullMesh: c.FullMesh,
		Handler: handler, Disk: n.disk, Registerer: n.registry, Logger: n.log,
		Host: host.Config{
			Key: n.self.Key, Listen: c.Listen, Announce: c.Announce, QUIC: c.QUIC,
			HolePunch: c.HolePunch, PortMap: c.PortMap, Reach: c.Reach, MDNS: c.MDNS, NoRelay: c.NoRelay,
		},
		Advert: gossip.Advert{
			Peer: n.self.ID, Labels: c.Labels, Platform: jobs.Platform, Tier: workers.Tier(n.launcher),
			Version: Version, HTTP: n.port.Addr, Pythons: n.pythons.Versions(), Transient: c.Transient,
			Host: n.machine.Hostname,
		},
	}
	if n.saved != nil {
		cfg.Saved = n.saved
	}
	if !c.Client {
		cfg.Advert.Totals = map[string]model.Quantity{
			model.CPU:    n.res.CPU,
			model.Memory: model.Quantity(n.res.Memory),
			model.GPU:    model.Quantity(len(n.res.GPUIDs)) * model.Unit,
		}
		maps.Copy(cfg.Advert.Totals, n.res.Custom)
	}
	if s := c.Simulation; s != nil {
		cfg.Host.Transport = libp2p.ChainOptions(s.Transport, n.self.Membership.Security())
	}
	n.mesh, err = mesh.New(n.ctx, cfg)
	return startup.OrChoose(err, "--listen")
}

// openJobs makes the parts that keep jobs.
func (n *Node) openJobs() {
	c := &n.cfg
	logs := logwriter.Config{
		Sync: c.JobLog == JobLogSync, Objects: n.saved, Loop: n.loop, Fetcher: n.fetcher, Programs: n.programs,
		Disk: n.disk, Device: c.device(), Logger: n.log,
		ProgramOf: func(id model.JobID) string {
			if j := n.jobs.Find(id); j != nil {
				return j.CID()
			}
			return ""
		},
		SecretsOf: func(id model.JobID) []string {
			if j := n.jobs.Find(id); j != nil {
				return j.Secrets()
			}
			return nil
		},
	}
	if c.JobLog != JobLogOff {
		logs.Path = n.dir.JobLogs()
	}
	n.jobLogs = logwriter.New(logs)
	n.jobs = jobs.New(jobs.Config{
		Self: &n.self, Loop: n.loop, Store: n.store, Mesh: n.mesh, Remotes: n.remotes, Fetcher: n.fetcher,
		Programs: n.programs, JobLogs: n.jobLogs, Book: n.book, Spans: n.spans, Disk: n.disk,
		RequireIsolation: c.RequireIsolation, WorkerStart: c.WorkerStart,
		Client: c.Client, Private: n.dir.Private, Simulated: c.Simulation != nil,
		NewID: c.newJobID, Registerer: n.registry, Logger: n.log,
	})
	n.openFiles()
	n.openMemos()
	n.detached = detached.New(detached.Config{
		Self: &n.self, Loop: n.loop, Jobs: n.jobs, JobLogs: n.jobLogs, Mesh: n.mesh, Book: n.book,
		Client: c.Client, Simulated: c.Simulation != nil,
		Transient:     c.Transient || c.Client,
		AnnounceDrain: func() { n.cordon(c.DrainTimeout) }, NewFollower: n.memos.ShareAll, Logger: n.log,
	})
	n.openNames()
}

func (c *Config) newJobID() model.JobID {
	if c.Simulation != nil && c.Simulation.NewJobID != nil {
		return c.Simulation.NewJobID()
	}
	return model.NewJobID()
}

// cacheMargin is the share of the disk that cached results leave below Config.DiskHigh, for what cannot be recomputed.
const cacheMargin = 0.05

// openMemos makes the part that keeps the results of memoized calls.
func (n *Node) openMemos() {
	c := &n.cfg
	isTemporary := (n.dir.Private || c.FilesDirTemporary) && c.Simulation == nil
	n.memos = memoizer.New(memoizer.Config{
		Self: &n.self, Mesh: n.mesh, Store: n.store, Loop: n.loop, Jobs: n.jobs, Remotes: n.remotes,
		Fetcher: n.fetcher, Logger: n.log,
		Disk: memoizer.NewDisk(memoizer.DiskConfig{
			Path: n.dir.Cache(isTemporary), Limit: c.CacheSize, DiskHigh: cmp.Or(c.DiskHigh, diskHigh) - cacheMargin,
			OthersHigh: cmp.Or(c.DiskHigh, diskHigh),
		}),
	})
	n.registry.MustRegister(scrape.Func(n.memos.Scrape))
}

// openFiles makes the part that keeps what jobs write.
func (n *Node) openFiles() {
	c := &n.cfg
	cfg := jobfiles.Config{
		Dir: n.dir.Shelf, LastingDir: n.dir.LastingShelf, OwnDir: n.dir.OwnShelf, TempDir: n.dir.TempShelf,
		Self:      n.self.ID,
		Retention: c.KeepFiles, Private: n.dir.Private, Transient: c.Transient || c.Client,
		Simulated: c.Simulation != nil, Loop: n.loop, Jobs: n.jobs, Remotes: n.remotes, Mesh: n.mesh,
		Disk: n.disk, Registerer: n.registry, Logger: n.log,
	}
	inTemp := !c.FilesDirTemporary && filepath.Clean(c.FilesDir) == filepath.Clean(os.TempDir())
	cfg.Ephemeral = c.EphemeralDisk || inTemp
	if m := n.self.Membership; m != nil && !m.Loopback {
		cfg.Cluster = m.ClusterID()
	}
	n.files = jobfiles.New(cfg)
}

// openProcesses makes the parts that serve programs and start workers.
func (n *Node) openProcesses(linesDropped prometheus.Counter) {
	c := &n.cfg
	n.conns = conns.New(conns.Config{
		Self: &n.self, Tag: n.tag, Socket: c.Socket, Loop: n.loop, Store: n.store, Fetcher: n.fetcher,
		Remotes: n.remotes, Jobs: n.jobs, Detached: n.detached, Names: n.names, Book: n.book, Spans: n.spans,
		ViewBudget: uint64(c.ObjectStoreMemory) / 4, LinesDropped: linesDropped, Registerer: n.registry, Logger: n.log,
		Answer: func(ctx context.Context, a *inspect.Asker, q *ipc.Query, last func([]byte) error) error {
			return n.queries.Answer(ctx, a, q, last)
		},
	})
	probes := new(probe.Counts)
	n.registry.MustRegister(scrape.Func(probes.Scrape))
	if n.launcher != nil {
		n.registry.MustRegister(scrape.Func(n.launcher.Scrape))
	}
	pool := workers.Config{
		Files: n.files, Memos: n.memos,
		Self: n.self.ID, Loop: n.loop, Jobs: n.jobs, Conns: n.conns, Fetcher: n.fetcher, Book: n.book,
		Output: n.output, Probes: probes, Launcher: n.launcher, Isolation: c.isolation(), Pythons: n.pythons,
		Machine: &n.machine, GPUIDs: n.res.GPUIDs, Disk: n.disk, WorkerStart: c.WorkerStart, Logger: n.log,
		Ended: func(id msg.WorkerID, row *ipc.WorkerRow) { n.queries.WorkerEnded(id, row) },
	}
	if c.Simulation != nil {
		pool.Simulate = c.Simulation.Worker
	}
	n.workers = workers.New(pool)
	n.jobs.Unpacker = n.workers
}

// openQueries makes the part that answers questions and commands.
func (n *Node) openQueries() (err error) {
	c := &n.cfg
	cfg := queryserver.Config{
		Files: n.files, Memos: n.memos,
		Self: &n.self, Loop: n.loop, Jobs: n.jobs, Workers: n.workers, Remotes: n.remotes, Detached: n.detached,
		Names: n.names, Mesh: n.mesh, Store: n.store, Book: n.book, Output: n.output, Meter: n.meter, Port: n.port,
		Version: Version, Started: n.born, Disk: n.disk, Labels: c.Labels, Pythons: n.pythons.Versions(),
		Tier: workers.Tier(n.launcher), Client: c.Client, Simulated: c.Simulation != nil, HasPage: c.Page != nil,
		Registerer: n.registry, Logger: n.log,
	}
	if size := n.historySize(); size > 0 {
		cfg.HistoryDir, cfg.HistorySize = datadir.HistoryIn(n.dir.Path), size
	}
	cfg.Drain = n.obeyDrain
	n.queries, err = queryserver.New(cfg)
	return err
}
