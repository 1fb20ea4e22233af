package fetch

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/objects/swarm"
	"github.com/raygo/raygo/sched/msg"
)

// Arguments brings a task's stored arguments into memory, all or none. The loop is held.
func (f *Fetcher) Arguments(e *msg.Fetch) {
	args := &arguments{award: e.Award, ids: e.Objects}
	f.fetches[e.Task] = args
	if xs, ok := f.Store.TryPin(e.Objects); ok {
		args.pinned(xs)
		f.Loop.Later(&msg.ArgsReady{Task: e.Task, Award: e.Award})
		return
	}
	ctx, cancel := context.WithCancel(f.ctx)
	args.cancel = cancel
	order := *e
	f.Loop.Go(func() { f.lendCPU(ctx, &order) })
	f.Loop.Go(func() {
		defer cancel()
		xs, absent, err := f.bringArgs(ctx, &order)
		f.Loop.Turn(func() {
			switch {
			case f.fetches[order.Task] != args: // withdrawn meanwhile
				if err == nil {
					f.Store.Unpin(order.Objects...)
				}
			case err != nil:
				delete(f.fetches, order.Task)
				f.Loop.Step(f.argsFailed(&order, absent, err))
			default:
				args.cancel = nil
				args.pinned(xs)
				f.Loop.Step(&msg.ArgsReady{Task: order.Task, Award: order.Award})
			}
		})
	})
}

// absent is an argument that could not be brought.
type absent struct {
	id  raygo.ObjectID
	src *msg.Source // nil if the core thought that it was here
	err error
}

// argsFailed builds the event for arguments that could not be brought. The loop is held.
func (f *Fetcher) argsFailed(e *msg.Fetch, gone []absent, err error) *msg.ArgsFailed {
	failed := &msg.ArgsFailed{
		Task: e.Task, Award: e.Award, Failure: Failure("fetch an argument of", raygo.ObjectID{}, err),
	}
	for _, a := range gone {
		denied := f.DeniedBy(a.id, a.src, a.err)
		if len(denied) == 0 {
			denied = []string{""}
		}
		for _, p := range denied {
			failed.Missing, failed.Denied = append(failed.Missing, a.id), append(failed.Denied, p)
		}
	}
	return failed
}

// bringArgs pins a task's arguments. It brings and pins missing ones one by one, because the store
// may drop an unpinned copy at any time. Tasks that each hold some of theirs could deadlock. So the
// tasks that are gathering may need at most half the store together, unless there is only one.
func (f *Fetcher) bringArgs(ctx context.Context, e *msg.Fetch) ([]objects.Extent, []absent, error) {
	xs, err := f.pin(ctx, e.Objects)
	if !errors.Is(err, objects.ErrNotFound) {
		return xs, nil, err
	}
	size := f.sizeOf(e)
	if limit := f.Store.Usage().Limit; size > limit { // they can never all fit
		return nil, nil, fmt.Errorf("%w: together they have %d bytes, and the store holds %d",
			objects.ErrTooLarge, size, limit)
	}
	size = min(size, f.gatherMost)
	if !f.gathering.TryAcquire(size) {
		f.do(&msg.ArgsWait{Task: e.Task, Award: e.Award})
		if err := f.gathering.Acquire(ctx, size); err != nil {
			return nil, nil, err
		}
	}
	defer f.gathering.Release(size)
	var pinned []raygo.ObjectID
	defer func() { f.Store.Unpin(pinned...) }()
	for {
		got, gone, err := f.bringAbsent(ctx, e)
		pinned = append(pinned, got...)
		if err != nil {
			return nil, gone, err
		}
		// One that was here may have been dropped meanwhile. Each turn pins one more.
		xs, err := f.pin(ctx, e.Objects)
		if !errors.Is(err, objects.ErrNotFound) {
			return xs, nil, err
		}
	}
}

// sizeOf is what a task's arguments take of the store.
func (f *Fetcher) sizeOf(e *msg.Fetch) int64 {
	var size uint64
	seen := make(map[raygo.ObjectID]bool, len(e.Objects))
	for _, id := range e.Objects {
		if seen[id] {
			continue
		}
		seen[id] = true
		if src := sourceOf(e.Sources, id); src != nil {
			size += src.Size
		} else if info, ok := f.Store.Info(id); ok {
			size += info.Size
		}
	}
	return int64(size)
}

// bringAbsent brings and pins what is not here, all at the same time.
func (f *Fetcher) bringAbsent(ctx context.Context, e *msg.Fetch) (got []raygo.ObjectID, gone []absent, err error) {
	var mu sync.Mutex // guards the results
	var wg sync.WaitGroup
	seen := map[raygo.ObjectID]bool{}
	for _, id := range e.Objects {
		if _, ok := f.Store.Info(id); ok || seen[id] {
			continue
		}
		seen[id] = true
		wg.Go(func() {
			a := absent{id: id, src: sourceOf(e.Sources, id), err: objects.ErrNotFound}
			if a.src != nil {
				a.err = f.bring(ctx, a.src, swarm.ForArguments, true)
			}
			mu.Lock()
			defer mu.Unlock()
			if a.err == nil {
				got = append(got, id)
				return
			}
			err = fmt.Errorf("object %s: %w", id, a.err)
			if !NoRoom(a.err) {
				gone = append(gone, a)
			}
		})
	}
	wg.Wait()
	return got, gone, err
}

func sourceOf(all []msg.Source, id raygo.ObjectID) *msg.Source {
	for i := range all {
		if all[i].Object == id {
			return &all[i]
		}
	}
	return nil
}

// arguments tracks a task's stored arguments while they are fetched and pinned.
type arguments struct {
	// award is the number of the assignment that the arguments are for. An Unpin of another one is ignored.
	award uint32
	// extents says where each argument lies in the arena. It is nil until all are pinned.
	extents map[raygo.ObjectID]objects.Extent
	// cancel stops the fetch. It is nil unless that is under way.
	cancel context.CancelFunc
	ids    []raygo.ObjectID
}

// pinned records where the arguments lie. xs is in the order of ids.
func (args *arguments) pinned(xs []objects.Extent) {
	args.extents = make(map[raygo.ObjectID]objects.Extent, len(xs))
	for i, id := range args.ids {
		args.extents[id] = xs[i]
	}
}

// Unpin releases a task's arguments, or stops bringing them. The loop is held.
func (f *Fetcher) Unpin(e *msg.Unpin) {
	args := f.fetches[e.Task]
	if args == nil || args.award != e.Award {
		return
	}
	delete(f.fetches, e.Task)
	switch {
	case args.extents != nil:
		f.Store.Unpin(args.ids...)
	case args.cancel != nil:
		args.cancel()
	}
}

// roomPoll is how often lendCPU checks whether arguments wait for room.
const roomPoll = 20 * time.Millisecond

// lendCPU tells the core once the arguments of a task wait for room in the store, so that other tasks can have its CPU
// meanwhile.
func (f *Fetcher) lendCPU(ctx context.Context, e *msg.Fetch) {
	tick := time.NewTicker(roomPoll)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if f.Store.Waits(e.Task.Job()) {
			f.do(&msg.ArgsWait{Task: e.Task, Award: e.Award})
			return
		}
	}
}

// Extents says where a task's pinned arguments lie in the arena. The loop is held.
func (f *Fetcher) Extents(task raygo.TaskID) map[raygo.ObjectID]objects.Extent {
	if args := f.fetches[task]; args != nil {
		return args.extents
	}
	return nil
}

// EndJob stops bringing the arguments of a job's tasks. The loop is held.
func (f *Fetcher) EndJob(id raygo.JobID) {
	for t, args := range f.fetches {
		if t.Job() == id {
			delete(f.fetches, t)
			if args.cancel != nil {
				args.cancel()
			}
		}
	}
}
