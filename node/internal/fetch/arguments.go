package fetch

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/swarm"
	"github.com/raygo/raygo/objects"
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
	ctx, cancel := context.WithCancel(forTask(f.ctx, e.Task))
	args.cancel = cancel
	order := *e
	if !f.watching {
		f.watching = true
		f.Loop.Go(f.lendCPUs)
	}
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
	id  model.ObjectID
	src *msg.Source // nil if the core thought that it was here
	err error
}

// argsFailed builds the event for arguments that could not be brought. The loop is held.
func (f *Fetcher) argsFailed(e *msg.Fetch, gone []absent, err error) *msg.ArgsFailed {
	failed := &msg.ArgsFailed{
		Task: e.Task, Award: e.Award, Failure: Failure("fetch an argument of", model.ObjectID{}, err),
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
	sources := make(map[model.ObjectID]*msg.Source, len(e.Objects))
	for _, id := range e.Objects {
		sources[id] = nil
	}
	for i := range e.Sources {
		if _, needed := sources[e.Sources[i].Object]; needed {
			sources[e.Sources[i].Object] = &e.Sources[i]
		}
	}
	size := f.sizeOf(sources)
	if limit := f.Store.Limit(); size > limit && !f.Store.Overflows(e.Task.Job()) { // they can never all fit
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
	var pinned []model.ObjectID
	defer func() { f.Store.Unpin(pinned...) }()
	for {
		got, gone, err := f.bringAbsent(ctx, sources)
		f.reportPresence(got...)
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
func (f *Fetcher) sizeOf(sources map[model.ObjectID]*msg.Source) int64 {
	var size uint64
	for id, src := range sources {
		if src != nil {
			size += src.Size
		} else if info, ok := f.Store.Info(id); ok {
			size += info.Size
		}
	}
	return int64(size)
}

// bringAbsent brings and pins what is not here, many at the same time.
func (f *Fetcher) bringAbsent(
	ctx context.Context, sources map[model.ObjectID]*msg.Source,
) (got []model.ObjectID, gone []absent, err error) {
	var mu sync.Mutex // guards the results
	bring := func(a absent) {
		if a.src != nil {
			a.err = f.bring(ctx, a.src, swarm.ForArguments)
		}
		mu.Lock()
		defer mu.Unlock()
		if a.err == nil {
			got = append(got, a.id)
			return
		}
		err = fmt.Errorf("object %s: %w", a.id, a.err)
		if !NoRoom(a.err) {
			gone = append(gone, a)
		}
	}
	var wg sync.WaitGroup
	more := make(chan absent)
	bringers := 0
	for id, src := range sources { // in random order, so that all holders have work
		a := absent{id: id, src: src, err: objects.ErrNotFound}
		switch _, here := f.Store.Info(id); {
		case here:
		case bringers == maxBringers:
			more <- a
		default:
			bringers++
			wg.Go(func() {
				bring(a)
				for next := range more {
					bring(next)
				}
			})
		}
	}
	close(more)
	wg.Wait()
	return got, gone, err
}

// maxBringers bounds the goroutines that bring one task's arguments.
const maxBringers = 512

// arguments tracks a task's stored arguments while they are fetched and pinned.
type arguments struct {
	// award is the number of the assignment that the arguments are for. An Unpin of another one is ignored.
	award uint32
	// extents says where each argument lies in the arena. It is nil until all are pinned.
	extents map[model.ObjectID]objects.Extent
	// cancel stops the fetch. It is nil unless that is under way.
	cancel context.CancelFunc
	ids    []model.ObjectID
	// seen says that lendCPUs has found the fetch under way before.
	seen bool
	// lent says that the core has been told that the arguments wait for room.
	lent bool
}

// pinned records where the arguments lie. xs is in the order of ids.
func (args *arguments) pinned(xs []objects.Extent) {
	args.extents = make(map[model.ObjectID]objects.Extent, len(xs))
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

// roomPoll is how often lendCPUs checks whether arguments wait for room.
const roomPoll = 20 * time.Millisecond

// lendCPUs tells the core of each task whose arguments wait for room in the store, so that other tasks can have its
// CPU meanwhile. It returns when no task is left to tell of.
func (f *Fetcher) lendCPUs() {
	tick := time.NewTicker(roomPoll)
	defer tick.Stop()
	for watching := true; watching; {
		select {
		case <-f.ctx.Done():
			return
		case <-tick.C:
		}
		f.Loop.Turn(func() {
			var waiting []*msg.ArgsWait
			watching = false
			for task, args := range f.fetches {
				switch {
				case args.cancel == nil || args.lent:
				case args.seen && f.Store.Waits(task.Job()):
					args.lent = true
					waiting = append(waiting, &msg.ArgsWait{Task: task, Award: args.award})
				default:
					args.seen = true
					watching = true
				}
			}
			f.watching = watching
			for _, ev := range waiting {
				f.Loop.Step(ev)
			}
		})
	}
}

// Extents says where a task's pinned arguments lie in the arena. The loop is held.
func (f *Fetcher) Extents(task model.TaskID) map[model.ObjectID]objects.Extent {
	if args := f.fetches[task]; args != nil {
		return args.extents
	}
	return nil
}

// EndJob stops bringing the arguments of a job's tasks. The loop is held.
func (f *Fetcher) EndJob(id model.JobID) {
	for t, args := range f.fetches {
		if t.Job() == id {
			delete(f.fetches, t)
			if args.cancel != nil {
				args.cancel()
			}
		}
	}
}
