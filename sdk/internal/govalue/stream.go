package govalue

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"
	"unsafe"
)

// Magic is the first byte of a value. No CBOR begins with it.
const Magic = 0xff

// maxDepth limits the pointers, slices and maps inside each other, so that the stack cannot overflow.
// Beyond cborDepth a reader of CBOR may give up.
const (
	maxDepth  = 100_000
	cborDepth = 2_000
)

// EncodingHost does for an Encoder what needs the SDK's tables.
type EncodingHost interface {
	Host
	// EncodeLink encodes the Ref, Actor or Stream to which link points.
	EncodeLink(link any) ([]byte, error)
}

// Host is the part of an EncodingHost that decoding needs.
type Host interface {
	DecodeLink(b []byte, link any) error
	// DecodeUntyped reads the CBOR as which releases up to 0.7.0 have stored an unregistered type in an any.
	DecodeUntyped(b []byte) (any, error)
	// Sentinels yields the errors that keep their identity, with their names.
	Sentinels() iter.Seq2[string, error]
}

// Encoder writes values. It is not safe for concurrent use.
type Encoder struct {
	Host EncodingHost
	// BeyondCBOR names a part of the last value that CBOR might not keep. It is empty if there is none.
	BeyondCBOR string
	// Varies says that a value equal to the last one may have other bytes: see canonical.go.
	Varies bool
	// Locked is [Survey.Locked] for the last value, with what its interfaces hold.
	Locked bool
	// Unsteady names a type whose own encoder may give other bytes for an equal value. Only the caller resets it.
	Unsteady string

	isCanonical bool
	// zone is the last one that was registered for this value.
	zone *time.Location

	buf []byte
	// start is where the value begins in buf.
	start int
	depth int
	// path has what was entered at each level, up to depth. Its length is the greatest depth so far.
	path []mark
	// inMap says that bytes may still be moved, and inTagged that an enclosing field absorbs errors.
	inMap, inTagged bool
	// inError says that the value is that of an ErrorIdentity.
	inError bool
}

// mark identifies a pointer, a slice or a map. One without a target stands for any other level.
type mark struct {
	plan   *Plan
	target unsafe.Pointer
	length int
}

// Append writes the value at p, which has the plan's type, at the end of b.
func (e *Encoder) Append(b []byte, plan *Plan, p unsafe.Pointer) ([]byte, error) {
	survey := plan.Survey()
	if survey.Refused != nil {
		e.isCanonical = false
		return b, survey.Refused
	}
	e.start, e.BeyondCBOR, e.Varies, e.Locked = len(b), "", false, false
	e.buf = append(append(b, Magic), survey.hash[:]...)
	e.account(survey)
	err := plan.encode(e, p)
	out := e.buf
	clear(e.path)
	*e = Encoder{
		Host: e.Host, BeyondCBOR: e.BeyondCBOR, Varies: e.Varies, Locked: e.Locked, Unsteady: e.Unsteady,
		path: e.path[:0],
	}
	if err != nil {
		return b, within(plan.typ.String(), err)
	}
	return out, nil
}

// account passes on what holds for all values of a type.
func (e *Encoder) account(survey *Survey) {
	e.beyondCBOR(survey.beyondCBOR)
	e.Locked = e.Locked || survey.Locked
}

func (e *Encoder) beyondCBOR(what string) {
	if e.BeyondCBOR == "" {
		e.BeyondCBOR = what
	}
}

var (
	errCycle = errors.New("the value contains itself: tag the field that leads back `cbor:\"-\"`")
	errDepth = fmt.Errorf("the value nests deeper than %d levels, or contains itself", maxDepth)
	errShort = errors.New("the value is cut short or damaged")
)

// enter goes one level down. The caller lowers e.depth afterwards.
func (e *Encoder) enter(m mark) error {
	e.depth++
	if e.depth > maxDepth {
		return errDepth
	}
	if e.depth <= len(e.path) {
		e.path[e.depth-1] = m
		return nil
	}
	e.path = append(e.path, m)
	if e.depth >= 16 && e.depth&(e.depth-1) == 0 && repeats(e.path) { // Rare looks keep this cheap.
		e.path = e.path[:e.depth-1] // A tagged field may absorb the error, and the next cycle must be found too.
		return errCycle
	}
	if e.depth > cborDepth {
		e.beyondCBOR("its deep nesting")
	}
	return nil
}

func repeats(path []mark) bool {
	seen := map[mark]bool{}
	for _, m := range path {
		if seen[m] {
			return true
		}
		seen[m] = m.target != nil
	}
	return false
}

// reserve makes room for n more bytes. It doubles, where append would copy a large buffer many times.
func (e *Encoder) reserve(n int) {
	if cap(e.buf)-len(e.buf) < n {
		e.buf = slices.Grow(e.buf, max(n, len(e.buf)))
	}
}

func (e *Encoder) byte(b byte) { e.buf = append(e.buf, b) }
func (e *Encoder) count(n int) { e.buf = binary.AppendUvarint(e.buf, uint64(n)) }

func (e *Encoder) string(s string) {
	e.count(len(s))
	e.buf = append(e.buf, s...)
}

func (e *Encoder) bytes(b []byte) {
	e.count(len(b))
	e.buf = append(e.buf, b...)
}

// pathError is an error at some place inside a value.
type pathError struct {
	// steps lead there, the innermost first.
	steps []string
	err   error
}

func (e *pathError) Unwrap() error { return e.err }

func (e *pathError) Error() string {
	const shown = 16
	steps := slices.Clone(e.steps)
	slices.Reverse(steps)
	if len(steps) > shown {
		steps = append(steps[:shown], "…")
	}
	return strings.TrimPrefix(strings.Join(steps, "")+": ", ": ") + e.err.Error()
}

// within puts a step before the path of err.
func within(step string, err error) *pathError {
	at, ok := err.(*pathError) //nolint:errorlint // A wrapped one belongs to another value.
	if !ok {
		at = &pathError{err: err}
	}
	at.steps = append(at.steps, step)
	return at
}

// decoder reads one value. After an error it has no input left, so all further reads give zeros.
type decoder struct {
	host  Host
	rest  []byte
	err   error
	depth int
	// shareFrom is the size from which a slice may point into the input. It is 0 if none may.
	shareFrom int
	zone      lastZone
	// foreignTimes counts the times so far whose zone is not the program's own.
	foreignTimes int
	// lacksExtras says that the structs in the input have only their base fields.
	lacksExtras bool
}

// ErrOtherType means that a value was written as a type with another structure.
var ErrOtherType = errors.New("the value was written as another type, or by a build in which the type has other fields")

// Decode reads b into the zero value at p. With owned, the caller gives b up, and the value may point into it.
func (plan *Plan) Decode(host Host, b []byte, p unsafe.Pointer, owned bool) error {
	survey := plan.Survey()
	switch {
	case survey.Refused != nil:
		return survey.Refused
	case len(b) < headSize || b[0] != Magic:
		return errShort
	case !survey.describes(typeHash(b[1:])):
		return ErrOtherType
	}
	d := &decoder{host: host, rest: b[headSize:], lacksExtras: typeHash(b[1:]) != survey.hash}
	if owned { // A small slice must not keep a large input alive.
		d.shareFrom = max(alignFrom, len(b)/8)
	}
	plan.decode(d, p)
	if len(d.rest) > 0 {
		return errShort
	}
	return d.err
}

// check keeps the first error, and reports whether there is none.
func (d *decoder) check(err error) bool {
	if err != nil && d.err == nil {
		d.err, d.rest = err, nil
	}
	return d.err == nil
}

// enter goes one level down, and reports whether to go on. The caller lowers d.depth afterwards.
func (d *decoder) enter() bool {
	d.depth++
	return d.depth <= maxDepth || d.check(errDepth)
}

func (d *decoder) take(n int) []byte {
	if n > len(d.rest) {
		d.check(errShort)
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) byte() byte {
	if b := d.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 {
		d.check(errShort)
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) varint() int64 {
	v := d.uvarint()
	return int64(v>>1) ^ -int64(v&1)
}

// count reads a number that is at most limit, so that damaged input cannot allocate without bound.
func (d *decoder) count(limit int) int {
	n := d.uvarint()
	if n > uint64(limit) {
		d.check(errShort)
		return 0
	}
	return int(n)
}

func (d *decoder) bytes() []byte { return d.take(d.count(len(d.rest))) }
