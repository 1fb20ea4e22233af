package node

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/joblog"
	"github.com/raygo/raygo/node/wire"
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
	n    *Node
	dir  *joblog.Dir // nil if logs are in memory only
	wake chan struct{}
	buf  []byte // run's, for the record that it writes

	queue []*msg.WriteLog // guarded by the loop; a log has one write under way at most
}

// open gives the core the logs that an earlier run left. It leaves out one that cannot be read:
// the job's other peers then replace this one.
func (l *jobLogs) open() error {
	n := l.n
	if n.cfg.JobLog == JobLogOff {
		return nil
	}
	dir, jobs, err := joblog.Open(filepath.Join(n.dir.path, "detached"), n.cfg.JobLog == JobLogSync)
	if err != nil {
		return fmt.Errorf("open the logs of detached jobs: %w; --job-log off does without them", err)
	}
	l.dir, l.wake = dir, make(chan struct{}, 1)
	for _, id := range jobs {
		records, err := dir.Read(id)
		found := &msg.LogFound{Job: id, Records: make([]replica.Record, len(records))}
		for i := 0; i < len(records) && err == nil; i++ {
			err = wire.Decoded(records[i], &found.Records[i])
		}
		if err != nil {
			n.log.Error("read the log of a detached job", "job", id, "err", err)
			continue
		}
		n.do(found)
	}
	return nil
}

// add queues a write. The loop is held.
func (l *jobLogs) add(e *msg.WriteLog) {
	l.queue = append(l.queue, e)
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// run writes until ctx ends, and then what is left.
func (l *jobLogs) run(ctx context.Context) error {
	failed := map[raygo.JobID]bool{}
	for last := false; !last; {
		select {
		case <-ctx.Done():
			last = true
		case <-l.wake:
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
	return nil
}

// store carries out a write, and reports whether the log may go on. If the disk fails, the log goes
// on in memory until its next snapshot. Its file must be removed first: restarting without a log is
// safe, but restarting with a stale one is not.
func (l *jobLogs) store(e *msg.WriteLog, failed map[raygo.JobID]bool) bool {
	var err error
	switch {
	case e.Record == nil:
		delete(failed, e.Job)
	case e.Record.Snapshot != nil:
		delete(failed, e.Job)
		err = l.dir.Replace(e.Job, l.encode(e.Record))
		j := l.n.job(e.Job)
		if j != nil && j.cid.Load() != nil {
			l.noteProgram(e.Job, *j.cid.Load())
		}
	case !failed[e.Job]:
		err = l.dir.Append(e.Job, l.encode(e.Record))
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
