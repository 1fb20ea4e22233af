// Package fetch loads stored objects into this peer's memory: a task's arguments, a value that a program requested,
// or a replica that the job's owner ordered. It restores them from disk or transfers them from their holders, and
// reports the outcome to the core. It also fetches programs from other peers, and saves to disk the objects that
// detached jobs cannot recompute.
//
// A task's arguments are pinned all together or not at all, so two tasks cannot keep evicting each other's
// arguments. If no holder has an object, the core decides what happens.
package fetch

import (
	"context"
	"log/slog"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/swarm"
	"github.com/raygo/raygo/node/internal/saved"
	"github.com/raygo/raygo/objects"
)

// Loop is the peer's loop, through which the core is reached.
type Loop interface {
	// Turn runs f with the loop held.
	Turn(f func())
	// Step gives the core an event, inside Turn.
	Step(msg.Event)
	// Later is Step while an effect is being carried out: the event follows the current one.
	Later(msg.Event)
	// Go starts a goroutine that the peer waits for when it stops.
	Go(f func())
}

// Config is what a Fetcher works with.
type Config struct {
	Self  string // this peer's ID
	Store *objects.Store
	Mesh  *mesh.Mesh // nil for a peer that works alone
	Disk  *saved.Dir // nil for a peer that keeps detached jobs in memory only
	Loop  Loop
	// Bringing is told of each transfer from another peer: see history.Book.Bringing.
	Bringing func(id model.ObjectID, from string, task model.TaskID, awaited bool) (end func(bytes uint64))
	Logger   *slog.Logger
}

// Fetcher gets objects for one peer.
type Fetcher struct {
	Config
	ctx context.Context

	queues *queues

	// gathering is a semaphore of gatherMost bytes, for the arguments that are being pinned one by one.
	gathering *semaphore.Weighted
	// gatherMost is half of the store.
	gatherMost int64

	// prefetching is a semaphore of the bytes that Prefetch is bringing.
	prefetching *semaphore.Weighted

	// writing is a semaphore of writeMost bytes, for the objects that are pinned while they are saved.
	writing *semaphore.Weighted
	// writeMost is a quarter of the store.
	writeMost int64
	// writingSmall is a semaphore of maxWrites small objects, which do not count there.
	writingSmall *semaphore.Weighted
	loading      *semaphore.Weighted // held while a saved object is read back

	// fetches has the arguments of each task that are pinned or on their way. The loop guards it.
	fetches map[model.TaskID]*arguments
	// watching says that lendCPUs runs. The loop guards it.
	watching bool
	// copying counts the copies that CopyHere is bringing.
	copying atomic.Int64
	// kept has those that are here and not reported yet. The loop guards it.
	kept []model.ObjectID
	// saving has the jobs whose files are being worked on. The loop guards it.
	saving map[model.JobID]*saving
}

// New returns a Fetcher whose transfers end with ctx.
func New(ctx context.Context, cfg Config) *Fetcher {
	half := cfg.Store.Limit() / 2
	return &Fetcher{
		Config: cfg, ctx: ctx, queues: newQueues(), gathering: semaphore.NewWeighted(half), gatherMost: half,
		writing: semaphore.NewWeighted(half / 2), writeMost: half / 2, loading: semaphore.NewWeighted(1),
		writingSmall: semaphore.NewWeighted(maxWrites),
		prefetching:  semaphore.NewWeighted(cfg.Store.Limit() / prefetchShare),
		fetches:      map[model.TaskID]*arguments{}, saving: map[model.JobID]*saving{},
	}
}

// do takes the loop and gives the core one event.
func (f *Fetcher) do(ev msg.Event) { f.Loop.Turn(func() { f.Loop.Step(ev) }) }

// Program brings a program into the directory of programs, from a peer or from other holders. Then
// it may announce that the program is here. progress is swarm.Want.Progress.
func (f *Fetcher) Program(ctx context.Context, c cid.Cid, size uint64, from string, progress func()) error {
	_, err := f.Mesh.Swarm.Fetch(ctx, swarm.Want{
		CID: c, Size: size, Maker: from, Priority: swarm.ForArguments, Progress: progress,
		Holders: func() []string { return []string{from} },
		Find:    func(ctx context.Context) []string { return f.Mesh.Providers(ctx, c) },
	})
	if err != nil || !f.Mesh.AnnouncesCopy() {
		return err
	}
	if err := f.Mesh.DHT.Provide(c); err != nil {
		f.Logger.Debug("announce a program", "cid", c, "err", err)
	}
	return nil
}
