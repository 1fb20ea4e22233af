// Package detached manages jobs that outlive their driver and their owner. It locates them for programs that attach,
// tells a driver when it is safe to exit, and hands the jobs over when this peer leaves.
//
// A job's state is a log that Raft replicates. The leader is the job's owner, and the other peers with a replica are
// its followers. The owner "shows" a job to a peer by opening the job there, so that a program at that peer can use
// it. "The loop is held" means that the caller holds the peer's mutex (package loop).
package detached

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/identity"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/logwriter"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/sched"
)

// Config is what a Keeper works with.
type Config struct {
	Self    *identity.Peer
	Loop    *loop.Loop
	Jobs    *jobs.Table
	JobLogs *logwriter.Store
	Mesh    *mesh.Mesh // nil for a peer that works alone
	Book    *history.Book

	Transient bool // the peer's machine may go at any time
	// Client says that the peer is a client: it is transient, and stops when its program does.
	Client    bool
	Simulated bool // every peer has every program
	// AnnounceDrain tells the core and the other peers that this one is about to leave.
	AnnounceDrain func()
	// NewFollower is told when a peer begins to follow one of this peer's jobs. The loop is held.
	NewFollower func(j *jobs.Job, peer string)
	Logger      *slog.Logger
}

// Keeper looks after the detached jobs at one peer.
type Keeper struct{ Config }

// New makes a Keeper.
func New(cfg Config) *Keeper { return &Keeper{Config: cfg} }

// Followed notes a job's term and followers. The loop is held.
func (k *Keeper) Followed(e *msg.JobFollowed) {
	j := k.Jobs.Get(e.Job)
	if k.Mesh == nil || k.Loop.Stopped() || j == nil {
		return
	}
	was := j.Followed
	j.Followed = e
	for _, peer := range e.Followers {
		if was == nil || !slices.Contains(was.Followers, peer) {
			k.NewFollower(j, peer)
		}
	}
	j.ShareLastDriver()
	j.ShareShortLog(e.Followers...)
	if k.Transient && was == nil {
		k.Loop.Go(func() { k.passOn(j, e.Term) })
	}
}

// Waiting describes the jobs that have a log here and no owner in reach. The loop must not be held.
func (k *Keeper) Waiting() (rows []ipc.JobRow) {
	k.Loop.Lock()
	defer k.Loop.Unlock()
	for _, l := range k.Loop.Core().Logs() {
		var info wire.JobInfo
		if l.Owner != "" || wire.Decoded(l.Info, &info) != nil {
			continue
		}
		row := k.Jobs.RowOf(l.Job, &info, &sched.JobView{Pending: l.Pending, Finished: l.Finished, Failed: l.Failed})
		row.State, row.Reason = ipc.JobUnknown, cmp.Or(waitingFor(k.Self.ID, l.WaitsFor), "its owner is unreachable")
		rows = append(rows, row)
	}
	return rows
}

// AwaitEnd waits until the end of a detached job is in its log, so that no later owner goes on with it.
func (k *Keeper) AwaitEnd(ctx context.Context, j *jobs.Job) error {
	ctx, cancel := context.WithTimeout(ctx, endWait)
	defer cancel()
	for pause := time.Millisecond; ; pause = backoff.Next(pause, time.Millisecond, soleEvery) {
		k.Loop.Lock()
		logs, left := k.Loop.Core().Logs(), j.HasLeft()
		k.Loop.Unlock()
		i := slices.IndexFunc(logs, func(l sched.LogView) bool { return l.Job == j.ID })
		switch {
		case left:
			return jobs.NotKnownYet(j.ID, "its owner changed before it could be stopped; try again")
		case i < 0:
			return nil
		}
		if !beat.Sleep(ctx, pause) {
			return jobs.NotKnownYet(j.ID, "it ends once a quorum of its log's replicas has stored the cancellation, "+
				"unless they elect a new owner; "+
				cmp.Or(waitingFor(k.Self.ID, logs[i].WaitsFor), "try again"))
		}
	}
}

// endWait is how long a command waits for the end of a detached job.
const endWait = 4 * time.Second
