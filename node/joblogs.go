package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/node/internal/saved"
	"github.com/raygo/raygo/node/joblog"
	"github.com/raygo/raygo/node/wire"
	jobstate "github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sched/replica"
)

// The values of Config.JobLog.
const (
	JobLogWrite = "write" // a job outlives the processes of all its peers
	JobLogSync  = "sync"  // and a power cut on all of them: each batch waits for fsync
	JobLogOff   = "off"   // the log is in memory only
)

// jobLogs stores the logs of detached jobs, outside the loop.
type jobLogs struct {
	n       *Node
	dir     *joblog.Dir // nil if logs are in memory only
	objects *saved.Dir  // likewise
	wake    chan struct{}
	buf     []byte // run's, for the record that it writes

	// refused has the jobs whose logs are of a later release, or cannot be read for now. Their files
	// stay as they are, even if this peer is given the job again. It does not change after open.
	refused map[raygo.JobID]error

	queue []*msg.WriteLog // guarded by the loop; a log has one write under way at most
}

// settleAfter is how long a log has to rest before its last writes are synced.
const settleAfter = 2 * time.Second

// prepare makes the place for the objects that are saved beside the logs.
func (l *jobLogs) prepare() {
	n := l.n
	if n.cfg.JobLog == JobLogOff {
		return
	}
	l.objects = saved.New(saved.Config{
		Path: l.path(), DiskHigh: cmp.Or(n.cfg.DiskHigh, diskHigh),
		Damaged: func(id raygo.ObjectID, err error) {
			n.log.Error("a saved object is damaged; another peer's copy replaces it", "object", id, "err", err)
			n.wg.Go(func() { n.do(&msg.Saved{Job: id.Job(), Gone: []raygo.ObjectID{id}}) })
		},
	})
}

// diskHigh is the default of Config.DiskHigh.
const diskHigh = 0.95

func (l *jobLogs) path() string { return filepath.Join(l.n.dir.path, "detached") }

// open gives the core the logs that an earlier run left. It leaves out one that cannot be read:
// the job's other peers then replace this one.
func (l *jobLogs) open() error {
	n := l.n
	if n.cfg.JobLog == JobLogOff {
		return nil
	}
	dir, jobs, err := joblog.Open(l.path(), n.cfg.JobLog == JobLogSync)
	if err != nil {
		return fmt.Errorf("open the logs of detached jobs: %w; --job-log off does without them", err)
	}
	l.dir, l.wake = dir, make(chan struct{}, 1)
	l.refused = map[raygo.JobID]error{}
	for _, id := range jobs {
		found, err := l.read(id)
		if err != nil {
			n.log.Error("read the log of a detached job", "job", id, "err", err)
			if !errors.Is(err, joblog.ErrDamaged) {
				l.refused[id] = err
			}
			continue
		}
		if found.Short {
			n.log.Warn("this machine stopped before the log of a detached job was synced, so it may lack its end; "+
				"--job-log sync prevents that", "job", id)
		}
		if err := l.objects.Load(id); err != nil {
			n.log.Error("read the saved objects of a detached job", "job", id, "err", err)
		}
		n.do(found)
	}
	if err := l.objects.Sweep(dir.Has); err != nil {
		n.log.Warn("remove the objects of jobs that have no log here", "err", err)
	}
	return nil
}

func (l *jobLogs) read(id raygo.JobID) (*msg.LogFound, error) {
	records, err := l.dir.ReadIf(id, knownRules)
	found := &msg.LogFound{Job: id, Records: make([]replica.Record, len(records)), Short: l.dir.MayBeShort(id)}
	for i := 0; i < len(records) && err == nil; i++ {
		err = wire.Decoded(records[i], &found.Records[i])
	}
	return found, err
}

// knownRules refuses a log that this release would not replay as its writer did.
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

// ignores reports whether a message is meant for a log that was refused. The core would answer that it has
// none, and the job's last other peer would then give up its own.
func (l *jobLogs) ignores(m msg.Message) bool {
	r, ok := m.(*msg.Replica)
	return ok && l.refused[r.Job] != nil
}

// add queues a write. The loop is held.
func (l *jobLogs) add(e *msg.WriteLog) {
	if e.Record == nil && l.refused[e.Job] == nil {
		l.n.fetcher.Unsave(e.Job)
	}
	l.queue = append(l.queue, e)
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// save passes on what a job's owner asks of the disk. The loop is held.
func (l *jobLogs) save(e *msg.Save) {
	if err := l.refused[e.Job]; err != nil {
		l.n.later(&msg.Saved{Job: e.Job, Problem: err.Error()})
	} else if !l.n.stopped {
		l.n.fetcher.Save(e)
	}
}

// run writes until ctx ends, and then what is left.
func (l *jobLogs) run(ctx context.Context) error {
	failed := map[raygo.JobID]bool{}
	settle := time.After(settleAfter) // nil while all is synced
	for last := false; !last; {
		select {
		case <-ctx.Done():
			last = true
		case <-settle:
			settle = nil
			if l.settle(settleAfter) {
				settle = time.After(settleAfter)
			}
		case <-l.wake:
			if settle == nil {
				settle = time.After(settleAfter)
			}
		}
		l.n.mu.Lock()
		queue := l.queue
		l.queue = nil
		l.n.mu.Unlock()
		for _, e := range queue {
			if l.store(e, failed) {
				l.n.do(&msg.LogWritten{Job: e.Job, Write: e.Write})
			}
		}
	}
	l.settle(0)
	return nil
}

// settle syncs the logs that have rested so long, and reports whether others are left.
func (l *jobLogs) settle(idle time.Duration) bool {
	more, err := l.dir.Settle(idle)
	if err != nil {
		l.n.log.Warn("sync the logs of detached jobs", "err", err)
	}
	return more
}

// store carries out a write, and reports whether the log may go on. If the disk fails, the log goes
// on in memory until its next snapshot. Its file must be removed first: restarting without a log is
// safe, but restarting with a stale one is not.
func (l *jobLogs) store(e *msg.WriteLog, failed map[raygo.JobID]bool) bool {
	var err error
	switch {
	case l.refused[e.Job] != nil:
		return e.Record != nil
	case e.Record == nil:
		delete(failed, e.Job)
	case e.Record.Snapshot != nil:
		delete(failed, e.Job)
		err = l.dir.Replace(e.Job, l.encode(e.Record))
		j := l.n.job(e.Job)
		if j != nil && j.cid.Load() != nil {
			l.noteProgram(e.Job, *j.cid.Load())
		}
	case failed[e.Job]:
	case e.Record.Sync, l.dir.MayBeShort(e.Job) && !e.Record.Doubt:
		err = l.dir.AppendSynced(e.Job, l.encode(e.Record))
	default:
		err = l.dir.Append(e.Job, l.encode(e.Record))
	}
	if err == nil && e.Record != nil && !e.Record.Doubt {
		err = l.dir.Whole(e.Job)
	}
	if err != nil {
		failed[e.Job] = true
		l.n.log.Error("write the log of a detached job; it goes on in memory", "job", e.Job, "err", err)
	} else if e.Record != nil {
		return true
	}
	if err := l.dir.Remove(e.Job); err != nil {
		l.n.log.Error("remove the log of a detached job; this copy stands still", "job", e.Job, "err", err)
		return false
	}
	return e.Record != nil
}

// encode returns a record's bytes, which are valid until the next call.
func (l *jobLogs) encode(r *replica.Record) []byte {
	const perEntry, keepAtMost = 64, 1 << 20
	size := 1 << 10 // a buffer that has to grow copies all that it holds
	if r.Snapshot != nil {
		size += len(r.Snapshot.State)
	}
	for i := range r.Entries {
		size += perEntry + len(r.Entries[i].Data)
	}
	b := wire.AppendEncoded(slices.Grow(l.buf[:0], size), r)
	if cap(b) <= keepAtMost {
		l.buf = b
	}
	return b
}

// noteProgram remembers which kept program is a detached job's.
func (l *jobLogs) noteProgram(id raygo.JobID, name string) {
	if l.dir == nil || name == "" {
		return
	}
	if err := l.dir.SetProgram(id, l.n.programs.File(name)); err != nil {
		l.n.log.Warn("note the program of a detached job", "job", id, "err", err)
	}
}
