package raygo

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"unsafe"

	"github.com/fxamacker/cbor/v2"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sdk/internal/govalue"
)

// encoder gathers encoded values and the objects inside them.
type encoder struct {
	valueHost
	s       *attachment // whose refs may be inside; nil outside of a session
	readers readers
	sorted  bool             // equal maps must give equal CBOR, since a memoized call is known by it
	buf     []byte           // the encoded values so far
	nested  []model.ObjectID // the refs inside them
	inGo    govalue.Encoder
	slow    bytes.Buffer // scratch space for the CBOR library

	// canonical is the canonical form of the last value, if its encoding has given that, and otherwise nil. It is
	// valid until buf is written to again.
	canonical []byte

	// uncounted says that nobody gets nested. The refs are then treated as if the program had encoded them.
	uncounted bool

	// held has the refs in the value that is being encoded now. Each counts in its entry's encoding until
	// letGo. keep has the handles of all refs so far, so that none is collected and released before the
	// frame is on its way.
	held []*entry
	keep []*handle
}

var encoders = sync.Pool{New: func() any { return new(encoder) }}

// largeBuffers has buffers of more than largeBuffer bytes, since new memory costs more than filling it. Only
// large values take one, so that the garbage collector frees them when those stop coming.
var largeBuffers sync.Pool

const largeBuffer, largestBuffer = 1 << 20, 128 << 20

// inScript says that this process belongs to a submitted program.
var inScript = isScript() || submitted()

func newEncoder(s *attachment) *encoder {
	e := encoders.Get().(*encoder)
	e.s, e.readers, e.buf, e.nested = s, thisBuild, e.buf[:0], e.nested[:0]
	e.sorted = inScript // A value that it puts may become an argument of a memoized call.
	return e
}

// free returns the encoder and its buffer to their pools.
func (e *encoder) free() {
	clear(e.keep)
	e.s, e.keep, e.canonical = nil, e.keep[:0], nil
	switch {
	case cap(e.buf) <= largeBuffer && e.slow.Cap() <= largeBuffer:
		encoders.Put(e)
	case cap(e.buf) > largeBuffer && cap(e.buf) <= largestBuffer:
		largeBuffers.Put(new(e.buf[:0]))
	}
}

// append writes the value at p at the end of e.buf.
func (e *encoder) append(c *codec, p unsafe.Pointer) (ipc.Format, error) {
	e.canonical = nil
	if c.isRaw(p) {
		e.buf = append(e.buf, c.rawBytes(p)...)
		return ipc.FormatRaw, nil
	}
	if c.fast != reflect.Invalid {
		start := len(e.buf)
		e.buf = appendFast(e.buf, c.fast, p)
		e.canonical = e.buf[start:]
		return ipc.FormatCBOR, nil
	}
	if c.lastLarge.Load() && cap(e.buf) <= largeBuffer {
		if b, ok := largeBuffers.Get().(*[]byte); ok {
			e.buf = append(*b, e.buf...)
		}
	}
	start := len(e.buf)
	f, err := e.appendForReaders(c, p)
	c.lastLarge.Store(len(e.buf)-start > largeBuffer)
	return f, err
}

// appendForReaders writes the value at p in the encoding that e.readers need.
func (e *encoder) appendForReaders(c *codec, p unsafe.Pointer) (_ ipc.Format, err error) {
	defer e.letGo()
	survey := c.plan.Survey()
	if e.readers == pythonCode || e.readers != thisBuild && survey.FitsCBOR && !c.traits.deep && c.noCBOR == nil {
		return ipc.FormatCBOR, e.appendCBOR(c, p)
	}
	start := len(e.buf)
	e.inGo.Host = e
	e.buf, err = e.inGo.Append(e.buf, c.plan, p)
	if err != nil {
		return 0, fmt.Errorf("encode %w", err)
	}
	if e.readers == thisBuild || c.noCBOR != nil {
		if !e.inGo.Varies {
			e.canonical = e.buf[start:]
		}
		return ipc.FormatGo, nil
	}
	v, lost := reflect.NewAt(c.typ, p), e.inGo.BeyondCBOR
	if e.inGo.Locked {
		v, err = unshared(v, 0)
	}
	if err == nil && lost != "" { // CBOR may follow other pointers than a codec does, and does not notice a cycle.
		err = linkWalk{visit: func(AnyRef) error { return nil }, wantsWhole: true}.walk(v, 0)
	}
	if errors.Is(err, govalue.ErrNotInCBOR) && e.readers == olderBuild {
		return 0, fmt.Errorf("encode %s for a job of a release before 0.5.0: %w", c.typ, err)
	}
	if err != nil || e.marshal(v) != nil { // A reader of CBOR must fail, and not get a part of the value.
		return ipc.FormatGo, nil
	}
	if lost != "" && e.readers == anyBuild {
		e.buf = slices.Insert(e.buf, start, append(ipc.AppendPairHead(nil, e.slow.Len()), e.slow.Bytes()...)...)
		return ipc.FormatCBOR, nil
	}
	e.buf = append(e.buf[:start], e.slow.Bytes()...)
	return ipc.FormatCBOR, nil
}

// appendCBOR writes the value at p with the CBOR library alone.
func (e *encoder) appendCBOR(c *codec, p unsafe.Pointer) error {
	if c.noCBOR != nil {
		return fmt.Errorf("encode %w", c.noCBOR)
	}
	b, err := e.encodeCBOR(reflect.NewAt(c.typ, p).Interface())
	if err != nil {
		return fmt.Errorf("encode %s: %w", c.typ, err)
	}
	e.buf = append(e.buf, b...)
	return nil
}

// encodeCBOR returns v in CBOR, valid until the next call, and records the refs inside it.
func (e *encoder) encodeCBOR(v any) ([]byte, error) {
	value, err := e.readable(v)
	if err == nil {
		err = e.marshal(value)
	}
	return e.slow.Bytes(), err
}

// marshal leaves the CBOR of v in e.slow.
func (e *encoder) marshal(v reflect.Value) (err error) {
	defer recoverMarshaler(&err)
	e.slow.Reset()
	if e.sorted {
		return sortedMode.MarshalToBuffer(v.Interface(), &e.slow)
	}
	return encMode.MarshalToBuffer(v.Interface(), &e.slow)
}

// recoverMarshaler turns a panic into an error. The CBOR library calls the methods of an embedded nil pointer.
func recoverMarshaler(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("a marshaler has panicked: %v", p)
	}
}

// EncodeLink records a ref, and returns its ID in CBOR.
func (e *encoder) EncodeLink(link any) ([]byte, error) {
	if err := e.collect(link.(AnyRef)); err != nil {
		return nil, err
	}
	ref, ok := link.(cbor.Marshaler)
	if !ok {
		return nil, errNestedStream
	}
	return ref.MarshalCBOR()
}

// collect records a ref that is about to be encoded. This lets MarshalCBOR tell raygo's encoding
// from the user's, which is not reference counted.
func (e *encoder) collect(r AnyRef) error {
	if e.uncounted {
		return nil
	}
	if e.s != nil {
		e.s.adopt(r.link().h)
	}
	h, id, err := r.link().travel()
	if err != nil || h == nil {
		return err
	}
	if e.s != nil && h.e.s != e.s {
		return fmt.Errorf("ref %s: %w", id, e.s.refuse(h.e.s))
	}
	h.e.encoding.Add(1)
	e.held = append(e.held, h.e)
	e.keep = append(e.keep, h)
	e.nested = append(e.nested, id)
	return nil
}

// letGo undoes collect's counts in entry.encoding, once the current value is encoded.
func (e *encoder) letGo() {
	for _, x := range e.held {
		x.encoding.Add(-1)
	}
	clear(e.held)
	e.held = e.held[:0]
}
