package fetch

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/swarm"
	"github.com/raygo/raygo/objects"
)

// errNoHolder is what bringing an object fails with when nobody has it.
var errNoHolder = errors.New("no peer that can be reached has it")

// bring fetches an object from its file or from other peers, unless it is here, and pins it. The
// caller then calls reportPresence.
func (f *Fetcher) bring(ctx context.Context, src *msg.Source, p swarm.Priority) error {
	switch err := f.load(ctx, src); {
	case err == nil || NoRoom(err) || ctx.Err() != nil:
		return err
	case f.Mesh == nil:
		return errNoHolder
	}
	return f.transfer(ctx, src, p)
}

// reportPresence tells the core whether each object is here now. The store adds and drops objects outside the loop, so
// its reports come late and out of order. Reading the store under the loop makes the last report the true one.
func (f *Fetcher) reportPresence(ids ...model.ObjectID) {
	f.Loop.Turn(func() {
		var here []model.ObjectID // of the first one's job, which take one message
		for _, id := range ids {
			switch _, ok := f.Store.Info(id); {
			case !ok:
				f.Loop.Step(&msg.Evicted{Object: id})
			case id.Job() == ids[0].Job():
				here = append(here, id)
			default:
				f.Loop.Step(&msg.Copied{Object: id})
			}
		}
		if len(here) > 0 {
			f.Loop.Step(&msg.Copied{Object: here[0], More: here[1:]})
		}
	})
}

// NoRoom reports whether a fetch failed for lack of space. The core handles all other failures: it
// knows other holders, and how to rebuild the object.
func NoRoom(err error) bool {
	return errors.Is(err, objects.ErrStoreFull) || errors.Is(err, objects.ErrOutOfDisk) ||
		errors.Is(err, objects.ErrTooLarge)
}

// DeniedBy lists the peers, this one included, that turned out not to have an object. The loop is
// held.
func (f *Fetcher) DeniedBy(id model.ObjectID, src *msg.Source, err error) (names []string) {
	var gone *swarm.GoneError
	if src != nil && errors.As(err, &gone) {
		names = slices.DeleteFunc(slices.Clone(gone.Denied), func(p string) bool {
			return !slices.Contains(src.Holders, p)
		})
	}
	if _, ok := f.Store.Info(id); !ok {
		names = append(names, f.Self)
	}
	return names
}

// pin pins local objects. It deletes any that is damaged on disk, so that it is fetched or rebuilt.
func (f *Fetcher) pin(ctx context.Context, ids []model.ObjectID) ([]objects.Extent, error) {
	for {
		xs, err := f.Store.Pin(ctx, ids)
		var bad *objects.RestoreError
		if !errors.As(err, &bad) || !errors.Is(err, objects.ErrCorrupt) {
			return xs, err
		}
		f.Store.Delete(bad.Object)
	}
}

// Pin pins a stored object, bringing it if it is not here. src may be nil.
func (f *Fetcher) Pin(ctx context.Context, id model.ObjectID, src *msg.Source) (objects.Extent, error) {
	ids := []model.ObjectID{id}
	xs, err := f.pin(ctx, ids)
	if errors.Is(err, objects.ErrNotFound) && src != nil {
		if err = f.bring(ctx, src, swarm.ForGet); err == nil {
			f.reportPresence(id)
			xs, err = f.Store.Pin(ctx, ids)
			f.Store.Unpin(ids...)
		}
	}
	if err != nil {
		return objects.Extent{}, err
	}
	return xs[0], nil
}

// CopyHere keeps a copy of an object that the store must not drop. If there is none it fetches one,
// at low priority unless it is small. The loop is held.
func (f *Fetcher) CopyHere(e *msg.CopyHere) {
	src := e.Source
	if f.Store.Keep(src.Object) {
		f.reportKept(src.Object)
		return
	}
	priority := swarm.ForCopy
	if src.Size <= smallObject { // an answer may wait for it
		priority = swarm.ForArguments
	}
	f.copying.Add(1)
	f.Loop.Go(func() {
		defer f.copying.Add(-1)
		for try := 1; ; try++ {
			err := f.bring(f.ctx, &src, priority)
			if err == nil {
				f.Store.Keep(src.Object)
				f.Store.Unpin(src.Object)
				f.Loop.Turn(func() { f.reportKept(src.Object) })
				return
			}
			if f.ctx.Err() != nil || errors.Is(err, objects.ErrNoJob) {
				return
			}
			gone, ok := errors.AsType[*swarm.GoneError](err)
			freed := ok && len(gone.Denied) >= len(src.Holders)
			if !freed {
				f.Logger.Warn("keep a copy of an object",
					"object", src.Object, "holders", src.Holders, "try", try, "err", err)
			}
			if try == copyTries || (freed && try > 1) {
				f.reportPresence(src.Object) // so that the owner asks another peer
				return
			}
			select {
			case <-time.After(backoff.After(try-1, copyRetry, copyRetryMost)):
			case <-f.ctx.Done():
				return
			}
		}
	})
}

const (
	// While more than manyCopies are under way, a report waits for keptLinger, so that others join it.
	manyCopies = 16
	keptLinger = 2 * time.Millisecond
	// maxReported keeps a report within one frame.
	maxReported = 4096
)

// reportKept has a copy reported together with others, since each message makes the owner schedule. The loop is held.
func (f *Fetcher) reportKept(id model.ObjectID) {
	f.kept = append(f.kept, id)
	if len(f.kept) > 1 {
		return
	}
	f.Loop.Go(func() {
		if f.copying.Load() > manyCopies {
			time.Sleep(keptLinger)
		}
		var ids []model.ObjectID
		f.Loop.Turn(func() {
			ids = f.kept
			f.kept = nil
		})
		for some := range slices.Chunk(ids, maxReported) {
			f.reportPresence(some...)
		}
	})
}

// A failed copy is retried with doubling pauses, because a draining peer waits for it.
const (
	copyTries     = 6
	copyRetry     = 250 * time.Millisecond
	copyRetryMost = 4 * time.Second
)

// Evicted tells the core of copies that the store dropped.
func (f *Fetcher) Evicted(ids []model.ObjectID) {
	for _, id := range ids {
		f.Mesh.Withdraw(id)
	}
	f.reportPresence(ids...)
}

func storeCode(err error) model.Code {
	switch {
	case errors.Is(err, objects.ErrOutOfDisk):
		return model.CodeOutOfDisk
	case errors.Is(err, objects.ErrStoreFull), errors.Is(err, objects.ErrTooLarge):
		return model.CodeStoreFull
	case errors.Is(err, objects.ErrNotFound):
		return model.CodeObjectFreed
	default:
		return model.CodeObjectLost
	}
}

// Failure turns an error of the store into what a program is told. what is the verb that failed, such as "bring".
func Failure(what string, id model.ObjectID, err error) *model.Failure {
	reason := model.ReasonNone
	if errors.Is(err, errNoPath) {
		reason = model.ReasonNoPath
	}
	if id.IsZero() {
		return model.Fail(storeCode(err), "%s this task: %v", what, err).For(reason)
	}
	return model.Fail(storeCode(err), "%s object %s: %v", what, id, err).For(reason)
}
