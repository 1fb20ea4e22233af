package shell

import (
	"bytes"
	"errors"
	"io"
	"os"
)

// spoolMemory is the size above which a spool moves to a file.
const spoolMemory = 8 << 10

// spool keeps bytes of any size until they are needed: in memory if they are few, and else in a file. It is written
// first, and read after endWrites.
type spool struct {
	// dir is the directory in which its file is made.
	dir string
	// size counts the bytes that have been written.
	size int64
	// memory has all the bytes, until they are more than spoolMemory.
	memory []byte
	// path is that of its file. It is empty while the bytes are in memory.
	path string
	file *os.File // open only while the spool is written
}

// extent is a range of a spool.
type extent struct{ offset, size int64 }

// Write appends b.
func (s *spool) Write(b []byte) (int, error) {
	s.size += int64(len(b))
	if s.size <= spoolMemory {
		s.memory = append(s.memory, b...)
		return len(b), nil
	}
	if s.file == nil {
		file, err := os.CreateTemp(s.dir, "spool-")
		if err != nil {
			return 0, err
		}
		s.file, s.path = file, file.Name()
		if _, err := file.Write(s.memory); err != nil {
			return 0, err
		}
		s.memory = nil
	}
	return s.file.Write(b)
}

// endWrites closes the spool's file, so that a spool that waits to be read needs no descriptor.
func (s *spool) endWrites() error {
	if s.file == nil {
		return nil
	}
	file := s.file
	s.file = nil
	return file.Close()
}

// read gives use a reader of the extents, one after the other.
func (s *spool) read(extents []extent, use func(io.Reader) error) error {
	var from io.ReaderAt = bytes.NewReader(s.memory)
	if s.path != "" {
		file, err := os.Open(s.path)
		if err != nil {
			return err
		}
		defer file.Close()
		from = file
	}
	readers := make([]io.Reader, len(extents))
	for i, e := range extents {
		readers[i] = io.NewSectionReader(from, e.offset, e.size)
	}
	return use(io.MultiReader(readers...))
}

// copyTo writes the extents to w.
func (s *spool) copyTo(w io.Writer, extents []extent) error {
	if len(extents) == 0 {
		return nil
	}
	return s.read(extents, func(r io.Reader) error {
		_, err := io.Copy(w, r)
		return err
	})
}

// discard frees the bytes.
func (s *spool) discard() error {
	err := s.endWrites()
	if s.path != "" {
		err = errors.Join(err, os.Remove(s.path))
	}
	*s = spool{dir: s.dir}
	return err
}
