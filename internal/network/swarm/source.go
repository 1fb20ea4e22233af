package swarm

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"runtime"

	"golang.org/x/sync/errgroup"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/objects"
)

// errNoBlock is a block that is not here yet, or that the object does not have.
var errNoBlock = errors.New("no such block here")

// Saved is a place outside the Store that has whole objects.
type Saved interface {
	// Manifest describes an object, if it is there.
	Manifest(id model.ObjectID) (objects.Manifest, bool)
	// Block reads a verified block into b, and returns its length.
	Block(id model.ObjectID, i int, b []byte) (int, error)
}

// place is where a peer has what it is asked for.
type place uint8

const (
	nowhere place = iota
	inStore
	inSaved
	inPrograms
	inFlight
)

// source is what this peer can serve of a target.
type source struct {
	target
	place place
	size  uint64
	// edition is objects.Info.Edition or stands for it. It is 0 for a program and for a flight.
	edition uint64
	flight  *flight // if place is inFlight
}

// find looks for a target. A flight counts only if it cuts the object in the same way.
func (s *Swarm) find(t target) source {
	s.mu.Lock()
	f := s.flights[t.Key] // first, or a flight that ends meanwhile would be found in neither place
	s.mu.Unlock()
	src := s.findWhole(t)
	if src.place == nowhere && f != nil && f.part.grain == t.grain {
		f.part.mu.Lock()
		defer f.part.mu.Unlock()
		return source{target: t, place: inFlight, size: f.part.size, flight: f}
	}
	return src
}

// findWhole looks for a complete object or program.
func (s *Swarm) findWhole(t target) source {
	if t.Object.IsZero() {
		f, size, err := s.files.open(t.CID)
		if err != nil {
			return source{target: t}
		}
		_ = f.Close()
		return source{target: t, place: inPrograms, size: uint64(size)}
	}
	if s.cfg.Store != nil {
		if info, ok := s.cfg.Store.Info(t.Object); ok && info.State != objects.Writing {
			return source{target: t, place: inStore, size: info.Size, edition: info.Edition}
		}
	}
	if s.cfg.Saved != nil {
		if m, ok := s.cfg.Saved.Manifest(t.Object); ok {
			return source{target: t, place: inSaved, size: m.Size, edition: editionOf(m)}
		}
	}
	return source{target: t}
}

// editionOf folds a manifest into an edition.
func editionOf(m objects.Manifest) (edition uint64) {
	for i := range m.Digests {
		edition = 31*edition + binary.BigEndian.Uint64(m.Digests[i][:])
	}
	return edition | 1
}

// spreads reports whether a source is large enough to be spread.
func (s *Swarm) spreads(src source) bool { return src.grain.blocks(src.size) >= s.cfg.SpreadFrom }

// unchanged fails if what was read since src was found may have been of another edition.
func (s *Swarm) unchanged(src source) error {
	if src.grain != byCID && s.findWhole(src.target).edition != src.edition {
		return objects.ErrNotFound
	}
	return nil
}

// blockReader reads blocks to serve, for one goroutine.
type blockReader struct {
	s *Swarm
	// saved is the last block of a saved object, which is verified as a whole but may be served in
	// parts. It is block savedAt of savedOf.
	saved   []byte
	savedOf source
	savedAt int
}

// read reads block i into b, and returns its length.
func (r *blockReader) read(ctx context.Context, src source, i int, b []byte) (n int, err error) {
	if src.place == inFlight {
		if n, ok := src.flight.part.read(i, b); ok {
			return n, nil
		}
		src = r.s.findWhole(src.target) // the flight may just have ended
		if src.place == nowhere {
			return 0, errNoBlock
		}
	}
	b = b[:src.grain.blockLen(src.size, i)]
	off := src.grain.offset(i)
	switch {
	case src.place == nowhere:
		return 0, objects.ErrNotFound
	case i >= src.grain.blocks(src.size):
		return 0, errNoBlock
	case len(b) == 0:
	case src.place == inPrograms:
		err = r.s.files.readAt(src.CID, b, off)
	case src.place == inSaved:
		err = r.readSaved(src, b, off)
	default:
		n, err = r.s.cfg.Store.Read(ctx, src.Object, off, b)
		b = b[:n]
	}
	if err != nil {
		return 0, err
	}
	return len(b), r.s.unchanged(src)
}

// readSaved fills b from a saved object. The bytes lie within one of its blocks.
func (r *blockReader) readSaved(src source, b []byte, off int64) error {
	at := int(off / objects.BlockSize)
	if r.savedOf != src || r.savedAt != at {
		if r.saved == nil {
			r.saved = make([]byte, objects.BlockSize)
		}
		r.savedOf = source{}
		if _, err := r.s.cfg.Saved.Block(src.Object, at, r.saved); err != nil {
			return err
		}
		r.savedOf = src
		r.savedAt = at
	}
	copy(b, r.saved[off%objects.BlockSize:])
	return nil
}

// manifestOf returns the digests of a source's blocks. It may have to hash them.
func (s *Swarm) manifestOf(ctx context.Context, src source) (m objects.Manifest, err error) {
	found := true
	switch {
	case src.place == nowhere || src.grain.blocks(src.size) > objects.MaxBlocks:
		found = false
	case src.place == inFlight:
		m, found = src.flight.part.manifest()
	case src.place == inPrograms:
		m, err = s.files.manifest(ctx, src.CID)
	case src.grain.size() < objects.BlockSize:
		m, err = s.ledger.digests(src.target, src.edition, func() (objects.Manifest, error) { return s.hash(src) })
	case src.place == inSaved:
		m, found = s.cfg.Saved.Manifest(src.Object)
	default:
		m, err = s.cfg.Store.Manifest(ctx, src.Object)
	}
	if !found {
		return m, objects.ErrNotFound
	}
	return m, errors.Join(err, s.unchanged(src))
}

// hash computes the digests of a source's blocks, on all CPUs.
func (s *Swarm) hash(src source) (objects.Manifest, error) {
	blocks := src.grain.blocks(src.size)
	m := objects.Manifest{Size: src.size, Digests: make([][digestLen]byte, blocks)}
	share := blocks/runtime.NumCPU() + 1
	group, ctx := errgroup.WithContext(s.base)
	for first := 0; first < blocks; first += share {
		group.Go(func() error {
			r := blockReader{s: s}
			b := takeBlock()
			defer giveBlock(b)
			for i := first; i < min(first+share, blocks); i++ {
				n, err := r.read(ctx, src, i, b[:])
				if err != nil {
					return err
				}
				m.Digests[i] = sha256.Sum256(b[:n])
			}
			return nil
		})
	}
	return m, group.Wait()
}
