package history

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/raygo/raygo/internal/ipc"
)

// A record on disk: its length, 4 bytes; a checksum of what follows, 4; its kind, 1; its
// content; and its length again, by which the last one of a file is found. Numbers are
// little-endian, the length counts kind and content.
const (
	kindState = 1 // state in CBOR
	kindBatch = 2 // a batch

	// Release 0.1.0 skips these kinds, so it still reads the attempts.
	kindMembers = 3 // a member in CBOR for each class of the next batch
	kindActor   = 4 // an ipc.ActorRow in CBOR
	kindGroup   = 5 // an ipc.GroupRow in CBOR

	recordHead = 8
	recordTail = 4
	maxRecord  = 4 << 20
)

// errRecord is wrapped by errors about a malformed record.
var errRecord = errors.New("bad record")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// begin leaves room for the head of a record; end fills it in.
func begin(b []byte, kind byte) []byte { return append(b, 0, 0, 0, 0, 0, 0, 0, 0, kind) }

func end(b []byte, at int) []byte {
	body := b[at+recordHead:]
	binary.LittleEndian.PutUint32(b[at:], uint32(len(body)))
	binary.LittleEndian.PutUint32(b[at+4:], crc32.Checksum(body, castagnoli))
	return binary.LittleEndian.AppendUint32(b, uint32(len(body)))
}

// appendCBOR appends a record whose content is v in CBOR.
func appendCBOR(b []byte, kind byte, v any) []byte {
	at := len(b)
	return end(append(begin(b, kind), ipc.Marshal(v)...), at)
}

// readRecord reads the record at offset at, and returns where the next begins. size is the file's
// size.
func readRecord(f io.ReaderAt, at, size int64) (kind byte, body []byte, next int64, err error) {
	var head [recordHead]byte
	if _, err := f.ReadAt(head[:], at); err != nil {
		return 0, nil, 0, fmt.Errorf("%w at %d: %w", errRecord, at, err)
	}
	n := int64(binary.LittleEndian.Uint32(head[:]))
	next = at + recordHead + n + recordTail
	if n < 1 || n > maxRecord || next > size {
		return 0, nil, 0, fmt.Errorf("%w at %d: a length of %d", errRecord, at, n)
	}
	b := make([]byte, n+recordTail)
	if _, err := f.ReadAt(b, at+recordHead); err != nil {
		return 0, nil, 0, fmt.Errorf("%w at %d: %w", errRecord, at, err)
	}
	if int64(binary.LittleEndian.Uint32(b[n:])) != n ||
		crc32.Checksum(b[:n], castagnoli) != binary.LittleEndian.Uint32(head[4:]) {
		return 0, nil, 0, fmt.Errorf("%w at %d: it is damaged", errRecord, at)
	}
	return b[0], b[1:n], next, nil
}

// lastRecord finds the record that ends where the file does.
func lastRecord(f io.ReaderAt, size int64) (kind byte, body []byte, err error) {
	var tail [recordTail]byte
	if size < recordHead+1+recordTail {
		return 0, nil, fmt.Errorf("%w: %d bytes", errRecord, size)
	}
	if _, err := f.ReadAt(tail[:], size-recordTail); err != nil {
		return 0, nil, fmt.Errorf("%w: %w", errRecord, err)
	}
	at := size - recordTail - int64(binary.LittleEndian.Uint32(tail[:])) - recordHead
	if at < 0 {
		return 0, nil, fmt.Errorf("%w: its end says that it begins before the file", errRecord)
	}
	kind, body, next, err := readRecord(f, at, size)
	if err == nil && next != size {
		err = fmt.Errorf("%w: its end says something else than its beginning", errRecord)
	}
	return kind, body, err
}
