package saved

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/objects"
)

// Version is the version of the files' format.
const Version = 1

const (
	objectKind = "object"
	// sizeSize and sumSize are the lengths in bytes of a file's fields for the object's size and the checksum.
	sizeSize = 8
	sumSize  = 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Head is all that comes before the value in a file. The memoizer keeps its results in such files too.
type Head struct {
	// Kind is named in the file's first line.
	Kind string
	// Label follows that line, and the checksum covers it. Its length is fixed for each Kind. An object has none.
	Label    []byte
	Manifest objects.Manifest
}

func objectHead(m objects.Manifest) *Head { return &Head{Kind: objectKind, Manifest: m} }

func (h *Head) encode() []byte {
	line := format.Header(h.Kind, Version)
	b := binary.LittleEndian.AppendUint64(append(line, h.Label...), h.Manifest.Size)
	for i := range h.Manifest.Digests {
		b = append(b, h.Manifest.Digests[i][:]...)
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[len(line):], castagnoli))
}

// offsetOf is where block i begins in the file.
func (h *Head) offsetOf(i int) int64 {
	line := format.Header(h.Kind, Version)
	head := len(line) + len(h.Label) + sizeSize + len(h.Manifest.Digests)*sha256.Size + sumSize
	return int64(head) + int64(i)*objects.BlockSize
}

// FileSize is the length of the whole file.
func (h *Head) FileSize() int64 { return h.offsetOf(0) + int64(h.Manifest.Size) }

// BlockLen is the length of block i of the value.
func (h *Head) BlockLen(i int) int {
	return int(min(objects.BlockSize, h.Manifest.Size-uint64(i)*objects.BlockSize))
}

// WriteFile writes the whole file. read fills a buffer with the value's bytes from an offset.
func (h *Head) WriteFile(w io.Writer, read func(b []byte, offset int64) error) error {
	if _, err := w.Write(h.encode()); err != nil {
		return err
	}
	buf := make([]byte, h.BlockLen(0))
	for i := range h.Manifest.Digests {
		block := buf[:h.BlockLen(i)]
		if err := read(block, int64(i)*objects.BlockSize); err != nil {
			return err
		}
		if _, err := w.Write(block); err != nil {
			return err
		}
	}
	return nil
}

// ReadHead reads the head of a file that was just opened, and checks that the file is as long as that says.
func ReadHead(f *os.File, kind string, labelSize int) (*Head, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	damaged := func() (*Head, error) { return nil, fmt.Errorf("%s: %w", f.Name(), objects.ErrCorrupt) }
	r := bufio.NewReader(f)
	line, _ := r.ReadSlice('\n') // without a whole line the comparison below fails
	if _, err := format.Body(f.Name(), line, kind, Version); err != nil {
		return nil, err
	}
	h := &Head{Kind: kind, Label: make([]byte, labelSize)}
	if _, err := io.ReadFull(r, h.Label); err != nil {
		return damaged()
	}
	m := &h.Manifest
	if binary.Read(r, binary.LittleEndian, &m.Size) != nil || m.Size > uint64(info.Size()) {
		return damaged()
	}
	m.Digests = make([][sha256.Size]byte, max(1, (m.Size+objects.BlockSize-1)/objects.BlockSize))
	for i := range m.Digests {
		if _, err := io.ReadFull(r, m.Digests[i][:]); err != nil {
			return damaged()
		}
	}
	want := h.encode()
	if info.Size() != int64(len(want))+int64(m.Size) {
		return damaged()
	}
	have := make([]byte, len(want))
	if _, err := f.ReadAt(have, 0); err != nil {
		return nil, err
	}
	if !bytes.Equal(have, want) {
		return damaged()
	}
	return h, nil
}

// ReadBlock reads block i of the file into b, verifies it, and returns its length.
func (h *Head) ReadBlock(f *os.File, i int, b []byte) (int, error) {
	n, err := f.ReadAt(b[:h.BlockLen(i)], h.offsetOf(i))
	if err != nil && !errors.Is(err, io.EOF) { // a short block fails its check
		return 0, err
	}
	if err := h.Manifest.VerifyBlock(i, b[:n]); err != nil {
		return 0, fmt.Errorf("%s: %w", f.Name(), err)
	}
	return n, nil
}

// writeFile writes and syncs an object's file. read fills a buffer with the object's bytes from an offset.
func (d *Dir) writeFile(path string, m objects.Manifest, read func(b []byte, offset int64) error) (err error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := objectHead(m).WriteFile(d.cfg.Device.Writer(f), read); err != nil {
		return err
	}
	return d.cfg.Device.Sync(f)
}

// readManifest reads the manifest in an object's file.
func readManifest(path string) (m objects.Manifest, err error) {
	f, err := os.Open(path)
	if err != nil {
		return m, err
	}
	defer f.Close()
	h, err := ReadHead(f, objectKind, 0)
	if err != nil {
		return m, err
	}
	return h.Manifest, nil
}

// readBlock reads block i of an object into b and verifies it. It opens the file each time, so that stored objects
// hold no descriptors.
func readBlock(path string, m objects.Manifest, i int, b []byte) (int, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return objectHead(m).ReadBlock(f, i, b)
}
