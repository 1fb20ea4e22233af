package wire

import (
	"encoding/binary"

	"github.com/raygo/raygo/internal/msg"
)

//go:generate go run ./gen

// Every remote task has an Assign and a Done, and every direct call its DirectCalls and DirectAnswers. So these are
// written and read without reflection (see BenchmarkFast). fast_gen.go has the code for their fields; this file and
// fastread.go have the CBOR items. The bytes are exactly the library's, and the library takes any unusual message.

// The major types of CBOR that these messages have, in the top three bits of an
// item's first byte, and the items that are one byte.
const (
	majorUint  = 0
	majorNeg   = 1
	majorBytes = 2
	majorText  = 3
	majorArray = 4
	majorMap   = 5

	itemFalse = 0xf4
	itemTrue  = 0xf5
)

// SizeOfAssign estimates the bytes of an Assign's frame.
func SizeOfAssign(m *msg.Assign) int {
	size := 32
	for i := range m.Tasks {
		size += sizeOfTask(&m.Tasks[i])
	}
	return size
}

func sizeOfTask(t *msg.Assigned) int {
	size := 80 + len(t.Args) + 128*len(t.Sources)
	for i := range t.Values {
		size += 80 + len(t.Values[i].Value.Bytes)
	}
	return size
}

func sizeOfResults(results []msg.TaskResult) (size int) {
	for i := range results {
		r := &results[i]
		size += 48 + 32*len(r.Missing)
		for j := range r.Outcomes {
			size += 48 + len(r.Outcomes[j].Value.Bytes) + 32*len(r.Outcomes[j].Nested)
		}
	}
	return size
}

// fastFrame is the frame of one of those messages; false if it is to be encoded by enc.
func fastFrame(k Kind, body any) ([]byte, bool) {
	var w fastWriter
	switch m := body.(type) {
	case *msg.Assign:
		if m.Tasks == nil {
			return nil, false
		}
		w.b = append(make([]byte, 0, SizeOfAssign(m)), Version, byte(k))
		w.assign(m)
	case *msg.Done:
		w.b = append(make([]byte, 0, 32+32*len(m.Stands)+sizeOfResults(m.Results)), Version, byte(k))
		w.done(m)
	case *msg.DirectCalls:
		size := 48 + 48*len(m.Acks)
		for i := range m.Calls {
			size += 16 + sizeOfTask(&m.Calls[i].Call)
		}
		w.b = append(make([]byte, 0, size), Version, byte(k))
		w.directCalls(m)
	case *msg.DirectAnswers:
		size := 64 + sizeOfResults(m.Results)
		for i := range m.Items {
			size += 80 + len(m.Items[i].Outcome.Value.Bytes)
		}
		w.b = append(make([]byte, 0, size), Version, byte(k))
		w.directAnswers(m)
	default:
		return nil, false
	}
	return w.b, !w.odd
}

// fastWriter appends CBOR items to b. It sets odd when it meets something that only the library can encode, and the
// result must then be discarded.
//
// A map of these messages has fewer than 24 keys, all below 24, so its head is one byte, and so is each key. The method
// key counts each field in that head.
type fastWriter struct {
	b   []byte
	odd bool
}

// open begins a map and returns the place of its head.
func (w *fastWriter) open() int {
	w.b = append(w.b, majorMap<<5)
	return len(w.b) - 1
}

// key writes the key of a field, and counts the field in the head of the map, which is at the offset at.
func (w *fastWriter) key(at int, key byte) {
	w.b[at]++
	w.b = append(w.b, key)
}

// head writes the shortest head of a major type and a number.
func (w *fastWriter) head(major byte, v uint64) {
	major <<= 5
	switch {
	case v < 24:
		w.b = append(w.b, major|byte(v))
	case v < 1<<8:
		w.b = append(w.b, major|24, byte(v))
	case v < 1<<16:
		w.b = binary.BigEndian.AppendUint16(append(w.b, major|25), uint16(v))
	case v < 1<<32:
		w.b = binary.BigEndian.AppendUint32(append(w.b, major|26), uint32(v))
	default:
		w.b = binary.BigEndian.AppendUint64(append(w.b, major|27), v)
	}
}

func (w *fastWriter) text(s string) {
	w.head(majorText, uint64(len(s)))
	w.b = append(w.b, s...)
}

func (w *fastWriter) bytes(b []byte) {
	w.head(majorBytes, uint64(len(b)))
	w.b = append(w.b, b...)
}

func (w *fastWriter) int(v int64) {
	if v < 0 {
		w.head(majorNeg, uint64(^v))
	} else {
		w.head(majorUint, uint64(v))
	}
}

func (w *fastWriter) bool(v bool) {
	item := byte(itemFalse)
	if v {
		item = itemTrue
	}
	w.b = append(w.b, item)
}
