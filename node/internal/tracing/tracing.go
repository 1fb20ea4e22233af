// Package tracing converts a task's attempt to an OpenTelemetry span. Package otlp exports the spans.
//
// A failed attempt is marked as an error, and the next attempt links to it. An actor's constructor and calls have
// the attribute raygo.actor, and tasks in a placement group have raygo.placement_group.
package tracing

import (
	"cmp"
	"encoding/binary"
	"log/slog"
	"math/rand/v2"
	"os"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/otlp"
)

// Tracer reports attempts as OpenTelemetry spans.
type Tracer struct {
	*otlp.Exporter
	id string // of this peer
}

// New returns a Tracer if the OTEL_ variables name a collector, else nil. Bad settings are only
// logged, because they may be meant for other programs.
func New(peer, version string, log *slog.Logger) *Tracer {
	cfg, err := otlp.FromEnvironment(os.Getenv)
	if err != nil {
		log.Warn("spans of tasks are not reported", "err", err)
		return nil
	}
	if cfg.Ignored != "" {
		log.Warn(cfg.Ignored)
	}
	host, _ := os.Hostname()
	cfg.Describe("service.name", "raygo")
	cfg.Describe("service.version", version)
	cfg.Describe("service.instance.id", peer)
	cfg.Describe("host.name", host)
	if e := otlp.New(cfg, version, log); e != nil {
		return &Tracer{e, peer}
	}
	return nil
}

// Attempt queues the span of an ended attempt, which is one execution of a task, if its trace is sampled. The peer that
// ran it reports it, or the job's owner if that peer died. The caller holds the peer's main lock, so the span is built
// later, by the exporter.
func (t *Tracer) Attempt(e *msg.Ended, cl *history.Class) {
	in := ipc.SpanOf(e.Args)
	if !in.Sampled || cl.Def.Options.NoEvents || e.Peer != "" && e.Failure.Code != model.CodePeerDied {
		return
	}
	var r history.Attempt
	r.Fill(e, cl)
	r.Failure = nil // it can be large
	why, kind := "", ""
	if e.State == model.Failed {
		kind = e.Failure.Code.String()
		if f := history.FailureOf(&e.Failure); f != nil { // a worker may send bytes that do not decode
			why = otlp.Clip(f.Error())
		}
	}
	peer := cmp.Or(e.Peer, t.id)
	t.Add(func() otlp.Span {
		s := attemptSpan(&r, peer, in)
		if kind != "" {
			s.Error = cmp.Or(why, kind)
			s.Attributes = append(s.Attributes, otlp.Attribute{Key: "error.type", Text: kind})
		}
		return s
	})
}

// attemptSpan builds the span of an attempt that peer had, as a child of the caller's span in. It covers the time that
// the attempt ran, or the time that it waited if it never started. A retry links to the attempt before it.
func attemptSpan(r *history.Attempt, peer string, in ipc.SpanContext) otlp.Span {
	s := otlp.Span{
		Trace: in.Trace, ID: ipc.AttemptSpan(r.Task, r.Number), Parent: in.Span, Kind: otlp.Asked, Name: r.Function,
		Start: history.FromNanos(cmp.Or(r.Started, r.Created)), End: history.FromNanos(r.Ended),
		Attributes: []otlp.Attribute{
			{Key: "raygo.job", Text: r.Task.Job().String()},
			{Key: "raygo.task", Text: r.Task.String()},
			{Key: "raygo.attempt", Number: int64(r.Number)},
			{Key: "raygo.peer", Text: peer},
		},
	}
	if r.Number > 0 {
		s.Link = ipc.AttemptSpan(r.Task, r.Number-1)
	}
	if !r.Actor.IsZero() {
		s.Attributes = append(s.Attributes, otlp.Attribute{Key: "raygo.actor", Text: r.Actor.String()})
	}
	if group := r.Class.Group(); !group.IsZero() {
		s.Attributes = append(s.Attributes, otlp.Attribute{Key: "raygo.placement_group", Text: group.String()})
	}
	if r.Started > 0 {
		s.Attributes = append(s.Attributes,
			otlp.Attribute{Key: "raygo.waited_ms", Number: (r.Started - r.Created) / 1e6})
	}
	if r.PID > 0 {
		s.Attributes = append(s.Attributes, otlp.Attribute{Key: "process.pid", Number: int64(r.PID)})
	}
	return s
}

// Part queues a span that a task made with raygo.Span, as a child of its attempt's span. note.In must not be nil.
func (t *Tracer) Part(note *ipc.Note) {
	in, name := *note.In, otlp.Clip(note.Span)
	start, end, task := note.Start, note.End, note.Task
	t.Add(func() otlp.Span {
		s := otlp.Span{
			Trace: in.Trace, Parent: in.Span, Kind: otlp.Within, Name: name, Start: start, End: end,
			Attributes: []otlp.Attribute{{Key: "raygo.task", Text: task.String()}},
		}
		binary.LittleEndian.PutUint64(s.ID[:], rand.Uint64()|1)
		return s
	})
}

// Metrics writes the counters of exported and dropped spans to s.
func (t *Tracer) Metrics(s scrape.Sink) {
	sent, noRoom, refused := t.Counts()
	s.Counter("spans_exported_total", "Spans of tasks that the collector accepted.", float64(sent))
	const dropped = "Dropped task spans, by reason: full (the queue was full) or collector (it did not accept them)."
	s.Counter("spans_dropped_total", dropped, float64(noRoom), "reason", "full")
	s.Counter("spans_dropped_total", dropped, float64(refused), "reason", "collector")
}
