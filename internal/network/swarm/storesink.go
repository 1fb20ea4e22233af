package swarm

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/objects"
)

// storeSink writes a draft, so that a task may make the object here meanwhile.
type storeSink struct {
	store *objects.Store
	id    model.ObjectID
	draft model.ObjectID
	size  atomic.Uint64 // of the draft; 0 before there is one
}

// StoreSink writes an object into the store. The object is invisible until Commit.
func StoreSink(s *objects.Store, id model.ObjectID) Sink {
	return &storeSink{store: s, id: id, draft: s.Draft(id.Job())}
}

func (k *storeSink) Open(ctx context.Context, size uint64) error {
	if have, ok := k.store.Has(k.id); ok {
		if have != size {
			return fmt.Errorf("object %s is here with %d bytes, wanted %d: %w", k.id, have, size, objects.ErrExists)
		}
		return ErrPresent
	}
	_, err := k.store.Alloc(ctx, k.draft, size)
	if err == nil {
		k.size.Store(size)
	}
	return err
}

// tryOpen is Open if that succeeds without waiting.
func (k *storeSink) tryOpen(size uint64) bool {
	if _, ok := k.store.Has(k.id); ok {
		return false
	}
	_, ok := k.store.TryAlloc(k.draft, size)
	if ok {
		k.size.Store(size)
	}
	return ok
}

// here reports whether the object was made here since Open.
func (k *storeSink) here() bool {
	want := k.size.Load()
	if want == 0 {
		return false
	}
	have, ok := k.store.Has(k.id)
	return ok && have == want
}

func (k *storeSink) WriteAt(p []byte, off int64) (int, error) {
	return k.store.WriteUnsealed(k.draft, p, off)
}

func (k *storeSink) ReadAt(p []byte, off int64) (int, error) {
	return k.store.ReadUnsealed(k.draft, p, off)
}

func (k *storeSink) Commit(m objects.Manifest, pins int) error {
	err := k.store.SealCopy(k.draft, k.id, m, pins)
	if errors.Is(err, objects.ErrExists) {
		return ErrPresent
	}
	return err
}

func (k *storeSink) Abort() { k.store.Abort(k.draft) }

func (k *storeSink) pin(ctx context.Context) error {
	_, err := k.store.Pin(ctx, []model.ObjectID{k.id})
	return err
}

func (k *storeSink) unpin() { k.store.Unpin(k.id) }
