// Package jobfiles keeps what submitted programs leave behind: the files that they wrote into their
// folders, the end of their output, and how they ended. Unlike objects, these outlive their job.
//
//	collect.go   finding the files when a program has ended
//	store.go     the copies on this peer's disk
//	share.go     copying them to peers that stay
//	answer.go    the questions of commands and other peers
package jobfiles

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/node/mesh"
	"github.com/raygo/raygo/sdk/ipc"
)

// Bounds of what a peer keeps. Beyond them the jobs that ended first are dropped.
const (
	maxBytes = 4 * ipc.MaxJobFileBytes
	maxJobs  = 1000
)

// Each job has a folder with two files. It is filled under another name, and then renamed.
const (
	manifestName = "manifest"
	dataName     = "data"
	draftPrefix  = "draft-"
	formatKind   = "job files"
	version      = 1
)

// Config is what a Store works with.
type Config struct {
	Self       string // this peer's ID
	Dir        string
	Loop       *loop.Loop
	Remotes    *remotes.Table
	Mesh       *mesh.Mesh // nil for a peer that works alone
	Registerer prometheus.Registerer
	Logger     *slog.Logger
}

// Store has this peer's copies. The loop must not be held for its methods.
type Store struct {
	Config
	dropped prometheus.Counter
	size    prometheus.Gauge

	mu sync.Mutex // guards the maps, and the folders of jobs
	// held describes the copies on this peer's disk, and pulling has those that are on their way.
	held    map[raygo.JobID]entry
	pulling map[raygo.JobID]*pull
}

// entry is what stays in memory of a manifest.
type entry struct {
	// attempt is the run of the program that left the files. A later one replaces an earlier one.
	attempt uint32
	size    int64
	ended   time.Time
	// belongsTo is the identity of the job's user, and submitter the peer that submitted the job.
	belongsTo string
	submitter string
	delivered bool // the submitter is known to have a copy, or needs none
}

// New makes a Store, with the copies of earlier runs.
func New(cfg Config) *Store {
	s := &Store{
		Config: cfg, held: map[raygo.JobID]entry{}, pulling: map[raygo.JobID]*pull{},
		dropped: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "raygo_job_files_dropped_total", Help: "Submitted jobs whose files were removed to make room.",
		}),
		size: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "raygo_job_files_bytes", Help: "Size of the files that are kept of submitted jobs.",
		}),
	}
	cfg.Registerer.MustRegister(s.dropped, s.size)
	folders, err := os.ReadDir(s.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Logger.Warn("list the files of submitted jobs", "err", err)
	}
	for _, folder := range folders {
		if err := s.load(folder.Name()); err != nil {
			s.Logger.Warn("the files of a submitted job are left unused", "job", folder.Name(), "err", err)
		}
	}
	s.prune()
	return s
}

// load enters the copy that an earlier run left in a folder, or removes the folder if it is unfinished.
func (s *Store) load(folder string) error {
	if strings.HasPrefix(folder, draftPrefix) {
		return os.RemoveAll(filepath.Join(s.Dir, folder))
	}
	id, err := raygo.ParseJobID(folder)
	if err != nil {
		return err
	}
	m, err := s.manifest(id)
	if err == nil {
		s.enter(id, m)
	}
	return err
}

func (s *Store) path(id raygo.JobID, name string) string {
	return filepath.Join(s.Dir, id.String(), name)
}

func (s *Store) manifest(id raygo.JobID) (*ipc.Manifest, error) {
	path := s.path(id, manifestName)
	b, err := os.ReadFile(path)
	if err == nil {
		b, err = format.Body(path, b, formatKind, version)
	}
	if err != nil {
		return nil, err
	}
	m := &ipc.Manifest{}
	if err := ipc.Unmarshal(b, m); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return m, check(m)
}

// check refuses a manifest that no peer would have made.
func check(m *ipc.Manifest) error {
	wrong := func(f ipc.JobFile) bool {
		return f.Size < 0 || f.Size > ipc.MaxJobFileBytes || !filepath.IsLocal(f.Name)
	}
	if len(m.Files) > ipc.MaxJobFiles || slices.ContainsFunc(m.Files, wrong) || m.Output.Size < 0 ||
		m.Output.Size > MaxOutput || m.Size()-m.Output.Size > ipc.MaxJobFileBytes {
		return errors.New("the list of its files exceeds the limits, or leads out of its folder")
	}
	return nil
}

// enter records a copy that is on disk. s.mu is held, unless New is the caller.
func (s *Store) enter(id raygo.JobID, m *ipc.Manifest) {
	s.held[id] = entry{
		attempt: m.Attempt, size: m.Size(), ended: m.Job.Ended, belongsTo: m.Job.BelongsTo, submitter: m.Submitter,
		delivered: m.Submitter == "" || m.Submitter == s.Self,
	}
}

func (s *Store) entry(id raygo.JobID) (entry, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.held[id]
	return e, ok
}

func (s *Store) entries() map[raygo.JobID]entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.held)
}

// save keeps a manifest with the data that fill writes. fill may complete the manifest.
func (s *Store) save(id raygo.JobID, m *ipc.Manifest, fill func(data *os.File) error) error {
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return err
	}
	draft, err := os.MkdirTemp(s.Dir, draftPrefix)
	if err != nil {
		return err
	}
	defer os.RemoveAll(draft)
	data, err := os.Create(filepath.Join(draft, dataName))
	if err != nil {
		return err
	}
	if err := errors.Join(fill(data), data.Sync(), data.Close()); err != nil {
		return err
	}
	encoded := append(format.Header(formatKind, version), ipc.Marshal(m)...)
	if err := atomicfile.Write(filepath.Join(draft, manifestName), encoded); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held[id].attempt > m.Attempt {
		return nil
	}
	delete(s.held, id)
	if err := errors.Join(os.RemoveAll(s.path(id, "")), os.Rename(draft, s.path(id, ""))); err != nil {
		return err
	}
	s.enter(id, m)
	s.prune()
	return nil
}

// prune keeps the latest jobs that fit the bounds. s.mu is held.
func (s *Store) prune() {
	latestFirst := func(a, b raygo.JobID) int { return s.held[b].ended.Compare(s.held[a].ended) }
	total := int64(0)
	for i, id := range slices.SortedFunc(maps.Keys(s.held), latestFirst) {
		if i < maxJobs && total+s.held[id].size <= maxBytes {
			total += s.held[id].size
			continue
		}
		delete(s.held, id)
		s.dropped.Inc()
		err := os.RemoveAll(s.path(id, ""))
		s.Logger.Info("dropped the files of a submitted job to make room", "job", id, "err", err)
	}
	s.size.Set(float64(total))
}

// copyHashed copies exactly size bytes, and returns their hash.
func copyHashed(to io.Writer, from io.Reader, size int64) (string, error) {
	hash := sha256.New()
	_, err := io.CopyN(io.MultiWriter(to, hash), from, size)
	return hex.EncodeToString(hash.Sum(nil)), err
}
