package logwriter

import (
	"context"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/replica"
)

// settleAfter is how long a log must go without a write before its last writes are synced.
const settleAfter = 2 * time.Second

var (
	records = disk.Subject{
		What:   "the logs of detached jobs and actors",
		Effect: "jobs that need this peer's replica wait, and lose nothing",
		Tell:   disk.TellRepeatedly,
	}
	syncs = disk.Subject{What: "the logs of jobs durably", Effect: "a power cut would cost this peer their ends"}
)

// failedWrite is a write that is repeated until it works. Its log asks for no other meanwhile.
type failedWrite struct {
	write *msg.WriteLog
	since time.Time
}

// Run writes until ctx ends, and then what is left.
func (s *Store) Run(ctx context.Context) error {
	settle := time.After(settleAfter) // nil while all is synced
	var retry <-chan time.Time        // nil while no write fails
	forget := time.NewTicker(forgetEvery)
	defer forget.Stop()
	for {
		select {
		case <-forget.C:
			s.forgetUnlogged()
		case <-ctx.Done():
			s.storeQueued()
			s.storeFailed()
			s.settle(0)
			return nil
		case <-settle:
			settle = nil
			if more := s.settle(settleAfter); !more {
				continue
			}
		case <-retry:
			retry = nil
			s.storeFailed()
		case <-s.wake:
			s.storeQueued()
		}
		if settle == nil {
			settle = time.After(settleAfter)
		}
		if retry == nil && len(s.failed) > 0 {
			retry = time.After(disk.RetryEvery)
		}
	}
}

// settle syncs the logs that have had no write for idle, and reports whether unsynced ones are left.
func (s *Store) settle(idle time.Duration) bool {
	defer s.Disk.Watch()()
	more, err := s.dir.Settle(idle)
	s.Disk.Note(syncs, err)
	return more
}

func (s *Store) storeQueued() {
	s.Loop.Lock()
	queue := s.queue
	s.queue = nil
	s.Loop.Unlock()
	for _, e := range queue {
		// Only the log's deletion or a whole new log can follow a failed write, and either takes its place.
		delete(s.failed, e.Job)
		if stored := s.store(e); !stored {
			s.failed[e.Job] = &failedWrite{write: e, since: time.Now()}
		}
	}
}

func (s *Store) storeFailed() {
	for job, f := range s.failed {
		if stored := s.store(f.write); stored {
			delete(s.failed, job)
		} else if f.write.Record != nil && time.Since(f.since) >= disk.Patience {
			s.Loop.Do(&msg.LogWritten{Job: job, Write: f.write.Write, Fails: true})
		}
	}
	if len(s.failed) == 0 {
		s.Disk.Note(records, nil)
	}
}

// store tries a write, and tells the core if it is done.
func (s *Store) store(e *msg.WriteLog) (stored bool) {
	if err := s.write(e); err != nil {
		s.Disk.Note(records, err)
		return false
	}
	if e.Record != nil {
		s.Loop.Do(&msg.LogWritten{Job: e.Job, Write: e.Write})
	}
	return true
}

func (s *Store) write(e *msg.WriteLog) (err error) {
	defer s.Disk.Watch()()
	switch refusal := s.refused[e.Job]; {
	case refusal != nil && e.Record == nil:
		return nil
	case refusal != nil:
		return refusal
	case e.Damaged:
		return s.dir.SetAside(e.Job)
	case e.Record == nil:
		return s.dir.Remove(e.Job)
	case e.Record.Snapshot != nil:
		err = s.dir.Replace(e.Job, s.encode(e.Record))
		if err == nil {
			s.NoteSecrets(e.Job, s.SecretsOf(e.Job))
		}
		if err == nil && s.Program(e.Job) == "" {
			s.NoteProgram(e.Job, s.ProgramOf(e.Job))
		}
	case e.Record.Sync, s.dir.MayBeShort(e.Job) && !e.Record.Doubt:
		// A log may have lost its end in a crash. The first record without Doubt says that it has caught up,
		// and must be on disk before Whole clears that mark.
		err = s.dir.AppendSynced(e.Job, s.encode(e.Record))
	default:
		err = s.dir.Append(e.Job, s.encode(e.Record))
	}
	if err != nil || e.Record.Doubt {
		return err
	}
	return s.dir.Whole(e.Job)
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
