package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
)

// soleEvery is how often a peer that leaves asks whether it is still needed.
const soleEvery = 50 * time.Millisecond

// handOver waits until no needed object exists only at this peer. Owners start to copy them when
// they learn that it drains. A job may change owners between two questions, so all peers must
// confirm twice in a row. Silence does not count.
func (d *detachedJobs) handOver(ctx context.Context) error {
	n := d.n
	tick := time.NewTicker(soleEvery)
	defer tick.Stop()
	for said, sure := -1, false; ; {
		n.mu.Lock()
		left := n.core.SoleHere()
		n.mu.Unlock()
		for _, peer := range n.mesh.Linked() {
			var a wire.SoleAnswer
			if err := n.mesh.Ask(ctx, peer, wire.OpSole, struct{}{}, &a); err != nil {
				n.log.Debug("ask what only this peer has", "peer", peer, "err", err)
				var refused *raygo.Failure
				if !errors.As(err, &refused) {
					left++
				}
				continue
			}
			left += a.Objects
		}
		if left != said {
			said = left
			n.log.Debug("handing over what only this peer has", "objects", left)
		}
		if left == 0 && sure {
			return d.leaveJobs(ctx)
		}
		sure = left == 0
		select {
		case <-n.ctx.Done():
			return nil
		case <-ctx.Done():
			return fmt.Errorf("drain: objects that only this peer has are still needed, %d of them, after %s: %w",
				left, n.cfg.DrainTimeout, ctx.Err())
		case <-tick.C:
		}
	}
}

// leaveWait is how long a draining peer waits for others: for a majority for its own jobs, and to
// be replaced as a follower.
const leaveWait = 5 * time.Second

// leaveJobs hands this peer's detached jobs over, and waits until no log counts on its vote.
func (d *detachedJobs) leaveJobs(ctx context.Context) error {
	n := d.n
	for until := time.Now().Add(leaveWait); time.Now().Before(until); {
		n.mu.Lock()
		logs := n.core.Logs()
		n.mu.Unlock()
		owned, followed := 0, 0
		for _, l := range logs {
			switch {
			case l.Owner == n.id && l.CanMove:
				if owned++; !l.Stalled {
					d.offer(ctx, l.Job, l.Successors)
					until = time.Now().Add(leaveWait)
				}
			case l.Owner != n.id && (l.Owner != "" || len(l.Successors) > 0):
				followed++
			}
		}
		if owned+followed == 0 {
			return nil
		}
		select {
		case <-n.ctx.Done():
			return nil
		case <-ctx.Done():
			if owned == 0 {
				return nil
			}
			return fmt.Errorf("drain: no other peer has the log and the program of %d detached jobs after %s: %w",
				owned, n.cfg.DrainTimeout, ctx.Err())
		case <-time.After(soleEvery):
		}
	}
	n.log.Warn("detached jobs still count on this peer; they may have to wait until it is back")
	return nil
}

// offer hands a job to a follower that has the whole program, since this peer may be its only other
// source. If none of them can ever run it, any will do.
func (d *detachedJobs) offer(ctx context.Context, id raygo.JobID, followers []string) {
	unable := 0
	for _, peer := range followers {
		err := d.n.mesh.Ask(ctx, peer, wire.OpProgram, &wire.ProgramAsk{Job: id}, &wire.ProgramAnswer{})
		if failedWith(err, raygo.CodeUnschedulable) {
			unable++
		}
		if err == nil || unable == len(followers) || d.n.cfg.Simulation != nil {
			d.n.do(&msg.HandOver{Job: id, To: peer})
			return
		}
	}
}
