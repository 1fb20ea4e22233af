package jobs

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/wire"
)

// A power cut can take the end of a job's log. Only the next owner notices that it may have. It tells its followers,
// and the peers that have drivers, and each peer warns its own drivers. The loop is held for all of this file.

// noteShortLog takes a value for ipc.JobRow.ShortLog. The latest counts.
func (j *Job) noteShortLog(at time.Time) {
	if !at.After(j.shortLog) {
		return
	}
	j.shortLog = at
	for _, d := range j.drivers {
		j.Greet(d)
	}
	if j.Owner() != "" {
		return
	}
	j.ShareShortLog(slices.Sorted(maps.Keys(j.readers))...)
	if j.Followed != nil {
		j.ShareShortLog(j.Followed.Followers...)
	}
}

// ShareShortLog tells peers if the job's log may have lost its end.
func (j *Job) ShareShortLog(peers ...string) {
	if !j.shortLog.IsZero() && !j.table.Loop.Stopped() {
		j.table.tell(peers, &wire.JobNews{Job: j.ID, ShortLog: j.shortLog.Unix()})
	}
}

// Greet tells a driver that has got its Welcome what it should know of the job.
func (j *Job) Greet(d Driver) {
	if !j.shortLog.IsZero() && d.WantsOutput() {
		row := j.BareRow()
		d.Show(&ipc.Log{Peer: j.table.Self.ID, Warning: true, ForCallers: true, Lines: []string{row.Warning()}})
	}
}
