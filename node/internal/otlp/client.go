package otlp

import (
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
)

// retries says how a batch is sent again while its collector is busy or out of reach. The total has room for a
// Retry-After of a minute.
var retries = otlptracehttp.RetryConfig{
	Enabled: true, InitialInterval: 500 * time.Millisecond, MaxInterval: 4 * time.Second,
	MaxElapsedTime: 75 * time.Second,
}

// newClient returns OpenTelemetry's exporter. Over HTTP it needs no start, and the context of a call stops it.
func newClient(cfg *Config, transport http.RoundTripper) otlptrace.Client {
	if endpoint, err := url.Parse(cfg.URL); err == nil {
		transport = collectorTransport{endpoint, transport}
	}
	return otlptracehttp.NewClient(
		otlptracehttp.WithEndpointURL(cfg.URL),
		otlptracehttp.WithHeaders(cfg.Headers),
		otlptracehttp.WithRetry(retries),
		otlptracehttp.WithHTTPClient(&http.Client{Timeout: cfg.Timeout, Transport: transport}),
	)
}

// collectorTransport adds the login and the query of the collector's URL, which the exporter leaves out. It also has
// a request repeated after any failure of its connection, so that a collector's restart loses no span.
type collectorTransport struct {
	endpoint *url.URL
	next     http.RoundTripper
}

func (c collectorTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	isRedirected := r.Response != nil
	if !isRedirected {
		r.URL.Path, r.URL.RawPath, r.URL.RawQuery = c.endpoint.Path, c.endpoint.RawPath, c.endpoint.RawQuery
	}
	isSameServer := r.URL.Scheme == c.endpoint.Scheme && r.URL.Host == c.endpoint.Host
	if user := c.endpoint.User; user != nil && isSameServer && r.Header.Get("Authorization") == "" {
		password, _ := user.Password()
		r.SetBasicAuth(user.Username(), password)
	}
	response, err := c.next.RoundTrip(r)
	if err != nil {
		return nil, temporaryError{err}
	}
	return response, nil
}

// temporaryError is an error after which the exporter tries again.
type temporaryError struct{ error }

func (temporaryError) Temporary() bool { return true }

// partialSuccess matches the error for a batch that was taken in part. The exporter keeps that error's type private.
var partialSuccess = regexp.MustCompile(`(?s)^OTLP partial success: .*\((\d+) spans rejected\)$`)

// rejected says how many spans of a batch were lost, if its export ended with err.
func rejected(err error, batch uint64) uint64 {
	if err == nil {
		return 0
	}
	match := partialSuccess.FindStringSubmatch(err.Error())
	if match == nil {
		return batch
	}
	count, _ := strconv.ParseUint(match[1], 10, 64) // too many digits give the largest number
	return min(count, batch)
}
