// Package otlp feeds spans to OpenTelemetry's exporter for OTLP over HTTP, which encodes, sends and retries.
//
// It differs from OpenTelemetry's SDK in two ways. Its bounded queue counts what it drops, and builds spans outside
// the peer's main lock. And it rejects an invalid setting, where the SDK would fall back to a default.
//
// # Variables
//
//   - OTEL_EXPORTER_OTLP_ENDPOINT, _HEADERS and _TIMEOUT (10,000 ms). OTEL_EXPORTER_OTLP_TRACES_… takes precedence.
//   - OTEL_SERVICE_NAME, which is raygo unless set, and OTEL_RESOURCE_ATTRIBUTES.
//   - OTEL_TRACES_SAMPLER and OTEL_TRACES_SAMPLER_ARG. A call inside a program's own span follows that span's
//     sampling.
//   - OTEL_TRACES_EXPORTER=none and OTEL_SDK_DISABLED=true turn spans off.
//
// If a value is not supported, such as the protocol grpc, the peer warns and runs without spans.
package otlp

import (
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	resourcepb "go.opentelemetry.io/proto/otlp/resource/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
)

// Limits of the queue.
const (
	maxWaiting = 16_384
	maxBatch   = 2_048 // spans of one request
	maxText    = 512   // bytes of a text that comes from a program
)

// When spans are sent.
const (
	gather   = time.Second     // the longest wait for a batch to fill
	farewell = 2 * time.Second // time to flush the queue at shutdown
)

// Exporter sends spans to a collector.
type Exporter struct {
	cfg       Config
	version   string
	log       *slog.Logger
	client    otlptrace.Client
	transport *http.Transport
	queue     chan func() Span
	failing   bool // a failure has been logged; only Run uses this

	sent, noRoom, refused atomic.Uint64
}

// New makes an exporter, or returns nil if cfg names no collector.
func New(cfg Config, version string, log *slog.Logger) *Exporter {
	if cfg.URL == "" {
		return nil
	}
	if cfg.Timeout == 0 {
		cfg.Timeout = 10 * time.Second
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: cfg.TLS, ForceAttemptHTTP2: true}
	return &Exporter{
		cfg: cfg, version: version, log: log, client: newClient(&cfg, transport), transport: transport,
		queue: make(chan func() Span, maxWaiting),
	}
}

// Clip shortens a text for a span. It copies, so that the original can be freed.
func Clip(text string) string {
	if len(text) <= maxText {
		return strings.Clone(text)
	}
	return strings.ToValidUTF8(strings.Clone(text[:maxText]), "")
}

// Sampled is Config.Sampled.
func (e *Exporter) Sampled() float64 { return e.cfg.Sampled }

// Add queues a span, which Run builds later by calling span. It never blocks: if the queue is full,
// the span is dropped and counted.
func (e *Exporter) Add(span func() Span) {
	select {
	case e.queue <- span:
	default:
		e.noRoom.Add(1)
	}
}

// Counts are how many spans the collector took, and how many were dropped because too many
// waited, or because it did not take them.
func (e *Exporter) Counts() (sent, noRoom, refused uint64) {
	return e.sent.Load(), e.noRoom.Load(), e.refused.Load()
}

// Run sends spans until ctx ends, then flushes the queue.
func (e *Exporter) Run(ctx context.Context) error {
	defer e.transport.CloseIdleConnections()
	out, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(farewell, cancel) })
	defer stop()
	for {
		select {
		case first := <-e.queue:
			e.send(out, e.batch(ctx, first))
			continue
		default:
		}
		select {
		case first := <-e.queue:
			e.send(out, e.batch(ctx, first))
		case <-ctx.Done():
			return nil
		}
	}
}

// batch collects spans for up to gather. After ctx has ended, it takes only those already queued.
func (e *Exporter) batch(ctx context.Context, first func() Span) []Span {
	spans := []Span{first()}
	timer := time.NewTimer(gather)
	defer timer.Stop()
	for len(spans) < maxBatch {
		select {
		case next := <-e.queue:
			spans = append(spans, next())
			continue
		default:
		}
		select {
		case next := <-e.queue:
			spans = append(spans, next())
		case <-timer.C:
			return spans
		case <-ctx.Done():
			return spans
		}
	}
	return spans
}

// send exports a batch, and counts what became of it.
func (e *Exporter) send(ctx context.Context, spans []Span) {
	scope := &tracepb.ScopeSpans{Scope: &commonpb.InstrumentationScope{Name: "raygo", Version: e.version}}
	for i := range spans {
		scope.Spans = append(scope.Spans, spans[i].message())
	}
	err := e.client.UploadTraces(ctx, []*tracepb.ResourceSpans{{
		Resource:   &resourcepb.Resource{Attributes: keyValues(e.cfg.Resource)},
		ScopeSpans: []*tracepb.ScopeSpans{scope},
	}})
	dropped := rejected(err, uint64(len(spans)))
	e.sent.Add(uint64(len(spans)) - dropped)
	e.refused.Add(dropped)
	if dropped > 0 && !e.failing {
		e.log.Warn("spans are dropped: the collector of OTEL_EXPORTER_OTLP_ENDPOINT does not accept them",
			"url", e.shownURL(), "err", Clip(err.Error()))
	}
	e.failing = dropped > 0
}

// shownURL is the collector's address without its password.
func (e *Exporter) shownURL() string {
	u, err := url.Parse(e.cfg.URL)
	if err != nil {
		return ""
	}
	return u.Redacted()
}
