// Package logwriter writes the logs of detached jobs to disk at the core's request, and loads them into the core
// after a restart. Package joblog defines the file format.
package logwriter

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/replica"
	"github.com/raygo/raygo/node/internal/fetch"
	"github.com/raygo/raygo/node/internal/joblog"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/programs"
	"github.com/raygo/raygo/node/internal/saved"
	"github.com/raygo/raygo/sched"
)

// Config is what a Store works with.
type Config struct {
	Path     string // the directory; "" keeps logs in memory only
	Sync     bool   // each batch waits for fsync
	Device   disk.Device
	Objects  *saved.Dir // what is saved beside the logs; nil without Path
	Loop     *loop.Loop
	Fetcher  *fetch.Fetcher
	Programs *programs.Dir
	// ProgramOf returns the CID of a running job's program, or "". It is called without the loop.
	ProgramOf func(model.JobID) string
	// SecretsOf returns the secret variables of a running job. It is called without the loop.
	SecretsOf func(model.JobID) []string
	Logger    *slog.Logger
	// Disk is told of writes that fail.
	Disk *disk.Monitor
}

// Store writes the logs of detached jobs, outside the loop.
type Store struct {
	Config
	dir *joblog.Dir // nil if logs are in memory only
	// wake tells Run that queue has work.
	wake chan struct{}
	buf  []byte // Run's, for the record that it writes
	// failed has the last write of each log that is not stored yet. Run owns it.
	failed map[model.JobID]*failedWrite

	// refused has the jobs whose logs are of a later release, or cannot be read for now. Their files
	// stay as they are, even if this peer is given the job again. It does not change after Open.
	refused map[model.JobID]error

	queue []*msg.WriteLog // guarded by the loop; a log has one write under way at most
}

// New makes a store. It does not touch the disk before Open.
func New(cfg Config) *Store { return &Store{Config: cfg, failed: map[model.JobID]*failedWrite{}} }

// Open gives the core the logs that an earlier run left. It leaves out one that cannot be read:
// the job's other peers then replace this one.
func (s *Store) Open() error {
	if s.Path == "" {
		return nil
	}
	dir, jobs, err := joblog.OpenOn(s.Device, s.Path, s.Sync)
	if err != nil {
		return fmt.Errorf("open the logs of detached jobs: %w; use --job-log off to run without them", err)
	}
	s.dir, s.wake = dir, make(chan struct{}, 1)
	s.refused = map[model.JobID]error{}
	for _, id := range jobs {
		found, err := s.read(id)
		if err != nil {
			s.Logger.Error("read the log of a detached job", "job", id, "err", err)
			if !errors.Is(err, joblog.ErrDamaged) {
				s.refused[id] = err
			}
			continue
		}
		if found.Short {
			s.Logger.Warn("this machine stopped before the log of a detached job was synced, so it may lack its end; "+
				"--job-log sync prevents that", "job", id)
		}
		s.loadObjects(id)
		s.Loop.Do(found)
	}
	damaged, err := dir.Aside()
	if err != nil {
		return fmt.Errorf("list the logs of detached jobs: %w", err)
	}
	for _, id := range damaged {
		s.loadObjects(id)
		s.Loop.Do(&msg.LogFound{Job: id})
	}
	if err := s.Objects.Sweep(s.keepsObjects); err != nil {
		s.Logger.Warn("remove the objects of jobs that have no log here", "err", err)
	}
	return nil
}

func (s *Store) loadObjects(id model.JobID) {
	if err := s.Objects.Load(id); err != nil {
		s.Logger.Error("read the saved objects of a detached job", "job", id, "err", err)
	}
}

func (s *Store) read(id model.JobID) (*msg.LogFound, error) {
	records, err := s.dir.ReadIf(id, knownRules)
	found := &msg.LogFound{Job: id, Records: make([]replica.Record, len(records)), Short: s.dir.MayBeShort(id)}
	for i := 0; i < len(records) && err == nil; i++ {
		err = wire.Decoded(records[i], &found.Records[i])
	}
	return found, err
}

// knownRules checks a log's first record, and refuses a log that this release would not replay as its writer did.
func knownRules(first []byte) error {
	var r replica.Record
	if err := wire.Decoded(first, &r); err != nil || r.Snapshot == nil {
		return err
	}
	if rules := sched.RulesOf(r.Snapshot.State); rules > sched.Rules {
		return fmt.Errorf("%w: it needs version %d of the rules for job logs, and this release has %d; "+
			"it is left as it is: run the newer release", format.ErrNewer, rules, sched.Rules)
	}
	return nil
}

// Ignores reports whether a message is meant for a log that was refused. The core would answer that it has
// none, and the job's last other peer would then give up its own.
func (s *Store) Ignores(m msg.Message) bool {
	r, ok := m.(*msg.Replica)
	return ok && s.refused[r.Job] != nil
}

// Add queues a write. One without a Record deletes the job's log, and the objects that were saved beside it,
// unless the log is damaged. The loop is held.
func (s *Store) Add(e *msg.WriteLog) {
	if e.Record == nil && !e.Damaged && s.refused[e.Job] == nil {
		s.Fetcher.Unsave(e.Job)
	}
	s.queue = append(s.queue, e)
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Save passes on what a job's owner asks of the disk. The loop is held.
func (s *Store) Save(e *msg.Save) {
	if err := s.refused[e.Job]; err != nil {
		s.Loop.Later(&msg.Saved{Job: e.Job, Problem: err.Error()})
	} else if !s.Loop.Stopped() {
		s.Fetcher.Save(e)
	}
}

// NoteProgram remembers which kept program is a detached job's.
func (s *Store) NoteProgram(id model.JobID, name string) {
	if s.dir == nil || name == "" {
		return
	}
	link := func() error { return s.dir.SetProgram(id, s.Programs.File(name)) }
	s.Disk.Retry(disk.Subject{
		What: "the link to a job's program", Effect: "a restart would have to get the program from another peer",
		Job: id, Tell: disk.TellNever,
	}, link(), link)
}

// Program returns what NoteProgram was told of a job, in this run or an earlier one, or "".
func (s *Store) Program(id model.JobID) string { return s.dir.Program(id) }

// NoteSecrets stores a job's secret variables beside its log, if it has one here. A log that begins later gets them
// from SecretsOf.
func (s *Store) NoteSecrets(id model.JobID, secrets []string) {
	write := func() error { return s.dir.SetSecrets(id, secrets) }
	if err := write(); err != nil {
		s.Disk.Retry(disk.Subject{
			What: "the secret variables of a job", Effect: "after a restart, its tasks here could lack them", Job: id,
		}, err, write)
	}
}

// Secrets returns what NoteSecrets has stored, in this run or an earlier one.
func (s *Store) Secrets(id model.JobID) ([]string, error) { return s.dir.Secrets(id) }

// NeededPrograms names the programs of the jobs that have a log here.
func (s *Store) NeededPrograms(now time.Time) ([]string, error) { return s.dir.Programs(now) }

// Refused says why this peer cannot use the log that it has of a job, or is nil.
func (s *Store) Refused(id model.JobID) error { return s.refused[id] }

// AllRefused is Refused for all jobs.
func (s *Store) AllRefused() map[model.JobID]error { return maps.Clone(s.refused) }
