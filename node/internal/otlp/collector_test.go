package otlp

import (
	"encoding/pem"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// inMemory is a collector that needs no network, and so runs in virtual time.
type inMemory http.HandlerFunc

func (h inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	return w.Result(), nil
}

func sendTo(t *testing.T, collector inMemory, spans ...Span) *Exporter {
	cfg := Config{URL: "http://me:secret@collector/in?key=7", Resource: []Attribute{{Key: "service.name", Text: "s"}}}
	e := New(cfg, "1", slog.New(slog.DiscardHandler))
	e.client = newClient(&e.cfg, collector)
	e.send(t.Context(), spans)
	return e
}

func TestRetryAfterIsObeyed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		free, asked := time.Now().Add(30*time.Second), 0
		e := sendTo(t, func(w http.ResponseWriter, _ *http.Request) {
			asked++
			if time.Now().Before(free) {
				w.Header().Set("Retry-After", "30")
				w.WriteHeader(http.StatusTooManyRequests)
			}
		}, sample())
		if sent, _, _ := e.Counts(); sent != 1 || asked != 2 {
			t.Errorf("%d spans are sent after %d requests, want 1 after 2", sent, asked)
		}
	})
}

func TestRejectedSpansAreCounted(t *testing.T) {
	e := sendTo(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/x-protobuf")
		w.Write([]byte("\x0a\x07\x08\x02\x12\x03old"))
	}, sample(), sample(), sample())
	if sent, _, refused := e.Counts(); sent != 1 || refused != 2 {
		t.Errorf("%d spans are sent and %d refused, want 1 and 2", sent, refused)
	}
}

func TestABadHeaderIsNotQuoted(t *testing.T) {
	env := map[string]string{
		"OTEL_EXPORTER_OTLP_ENDPOINT": "http://c", "OTEL_EXPORTER_OTLP_HEADERS": "Authorization: Bearer s3cret",
	}
	_, err := FromEnvironment(func(name string) string { return env[name] })
	if err == nil || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("the error is %v", err)
	}
}

func TestACollectorWithItsOwnAuthority(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer s.Close()
	authority := filepath.Join(t.TempDir(), "ca.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	if err := os.WriteFile(authority, text, 0o600); err != nil {
		t.Fatal(err)
	}
	env := map[string]string{
		"OTEL_EXPORTER_OTLP_ENDPOINT": s.URL, "OTEL_EXPORTER_OTLP_CERTIFICATE": authority,
		"OTEL_TRACES_EXPORTER": "console, otlp",
	}
	cfg, err := FromEnvironment(func(name string) string { return env[name] })
	if err != nil {
		t.Fatal(err)
	}
	e := New(cfg, "1", slog.New(slog.DiscardHandler))
	e.send(t.Context(), []Span{sample()})
	if sent, _, _ := e.Counts(); sent != 1 {
		t.Errorf("%d spans are sent, want 1", sent)
	}
}

func TestTheLoginInTheURLGoesOnlyToItsServer(t *testing.T) {
	var got []string
	sendTo(t, func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		got = append(got, r.URL.String(), password)
		if r.URL.Host == "collector" {
			http.Redirect(w, r, "http://other/", http.StatusTemporaryRedirect)
		}
	}, sample())
	if want := []string{"http://collector/in?key=7", "secret", "http://other/", ""}; !slices.Equal(got, want) {
		t.Errorf("the requests and their passwords are %q, want %q", got, want)
	}
}

func TestBytesThatAreNoTextCostNoSpan(t *testing.T) {
	odd := Span{Name: "\xff", Error: "caf\xe9", Attributes: []Attribute{{Key: "\xff", Text: "\xff"}}}
	e := sendTo(t, func(http.ResponseWriter, *http.Request) {}, sample(), odd)
	if sent, _, _ := e.Counts(); sent != 2 {
		t.Errorf("%d spans are sent, want 2", sent)
	}
}

// restarting is a collector that refuses connections until some time.
type restarting struct{ until time.Time }

func (c restarting) RoundTrip(*http.Request) (*http.Response, error) {
	if time.Now().Before(c.until) {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	return httptest.NewRecorder().Result(), nil
}

func TestSpansWaitForACollectorThatRestartsButNotForEver(t *testing.T) {
	for outage, want := range map[time.Duration]uint64{5 * time.Second: 1, time.Hour: 0} {
		synctest.Test(t, func(t *testing.T) {
			e := New(Config{URL: "http://collector"}, "1", slog.New(slog.DiscardHandler))
			e.client = newClient(&e.cfg, restarting{time.Now().Add(outage)})
			e.send(t.Context(), []Span{sample()})
			if sent, _, refused := e.Counts(); sent != want || refused != 1-want {
				t.Errorf("with an outage of %s, %d spans are sent and %d refused", outage, sent, refused)
			}
		})
	}
}
