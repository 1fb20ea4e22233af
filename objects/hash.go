package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo"
)

// hasher computes the manifests of sealed objects in the background.
type hasher struct {
	*shared
	table *table
	room  *room

	queue chan *entry
}

// enqueue has a sealed object hashed in the background, unless that is turned off or the queue is full.
func (h *hasher) enqueue(e *entry) {
	if h.cfg.HashWorkers > 0 {
		select {
		case h.queue <- e:
		default: // hashed when it is spilled or when somebody asks
		}
	}
}

// loop hashes sealed objects, one at a time.
func (h *hasher) loop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case e := <-h.queue:
			h.hash(e)
		}
	}
}

// hash computes an object's manifest, unless spilling already did, and reports its CID to
// Config.Named.
func (h *hasher) hash(e *entry) {
	h.mu.Lock()
	todo, id, m := h.begin(e), e.id, e.manifest
	if e.deleted {
		m = nil
	}
	h.mu.Unlock()
	if todo {
		got, err := e.reader().manifest()
		if err == nil {
			m = &got
		} else if !errors.Is(err, ErrNotFound) {
			h.cfg.Logger.Error("hash", "object", id, "err", err)
		}
		h.end(e, got, err)
	}
	if m != nil && h.cfg.Named != nil {
		h.cfg.Named(id, m.CID())
	}
}

// begin holds an object for hashing. It reports false if that is needless or under way. mu is held.
func (h *hasher) begin(e *entry) bool {
	if e.deleted || e.manifest != nil || e.hashing != nil || e.state != InMemory {
		return false
	}
	e.hashing = make(chan struct{})
	e.hold()
	return true
}

// end records the result of a hash that begin has started, and wakes those who wait for it. It
// takes mu.
func (h *hasher) end(e *entry, m Manifest, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil && e.manifest == nil {
		e.manifest = &m
		h.table.hashed++
	}
	close(e.hashing)
	e.hashing = nil
	h.room.letGo(e)
}

// CID returns an object's CID. It hashes the object, or waits for the hash, if necessary.
func (s *Store) CID(ctx context.Context, id raygo.ObjectID) (cid.Cid, error) {
	m, err := s.Manifest(ctx, id)
	if err != nil {
		return cid.Undef, err
	}
	return m.CID(), nil
}

// Manifest lists the blocks of an object. It hashes the object, or waits for the hash, if
// necessary.
func (s *Store) Manifest(ctx context.Context, id raygo.ObjectID) (Manifest, error) {
	for {
		s.mu.Lock()
		e := s.table.find(id)
		if e == nil || e.state == Writing {
			s.mu.Unlock()
			if e == nil {
				return Manifest{}, fmt.Errorf("hash object %s: %w", id, ErrNotFound)
			}
			return Manifest{}, fmt.Errorf("hash object %s: %w", id, ErrNotSealed)
		}
		if e.manifest != nil {
			m := *e.manifest
			s.mu.Unlock()
			return m, nil
		}
		mine, wait := s.hasher.begin(e), e.hashing
		s.mu.Unlock()
		if mine {
			m, err := ManifestOf(e.reader(), int64(e.size))
			s.hasher.end(e, m, err)
			if err != nil {
				return Manifest{}, fmt.Errorf("hash object %s: %w", id, err)
			}
			return m, nil
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return Manifest{}, fmt.Errorf("hash object %s: %w", id, ctx.Err())
		}
	}
}

// arenaReader reads a held object in memory. It stops if the object is deleted, so that the range
// is freed sooner.
type arenaReader struct {
	*io.SectionReader
	unwanted *atomic.Bool
}

func (e *entry) reader() arenaReader {
	return arenaReader{io.NewSectionReader(e.job.arena, int64(e.ext.Offset), int64(e.size)), &e.unwanted}
}

// ReadAt fails once the object is deleted.
func (r arenaReader) ReadAt(p []byte, off int64) (int, error) {
	if r.unwanted.Load() {
		return 0, ErrNotFound
	}
	return r.SectionReader.ReadAt(p, off)
}

// manifest hashes on one core: several workers hash several objects.
func (r arenaReader) manifest() (Manifest, error) {
	return manifestOf(r, r.Size(), 1)
}
