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
	kind = "object"
	// sizeSize and sumSize are the lengths in bytes of a file's fields for the object's size and the checksum.
	sizeSize = 8
	sumSize  = 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// headOf is all that comes before an object's bytes.
func headOf(m objects.Manifest) []byte {
	line := format.Header(kind, Version)
	b := binary.LittleEndian.AppendUint64(line, m.Size)
	for i := range m.Digests {
		b = append(b, m.Digests[i][:]...)
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[len(line):], castagnoli))
}

// offsetOf is where block i begins in the file.
func offsetOf(m objects.Manifest, i int) int64 {
	head := len(format.Header(kind, Version)) + sizeSize + len(m.Digests)*sha256.Size + sumSize
	return int64(head) + int64(i)*objects.BlockSize
}

func blockLen(m objects.Manifest, i int) int {
	return int(min(objects.BlockSize, m.Size-uint64(i)*objects.BlockSize))
}

// writeFile writes and syncs an object's file. read fills a buffer with the object's bytes from an offset.
func (d *Dir) writeFile(path string, m objects.Manifest, read func(b []byte, offset int64) error) (err error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	w := d.cfg.Device.Writer(f)
	if _, err := w.Write(headOf(m)); err != nil {
		return err
	}
	buf := make([]byte, blockLen(m, 0))
	for i := range m.Digests {
		block := buf[:blockLen(m, i)]
		if err := read(block, int64(i)*objects.BlockSize); err != nil {
			return err
		}
		if _, err := w.Write(block); err != nil {
			return err
		}
	}
	return d.cfg.Device.Sync(f)
}

// readHead reads a file's manifest, and checks that the file is as long as that says.
func readHead(path string) (m objects.Manifest, err error) {
	f, err := os.Open(path)
	if err != nil {
		return m, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return m, err
	}
	damaged := fmt.Errorf("%s: %w", path, objects.ErrCorrupt)
	r := bufio.NewReader(f)
	line, _ := r.ReadSlice('\n') // without a whole line the comparison below fails
	if _, err := format.Body(path, line, kind, Version); err != nil {
		return m, err
	}
	if binary.Read(r, binary.LittleEndian, &m.Size) != nil || m.Size > uint64(info.Size()) {
		return m, damaged
	}
	m.Digests = make([][sha256.Size]byte, max(1, (m.Size+objects.BlockSize-1)/objects.BlockSize))
	for i := range m.Digests {
		if _, err := io.ReadFull(r, m.Digests[i][:]); err != nil {
			return m, damaged
		}
	}
	want := headOf(m)
	if info.Size() != int64(len(want))+int64(m.Size) {
		return m, damaged
	}
	have := make([]byte, len(want))
	if _, err := f.ReadAt(have, 0); err != nil {
		return m, err
	}
	if !bytes.Equal(have, want) {
		return m, damaged
	}
	return m, nil
}

// readBlock reads block i into b and verifies it. It opens the file each time, so that stored objects hold no
// descriptors.
func readBlock(path string, m objects.Manifest, i int, b []byte) (int, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	n, err := f.ReadAt(b[:blockLen(m, i)], offsetOf(m, i))
	if err != nil && !errors.Is(err, io.EOF) { // a short block fails its check
		return 0, err
	}
	if err := m.VerifyBlock(i, b[:n]); err != nil {
		return 0, fmt.Errorf("%s: %w", path, err)
	}
	return n, nil
}
