package otlp

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Config says where spans go. The zero value turns the export off.
type Config struct {
	URL     string // spans are posted to it; "" turns the export off
	Headers map[string]string
	Timeout time.Duration // of one request; default 10 s
	TLS     *tls.Config   // nil: the system's authorities, and no client certificate
	// Resource describes the sender: service.name and others.
	Resource []Attribute
	// Sampled is the share of new traces that are reported, 0 to 1. A span with a parent follows
	// its parent's decision.
	Sampled float64
	// Ignored describes a setting that has no effect, or is empty.
	Ignored string
}

// FromEnvironment reads the variables that OpenTelemetry defines for this:
// OTEL_EXPORTER_OTLP_ENDPOINT, _HEADERS, _TIMEOUT, _PROTOCOL, _CERTIFICATE, _CLIENT_CERTIFICATE
// and _CLIENT_KEY, each also with TRACES_ after OTLP_;
// OTEL_SERVICE_NAME, OTEL_RESOURCE_ATTRIBUTES, OTEL_TRACES_SAMPLER and
// OTEL_TRACES_SAMPLER_ARG; OTEL_TRACES_EXPORTER=none and OTEL_SDK_DISABLED=true turn it off.
func FromEnvironment(get func(string) string) (Config, error) {
	c := Config{Headers: map[string]string{}}
	either := func(name string) string {
		if v := get("OTEL_EXPORTER_OTLP_TRACES_" + name); v != "" {
			return v
		}
		return get("OTEL_EXPORTER_OTLP_" + name)
	}
	c.URL = get("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT")
	if c.URL == "" {
		if base := get("OTEL_EXPORTER_OTLP_ENDPOINT"); base != "" {
			c.URL = strings.TrimSuffix(base, "/") + "/v1/traces"
		}
	}
	exporters := strings.Split(strings.ReplaceAll(cmp.Or(get("OTEL_TRACES_EXPORTER"), "otlp"), " ", ""), ",")
	if c.URL == "" || strings.EqualFold(get("OTEL_SDK_DISABLED"), "true") || !slices.Contains(exporters, "otlp") {
		return Config{}, nil
	}
	if u, err := url.Parse(c.URL); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return Config{}, fmt.Errorf(
			"OTEL_EXPORTER_OTLP_ENDPOINT: %q is not a collector's address: want one such as http://localhost:4318",
			c.URL)
	}
	if p := either("PROTOCOL"); p != "" && p != "http/protobuf" {
		return Config{}, fmt.Errorf("OTEL_EXPORTER_OTLP_PROTOCOL: a peer speaks http/protobuf, not %q: "+
			"name the collector's HTTP port, usually 4318, in OTEL_EXPORTER_OTLP_ENDPOINT", p)
	}
	if v := either("TIMEOUT"); v != "" {
		ms, err := strconv.ParseUint(v, 10, 31)
		if err != nil {
			return Config{}, fmt.Errorf("OTEL_EXPORTER_OTLP_TIMEOUT: %q: want milliseconds", v)
		}
		c.Timeout = time.Duration(ms) * time.Millisecond
	}
	if v := strings.TrimSpace(either("COMPRESSION")); v != "" && v != "none" && v != "gzip" {
		c.Ignored = fmt.Sprintf("OTEL_EXPORTER_OTLP_COMPRESSION: %q: want gzip or none; spans are sent uncompressed", v)
	}
	headers, err := pairs(either("HEADERS"))
	if err != nil {
		return Config{}, fmt.Errorf("OTEL_EXPORTER_OTLP_HEADERS: %w", err)
	}
	for _, h := range headers {
		c.Headers[h.Key] = h.Text
	}
	c.TLS, err = loadTLS(either("CERTIFICATE"), either("CLIENT_CERTIFICATE"), either("CLIENT_KEY"))
	if err != nil {
		return Config{}, err
	}
	attributes, err := pairs(get("OTEL_RESOURCE_ATTRIBUTES"))
	if err != nil {
		return Config{}, fmt.Errorf("OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	c.Describe("service.name", get("OTEL_SERVICE_NAME"))
	for _, a := range attributes {
		c.Describe(a.Key, a.Text)
	}
	c.Sampled, err = sampled(get("OTEL_TRACES_SAMPLER"), get("OTEL_TRACES_SAMPLER_ARG"))
	return c, err
}

// Describe adds a fact about the sender, unless there is one of that name.
func (c *Config) Describe(key, text string) {
	if text != "" && !slices.ContainsFunc(c.Resource, func(a Attribute) bool { return a.Key == key }) {
		c.Resource = append(c.Resource, Attribute{Key: key, Text: text})
	}
}

// pairs reads "key=value,key=value", with special characters escaped as %XX. An error does not
// quote the list: a header may be a secret.
func pairs(list string) (all []Attribute, err error) {
	for i, entry := range strings.Split(list, ",") {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}
		key, value, ok := strings.Cut(entry, "=")
		text, err := url.PathUnescape(strings.TrimSpace(value))
		key = strings.TrimSpace(key)
		if !ok || key == "" || err != nil {
			return nil, fmt.Errorf("entry %d is not key=value; write commas and percent signs in it as %%XX", i+1)
		}
		all = append(all, Attribute{Key: key, Text: text})
	}
	return all, nil
}

// sampled returns the fraction of traces that an OpenTelemetry sampler and its argument select.
func sampled(sampler, arg string) (float64, error) {
	switch strings.TrimPrefix(sampler, "parentbased_") {
	case "", "always_on":
		return 1, nil
	case "always_off":
		return 0, nil
	case "traceidratio":
		if arg == "" {
			return 1, nil
		}
		share, err := strconv.ParseFloat(arg, 64)
		if err != nil || math.IsNaN(share) || share < 0 || share > 1 {
			return 0, fmt.Errorf("OTEL_TRACES_SAMPLER_ARG: %q: want a fraction from 0 to 1", arg)
		}
		return share, nil
	}
	return 0, fmt.Errorf("OTEL_TRACES_SAMPLER: %q: want always_on, always_off or traceidratio, "+
		"or one of them after parentbased_", sampler)
}
