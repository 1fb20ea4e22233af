package otlp

import (
	"strings"
	"time"

	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
)

// Span is a stretch of work in a trace.
type Span struct {
	Trace  [16]byte
	ID     [8]byte
	Parent [8]byte // zero: it is the first of its trace
	Link   [8]byte // a related span of the same trace; zero for none
	Name   string
	Kind   Kind
	Start  time.Time
	End    time.Time
	// Error is why it failed, "" if it did not.
	Error      string
	Attributes []Attribute
}

// Kind is a span's relation to its parent.
type Kind uint8

// The kinds of spans that peers report.
const (
	Within Kind = 1 // a part of the parent's work
	Asked  Kind = 5 // work that the parent asked for, and need not wait for
)

// Attribute is a fact about a span or its sender: a text, or if that is "" a number.
type Attribute struct {
	Key    string
	Text   string
	Number int64
}

// message returns the span as OTLP has it.
func (s *Span) message() *tracepb.Span {
	m := &tracepb.Span{
		TraceId: s.Trace[:], SpanId: s.ID[:], Name: validText(s.Name), Kind: tracepb.Span_SpanKind(s.Kind),
		StartTimeUnixNano: uint64(s.Start.UnixNano()), EndTimeUnixNano: uint64(s.End.UnixNano()),
		Attributes: keyValues(s.Attributes),
	}
	if s.Parent != [8]byte{} {
		m.ParentSpanId = s.Parent[:]
	}
	if s.Link != [8]byte{} {
		m.Links = []*tracepb.Span_Link{{TraceId: s.Trace[:], SpanId: s.Link[:]}}
	}
	if s.Error != "" {
		m.Status = &tracepb.Status{Code: tracepb.Status_STATUS_CODE_ERROR, Message: validText(s.Error)}
	}
	return m
}

func keyValues(attributes []Attribute) []*commonpb.KeyValue {
	list := make([]*commonpb.KeyValue, len(attributes))
	for i, a := range attributes {
		value := &commonpb.AnyValue{}
		if a.Text == "" {
			value.Value = &commonpb.AnyValue_IntValue{IntValue: a.Number}
		} else {
			value.Value = &commonpb.AnyValue_StringValue{StringValue: validText(a.Text)}
		}
		list[i] = &commonpb.KeyValue{Key: validText(a.Key), Value: value}
	}
	return list
}

// validText marks bytes that are not UTF-8. One of them in a task's error would cost the whole batch.
func validText(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }
