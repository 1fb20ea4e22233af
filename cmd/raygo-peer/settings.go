package main

import (
	"io"
	"log/slog"
	"net/netip"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/raygo/raygo/cmd/internal/lifetime"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/node"
)

// settings holds the values of flags, environment variables and the config file. Most flags write to node directly. The
// method configuration checks them, and adds the others.
type settings struct {
	node node.Config
	cpus float64 // --num-cpus; -1 means all that are found
	gpus float64 // --num-gpus, a whole number; -1 means all that are found

	config    string // the path of the config file
	logLevel  string
	logFormat string

	bridge string // --bridge: the address of a peer in the cluster that local programs are to run on, or ""
	leave  leaving
}

// newSettings returns the default settings.
func newSettings() *settings {
	return &settings{
		cpus: -1, gpus: -1, logLevel: "info", logFormat: "text",
		node: node.Config{
			Resources: map[string]float64{}, Labels: map[string]string{},
			DiskHigh: 0.95, MemoryHigh: 0.95, MemoryCheck: 250 * time.Millisecond,
			WorkerStart: 30 * time.Second, DrainTimeout: 30 * time.Second,
			MaxTasks: 4_000_000, MaxEvents: 500_000, HistorySize: 256 << 20, JobLog: node.JobLogSync,
			CertificateTTL: member.DefaultTTL, CacheSize: node.DefaultCacheSize,
		},
	}
}

// flags declares every flag; the order is that of --help.
func (s *settings) flags(fs *pflag.FlagSet) {
	fs.SortFlags = false
	n := &s.node
	fs.StringVar(&n.DataDir, "data-dir", n.DataDir, "`DIR` for the peer's key, cached programs, "+
		"logs and spill files (default $XDG_DATA_HOME/raygo, else ~/.local/share/raygo)")
	fs.StringVar(&n.Socket, "socket", n.Socket, "`PATH` of the Unix socket for local programs (default "+
		"$XDG_RUNTIME_DIR/raygo/peer.sock, else /tmp/raygo-UID/peer.sock)")
	fs.BoolVar(&n.Private, "private", false,
		"serve one program: use a temporary data directory and socket, and exit when stdin closes")

	fs.Var(countValue{&s.cpus, false, "all"}, "num-cpus",
		"CPUs that tasks may use; 0 runs only tasks that ask for none")
	fs.Var(countValue{&s.gpus, true, "found"}, "num-gpus", "GPUs that tasks may use")
	fs.Var(sizeValue{&n.Memory, "70% of the machine's"}, "memory", "total memory that tasks may request")
	fs.Var(resourcesValue(n.Resources), "resources", "custom resources, such as disk=2,licence=1")
	fs.Var(labelsValue(n.Labels), "labels", "labels for placement, such as zone=eu,disk=ssd")

	fs.Var(sizeValue{&n.ObjectStoreMemory, "30% of the machine's"}, "object-store-memory",
		"size of the shared-memory object store")
	fs.StringVar(&n.SpillDir, "spill-dir", n.SpillDir,
		"`DIR` for objects that do not fit in memory, or off (default DATA-DIR/spill)")
	fs.Var(shareValue{&n.DiskHigh, 1}, "disk-high",
		"stop spilling when the disk is this full")
	fs.Var(shareValue{&n.MemoryHigh, 100}, "memory-high",
		"kill a worker when the machine's memory is this full; above 1 turns this off")
	fs.DurationVar(&n.MemoryCheck, "memory-check", n.MemoryCheck, "how often memory use is checked")

	fs.DurationVar(&n.GracePeriod, "grace-period", n.GracePeriod,
		"how long a peer may be unreachable before it is declared dead (default: the cluster's setting, or 1m)")
	fs.IntVar(&n.FullMesh, "full-mesh", n.FullMesh,
		"cluster size above which idle connections between peers are closed (default 32)")
	fs.BoolVar(&n.Transient, "transient", n.Transient,
		"this machine may disappear at any time, so transfer its jobs to permanent peers")

	fs.IntVar(&n.MaxWorkers, "max-workers", n.MaxWorkers,
		"maximum number of worker processes (default 64 + 16 per CPU)")
	fs.Var(optionalDuration{&n.WorkerIdle}, "worker-idle",
		"how long an idle worker process is kept (default: a job keeps up to one for each CPU until it ends)")
	fs.DurationVar(&n.WorkerStart, "worker-start", n.WorkerStart,
		"how long a worker process may take to start")
	fs.StringArrayVar(&n.Pythons, "python", nil,
		"`PATH` of a Python interpreter for tasks from other peers, one per version (repeatable; default detected)")
	tiers := []string{"user", "namespaces", "landlock", "process-group"}
	fs.Var(oneOf{&n.Isolation, tiers}, "isolation", "isolation tier of tasks (default the strongest that this "+
		"machine supports; your own jobs still run as your user)")
	fs.Var(oneOf{&n.RequireIsolation, tiers}, "require-isolation",
		"send this peer's tasks only to peers with at least this isolation (default any)")
	fs.StringArrayVar(&n.Hide, "hide", nil,
		"`PATH` that tasks must not see, such as your home or a directory of keys (repeatable)")
	fs.BoolVar(&n.NoLineage, "no-lineage", false,
		"disable reconstruction of lost objects for jobs started here, so that arguments of finished tasks are freed")
	fs.Var(oneOf{&n.Publish, []string{node.PublishOnNeed, node.PublishAlways, node.PublishAtRandom}}, "publish",
		"when the calls and puts of tasks here are reported to the job's owner; always disables direct calls "+
			"(default on-need)")
	fs.IntVar(&n.MaxTasks, "max-tasks", n.MaxTasks,
		"maximum number of unfinished tasks; a job's calls block when it has used three quarters")
	fs.IntVar(&n.MaxEvents, "max-events", n.MaxEvents, "how many task events to keep in memory")
	fs.Var(offValue{sizeValue{&n.HistorySize, ""}}, "history-size",
		"disk space for the history of tasks, or off")
	fs.Var(offValue{sizeValue{&n.CacheSize, ""}}, "cache-size",
		"disk space for the results of memoized calls, or off; the least recently used go first")
	fs.StringVar(&n.FilesDir, "files-dir", "",
		"`DIR` for the working directories of jobs and the files that they write (default the data directory)")
	fs.BoolVar(&n.FilesDirTemporary, "files-dir-temporary", false,
		"treat --files-dir and --data-dir as temporary, and keep a copy of jobs' files in ~/.local/share/raygo")
	fs.BoolVar(&n.EphemeralDisk, "ephemeral-disk", false,
		"the machine's disks are deleted with it, so other peers never delete their copies of its files early")
	fs.DurationVar(&n.KeepFiles, "keep-files", n.KeepFiles,
		"how long to keep a job's files after the job ends (default until they are removed)")
	fs.Var(oneOf{&n.JobLog, []string{node.JobLogWrite, node.JobLogSync, node.JobLogOff}}, "job-log",
		"durability of job logs: write survives a crash of all peers, and sync also survives a power failure")
	fs.DurationVar(&n.DrainTimeout, "drain-timeout", n.DrainTimeout,
		"how long running tasks may take to finish when the peer is asked to stop")
	s.leave.flags(fs)

	fs.StringVar(&n.HTTP, "http", n.HTTP, "loopback `ADDR` of the dashboard and metrics, "+
		"protected by a token, or off (default a free port of 127.0.0.1)")
	fs.StringVar(&n.Record, "record", n.Record,
		"record the scheduler's events in `FILE` (up to 1 GiB) for 'raygo debug replay'; slows the peer")
	fs.Var(oneOf{&s.logLevel, []string{"debug", "info", "warn", "error"}}, "log-level",
		"lowest level to log on stderr")
	fs.Var(oneOf{&s.logFormat, []string{"text", "json"}}, "log-format", "format of the log on stderr")
	fs.StringVar(&s.config, "config", "", "YAML `FILE` with any of these flags as keys")

	fs.StringArrayVar(&n.Listen, "listen", nil, "`MULTIADDR` or host:port to listen on; "+
		"only loopback without a cluster (repeatable; default as last given in a cluster, else 127.0.0.1)")
	fs.StringArrayVar(&n.Announce, "announce", nil,
		"`ADDRESS` at which others reach this peer, such as a router's: an IP, a name, host:port or a multiaddr "+
			"(repeatable)")
	fs.StringArrayVar(&n.Bootstrap, "bootstrap", nil,
		"`MULTIADDR` or host:port of a peer to connect to first; a DNS name may resolve to several peers (repeatable)")
	fs.StringVar(&n.ClusterKeyFile, "cluster-key", "", "`FILE` with the cluster key, from 'raygo cluster create'")
	fs.StringVar(&n.Join, "join", "",
		"`INVITE` or token with which to join a cluster, from 'raygo cluster invite' or 'raygo cluster token'")
	fs.StringVar(&n.JoinFile, "join-file", "",
		"`FILE` with the invite or token; safer than --join, because other users can read command lines")
	fs.Var(lifetime.Flag(&n.CertificateTTL), "certificate-ttl",
		"lifetime of the membership certificates that this peer issues; needs --cluster-key")
	fs.BoolVar(&n.QUIC, "quic", false, "use QUIC in addition to TCP")
	fs.BoolVar(&n.NoRelay, "no-relay", false, "neither relay connections for other members nor use relays")
	fs.BoolVar(&n.HolePunch, "hole-punch", false,
		"punch holes through NAT from the listening port, also for QUIC (default from a separate TCP port)")
	fs.BoolVar(&n.PortMap, "port-map", false, "ask the router to forward the port (UPnP, NAT-PMP)")
	fs.Var(oneOf{&n.Reach, []string{"public", "private"}}, "reach",
		"whether others can dial this peer (default detected with --hole-punch or --port-map)")
	fs.BoolVar(&n.MDNS, "mdns", false, "find peers of the cluster on the local network")
	fs.StringVar(&s.bridge, "bridge", "",
		"run as a client without resources: forward local programs to the peer at `MULTIADDR`, or with auto to the "+
			"cluster that this machine has joined")
}

// configuration validates the settings and returns the node's configuration.
func (s *settings) configuration(errOut io.Writer) (node.Config, error) {
	if err := s.respell(); err != nil {
		return node.Config{}, err
	}
	if err := s.findCluster(); err != nil {
		return s.node, err
	}
	cfg := s.node
	cfg.CPUs, cfg.GPUs = s.cpus, int(s.gpus)
	cfg.Provisioned = s.leave.scaledBy != ""
	cfg.Logger = s.logger(errOut)
	if cfg.MaxWorkers < 0 || cfg.MaxTasks < 1 || cfg.MaxEvents < 0 {
		return cfg, usagef("--max-workers, --max-tasks and --max-events are counts: " +
			"they cannot be negative, and a peer holds at least one task")
	}
	for _, d := range []struct {
		flag  string
		value time.Duration
	}{{"memory-check", cfg.MemoryCheck}, {"worker-start", cfg.WorkerStart}} {
		if d.value <= 0 {
			return cfg, usagef("--%s %v: a positive duration is needed, such as 30s", d.flag, d.value)
		}
	}
	if cfg.DrainTimeout < 0 {
		return cfg, usagef("--drain-timeout %v is negative", cfg.DrainTimeout)
	}
	if err := s.leave.check(); err != nil {
		return cfg, err
	}
	return cfg, s.network(&cfg)
}

func (s *settings) logger(w io.Writer) *slog.Logger {
	var level slog.Level
	_ = level.UnmarshalText([]byte(s.logLevel)) // the flag takes only levels
	opts := &slog.HandlerOptions{Level: level}
	if s.logFormat == "json" {
		return slog.New(slog.NewJSONHandler(w, opts))
	}
	return slog.New(slog.NewTextHandler(w, opts))
}

// network validates the network flags and applies --bridge.
func (s *settings) network(cfg *node.Config) error {
	if s.bridge != "" {
		cfg.Bootstrap = append(cfg.Bootstrap, s.bridge)
		cfg.Client = true
	}
	if cfg.ClusterKeyFile != "" && (cfg.Join != "" || cfg.JoinFile != "") {
		return usagef(
			"--cluster-key and --join: a machine that has the cluster's key needs no invite; give one of them")
	}
	if cfg.NoRelay && cfg.HolePunch {
		return usagef("--no-relay turns off what --hole-punch needs; give only one of them")
	}
	for _, a := range cfg.Listen {
		loopback, err := isLoopback("listen", a)
		if err != nil {
			return usageError{err}
		}
		if !loopback && !cfg.InCluster() {
			return usagef("--listen %s: a peer that is not in a cluster listens "+
				"on loopback only; "+
				"'raygo cluster create' makes the key of a cluster, --cluster-key FILE uses it, "+
				"and --join INVITE joins one", a)
		}
	}
	for _, a := range cfg.Bootstrap {
		if _, err := isLoopback("bootstrap", a); err != nil {
			return usageError{err}
		}
	}
	return nil
}

// isLoopback reports whether a multiaddr is a loopback address. If it is malformed, the error names flag.
func isLoopback(flag, multiaddr string) (bool, error) {
	parts := strings.Split(multiaddr, "/")
	if len(parts) < 3 || parts[0] != "" {
		return false, usagef("--%s %q is not a multiaddr or host:port, such as /ip4/127.0.0.1/tcp/4001 or node1:4001",
			flag, multiaddr)
	}
	switch parts[1] {
	case "ip4", "ip6":
		addr, err := netip.ParseAddr(parts[2])
		if err != nil {
			return false, usagef("--%s %q: %w", flag, multiaddr, err)
		}
		return addr.IsLoopback(), nil
	case "dns", "dns4", "dns6":
		return parts[2] == "localhost", nil
	case "unix":
		return true, nil
	}
	return false, usagef("--%s %q begins with neither /ip4 nor /ip6", flag, multiaddr)
}
