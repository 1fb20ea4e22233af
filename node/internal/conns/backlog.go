package conns

import (
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
)

// These are the intervals at which the peer checks whether it may read a process again.
const (
	backlogPoll = time.Millisecond
	haltPoll    = 20 * time.Millisecond
)

// waitForOwner stops reading a process while the link to its job's owner is backed up. Its socket
// fills, so the process waits too.
func (p *Proc) waitForOwner() {
	if p.job == nil || p.job.Owner() == "" {
		return
	}
	p.pause(backlogPoll, func() bool { return p.table.Remotes.Behind(p.job.Owner()) })
}

// waitForJob stops reading a driver that ignores the order to stop making calls. Workers are always
// read, because their results free room. Their calls past the limit fail.
func (p *Proc) waitForJob() {
	switch {
	case !p.halted.Load():
		p.haltedBytes = 0
	case p.worker == 0 && p.haltedBytes > 2*ipc.MaxUnread:
		p.table.Logger.Warn("a program keeps making calls past its job's limit: it is blocked until some finish",
			"proc", p.id, "pid", p.pid)
		p.pause(haltPoll, p.halted.Load)
		p.haltedBytes = 0
	}
}

// pause blocks while wait is true and the process is still connected. It checks at the given interval.
func (p *Proc) pause(every time.Duration, wait func() bool) {
	for wait() && !p.conn.HungUp() {
		if !beat.Sleep(p.table.Loop.Context(), every) {
			return
		}
	}
}
