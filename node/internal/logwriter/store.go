// Package logwriter puts the logs of detached jobs on disk as the core asks, and gives them back to it
// after a restart. Package joblog has the format of the files.
package logwriter

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/node/fetch"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/saved"
	"github.com/raygo/raygo/node/joblog"
	"github.com/raygo/raygo/node/programs"
	"github.com/raygo/raygo/node/wire"
	jobstate "github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sched/replica"
)

// Config is what a Store works with.
type Config struct {
	Path     string     // the directory; "" keeps logs in memory only
	Sync     bool       // each batch waits for fsync
	Objects  *saved.Dir // what is saved beside the logs; nil without Path
	Loop     *loop.Loop
	Fetcher  *fetch.Fetcher
	Programs *programs.Dir
	// ProgramOf returns the CID of a running job's program, or "". It is called without the loop.
	ProgramOf func(raygo.JobID) string
	Logger    *slog.Logger
}

// Store writes the logs of detached jobs, outside the loop.
type Store struct {
	Config
	dir *joblog.Dir // nil if logs are in memory only
	// wake tells Run that queue has work.
	wake chan struct{}
	buf  []byte // Run's, for the record that it writes

	// refused has the jobs whose logs are of a later release, or cannot be read for now. Their files
	// stay as they are, even if this peer is given the job again. It does not change after Open.
	refused map[raygo.JobID]error

	queue []*msg.WriteLog // guarded by the loop; a log has one write under way at most
}

// New makes a store. It does not touch the disk before Open.
func New(cfg Config) *Store { return &Store{Config: cfg} }

// settleAfter is how long a log must go without a write before its last writes are synced.
const settleAfter = 2 * time.Second

// Open gives the core the logs that an earlier run left. It leaves out one that cannot be read:
// the job's other peers then replace this one.
func (s *Store) Open() error {
	if s.Path == "" {
		return nil
	}
	dir, jobs, err := joblog.Open(s.Path, s.Sync)
	if err != nil {
		return fmt.Errorf("open the logs of detached jobs: %w; use --job-log off to run without them", err)
	}
	s.dir, s.wake = dir, make(chan struct{}, 1)
	s.refused = map[raygo.JobID]error{}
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
		if err := s.Objects.Load(id); err != nil {
			s.Logger.Error("read the saved objects of a detached job", "job", id, "err", err)
		}
		s.Loop.Do(found)
	}
	if err := s.Objects.Sweep(dir.Has); err != nil {
		s.Logger.Warn("remove the objects of jobs that have no log here", "err", err)
	}
	return nil
}

func (s *Store) read(id raygo.JobID) (*msg.LogFound, error) {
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
	if rules := jobstate.RulesOf(r.Snapshot.State); rules > jobstate.Rules {
		return fmt.Errorf("%w: it needs version %d of the rules for job logs, and this release has %d; "+
			"it is left as it is: run the newer release", format.ErrNewer, rules, jobstate.Rules)
	}
	return nil
}

// Ignores reports whether a message is meant for a log that was refused. The core would answer that it has
// none, and the job's last other peer would then give up its own.
func (s *Store) Ignores(m msg.Message) bool {
	r, ok := m.(*msg.Replica)
	return ok && s.refused[r.Job] != nil
}

// Add queues a write. One without a Record deletes the job's log, and the objects that were saved beside it.
// The loop is held.
func (s *Store) Add(e *msg.WriteLog) {
	if e.Record == nil && s.refused[e.Job] == nil {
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

// Run writes until ctx ends, and then what is left.
func (s *Store) Run(ctx context.Context) error {
	failed := map[raygo.JobID]bool{}
	settle := time.After(settleAfter) // nil while all is synced
	for last := false; !last; {
		select {
		case <-ctx.Done():
			last = true
		case <-settle:
			settle = nil
			if s.settle(settleAfter) {
				settle = time.After(settleAfter)
			}
		case <-s.wake:
			if settle == nil {
				settle = time.After(settleAfter)
			}
		}
		s.Loop.Lock()
		queue := s.queue
		s.queue = nil
		s.Loop.Unlock()
		for _, e := range queue {
			if s.store(e, failed) {
				s.Loop.Do(&msg.LogWritten{Job: e.Job, Write: e.Write})
			}
		}
	}
	s.settle(0)
	return nil
}

// settle syncs the logs that have had no write for idle, and reports whether unsynced ones are left.
func (s *Store) settle(idle time.Duration) bool {
	more, err := s.dir.Settle(idle)
	if err != nil {
		s.Logger.Warn("sync the logs of detached jobs", "err", err)
	}
	return more
}

// store carries out a write, and reports whether the core is to be told that it is done. It is not after a
// deletion, nor if the log has to stop.
//
// If the disk fails, the job is noted in failed, and its log goes on in memory until its next snapshot. Its
// file must be removed first: restarting without a log is safe, but restarting with a stale one is not.
func (s *Store) store(e *msg.WriteLog, failed map[raygo.JobID]bool) bool {
	var err error
	switch {
	case s.refused[e.Job] != nil:
		return e.Record != nil
	case e.Record == nil:
		delete(failed, e.Job)
	case e.Record.Snapshot != nil:
		delete(failed, e.Job)
		err = s.dir.Replace(e.Job, s.encode(e.Record))
		s.NoteProgram(e.Job, s.ProgramOf(e.Job))
	case failed[e.Job]:
	case e.Record.Sync, s.dir.MayBeShort(e.Job) && !e.Record.Doubt:
		// A log may have lost its end in a crash. The first record without Doubt says that it has caught up,
		// and must be on disk before Whole clears that mark.
		err = s.dir.AppendSynced(e.Job, s.encode(e.Record))
	default:
		err = s.dir.Append(e.Job, s.encode(e.Record))
	}
	if err == nil && e.Record != nil && !e.Record.Doubt {
		err = s.dir.Whole(e.Job)
	}
	if err != nil {
		failed[e.Job] = true
		s.Logger.Error("cannot write the log of a detached job; continuing in memory", "job", e.Job, "err", err)
	} else if e.Record != nil {
		return true
	}
	if err := s.dir.Remove(e.Job); err != nil {
		s.Logger.Error("cannot remove the log of a detached job; this replica has stopped", "job", e.Job, "err", err)
		return false
	}
	return e.Record != nil
}

// encode returns a record's bytes, which are valid until the next call.
func (s *Store) encode(r *replica.Record) []byte {
	const perEntry, keepAtMost = 64, 1 << 20
	size := 1 << 10 // a buffer that has to grow copies all that it holds
	if r.Snapshot != nil {
		size += len(r.Snapshot.State)
	}
	for i := range r.Entries {
		size += perEntry + len(r.Entries[i].Data)
	}
	b := wire.AppendEncoded(slices.Grow(s.buf[:0], size), r)
	if cap(b) <= keepAtMost {
		s.buf = b
	}
	return b
}

// NoteProgram remembers which kept program is a detached job's.
func (s *Store) NoteProgram(id raygo.JobID, name string) {
	if s.dir == nil || name == "" {
		return
	}
	if err := s.dir.SetProgram(id, s.Programs.File(name)); err != nil {
		s.Logger.Warn("note the program of a detached job", "job", id, "err", err)
	}
}

// Program returns what NoteProgram was told of a job, in this run or an earlier one, or "".
func (s *Store) Program(id raygo.JobID) string { return s.dir.Program(id) }

// NeededPrograms names the programs of the jobs that have a log here.
func (s *Store) NeededPrograms(now time.Time) ([]string, error) { return s.dir.Programs(now) }

// Refused says why this peer cannot use the log that it has of a job, or is nil.
func (s *Store) Refused(id raygo.JobID) error { return s.refused[id] }

// AllRefused is Refused for all jobs.
func (s *Store) AllRefused() map[raygo.JobID]error { return maps.Clone(s.refused) }
