package swarm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ipfs/go-cid"
	"github.com/raygo/raygo"
	"github.com/raygo/raygo/objects"
)

// maxShelf limits how many manifests of files are cached.
const maxShelf = 64

// fileShelf serves a directory of files that are named by their CID. Manifests
// are kept, since hashing a program takes longer than sending it.
type fileShelf struct {
	dir     string
	hashing slots // one file at a time, since a hash takes all cores
	hashed  atomic.Int64

	mu sync.Mutex // guards the fields below
	// lent has the files of LendProgram, which are served in preference to those in dir.
	lent []*lentFile
	// m caches the manifests of files. It is emptied when it has maxShelf of them.
	m map[cid.Cid]objects.Manifest
}

// lentFile is a program that is not in the directory.
type lentFile struct {
	name cid.Cid
	path string
}

func newFileShelf(dir string) *fileShelf {
	return &fileShelf{dir: dir, hashing: make(slots, 1), m: map[cid.Cid]objects.Manifest{}}
}

// open opens the file with that CID and returns its size. The error is objects.ErrNotFound if there
// is none.
func (s *fileShelf) open(c cid.Cid) (*os.File, int64, error) {
	if s.dir == "" || checkCID(c) != nil {
		return nil, 0, objects.ErrNotFound
	}
	f, err := s.openLentOrKept(c)
	if errors.Is(err, os.ErrNotExist) {
		err = objects.ErrNotFound
	}
	if err != nil {
		return nil, 0, err
	}
	st, err := f.Stat()
	if err == nil && !st.Mode().IsRegular() {
		err = objects.ErrNotFound
	}
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, st.Size(), nil
}

func (s *fileShelf) openLentOrKept(c cid.Cid) (*os.File, error) {
	s.mu.Lock()
	for _, lent := range s.lent {
		if lent.name.Equals(c) {
			defer s.mu.Unlock() // the path is good only until it is taken back
			return os.Open(lent.path)
		}
	}
	s.mu.Unlock()
	return os.Open(filepath.Join(s.dir, c.String()))
}

// LendProgram serves a program that could not be put into Config.Programs from another path, until
// takeBack is called.
func (s *Swarm) LendProgram(m objects.Manifest, path string) (takeBack func()) {
	shelf, lent := s.files, &lentFile{name: m.CID(), path: path}
	shelf.remember(m)
	shelf.mu.Lock()
	defer shelf.mu.Unlock()
	shelf.lent = append(shelf.lent, lent)
	return func() {
		shelf.mu.Lock()
		defer shelf.mu.Unlock()
		shelf.lent = slices.DeleteFunc(shelf.lent, func(other *lentFile) bool { return other == lent })
	}
}

// manifest returns a file's manifest. A file that is new to the shelf is checked against its CID
// first, once for all who ask meanwhile.
func (s *fileShelf) manifest(ctx context.Context, c cid.Cid) (objects.Manifest, error) {
	f, size, err := s.open(c)
	if err != nil {
		return objects.Manifest{}, err
	}
	defer f.Close()
	if m, ok := s.known(c, size); ok {
		return m, nil
	}
	if err := s.hashing.enter(ctx); err != nil {
		return objects.Manifest{}, err
	}
	defer s.hashing.leave()
	if m, ok := s.known(c, size); ok {
		return m, nil
	}
	s.hashed.Add(1)
	m, err := objects.ManifestOf(f, size)
	if err != nil {
		return objects.Manifest{}, err
	}
	if !m.CID().Equals(c) {
		return objects.Manifest{}, fmt.Errorf("file %s: %w", c, objects.ErrCorrupt)
	}
	s.remember(m)
	return m, nil
}

// known returns the cached manifest of a file, if there is one for that size.
func (s *fileShelf) known(c cid.Cid, size int64) (objects.Manifest, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m, ok := s.m[c]
	return m, ok && m.Size == uint64(size)
}

func (s *fileShelf) remember(m objects.Manifest) {
	c := m.CID()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.m) >= maxShelf {
		clear(s.m)
	}
	s.m[c] = m
}

// HasProgram tells the swarm the manifest of a file in Config.Programs, which the caller has just
// checked. The swarm then serves the file without hashing it again.
func (s *Swarm) HasProgram(m objects.Manifest) { s.files.remember(m) }

// block reads block i.
func (s *fileShelf) block(c cid.Cid, i int, b []byte) (int, error) {
	f, size, err := s.open(c)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	if i >= blocksOf(uint64(size)) {
		return 0, errNoBlock
	}
	n := blockLen(uint64(size), i)
	if _, err := f.ReadAt(b[:n], int64(i)*objects.BlockSize); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	return n, nil
}

// errNoBlock is a block that is not here yet, or that the object does not have.
var errNoBlock = errors.New("no such block here")

// partOf finds the fetch of a key that runs here.
func (s *Swarm) partOf(k Key) (*partial, *flight) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.flights[k]; f != nil {
		return f.part, f
	}
	return nil, nil
}

// manifestFor finds a manifest to serve.
func (s *Swarm) manifestFor(ctx context.Context, k Key) (objects.Manifest, error) {
	if p, _ := s.partOf(k); p != nil {
		if m, ok := p.manifest(); ok {
			return m, nil
		}
	}
	if k.Object.IsZero() {
		return s.files.manifest(ctx, k.CID)
	}
	if m, ok := s.saved(k); ok {
		return m, nil
	}
	if s.cfg.Store == nil {
		return objects.Manifest{}, objects.ErrNotFound
	}
	return s.cfg.Store.Manifest(ctx, k.Object)
}

// blockFor reads a block to serve: of a fetch that runs, of a sealed object, in memory or on disk,
// or of a program. It fails with errNoBlock if the block is not here yet.
func (s *Swarm) blockFor(ctx context.Context, k Key, i int, b []byte) (int, error) {
	p, _ := s.partOf(k)
	if p != nil {
		if n, ok := p.read(i, b); ok {
			return n, nil
		}
	}
	n, err := s.wholeBlock(ctx, k, i, b)
	if p != nil && errors.Is(err, objects.ErrNotFound) {
		err = errNoBlock
	}
	return n, err
}

// wholeBlock reads block i of a complete file or object into b, and returns its length.
func (s *Swarm) wholeBlock(ctx context.Context, k Key, i int, b []byte) (int, error) {
	if k.Object.IsZero() {
		return s.files.block(k.CID, i, b)
	}
	if _, ok := s.saved(k); ok {
		return s.cfg.Saved.Block(k.Object, i, b)
	}
	if s.cfg.Store == nil {
		return 0, objects.ErrNotFound
	}
	info, ok := s.cfg.Store.Info(k.Object)
	switch {
	case !ok || info.State == objects.Writing:
		return 0, objects.ErrNotFound
	case i >= blocksOf(info.Size):
		return 0, errNoBlock
	}
	n := blockLen(info.Size, i)
	if n == 0 {
		return 0, nil
	}
	if k, err := s.cfg.Store.Read(ctx, k.Object, int64(i)*objects.BlockSize, b[:n]); k < n {
		return 0, errors.Join(err, io.ErrUnexpectedEOF)
	}
	return n, nil
}

// blocksOf returns how many blocks an object or file has, or 0 if that is not known.
func (s *Swarm) blocksOf(k Key) int {
	if p, _ := s.partOf(k); p != nil {
		if m, ok := p.manifest(); ok {
			return len(m.Digests)
		}
	}
	if m, ok := s.saved(k); ok {
		return len(m.Digests)
	}
	if !k.Object.IsZero() && s.cfg.Store != nil {
		if info, ok := s.cfg.Store.Info(k.Object); ok {
			return blocksOf(info.Size)
		}
		return 0
	}
	if f, size, err := s.files.open(k.CID); err == nil {
		_ = f.Close()
		return blocksOf(uint64(size))
	}
	return 0
}

// Saved is a place outside the Store that has whole objects.
type Saved interface {
	// Manifest describes an object, if it is there.
	Manifest(id raygo.ObjectID) (objects.Manifest, bool)
	// Block reads a verified block into b, and returns its length.
	Block(id raygo.ObjectID, i int, b []byte) (int, error)
}

// saved finds the manifest of an object that is saved and not in the Store.
func (s *Swarm) saved(k Key) (objects.Manifest, bool) {
	if k.Object.IsZero() || s.cfg.Saved == nil {
		return objects.Manifest{}, false
	}
	if s.cfg.Store != nil {
		if info, ok := s.cfg.Store.Info(k.Object); ok && info.State != objects.Writing {
			return objects.Manifest{}, false
		}
	}
	return s.cfg.Saved.Manifest(k.Object)
}
