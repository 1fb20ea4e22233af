package wire

import (
	"encoding/binary"
	"math"

	"github.com/raygo/raygo/internal/msg"
)

// fastBody reads an Assign or a Done in the form that this package writes: known keys, in order,
// once each. For anything else it returns nil, and the library decides whether the body is valid.
func fastBody(k Kind, body []byte) msg.Message {
	r := fastReader{b: body}
	var m msg.Message
	switch k {
	case KindAssign:
		a := new(msg.Assign)
		r.assign(a)
		m = a
	case KindDone:
		d := new(msg.Done)
		r.done(d)
		m = d
	case KindDirectCalls:
		calls := new(msg.DirectCalls)
		r.directCalls(calls)
		m = calls
	case KindDirectAnswers:
		answers := new(msg.DirectAnswers)
		r.directAnswers(answers)
		m = answers
	default:
		return nil
	}
	if r.bad || len(r.b) > 0 {
		return nil
	}
	return m
}

// fastReader decodes items from b. After an error it empties b, so that all further reads fail
// quickly.
type fastReader struct {
	b   []byte
	bad bool
}

func (r *fastReader) fail() { r.b, r.bad = nil, true }

// fields is the position in a map: how many fields are left, and the current key.
type fields struct{ left, key byte }

// open reads a map's head. No valid map has 24 keys, so larger counts are capped there and fail
// later.
func (r *fastReader) open() fields { return fields{left: byte(min(r.head(majorMap), 24))} }

// next takes the key of the next field; false at the map's end.
func (r *fastReader) next(f *fields) bool {
	if f.left == 0 {
		return false
	}
	if len(r.b) == 0 || r.b[0] <= f.key || r.b[0] >= 24 {
		r.fail()
		return false
	}
	f.left--
	f.key, r.b = r.b[0], r.b[1:]
	return true
}

// item takes an item's head: its major type and number.
func (r *fastReader) item() (major byte, v uint64) {
	if len(r.b) == 0 {
		r.fail()
		return 0, 0
	}
	major, v = r.b[0]>>5, uint64(r.b[0]&31)
	r.b = r.b[1:]
	switch {
	case v < 24:
		return major, v
	case v == 24 && len(r.b) >= 1:
		v, r.b = uint64(r.b[0]), r.b[1:]
	case v == 25 && len(r.b) >= 2:
		v, r.b = uint64(binary.BigEndian.Uint16(r.b)), r.b[2:]
	case v == 26 && len(r.b) >= 4:
		v, r.b = uint64(binary.BigEndian.Uint32(r.b)), r.b[4:]
	case v == 27 && len(r.b) >= 8:
		v, r.b = binary.BigEndian.Uint64(r.b), r.b[8:]
	default:
		r.fail()
		return 0, 0
	}
	return major, v
}

// head is the number of an item that must be of a major type; 0 if it is not.
func (r *fastReader) head(want byte) uint64 {
	if len(r.b) > 0 {
		if v := r.b[0] ^ want<<5; v < 24 { // the common case: a one-byte head
			r.b = r.b[1:]
			return uint64(v)
		}
	}
	return r.longHead(want)
}

// longHead is the slow path of head, for a head of several bytes or of the wrong type.
func (r *fastReader) longHead(want byte) uint64 {
	major, v := r.item()
	if major != want {
		r.fail()
		return 0
	}
	return v
}

// unsigned reads an unsigned integer, and fails if it does not fit T. signed does the same for one with a sign.
func unsigned[T ~uint8 | ~uint32 | ~uint64](r *fastReader) T {
	v := r.head(majorUint)
	if uint64(T(v)) != v {
		r.fail()
	}
	return T(v)
}

func signed[T ~int | ~int32 | ~int64](r *fastReader) T {
	major, u := r.item()
	v := int64(u)
	if major == majorNeg {
		v = ^v
	}
	if major > majorNeg || u > math.MaxInt64 || int64(T(v)) != v {
		r.fail()
	}
	return T(v)
}

func (r *fastReader) bool() bool {
	if len(r.b) == 0 || r.b[0] != itemFalse && r.b[0] != itemTrue {
		r.fail()
		return false
	}
	v := r.b[0] == itemTrue
	r.b = r.b[1:]
	return v
}

// string reads a byte or text string. The result points into the frame.
func (r *fastReader) string(major byte) []byte {
	n := r.head(major)
	if n > uint64(len(r.b)) {
		r.fail()
		return nil
	}
	s := r.b[:n]
	r.b = r.b[n:]
	return s
}

func (r *fastReader) bytes() []byte { return append([]byte{}, r.string(majorBytes)...) }

func (r *fastReader) text() string { return string(r.string(majorText)) }

// fill reads a byte string of exactly len(id) bytes into id.
func (r *fastReader) fill(id []byte) {
	s := r.string(majorBytes)
	if len(s) != len(id) {
		r.fail()
		return
	}
	copy(id, s)
}

// count reads an array's length, and checks that there are enough bytes left. least is the smallest
// size of an element.
func (r *fastReader) count(least int) int {
	n := r.head(majorArray)
	if n > maxElements || n > uint64(len(r.b)/least) {
		r.fail()
		return 0
	}
	return int(n)
}
