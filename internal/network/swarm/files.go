package swarm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ipfs/go-cid"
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

// readAt fills b from a file.
func (s *fileShelf) readAt(c cid.Cid, b []byte, off int64) error {
	f, _, err := s.open(c)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.ReadAt(b, off)
	return err
}
