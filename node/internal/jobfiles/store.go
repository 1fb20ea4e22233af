// Package jobfiles manages the files that jobs write at this peer, and backups of such files from other peers.
// Unlike objects, these files outlive their job. Package jobdir defines their layout on disk, in one folder for each
// job.
//
//	store.go     the table of this peer's folders, their expiry, and warnings
//	open.go      the folders of running jobs
//	script.go    saving a submitted program's files, and restoring them when it restarts
//	answer.go    queries from commands and other peers
//	share.go     offering folders to peers that remain in the cluster
//	saved.go     finding the folders that need no offer, in bulk
//	pull.go      copying an offered folder
//	keep.go      copying a folder out of a temporary directory
//	extra.go     the space for backups, and their eviction
package jobfiles

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/remotes"
)

const (
	watchEvery = 10 * time.Second // for a short disk
	sweepEvery = time.Hour        // for folders that have expired
)

// Config is what a Store works with.
type Config struct {
	Self string // this peer's ID
	// Cluster is the ID of its cluster, or "" if that has no key.
	Cluster string
	// Dir is the shelf on which jobs run. The user's other peers may share it.
	Dir string
	// LastingDir is the shelf that outlasts a reboot, or "" if the machine has none. It takes the copies.
	LastingDir string
	// OwnDir is the shelf in this peer's data directory, or "" for a private peer.
	OwnDir string
	// TempDir is a shelf on which earlier runs may have left folders, or "".
	TempDir string
	// Retention is how long a folder is kept after its job. With 0 it stays until somebody removes it.
	Retention time.Duration

	Private   bool // the peer serves one program, and nothing of earlier ones
	Transient bool // its machine is the user's own, and keeps its disk when it leaves
	Ephemeral bool // its files may be deleted once it has left
	Simulated bool

	Loop       *loop.Loop
	Jobs       *jobs.Table
	Remotes    *remotes.Table
	Mesh       *mesh.Mesh // nil for a peer that works alone
	Disk       *disk.Monitor
	Registerer prometheus.Registerer
	Logger     *slog.Logger
}

// Store has this peer's folders. Only the disk bounds their number. The loop must not be held for its methods, unless
// they say otherwise.
type Store struct {
	Config
	// shelves has the shelf on which jobs run first. forCopies is one of them.
	shelves   []jobdir.Shelf
	forCopies jobdir.Shelf
	expired   prometheus.Counter
	// leaving says that BeginLeaving was called.
	leaving atomic.Bool

	// opening is held while a folder is made for a job, so that the job gets only one.
	opening sync.Mutex
	// keeping is a lock that keep holds. Waiting for a mutex would stop virtual time in tests.
	keeping chan struct{}

	mu sync.Mutex // guards the rest, and what it points to
	// originals and copies have the folders, and pulling the copies that are on their way, by the folders' IDs.
	originals map[string]*entry
	copies    map[string]*entry
	pulling   map[string]*pull
	open      map[openKey]*Open
	// releasing is the ID of the copy that may be deleted just now, or "". Offers of it must wait.
	releasing string
}

// entry is a folder, with what this peer has learnt of its copies.
type entry struct {
	jobdir.Folder
	// delivered says that the submitter has a copy of the closed folder, within the limits of one.
	delivered bool
	// savedAt is a peer that has all of the closed folder, or "".
	savedAt string
	// releaseTried is when this peer last tried to give up its copy, and releasePause how long it waits since.
	releaseTried time.Time
	releasePause time.Duration
}

// New makes a Store, with the folders of earlier runs.
func New(cfg Config) *Store {
	s := &Store{
		Config: cfg, shelves: []jobdir.Shelf{{Dir: cfg.Dir, Retention: cfg.Retention}},
		originals: map[string]*entry{}, copies: map[string]*entry{}, pulling: map[string]*pull{},
		open: map[openKey]*Open{}, keeping: make(chan struct{}, 1),
		expired: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "raygo_job_files_dropped_total", Help: "Folders of jobs that were deleted because they had expired.",
		}),
	}
	s.forCopies = jobdir.Shelf{Dir: cmp.Or(cfg.LastingDir, cfg.Dir), Retention: cfg.Retention}
	for _, dir := range []string{cfg.LastingDir, cfg.OwnDir, cfg.TempDir} {
		shelf := jobdir.Shelf{Dir: dir, Retention: cfg.Retention}
		if dir != "" && !slices.Contains(s.shelves, shelf) {
			s.shelves = append(s.shelves, shelf)
		}
	}
	cfg.Registerer.MustRegister(s.expired, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "raygo_job_files_bytes", Help: "Size of the files that are kept of jobs.",
	}, s.size))
	if !s.Private {
		s.load()
	}
	return s
}

func (s *Store) size() (bytes float64) {
	for e := range s.all {
		if e.Lacks > 0 {
			bytes += float64(e.Copied)
		} else {
			bytes += float64(e.Bytes)
		}
	}
	return bytes
}

// load enters the folders of earlier runs. From a shared shelf it takes only those of its own cluster, whose peer
// this one may have replaced.
func (s *Store) load() {
	for _, shelf := range s.shelves {
		for f, err := range shelf.Folders() {
			ofCluster := s.Cluster != "" && f.Cluster == s.Cluster
			switch {
			case err != nil:
				s.Logger.Warn("the files of a job are left unused", "err", err)
			case f.InUse():
			case shelf.Dir == s.OwnDir, f.Held.Peer == s.Self, ofCluster:
				if !f.IsCopy() {
					f.Written.Peer = s.Self
				}
				f.Held.Peer = s.Self
				s.put(f)
			}
		}
	}
}

// tableOf returns the table in which a folder belongs. s.mu is held.
func (s *Store) tableOf(f *jobdir.Folder) map[string]*entry {
	if f.IsCopy() {
		return s.copies
	}
	return s.originals
}

// put enters the latest state of a folder.
func (s *Store) put(f jobdir.Folder) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tableOf(&f)[f.ID] = &entry{Folder: f}
}

// forgetIfGone drops a folder that was removed, perhaps by hand or by another peer. It reports whether it was.
func (s *Store) forgetIfGone(f *jobdir.Folder) bool {
	if f.Exists() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.tableOf(f), f.ID)
	return true
}

// entries returns the folders of a job, or of all jobs, the latest first.
func (s *Store) entries(job string) []entry {
	return s.entriesWhere(func(e *entry) bool { return job == "" || e.Job == job })
}

// all yields the folders with s.mu held. There may be very many, so what runs often must not copy them.
func (s *Store) all(yield func(*entry) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, table := range []map[string]*entry{s.originals, s.copies} {
		for _, e := range table {
			if !yield(e) {
				return
			}
		}
	}
}

// scanPause lengthens the pause between two looks at all folders, so that an idle peer with many stays idle.
func (s *Store) scanPause(usual time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(usual, time.Duration(len(s.originals)+len(s.copies))*time.Millisecond)
}

// hasAny reports whether a folder is wanted. That function is called with s.mu held.
func (s *Store) hasAny(wanted func(*entry) bool) bool {
	for e := range s.all {
		if wanted(e) {
			return true
		}
	}
	return false
}

// linked returns the set of linked peers.
func (s *Store) linked() map[string]bool {
	linked := map[string]bool{}
	if s.Mesh != nil {
		for _, peer := range s.Mesh.Linked() {
			linked[peer] = true
		}
	}
	return linked
}

// entriesWhere returns the wanted folders, the latest first. That function is called with s.mu held.
func (s *Store) entriesWhere(wanted func(*entry) bool) (all []entry) {
	for e := range s.all {
		if wanted(e) {
			all = append(all, *e)
		}
	}
	slices.SortFunc(all, func(a, b entry) int { return cmp.Compare(b.AsOf, a.AsOf) })
	return all
}

// lookUp finds a folder in one of the tables, if it is still on the disk.
func (s *Store) lookUp(table map[string]*entry, id string) (f jobdir.Folder, ok bool) {
	s.mu.Lock()
	e, ok := table[id]
	if ok {
		f = e.Folder
	}
	s.mu.Unlock()
	return f, ok && !s.forgetIfGone(&f)
}

// folder finds the original with an ID, or its copy. A whole copy comes first, since a cleaner may have been at the
// original.
func (s *Store) folder(id string) (jobdir.Folder, bool) {
	if f, ok := s.lookUp(s.originals, id); ok && (f.InUse() || !s.hasCopy(&f.JobFolder)) {
		return f, true
	}
	return s.lookUp(s.copies, id)
}

// Run deletes what expires, watches the disk and delivers folders to their submitters, until ctx ends.
func (s *Store) Run(ctx context.Context) error {
	var delivering sync.WaitGroup
	defer delivering.Wait()
	if s.Mesh != nil {
		delivering.Go(func() { s.deliver(ctx) })
		delivering.Go(func() { s.releaseCopies(ctx) })
	}
	var swept time.Time
	retention := cmp.Or(s.Retention, sweepEvery)
	for {
		if time.Since(swept) >= min(sweepEvery, retention) {
			s.sweep(ctx)
			swept = time.Now()
		}
		if !beat.Sleep(ctx, max(time.Second, min(watchEvery, retention))) {
			return nil
		}
		s.Disk.Retry(muchMore, s.checkRoom(), s.checkRoom)
	}
}

// sweep deletes the folders that have expired, also those that other peers have left on a shared shelf.
func (s *Store) sweep(ctx context.Context) {
	for _, shelf := range s.shelves {
		for f, err := range shelf.Folders() {
			if ctx.Err() != nil {
				return
			}
			if err != nil || f.InUse() || !f.HasExpired() || s.runningJob(f.Job) != nil {
				continue
			}
			if err := f.Remove(); err != nil {
				s.Logger.Warn("delete the expired files of a job", "job", f.Job, "err", err)
				continue
			}
			s.expired.Inc()
			s.Logger.Info("deleted the expired files of a job", "job", f.Job, "dir", f.Held.Dir)
		}
	}
	for _, e := range s.entries("") {
		if !s.forgetIfGone(&e.Folder) && !e.IsCopy() && !e.InUse() && ctx.Err() == nil {
			s.keep(ctx, e.Folder) // a peer that was killed has not done so
		}
	}
}

// runningJob returns nil unless the job runs here.
func (s *Store) runningJob(job string) *jobs.Job {
	id, err := model.ParseJobID(job)
	if err != nil {
		return nil
	}
	return s.Jobs.Find(id)
}

var muchMore = disk.Subject{
	What: "much more of the files of jobs",
	Effect: "no files are deleted automatically; save a job's files with 'raygo fetch JOB', and remove them with " +
		"'raygo files JOB --remove'",
}

// checkRoom fails if the peer has folders, and a shelf's disk is nearly full.
func (s *Store) checkRoom() error {
	if s.Simulated || !s.hasAny(func(*entry) bool { return true }) {
		return nil
	}
	for _, shelf := range []jobdir.Shelf{s.shelves[0], s.forCopies} {
		if free, spare := shelf.Room(); spare < 0 {
			return fmt.Errorf("the disk of %s has only %d MiB free; the largest folders are of %s",
				shelf.Dir, free>>20, s.largestJobs())
		}
	}
	return nil
}

// largestJobs names the jobs of this peer's few largest folders, with their sizes.
func (s *Store) largestJobs() string {
	const named = 3
	all := s.entries("")
	slices.SortStableFunc(all, func(a, b entry) int { return cmp.Compare(b.Bytes, a.Bytes) })
	var jobs []string
	for _, e := range all[:min(len(all), named)] {
		jobs = append(jobs, fmt.Sprintf("job %s (%d MiB)", e.Job, e.Bytes>>20))
	}
	return strings.Join(jobs, ", ")
}

// Warnings says, for raygo status, which files a peer has taken along.
func (s *Store) Warnings() (all []ipc.Warning) {
	for _, e := range s.entriesWhere(func(e *entry) bool { return e.Lacks > 0 && e.LastCopy }) {
		if s.Mesh != nil && !s.Mesh.IsLinked(e.Written.Peer) && e.Written.Peer != s.Self {
			all = append(all, ipc.Warning{Peers: []string{e.Written.Peer}, Text: fmt.Sprintf(
				"%d files of job %s may be only in %s, whose peer has left: see 'raygo files %[2]s'",
				e.Lacks, e.Job, e.Written)})
		}
	}
	return all
}
