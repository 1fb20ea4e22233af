// Package otlp owns the sending of spans to an OpenTelemetry collector, by OTLP over HTTP. Its
// queue is bounded and never blocks a task. We do not use the official exporter, because it makes a
// peer 3 MB larger.
package otlp

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// Limits of the queue.
const (
	maxWaiting = 16_384
	maxBatch   = 2_048 // spans of one request
	maxText    = 512   // bytes of a text that comes from a program
)

// When spans are sent, and how often one request is tried.
const (
	gather     = time.Second // the longest wait for a batch to fill
	tries      = 5
	firstPause = 500 * time.Millisecond
	farewell   = 2 * time.Second // time to flush the queue at shutdown
)

// Exporter sends spans to a collector.
type Exporter struct {
	cfg     Config
	version string
	log     *slog.Logger
	client  *http.Client
	queue   chan func() Span
	failing bool // a failure has been logged; only Run uses this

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
	return &Exporter{
		cfg: cfg, version: version, log: log, client: &http.Client{Timeout: cfg.Timeout},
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
	defer e.client.CloseIdleConnections()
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

// send posts spans, and retries after temporary failures.
func (e *Exporter) send(ctx context.Context, spans []Span) {
	body := encode(e.cfg.Resource, e.version, spans)
	var err error
	for try := range tries {
		later := false
		if later, err = e.post(ctx, body); err == nil {
			e.sent.Add(uint64(len(spans)))
			e.failing = false
			return
		}
		if !later || ctx.Err() != nil {
			break
		}
		select {
		case <-time.After(firstPause << try):
		case <-ctx.Done():
		}
	}
	e.refused.Add(uint64(len(spans)))
	if !e.failing {
		e.failing = true
		e.log.Warn("spans are dropped: the collector of OTEL_EXPORTER_OTLP_ENDPOINT does not take them",
			"url", e.cfg.URL, "err", err)
	}
}

// post sends one request, and reports whether a failure is temporary.
func (e *Exporter) post(ctx context.Context, body []byte) (later bool, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, e.cfg.URL, bytes.NewReader(body))
	if err != nil {
		return false, err
	}
	r.Header.Set("Content-Type", "application/x-protobuf")
	for k, v := range e.cfg.Headers {
		r.Header.Set(k, v)
	}
	resp, err := e.client.Do(r)
	if err != nil {
		return true, err
	}
	defer resp.Body.Close()
	said, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	switch resp.StatusCode {
	case http.StatusOK, http.StatusAccepted, http.StatusNoContent:
		return false, nil
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		later = true
	}
	return later, fmt.Errorf("%s: %q", resp.Status, said)
}
