package node

import (
	"context"
	"time"

	"github.com/raygo/raygo/node/internal/datadir"
)

// What a private peer leaves at its end, in bytes. Its program may have to wait for a copy, so the bounds are small.
const (
	maxPastHistory = 16 << 20
	maxPastOutput  = 16 << 20
)

// HasPast reports whether a peer with Config.ShowsPast would have any jobs.
func HasPast() bool { return len(datadir.PastRuns()) > 0 }

// leavesPast reports whether the peer's history and output are kept for Config.ShowsPast.
func (c *Config) leavesPast() bool {
	return c.Private && c.alone() && !c.ShowsPast && c.HistorySize > 0 && c.Simulation == nil
}

// historySize returns the bound of the history in the data directory, or 0 if the peer writes none.
func (n *Node) historySize() int64 {
	switch c := &n.cfg; {
	case c.leavesPast():
		return min(c.HistorySize, maxPastHistory)
	case c.Simulation != nil, n.dir.Private && n.dir.Delegator == "" && !c.ShowsPast:
		return 0
	}
	return max(n.cfg.HistorySize, 0)
}

// preparePast removes the oldest run while the program works, so that its end does not wait for that.
func (n *Node) preparePast(ctx context.Context) error {
	_ = datadir.MakeRoomForRun() // leavePast tries again, and reports the error
	<-ctx.Done()
	return nil
}

// goodbyeWait is how long a private peer that stops waits for its drivers to leave, and goodbyePoll how often it looks.
const goodbyeWait, goodbyePoll = 500 * time.Millisecond, 100 * time.Microsecond

// awaitGoodbyes lets a private peer read the last frames of its drivers. A program stops its peer as soon as it has
// sent how its job ended, and the history must not say that the peer stopped first.
func (n *Node) awaitGoodbyes() {
	if !n.cfg.leavesPast() {
		return
	}
	hasDrivers := func() bool {
		n.loop.Lock()
		defer n.loop.Unlock()
		for j := range n.jobs.All() {
			if j.HasDrivers() {
				return true
			}
		}
		return false
	}
	for end := time.Now().Add(goodbyeWait); hasDrivers() && time.Now().Before(end); {
		time.Sleep(goodbyePoll)
	}
}

// leavePast saves the history and the output of a private peer that has had a job.
func (n *Node) leavePast() {
	if !n.cfg.leavesPast() || len(n.book.Jobs()) == 0 {
		return
	}
	n.output.Shrink(maxPastOutput)
	if err := n.dir.SaveRun(); err != nil {
		n.log.Warn("the history and the output of this peer's jobs are not kept", "err", err)
	}
}
