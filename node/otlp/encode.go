package otlp

import (
	"time"

	"google.golang.org/protobuf/encoding/protowire"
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

// Numbers of the fields of opentelemetry/proto/trace/v1, and of the messages that it is
// made of. They never change.
const (
	requestResourceSpans = 1

	resourceSpansResource = 1
	resourceSpansScope    = 2
	resourceAttributes    = 1

	scopeSpansScope = 1
	scopeSpansSpans = 2
	scopeName       = 1
	scopeVersion    = 2

	spanTrace      = 1
	spanID         = 2
	spanParent     = 4
	spanName       = 5
	spanKind       = 6
	spanStart      = 7
	spanEnd        = 8
	spanAttributes = 9
	spanLinks      = 13
	spanStatus     = 15

	linkTrace = 1
	linkSpan  = 2

	statusMessage = 2
	statusCode    = 3

	attributeKey   = 1
	attributeValue = 2
	valueText      = 1
	valueInt       = 3
)

const codeError = 2

// encode writes an ExportTraceServiceRequest.
func encode(resource []Attribute, version string, spans []Span) []byte {
	var res, scope []byte
	for i := range resource {
		res = attribute(res, resourceAttributes, &resource[i])
	}
	about := text(text(nil, scopeName, "raygo"), scopeVersion, version)
	scope = message(scope, scopeSpansScope, about)
	var b []byte // of one span, used again
	for i := range spans {
		b = spans[i].append(b[:0])
		scope = message(scope, scopeSpansSpans, b)
	}
	all := message(nil, resourceSpansResource, res)
	all = message(all, resourceSpansScope, scope)
	return message(nil, requestResourceSpans, all)
}

func (s *Span) append(b []byte) []byte {
	b = message(b, spanTrace, s.Trace[:])
	b = message(b, spanID, s.ID[:])
	if s.Parent != [8]byte{} {
		b = message(b, spanParent, s.Parent[:])
	}
	b = text(b, spanName, s.Name)
	b = number(b, spanKind, uint64(s.Kind))
	b = protowire.AppendFixed64(protowire.AppendTag(b, spanStart, protowire.Fixed64Type), uint64(s.Start.UnixNano()))
	b = protowire.AppendFixed64(protowire.AppendTag(b, spanEnd, protowire.Fixed64Type), uint64(s.End.UnixNano()))
	for i := range s.Attributes {
		b = attribute(b, spanAttributes, &s.Attributes[i])
	}
	if s.Link != [8]byte{} {
		b = message(b, spanLinks, message(message(nil, linkTrace, s.Trace[:]), linkSpan, s.Link[:]))
	}
	if s.Error != "" {
		b = message(b, spanStatus, number(text(nil, statusMessage, s.Error), statusCode, codeError))
	}
	return b
}

func attribute(b []byte, field protowire.Number, a *Attribute) []byte {
	value := text(nil, valueText, a.Text)
	if a.Text == "" {
		value = number(nil, valueInt, uint64(a.Number))
	}
	return message(b, field, message(text(nil, attributeKey, a.Key), attributeValue, value))
}

func message(b []byte, field protowire.Number, body []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), body)
}

func text(b []byte, field protowire.Number, s string) []byte {
	return protowire.AppendString(protowire.AppendTag(b, field, protowire.BytesType), s)
}

func number(b []byte, field protowire.Number, v uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), v)
}
