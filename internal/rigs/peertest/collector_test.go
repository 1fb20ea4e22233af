//go:build slow

package peertest_test

import (
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

// collector is a receiver of OTLP on loopback.
type collector struct {
	*httptest.Server
	mu    sync.Mutex
	spans []gotSpan
	bad   error
}

// gotSpan is a span as it came.
type gotSpan struct {
	trace, id, parent, link string // in hexadecimal
	name, err               string
	start, end              uint64
	about, sender           map[string]string
}

func newCollector(t *testing.T) *collector {
	c := &collector{}
	c.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, err := io.ReadAll(r.Body)
		if r.URL.Path != "/v1/traces" || r.Header.Get("Content-Type") != "application/x-protobuf" {
			err = fmt.Errorf("a request for %s of %s", r.URL, r.Header.Get("Content-Type"))
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if err != nil {
			c.bad = err
			return
		}
		for _, group := range fields(b)[1] {
			parts := fields(group)
			sender := attributes(fields(parts[1][0])[1])
			for _, scope := range parts[2] {
				for _, s := range fields(scope)[2] {
					c.spans = append(c.spans, spanOf(s, sender))
				}
			}
		}
	}))
	t.Cleanup(c.Close)
	return c
}

// all are the spans of a trace that have come, by name and attempt.
func (c *collector) all(t *testing.T, trace string) map[string]gotSpan {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bad != nil {
		t.Fatal(c.bad)
	}
	found := map[string]gotSpan{}
	for _, s := range c.spans {
		if s.trace == trace {
			found[s.name+s.about["raygo.attempt"]] = s
		}
	}
	return found
}

func spanOf(b []byte, sender map[string]string) gotSpan {
	f := fields(b)
	text := func(number protowire.Number) string {
		if len(f[number]) == 0 {
			return ""
		}
		return string(f[number][0])
	}
	s := gotSpan{
		trace: hex.EncodeToString([]byte(text(1))), id: hex.EncodeToString([]byte(text(2))),
		parent: hex.EncodeToString([]byte(text(4))), name: text(5),
		about: attributes(f[9]), sender: sender,
	}
	s.start, _ = protowire.ConsumeFixed64(f[7][0])
	s.end, _ = protowire.ConsumeFixed64(f[8][0])
	if len(f[13]) > 0 {
		s.link = hex.EncodeToString(fields(f[13][0])[2][0])
	}
	if len(f[15]) > 0 {
		s.err = string(fields(f[15][0])[2][0])
	}
	return s
}

func attributes(list [][]byte) map[string]string {
	m := map[string]string{}
	for _, b := range list {
		pair := fields(b)
		value := fields(pair[2][0])
		if n, ok := value[3]; ok {
			v, _ := protowire.ConsumeVarint(n[0])
			m[string(pair[1][0])] = fmt.Sprint(v)
		} else {
			m[string(pair[1][0])] = string(value[1][0])
		}
	}
	return m
}

// fields are those of a protobuf message by number, without the heads of what has a length.
func fields(b []byte) map[protowire.Number][][]byte {
	m := map[protowire.Number][][]byte{}
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return m
		}
		b = b[n:]
		n = protowire.ConsumeFieldValue(number, kind, b)
		if n < 0 {
			return m
		}
		value := b[:n]
		if kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(b)
		}
		m[number] = append(m[number], value)
		b = b[n:]
	}
	return m
}
