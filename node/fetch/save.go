package fetch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/objects/swarm"
	"github.com/raygo/raygo/sched/msg"
)

// maxSaveQueue bounds the requests that wait for one job's files. With more the owner is told to start
// over.
const maxSaveQueue = 1 << 16

// saving is the work on one job's files. One goroutine does it in order, so the owner's picture of the
// disk follows from the answers. The loop guards it.
type saving struct {
	queue  []*msg.Save // nil stands for removing all files
	cancel func()      // ends the writes under way
}

// Save does what the owner of a detached job asks of this peer's disk. The loop is held.
func (f *Fetcher) Save(e *msg.Save) {
	if s := f.saving[e.Job]; s != nil && len(s.queue) >= maxSaveQueue {
		f.Loop.Later(&msg.Saved{Job: e.Job, Problem: fmt.Sprintf("%d requests wait for its disk", maxSaveQueue)})
		return
	}
	f.enqueue(e.Job, e)
}

// Unsave removes all files of a job. The loop is held.
func (f *Fetcher) Unsave(job raygo.JobID) {
	if s := f.saving[job]; s != nil {
		s.queue = nil
		s.cancel()
	}
	f.enqueue(job, nil)
}

// enqueue adds a request to a job's queue, and starts its goroutine if there is none. The loop is held.
func (f *Fetcher) enqueue(job raygo.JobID, e *msg.Save) {
	s := f.saving[job]
	if s == nil {
		s = &saving{cancel: func() {}}
		f.saving[job] = s
		f.Loop.Go(func() { f.work(job, s) })
	}
	s.queue = append(s.queue, e)
}

// work runs until a job's queue is empty.
func (f *Fetcher) work(job raygo.JobID, s *saving) {
	for {
		ctx, cancel := context.WithCancel(f.ctx)
		var batch []*msg.Save
		f.Loop.Turn(func() {
			batch = s.next()
			s.cancel = cancel
			if len(batch) == 0 {
				delete(f.saving, job)
			}
		})
		switch {
		case len(batch) == 0:
			cancel()
			return
		case batch[0] == nil:
			if err := f.Disk.RemoveJob(job); err != nil {
				f.Logger.Warn("remove the objects of a detached job", "job", job, "err", err)
			}
		case batch[0].List:
			f.do(&msg.Saved{Job: job, Objects: f.Disk.List(job), All: true})
		default:
			f.do(f.change(ctx, job, batch))
		}
		cancel()
	}
}

// next takes requests that can be done together, in any order: those about different objects.
func (s *saving) next() []*msg.Save {
	named := map[raygo.ObjectID]bool{}
	n := 0
	for _, e := range s.queue {
		if e == nil || e.List {
			n = max(n, 1)
			break
		}
		ids := slices.Clone(e.Delete)
		for i := range e.Objects {
			ids = append(ids, e.Objects[i].Object)
		}
		if slices.ContainsFunc(ids, func(id raygo.ObjectID) bool { return named[id] }) {
			break
		}
		for _, id := range ids {
			named[id] = true
		}
		n++
	}
	batch := s.queue[:n:n]
	s.queue = s.queue[n:]
	return batch
}

// change deletes and writes files, and returns the answer.
func (f *Fetcher) change(ctx context.Context, job raygo.JobID, batch []*msg.Save) *msg.Saved {
	answer := &msg.Saved{Job: job}
	var sources []msg.Source
	for _, e := range batch {
		sources = append(sources, e.Objects...)
		for _, id := range e.Delete {
			if id.Job() != job {
				continue
			}
			if err := f.Disk.Remove(id); err != nil {
				f.Logger.Warn("remove an object of a detached job", "object", id, "err", err)
			}
			answer.Gone = append(answer.Gone, id)
		}
	}
	sources = slices.DeleteFunc(sources, func(src msg.Source) bool { return src.Object.Job() != job })
	errs := make([]error, len(sources))
	var writes sync.WaitGroup
	for i := range sources {
		// An object is pinned while it is written, so together they get only a part of the store.
		weight := min(max(int64(sources[i].Size), f.writeMost/maxWrites), f.writeMost)
		if errs[i] = f.writing.Acquire(ctx, weight); errs[i] != nil {
			continue
		}
		writes.Go(func() {
			defer f.writing.Release(weight)
			errs[i] = f.write(ctx, &sources[i])
		})
	}
	writes.Wait()
	var syncErr error
	if slices.Contains(errs, nil) {
		syncErr = f.Disk.Sync(job)
	}
	for i := range sources {
		id := sources[i].Object
		if err := errors.Join(errs[i], syncErr); err != nil {
			answer.Gone = append(answer.Gone, id)
			answer.Problem = fmt.Sprintf("save object %s: %v", id, err)
		} else {
			answer.Objects = append(answer.Objects, id)
		}
	}
	return answer
}

// maxWrites bounds the files that are written at once.
const maxWrites = 16

// write copies an object to its file, after bringing it if it is not here.
func (f *Fetcher) write(ctx context.Context, src *msg.Source) error {
	id := src.Object
	if _, err := f.Pin(ctx, id, src); err != nil {
		return err
	}
	defer f.Store.Unpin(id)
	m, err := f.Store.Manifest(ctx, id)
	if err != nil {
		return err
	}
	if src.CID == "" && src.Size > smallObject { // or whoever reads the file later could not check it
		f.Named(id, m.CID())
	}
	return f.Disk.Write(id, m, func(b []byte, offset int64) error {
		if n, err := f.Store.Read(ctx, id, offset, b); n < len(b) {
			return fmt.Errorf("read it from the store: %w", err)
		}
		return ctx.Err()
	})
}

// savedHere returns the manifest of an object's file, if the owner counts that file as a copy.
func (f *Fetcher) savedHere(src *msg.Source) (objects.Manifest, bool) {
	m, ok := f.Disk.Manifest(src.Object)
	return m, ok && slices.Contains(src.Holders, f.Self) && (src.CID == "" || src.CID == m.CID().String())
}

// load reads an object from its file into the store, as a pinned copy that it may drop later. It fails
// with objects.ErrNotFound if there is no file, or a damaged one.
func (f *Fetcher) load(ctx context.Context, src *msg.Source) error {
	id := src.Object
	m, ok := f.savedHere(src)
	if !ok {
		return objects.ErrNotFound
	}
	// One at a time: tasks that share an argument would each take room for it.
	if err := f.loading.Acquire(ctx, 1); err != nil {
		return err
	}
	defer f.loading.Release(1)
	for {
		err := f.copyIn(ctx, id, m)
		if !errors.Is(err, swarm.ErrPresent) {
			return err
		}
		if _, err := f.pin(ctx, []raygo.ObjectID{id}); !errors.Is(err, objects.ErrNotFound) {
			return err
		}
	}
}

// copyIn reads an object's file into the store, block by block.
func (f *Fetcher) copyIn(ctx context.Context, id raygo.ObjectID, m objects.Manifest) (err error) {
	sink := swarm.StoreSink(f.Store, id)
	if err := sink.Open(ctx, m.Size); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			sink.Abort()
		}
	}()
	block := make([]byte, min(m.Size, objects.BlockSize))
	for i := range m.Digests {
		n, err := f.Disk.Block(id, i, block)
		if err != nil {
			return err
		}
		if _, err := sink.WriteAt(block[:n], int64(i)*objects.BlockSize); err != nil {
			return err
		}
	}
	return sink.Commit(m, 1)
}
