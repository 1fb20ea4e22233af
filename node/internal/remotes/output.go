package remotes

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/wire"
)

// Output for another peer is sent once it is so large, or so old.
const (
	logBatch = 64 << 10
	logDelay = 50 * time.Millisecond
)

// DroppedLines stands in the place of lines that a driver does not get.
func DroppedLines(self string, id model.JobID, count int) *ipc.Log {
	return &ipc.Log{Peer: self, Warning: true, Lines: []string{fmt.Sprintf(
		"%d lines of output are not shown, since tasks wrote faster than this program read: see raygo logs %s",
		count, id)}}
}

// jobLog is output that waits to be sent to the owner of its job.
type jobLog struct {
	job model.JobID
	log ipc.Log
}

// SendLog queues a line for the job's owner, or for a peer with one of its drivers. The queue is sent
// before the next message to that peer, so output arrives before the result. It is also sent when
// it is large or old. The loop is held.
func (t *Table) SendLog(peer string, id model.JobID, l *ipc.Log) {
	r := t.linked[peer]
	if r == nil {
		return
	}
	t.hasLogs = true
	if k := len(r.logs) - 1; k >= 0 && r.logs[k].job == id && sameSource(&r.logs[k].log, l) {
		r.logs[k].log.Lines = append(r.logs[k].log.Lines, l.Lines...)
	} else {
		own := *l
		own.Lines = slices.Clone(l.Lines) // more may be appended
		r.logs = append(r.logs, jobLog{id, own})
		r.logged += len(l.Function) + len(l.Actor) + len(l.Calls)*len(model.TaskID{}) + l.Inventory.Size()
	}
	for _, line := range l.Lines {
		r.logged += len(line) + 16
	}
	if r.logged >= logBatch {
		r.flushLogs()
	} else {
		t.Loop.CatchUpIn(logDelay)
	}
}

// sameSource reports whether lines may be shown together.
func sameSource(a, b *ipc.Log) bool {
	return a.PID == b.PID && a.Stderr == b.Stderr && a.Function == b.Function && a.Peer == b.Peer &&
		a.Actor == b.Actor && a.Warning == b.Warning && a.Hint == b.Hint && slices.Equal(a.Calls, b.Calls) &&
		a.ForCallers == b.ForCallers && a.Inventory == b.Inventory
}

// flushAllLogs comes before a result that passes no owner. A job may end as soon as that result has arrived, and what
// its call has printed must be at the owner by then. The loop is held.
func (t *Table) flushAllLogs() {
	if !t.hasLogs {
		return
	}
	t.hasLogs = false
	for _, r := range t.linked {
		if len(r.logs) > 0 {
			r.flushLogs()
		}
	}
}

// flushLogs sends the lines that wait. The loop is held.
func (r *Remote) flushLogs() {
	t := r.table
	logs := r.logs
	r.logs, r.logged = nil, 0
	if r.dropping || t.Behind(r.id) {
		for i := range logs {
			t.LinesDropped.Add(float64(len(logs[i].log.Lines)))
			if r.unshown == nil {
				r.unshown = map[model.JobID]int{}
			}
			r.unshown[logs[i].job] += len(logs[i].log.Lines)
		}
		maps.DeleteFunc(r.unshown, func(id model.JobID, _ int) bool { return !t.HasJob(id) })
		return
	}
	for id, count := range r.unshown {
		if t.HasJob(id) {
			logs = slices.Insert(logs, 0, jobLog{id, *DroppedLines(t.Self, id, count)})
		}
	}
	r.unshown = nil
	for i := range logs {
		if r.Send(wire.KindLog, &wire.Log{Job: logs[i].job, Body: ipc.Marshal(&logs[i].log)}) != nil {
			t.LinesDropped.Add(float64(len(logs[i].log.Lines)))
		}
	}
}
