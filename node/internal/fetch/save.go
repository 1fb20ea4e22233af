package fetch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/swarm"
	"github.com/raygo/raygo/objects"
)

const (
	// maxSaveQueue bounds the requests that wait for one job's files. With more the owner is told to start
	// over.
	maxSaveQueue = 1 << 16
	// maxBatches bounds the batches that are under way for one job. It is above the large objects that an
	// owner asks for at a time, so those cannot hold up the rest.
	maxBatches = 32
)

// saving is the work on one job's files. Requests about the same object are done and answered in their order, so the
// owner's picture of the disk follows from the answers. The loop guards it.
type saving struct {
	queue []*msg.Save

	// running has the batches under way, each with the function that ends it. busy has their objects.
	running map[*msg.Save]func()
	busy    map[model.ObjectID]bool
}

// Save does what the owner of a detached job asks of this peer's disk. The loop is held.
func (f *Fetcher) Save(e *msg.Save) {
	s := f.saving[e.Job]
	switch {
	case s == nil:
		s = &saving{running: map[*msg.Save]func(){}, busy: map[model.ObjectID]bool{}}
		f.saving[e.Job] = s
	case e.Clear:
		s.queue = nil
		for _, cancel := range s.running {
			cancel()
		}
	case len(s.queue) >= maxSaveQueue:
		f.Loop.Later(&msg.Saved{Job: e.Job, Problem: fmt.Sprintf("%d requests wait for its disk", maxSaveQueue)})
		return
	}
	s.queue = append(s.queue, e)
	f.startBatches(e.Job, s)
}

// Unsave removes all files of a job. The loop is held.
func (f *Fetcher) Unsave(job model.JobID) { f.Save(&msg.Save{Job: job, Clear: true}) }

// startBatches begins all the work that need not wait. The loop is held.
func (f *Fetcher) startBatches(job model.JobID, s *saving) {
	for len(s.queue) > 0 && len(s.running) < maxBatches && s.mayStart(s.queue[0]) {
		batch := s.next()
		ctx, cancel := context.WithCancel(f.ctx)
		s.running[batch] = cancel
		f.Loop.Go(func() {
			defer cancel()
			f.work(ctx, batch)
			f.Loop.Turn(func() {
				s.end(batch)
				f.startBatches(job, s)
			})
		})
	}
	if len(s.running) == 0 {
		delete(f.saving, job)
	}
}

func isAboutAll(e *msg.Save) bool { return e.List || e.Clear }

// isQuick reports whether a request only deletes, or writes small objects.
func isQuick(e *msg.Save) bool {
	isLarge := func(src msg.Source) bool { return src.Size > smallObject }
	return !isAboutAll(e) && !slices.ContainsFunc(e.Objects, isLarge)
}

func objectsOf(e *msg.Save) []model.ObjectID {
	ids := slices.Clone(e.Delete)
	for i := range e.Objects {
		ids = append(ids, e.Objects[i].Object)
	}
	return ids
}

// mayStart reports whether a request is about no object that is being worked on.
func (s *saving) mayStart(e *msg.Save) bool {
	for batch := range s.running {
		if isAboutAll(e) || isAboutAll(batch) {
			return false
		}
	}
	return !slices.ContainsFunc(objectsOf(e), func(id model.ObjectID) bool { return s.busy[id] })
}

// next takes the first request as a batch. Quick ones are joined, to share a sync and an answer.
func (s *saving) next() *msg.Save {
	first := s.queue[0]
	batch := &msg.Save{Job: first.Job, List: first.List, Clear: first.Clear}
	for {
		e := s.queue[0]
		s.queue = s.queue[1:]
		batch.Objects = append(batch.Objects, e.Objects...)
		batch.Delete = append(batch.Delete, e.Delete...)
		for _, id := range objectsOf(e) {
			s.busy[id] = true
		}
		if len(s.queue) == 0 || !isQuick(e) || !isQuick(s.queue[0]) || !s.mayStart(s.queue[0]) {
			return batch
		}
	}
}

func (s *saving) end(batch *msg.Save) {
	delete(s.running, batch)
	for _, id := range objectsOf(batch) {
		delete(s.busy, id)
	}
}

// work does a batch, and answers it.
func (f *Fetcher) work(ctx context.Context, batch *msg.Save) {
	switch job := batch.Job; {
	case batch.Clear:
		if err := f.Disk.RemoveJob(job); err != nil {
			f.Logger.Warn("remove the objects of a detached job", "job", job, "err", err)
		}
	case batch.List:
		f.do(&msg.Saved{Job: job, Objects: f.Disk.List(job), All: true})
	default:
		f.do(f.change(ctx, batch))
	}
}

// change deletes and writes files, and returns the answer.
func (f *Fetcher) change(ctx context.Context, batch *msg.Save) *msg.Saved {
	job := batch.Job
	answer := &msg.Saved{Job: job}
	for _, id := range batch.Delete {
		if id.Job() != job {
			continue
		}
		if err := f.Disk.Remove(id); err != nil {
			f.Logger.Warn("remove an object of a detached job", "object", id, "err", err)
		}
		answer.Gone = append(answer.Gone, id)
	}
	sources := slices.Clone(batch.Objects)
	sources = slices.DeleteFunc(sources, func(src msg.Source) bool { return src.Object.Job() != job })
	errs := make([]error, len(sources))
	var writes sync.WaitGroup
	for i := range sources {
		turns, weight := f.turnToWrite(&sources[i])
		if errs[i] = turns.Acquire(ctx, weight); errs[i] != nil {
			continue
		}
		writes.Go(func() {
			defer turns.Release(weight)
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

// maxWrites bounds the files that are written at once under each semaphore.
const maxWrites = 16

// turnToWrite returns the semaphore for the write of an object, and its weight. An object is pinned while it is
// written, so together they get only a part of the store. Answers wait for the small ones that are here.
func (f *Fetcher) turnToWrite(src *msg.Source) (turns *semaphore.Weighted, weight int64) {
	if _, here := f.Store.Info(src.Object); here && src.Size <= smallObject {
		return f.writingSmall, 1
	}
	return f.writing, min(max(int64(src.Size), f.writeMost/maxWrites), f.writeMost)
}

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
		if _, err := f.pin(ctx, []model.ObjectID{id}); !errors.Is(err, objects.ErrNotFound) {
			return err
		}
	}
}

// copyIn reads an object's file into the store, block by block.
func (f *Fetcher) copyIn(ctx context.Context, id model.ObjectID, m objects.Manifest) (err error) {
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
