package raygo

import (
	"context"
	"encoding/binary"
	"math/rand/v2"

	"github.com/raygo/raygo/internal/ipc"
)

// SpanContext identifies a tracing span, like a W3C traceparent. The zero value means no span.
type SpanContext struct {
	TraceID [16]byte
	SpanID  [8]byte
	Sampled bool
}

// Spans connects calls to a tracing library. sdk/otelraygo implements it for OpenTelemetry.
type Spans interface {
	// Of returns the span in ctx, or the zero value.
	Of(ctx context.Context) SpanContext
	// With returns ctx with a span that was started in another process.
	With(ctx context.Context, sc SpanContext) context.Context
}

// WithSpans makes each call a child of the span in its context, and puts each task's span into the
// task's context.
func WithSpans(s Spans) InitOption {
	return func(c *config) error { c.spans = s; return nil }
}

// workerConfig returns the part of the options that applies to workers.
func workerConfig(opts []InitOption) config {
	var c config
	for _, o := range opts {
		if o != nil {
			_ = o(&c) // the driver has already reported any error
		}
	}
	return config{spans: c.spans}
}

// spanOf returns the parent span of a call: the span in ctx, else the calling task's. Without
// either, the call starts a new trace if the peer reports spans.
func (sc *scope) spanOf(ctx context.Context) (in ipc.SpanContext) {
	s := sc.s
	if s.conf.spans != nil {
		in = fromUser(s.conf.spans.Of(ctx))
		if !in.IsZero() {
			return in
		}
	}
	if sc.task != nil && !sc.task.span.IsZero() {
		return sc.task.span
	}
	if !s.welcome.Spans {
		return in
	}
	high, low := rand.Uint64(), rand.Uint64()|1
	binary.BigEndian.PutUint64(in.Trace[:], high)
	binary.BigEndian.PutUint64(in.Trace[8:], low)
	in.Sampled = float64(low>>11)/(1<<53) < s.welcome.Sampled
	return in
}

// traced reports whether calls carry a span context.
func (s *attachment) traced() bool { return s.welcome.Spans || s.conf.spans != nil }

func fromUser(sc SpanContext) ipc.SpanContext {
	return ipc.SpanContext{Trace: sc.TraceID, Span: sc.SpanID, Sampled: sc.Sampled}
}

// enterSpan makes the task's span the parent of its calls, and adds it to ctx. If the peer does not
// report that span, the caller's span is used, so that the trace has no gap.
func (r *running) enterSpan(ctx context.Context, in ipc.SpanContext) context.Context {
	s := r.w.s
	if s.welcome.Spans && !r.class.class.Options.NoEvents {
		in.Span = ipc.AttemptSpan(r.id, r.attempt)
	}
	r.span = in
	if s.conf.spans == nil {
		return ctx
	}
	return s.conf.spans.With(ctx, SpanContext{TraceID: in.Trace, SpanID: in.Span, Sampled: in.Sampled})
}
