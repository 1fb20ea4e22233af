package objects

import (
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo/internal/model"
)

// WriteUnsealed writes into an unsealed object, like io.WriterAt.
func (s *Store) WriteUnsealed(id model.ObjectID, p []byte, off int64) (int, error) {
	e, err := s.holdUnsealed(id, off, len(p))
	if err != nil {
		return 0, fmt.Errorf("write object %s: %w", id, err)
	}
	defer s.release(e)
	n, err := e.writeAt(p, off)
	if err != nil {
		return n, fmt.Errorf("write object %s: %w", id, err)
	}
	return n, nil
}

// ReadUnsealed reads what WriteUnsealed wrote, as io.ReaderAt does. Bytes that were not written yet
// are undefined.
func (s *Store) ReadUnsealed(id model.ObjectID, p []byte, off int64) (int, error) {
	e, err := s.holdUnsealed(id, off, len(p))
	if err != nil {
		return 0, fmt.Errorf("read object %s: %w", id, err)
	}
	defer s.release(e)
	n, err := e.readAt(p, off)
	if err != nil {
		return n, fmt.Errorf("read object %s: %w", id, err)
	}
	return n, nil
}

// holdUnsealed finds an object that is being written and keeps its range.
func (s *Store) holdUnsealed(id model.ObjectID, off int64, n int) (*entry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.table.find(id)
	switch {
	case e == nil:
		return nil, ErrNotFound
	case e.state != Writing:
		return nil, fmt.Errorf("%w (%s)", ErrExists, e.state)
	case off < 0 || uint64(off) > e.size || uint64(n) > e.size-uint64(off):
		return nil, fmt.Errorf("%d bytes at %d of %d: %w", n, off, e.size, io.ErrShortWrite)
	}
	s.moves.Add(1)
	e.hold()
	return e, nil
}

// release undoes entry.hold. It takes mu.
func (s *Store) release(e *entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.allocator.letGo(e)
}

// SealCopy seals a draft as a copy of another peer's object. When room is short, copies are evicted
// first, and dropped instead of spilled. If m has digests, the caller has verified the bytes
// against them. The object starts with the given number of pins. The error is ErrExists if the
// object was made here meanwhile.
func (s *Store) SealCopy(draft, id model.ObjectID, m Manifest, pins int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, err := s.table.unsealed(draft)
	switch {
	case err != nil:
	case e.deleted:
		err = ErrNotFound
	case e.size != m.Size:
		err = fmt.Errorf("%d bytes with the manifest of %d: %w", e.size, m.Size, ErrCorrupt)
	default:
		if old := s.table.revive(id); old != nil {
			err = ErrExists
		} else {
			err = s.table.rename(e, id)
		}
	}
	if err != nil {
		return fmt.Errorf("seal object %s: %w", id, err)
	}
	e.copied = true
	s.table.endWriting(e)
	if len(m.Digests) > 0 {
		e.manifest = &m
	}
	for range pins {
		s.table.pin(e)
	}
	s.table.markUsed(e)
	s.allocator.advance()
	return nil
}

// BlockManifest is the manifest of an object of one block, which its CID alone
// determines; ok is false if c names a larger one.
func BlockManifest(c cid.Cid, size uint64) (m Manifest, ok bool) {
	if !c.Defined() || size > BlockSize {
		return Manifest{}, false
	}
	h := c.Hash()
	if c.Prefix().Codec != cid.Raw || len(h) < sha256.Size {
		return Manifest{}, false
	}
	m = Manifest{Size: size, Digests: [][sha256.Size]byte{[sha256.Size]byte(h[len(h)-sha256.Size:])}}
	return m, m.CID().Equals(c)
}
