package ipc

import "github.com/raygo/raygo/internal/model"

// SpanContext identifies a call's trace and parent span, like a W3C traceparent.
type SpanContext struct {
	Trace   [16]byte `cbor:"1,keyasint"` // zero: none
	Span    [8]byte  `cbor:"2,keyasint"` // zero: the trace begins with the call
	Sampled bool     `cbor:"3,keyasint,omitempty"`
}

// IsZero reports whether there is no trace.
func (c SpanContext) IsZero() bool { return c.Trace == [16]byte{} }

// spanLen is the length of an ArgSpan after its kind.
const spanLen = 16 + 8 + 1

// AppendSpan writes a call's span context. It must come first in the argument section, and counts
// as one argument.
func AppendSpan(b []byte, c *SpanContext) []byte {
	b = append(b, byte(ArgSpan))
	b = append(append(b, c.Trace[:]...), c.Span[:]...)
	if c.Sampled {
		return append(b, 1)
	}
	return append(b, 0)
}

// hasSpan reports whether an argument section begins with a span context.
func hasSpan(raw []byte) bool {
	return len(raw) >= 2+spanLen && raw[0] > 0 && ArgKind(raw[1]) == ArgSpan
}

// SpanOf reads the span context from an argument section, without parsing the rest.
func SpanOf(raw []byte) (c SpanContext) {
	if !hasSpan(raw) {
		return c
	}
	raw = raw[2:]
	copy(c.Trace[:], raw)
	copy(c.Span[:], raw[16:])
	c.Sampled = raw[24]&1 != 0
	return c
}

// AttemptSpan derives the span ID of an attempt. Peer and worker both compute it, so they need not
// exchange it.
func AttemptSpan(task model.TaskID, attempt uint32) (id [8]byte) {
	h := uint64(14695981039346656037) // FNV-1a
	mix := func(b byte) { h = (h ^ uint64(b)) * 1099511628211 }
	for _, b := range task {
		mix(b)
	}
	for i := range 4 {
		mix(byte(attempt >> (8 * i)))
	}
	for i := range id {
		id[i] = byte(h >> (8 * i))
	}
	id[0] |= 1 // never zero, which would be no span
	return id
}

// WithSpanOf returns the argument section args with the span context of the section from, if that has one.
func WithSpanOf(from, args []byte) []byte {
	if span := SpanOf(from); !span.IsZero() {
		return append(AppendSpan([]byte{args[0] + 1}, &span), args[1:]...)
	}
	return args
}
