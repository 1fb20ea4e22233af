// Package otelraygo connects a program's OpenTelemetry spans to its tasks.
//
//	raygo.Main(run, otelraygo.Spans())
//
// A task becomes a child of the span in its call's context, wherever it runs. Spans started from the task's context
// become children of the task.
//
// Peers export the spans of tasks, if $OTEL_EXPORTER_OTLP_ENDPOINT is set for them. This package exports no spans,
// and links only OpenTelemetry's API.
package otelraygo

import (
	"context"

	"go.opentelemetry.io/otel/trace"

	raygo "github.com/raygo/raygo/sdk"
)

// Spans returns the option for raygo.Main or raygo.Init. It applies to the driver and its workers.
func Spans() raygo.InitOption { return raygo.WithSpans(spans{}) }

// spans implements raygo.Spans with the span context that OpenTelemetry keeps in a context.Context.
type spans struct{}

// Of implements raygo.Spans.
func (spans) Of(ctx context.Context) raygo.SpanContext {
	sc := trace.SpanContextFromContext(ctx)
	if !sc.IsValid() {
		return raygo.SpanContext{}
	}
	return raygo.SpanContext{TraceID: sc.TraceID(), SpanID: sc.SpanID(), Sampled: sc.IsSampled()}
}

// With implements raygo.Spans.
func (spans) With(ctx context.Context, sc raygo.SpanContext) context.Context {
	return trace.ContextWithRemoteSpanContext(ctx, trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: sc.TraceID, SpanID: sc.SpanID, TraceFlags: trace.TraceFlags(0).WithSampled(sc.Sampled), Remote: true,
	}))
}
