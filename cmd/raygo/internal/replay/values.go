package replay

import (
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"github.com/fxamacker/cbor/v2"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
)

// arenaSize is the size of the shared memory in bytes. Its file is sparse, so only what is written
// takes memory.
const arenaSize = 1 << 40

// pageSize aligns the values, because the worker maps each by itself.
var pageSize = uint64(platform.PageSize())

// arena is the memory that is shared with the worker, for values too large for a message. Nothing
// in it is ever freed, since it lasts for one call.
type arena struct {
	file *os.File
	// next is the offset of the first byte that is not allocated. It is a multiple of pageSize.
	next uint64
}

func newArena() (*arena, error) {
	f, err := platform.SharedFile("replay", arenaSize)
	if err != nil {
		return nil, fmt.Errorf("make shared memory: %w", err)
	}
	return &arena{file: f}, nil
}

// room allocates size bytes for the object id, and returns the value that refers to them.
func (a *arena) room(id model.ObjectID, f ipc.Format, size uint64) (ipc.Value, error) {
	if size > arenaSize-a.next {
		return ipc.Value{}, fmt.Errorf("no space for %d bytes", size)
	}
	v := ipc.Value{Kind: ipc.ValueStored, Format: f, ID: id, Offset: a.next, Size: size}
	a.next += (size + pageSize - 1) / pageSize * pageSize
	return v, nil
}

// value converts an argument as an ipc.ReplaySpec stores it, a format byte followed by the data,
// into a value for the worker. Large data is copied into the arena.
func (a *arena) value(id model.ObjectID, b []byte) (ipc.Value, error) {
	if len(b) == 0 {
		return ipc.Value{}, fmt.Errorf("the value of %s is no longer stored", id)
	}
	f, b := ipc.Format(b[0]), b[1:]
	if len(b) <= model.InlineLimit {
		return ipc.Value{Kind: ipc.ValueInline, Format: f, Bytes: b}, nil
	}
	v, err := a.room(id, f, uint64(len(b)))
	if err != nil {
		return v, err
	}
	if _, err := a.file.WriteAt(b, int64(v.Offset)); err != nil {
		return v, fmt.Errorf("write %d bytes to shared memory: %w", len(b), err)
	}
	return v, nil
}

// bytes reads a value that the worker sent.
func (a *arena) bytes(v *ipc.Value) ([]byte, error) {
	if v.Kind != ipc.ValueStored {
		return v.Bytes, nil
	}
	if v.Offset > arenaSize || v.Size > arenaSize-v.Offset {
		return nil, fmt.Errorf("a result at %d of %d bytes is outside of shared memory", v.Offset, v.Size)
	}
	b := make([]byte, min(v.Size, a.next))
	if _, err := a.file.ReadAt(b, int64(v.Offset)); err != nil {
		return nil, fmt.Errorf("read a result from shared memory: %w", err)
	}
	return b, nil
}

// shownBytes is how much of a long value is printed.
const shownBytes = 4 << 10

// show prints a value as people read it: CBOR in its diagnostic notation, raw
// memory as text or hexadecimal.
func (a *arena) show(w io.Writer, v *ipc.Value) error {
	b, err := a.bytes(v)
	if err != nil {
		return err
	}
	s := ""
	switch {
	case v.Kind == ipc.ValueComposite:
		s = fmt.Sprintf("(%d parts)", v.Parts)
	case v.Format == ipc.FormatRaw && utf8.Valid(b):
		s = fmt.Sprintf("%d bytes: %q", len(b), b[:min(len(b), shownBytes)])
	case v.Format == ipc.FormatRaw || v.Format == ipc.FormatGo:
		s = fmt.Sprintf("%d bytes: h'%s'", len(b), hex.EncodeToString(b[:min(len(b), shownBytes)]))
	default:
		if s, err = cbor.Diagnose(b); err != nil {
			return fmt.Errorf("print the result: %w", err)
		}
	}
	if len(s) > shownBytes {
		s = s[:shownBytes] + " …"
	}
	_, err = fmt.Fprintln(w, s)
	return err
}
