package detached

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/sched"
)

// soleEvery is how often a peer that leaves asks whether it is still needed.
const soleEvery = 50 * time.Millisecond

// PassJobsOn gives each job of this peer, which drains, to another as soon as that can go on with it, until ctx ends.
// What runs here goes on. A job stays while only this peer has some object of it: the next owner would dismiss this
// peer from the log, and so from keeping the job's objects on its disk.
func (k *Keeper) PassJobsOn(ctx context.Context) {
	for {
		k.Loop.Lock()
		core := k.Loop.Core()
		movable := slices.DeleteFunc(core.Logs(), func(l sched.LogView) bool {
			return l.Owner != k.Self.ID || l.Stalled || len(l.Successors) == 0 || core.SoleOf(l.Job) > 0
		})
		k.Loop.Unlock()
		for _, l := range movable {
			k.offer(ctx, l.Job, l.Successors)
		}
		if !beat.Sleep(ctx, soleEvery) {
			return
		}
	}
}

// HandOver waits until no needed object exists only at this peer. Owners start to copy them when
// they learn that it drains. A job may change owners between two questions, so all peers must
// confirm twice in a row. Silence does not count.
func (k *Keeper) HandOver(ctx context.Context) error {
	tick := time.NewTicker(soleEvery)
	defer tick.Stop()
	for logged, sure := -1, false; ; {
		k.Loop.Lock()
		left := k.Loop.Core().SoleHere()
		k.Loop.Unlock()
		left += k.soleForOthers(ctx)
		if left != logged {
			logged = left
			k.Logger.Debug("handing over what only this peer has", "objects", left)
		}
		if left == 0 && sure {
			return k.leaveJobs(ctx)
		}
		sure = left == 0
		select {
		case <-k.Loop.Context().Done():
			return nil
		case <-ctx.Done():
			return fmt.Errorf("drain: objects that only this peer has are still needed, %d of them: %w",
				left, context.Cause(ctx))
		case <-tick.C:
		}
	}
}

// leaveWait is how long a draining peer waits for others: for a majority for its own jobs, and to
// be replaced as a follower.
const leaveWait = 5 * time.Second

// leaveJobs hands this peer's detached jobs over, and waits until no log counts on its vote.
func (k *Keeper) leaveJobs(ctx context.Context) error {
	for until := time.Now().Add(leaveWait); time.Now().Before(until); {
		k.Loop.Lock()
		logs := k.Loop.Core().Logs()
		k.Loop.Unlock()
		owned, followed := 0, 0
		for _, l := range logs {
			switch {
			case l.Owner == k.Self.ID && l.CanMove:
				owned++
				if !l.Stalled {
					k.offer(ctx, l.Job, l.Successors)
					until = time.Now().Add(leaveWait)
				}
			case l.Owner != k.Self.ID && (l.Owner != "" || len(l.Successors) > 0):
				followed++
			}
		}
		if owned+followed == 0 {
			return nil
		}
		select {
		case <-k.Loop.Context().Done():
			return nil
		case <-ctx.Done():
			if owned == 0 {
				return nil
			}
			return fmt.Errorf("drain: no other peer has the log and the program of %d detached jobs: %w",
				owned, context.Cause(ctx))
		case <-time.After(soleEvery):
		}
	}
	k.Logger.Warn("detached jobs still count on this peer; they may have to wait until it is back")
	return nil
}

// offer hands a job to a follower that has the whole program, since this peer may be its only other
// source. If none of them can ever run it, any will do.
func (k *Keeper) offer(ctx context.Context, id model.JobID, followers []string) {
	unable := 0
	for _, peer := range followers {
		err := k.Jobs.AskHasCode(ctx, peer, id)
		if remotes.FailedWith(err, model.CodeUnschedulable) {
			unable++
		}
		if err == nil || unable == len(followers) || k.Simulated {
			k.Loop.Do(&msg.HandOver{Job: id, To: peer})
			return
		}
	}
}

// soleForOthers asks the other owners how many of their objects only this peer has. One that does not answer counts as
// one object. Only connected peers are asked: the connection to an owner stays up while its job has objects here.
func (k *Keeper) soleForOthers(ctx context.Context) (objects int) {
	add := func(_ string, body []byte) error {
		var a wire.SoleAnswer
		err := wire.Decoded(body, &a)
		objects += a.Objects
		return err
	}
	errs := k.Mesh.AskEach(ctx, k.Mesh.Connected(), wire.OpSole, wire.Encoded(struct{}{}), mesh.AskWait, add)
	for peer, err := range errs {
		k.Logger.Debug("ask what only this peer has", "peer", peer, "err", err)
		if _, refused := errors.AsType[*model.Failure](err); !refused {
			objects++
		}
	}
	return objects
}
