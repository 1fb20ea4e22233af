package objects

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo/internal/model"
)

// hasher computes the manifests of the objects that were made here, while the store has nothing
// else to do. Most objects are freed before that, and are never hashed.
type hasher struct {
	*shared
	table     *table
	allocator *allocator

	wake chan struct{}
}

// enqueue has a sealed object hashed in the background, unless that is turned off. mu is held.
func (h *hasher) enqueue(e *entry) {
	if h.cfg.HashWorkers < 0 {
		return
	}
	e.unnamed = h.table.unnamed.PushBack(e)
	select {
	case h.wake <- struct{}{}:
	default:
	}
}

// loop hashes whenever no bytes have moved for Config.Quiet, and stops as soon as some do.
func (h *hasher) loop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-h.wake:
		}
		for more := true; more; {
			moves := h.moves.Load()
			select {
			case <-ctx.Done():
				return
			case <-time.After(h.cfg.Quiet):
			}
			for more && h.moves.Load() == moves && ctx.Err() == nil {
				more = h.step()
			}
		}
	}
}

// step hashes one block of the oldest unnamed object. It reports false if there is no such object.
func (h *hasher) step() bool {
	h.mu.Lock()
	first := h.table.unnamed.Front()
	if first == nil {
		h.mu.Unlock()
		return false
	}
	e := first.Value.(*entry)
	if e.deleted || e.state != InMemory || e.mapped || e.hashing != nil { // a name is not worth reading the disk
		h.table.leaveUnnamed(e)
		h.mu.Unlock()
		return true
	}
	h.begin(e)
	h.mu.Unlock()

	buf := takeBlock()
	defer giveBlock(buf)
	m := Manifest{Size: e.size}
	block := (*buf)[:m.blockLen(len(e.digests))]
	if _, err := e.readAt(block, int64(len(e.digests))*BlockSize); err != nil {
		h.cfg.Logger.Error("hash", "object", e.id, "err", err)
		h.end(e, nil)
		return false
	}
	e.digests = append(e.digests, sha256.Sum256(block))
	if len(e.digests) < blocksOf(e.size) {
		h.end(e, nil)
		return true
	}
	m.Digests = e.digests
	h.end(e, &m)
	return true
}

// begin holds an object for hashing. mu is held, and nobody else hashes it.
func (h *hasher) begin(e *entry) {
	e.hashing = make(chan struct{})
	e.hold()
}

// end undoes begin, and wakes those who wait. m is the manifest, or nil if there is none yet. It takes mu.
func (h *hasher) end(e *entry, m *Manifest) {
	h.mu.Lock()
	if m != nil {
		e.manifest = m
		h.table.hashed++
		h.table.leaveUnnamed(e)
	}
	close(e.hashing)
	e.hashing = nil
	id := e.id
	tell := m != nil && !e.deleted && h.cfg.Named != nil
	h.allocator.letGo(e)
	h.mu.Unlock()
	if tell {
		h.cfg.Named(id, m.CID())
	}
}

// CID returns an object's CID. It hashes the object, or waits for the hash, if necessary.
func (s *Store) CID(ctx context.Context, id model.ObjectID) (cid.Cid, error) {
	m, err := s.Manifest(ctx, id)
	if err != nil {
		return cid.Undef, err
	}
	return m.CID(), nil
}

// Manifest lists the blocks of an object. It hashes the object, or waits for the hash, if
// necessary.
func (s *Store) Manifest(ctx context.Context, id model.ObjectID) (Manifest, error) {
	for {
		s.mu.Lock()
		e, err := s.table.sealed(id)
		switch {
		case err != nil:
			s.mu.Unlock()
			return Manifest{}, fmt.Errorf("hash object %s: %w", id, err)
		case e.manifest != nil:
			m := *e.manifest
			s.mu.Unlock()
			return m, nil
		case e.hashing == nil:
			s.hasher.begin(e)
			r := s.readerOf(e)
			s.mu.Unlock()
			m, err := ManifestOf(r, int64(e.size))
			if err != nil {
				s.hasher.end(e, nil)
				return Manifest{}, fmt.Errorf("hash object %s: %w", id, err)
			}
			s.hasher.end(e, &m)
			return m, nil
		}
		wait := e.hashing
		s.mu.Unlock()
		select {
		case <-wait:
		case <-ctx.Done():
			return Manifest{}, fmt.Errorf("hash object %s: %w", id, ctx.Err())
		}
	}
}
