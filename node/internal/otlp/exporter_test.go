package otlp

import (
	"context"
	"encoding/hex"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestFromEnvironment(t *testing.T) {
	for _, c := range []struct {
		env  string
		want Config
		err  string
	}{
		{env: ""},
		{env: "OTEL_SERVICE_NAME=a"},
		{env: "OTEL_EXPORTER_OTLP_ENDPOINT=http://c:4318 OTEL_SDK_DISABLED=true"},
		{env: "OTEL_EXPORTER_OTLP_ENDPOINT=http://c:4318 OTEL_TRACES_EXPORTER=none"},
		{env: "OTEL_EXPORTER_OTLP_ENDPOINT=http://c:4318/", want: Config{URL: "http://c:4318/v1/traces", Sampled: 1}},
		{
			env:  "OTEL_EXPORTER_OTLP_ENDPOINT=http://c:4318 OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=https://t/x",
			want: Config{URL: "https://t/x", Sampled: 1},
		},
		{
			env: "OTEL_EXPORTER_OTLP_ENDPOINT=http://c OTEL_EXPORTER_OTLP_HEADERS=a=b%20c,d=e " +
				"OTEL_EXPORTER_OTLP_TIMEOUT=1500 OTEL_TRACES_SAMPLER=parentbased_traceidratio " +
				"OTEL_TRACES_SAMPLER_ARG=0.25",
			want: Config{
				URL: "http://c/v1/traces", Headers: map[string]string{"a": "b c", "d": "e"},
				Timeout: 1500 * time.Millisecond, Sampled: 0.25,
			},
		},
		{
			env: "OTEL_EXPORTER_OTLP_ENDPOINT=http://c OTEL_SERVICE_NAME=mine " +
				"OTEL_RESOURCE_ATTRIBUTES=service.name=other,zone=eu OTEL_TRACES_SAMPLER=always_off",
			want: Config{
				URL:      "http://c/v1/traces",
				Resource: []Attribute{{Key: "service.name", Text: "mine"}, {Key: "zone", Text: "eu"}},
			},
		},
		{env: "OTEL_EXPORTER_OTLP_ENDPOINT=localhost:4318", err: "http://localhost:4318"},
		{env: "OTEL_EXPORTER_OTLP_ENDPOINT=http://c:4317 OTEL_EXPORTER_OTLP_PROTOCOL=grpc", err: "http/protobuf"},
		{env: "OTEL_EXPORTER_OTLP_ENDPOINT=http://c OTEL_EXPORTER_OTLP_HEADERS=a", err: "key=value"},
		{
			env: "OTEL_EXPORTER_OTLP_ENDPOINT=http://c OTEL_TRACES_SAMPLER=traceidratio OTEL_TRACES_SAMPLER_ARG=2",
			err: "0 to 1",
		},
		{env: "OTEL_EXPORTER_OTLP_ENDPOINT=http://c OTEL_TRACES_SAMPLER=jaeger_remote", err: "always_on"},
		{env: "OTEL_EXPORTER_OTLP_ENDPOINT=http://c OTEL_EXPORTER_OTLP_TIMEOUT=1s", err: "milliseconds"},
	} {
		env := map[string]string{}
		for v := range strings.FieldsSeq(c.env) {
			name, value, _ := strings.Cut(v, "=")
			env[name] = value
		}
		got, err := FromEnvironment(func(name string) string { return env[name] })
		if c.want.Headers == nil && len(got.Headers) == 0 {
			got.Headers = nil
		}
		if c.err != "" {
			if err == nil || !strings.Contains(err.Error(), c.err) {
				t.Errorf("%s: %v", c.env, err)
			}
		} else if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, %v", c.env, got, err)
		}
	}
}

func sample() Span {
	return Span{
		Trace: [16]byte{1, 2}, ID: [8]byte{3}, Parent: [8]byte{4}, Link: [8]byte{5}, Name: "main.f", Kind: Asked,
		Start: time.Unix(10, 0), End: time.Unix(11, 500), Error: "no",
		Attributes: []Attribute{{Key: "k", Text: "v"}, {Key: "n", Number: 7}},
	}
}

// golden is the request that released peers send for the sample.
const golden = "0aa3010a150a130a0c736572766963652e6e616d6512030a01731289010a0a0a05726179676f120131127b0a10" +
	"0102000000000000000000000000000012080300000000000000220804000000000000002a066d61696e2e6630" +
	"053900e40b540200000041f4afa68f020000004a080a016b12030a01764a070a016e120218076a1c0a10010200" +
	"00000000000000000000000000120805000000000000007a0612026e6f1802"

func TestEncode(t *testing.T) {
	var got string
	sendTo(t, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got = hex.EncodeToString(body)
	}, sample())
	if got != golden {
		t.Errorf("the request is\n%s, want\n%s", got, golden)
	}
}

// exporting runs an exporter whose collector is h. What end returns has been sent or dropped.
func exporting(t *testing.T, h http.HandlerFunc) (e *Exporter, end func()) {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	e = New(Config{URL: s.URL}, "1", slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- e.Run(ctx) }()
	return e, func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// A collector that is busy is asked again, and what waits at the end is sent.
func TestBusyCollector(t *testing.T) {
	var asked atomic.Int32
	served := make(chan struct{})
	e, end := exporting(t, func(w http.ResponseWriter, _ *http.Request) {
		switch asked.Add(1) {
		case 1:
			w.WriteHeader(http.StatusServiceUnavailable)
		case 2:
			close(served)
		}
	})
	for range maxBatch { // a full batch does not wait for more
		e.Add(sample)
	}
	<-served
	e.Add(sample)
	end()
	if sent, noRoom, refused := e.Counts(); sent != maxBatch+1 || noRoom+refused != 0 {
		t.Errorf("%d spans are sent, %d found no room and %d were refused", sent, noRoom, refused)
	}
}

// Where the collector stands still nobody waits for it: what is too much is dropped and counted.
func TestCollectorThatStandsStill(t *testing.T) {
	stuck, release := make(chan struct{}, 1), make(chan struct{})
	e, end := exporting(t, func(w http.ResponseWriter, _ *http.Request) {
		select {
		case stuck <- struct{}{}:
		default:
		}
		<-release
		w.WriteHeader(http.StatusBadRequest)
	})
	for range maxBatch {
		e.Add(sample)
	}
	<-stuck
	for range maxWaiting + 10 {
		e.Add(sample)
	}
	if _, noRoom, _ := e.Counts(); noRoom != 10 {
		t.Errorf("%d spans found no room, want 10", noRoom)
	}
	close(release)
	end()
	if sent, _, refused := e.Counts(); sent != 0 || refused != maxBatch+maxWaiting {
		t.Errorf("%d spans are sent and %d refused", sent, refused)
	}
}
