// Package httpport serves a peer's metrics, profiles and dashboard, on loopback and behind a token.
//
// Only /healthz answers without the token, and under any Host. The port keeps up to 256 connections that have not
// presented the token, and closes the oldest to make room. It keeps another 256 that have; more get status 503. A
// connection is closed if its header takes 5 s, its whole request takes 30 s, or it is idle for a minute.
package httpport

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/door"
	"github.com/raygo/raygo/node/internal/startup"
)

// The HTTP port's token.
const (
	tokenFile = "http.token" // among the peer's keys
	minToken  = 20           // characters
)

// Port is a peer's HTTP port. If that is off, all its fields are empty.
type Port struct {
	Addr      string
	Token     string // that every request needs
	TokenFile string

	listener net.Listener
}

// Listen opens the port, and reads the token in the directory keys or makes it.
func Listen(addr, keys string) (*Port, error) {
	switch addr {
	case "off":
		return &Port{}, nil
	case "":
		addr = "127.0.0.1:0"
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("%w: HTTP address %q: %w", startup.ErrConfig, addr, err)
	}
	if !door.ThisMachine(host) {
		return nil, fmt.Errorf("%w: HTTP address %q is not on loopback; metrics are for this machine only",
			startup.ErrConfig, addr)
	}
	p := &Port{TokenFile: filepath.Join(keys, tokenFile)}
	if p.Token, err = token(p.TokenFile); err != nil {
		return nil, fmt.Errorf("make the token for HTTP: %w", err)
	}
	if p.listener, err = net.Listen("tcp", addr); err != nil {
		return nil, fmt.Errorf("listen for HTTP: %w", startup.OrChoose(err, "--http"))
	}
	p.Addr = p.listener.Addr().String()
	return p, nil
}

// token returns the HTTP token. It survives restarts, so a Prometheus configuration stays valid.
func token(path string) (string, error) {
	b, err := os.ReadFile(path)
	if t := strings.TrimSpace(string(b)); err == nil && len(t) >= minToken {
		return t, nil
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	t := rand.Text()
	return t, atomicfile.WriteSynced(path, []byte(t+"\n"))
}

// Serve answers until ctx ends. page handles all paths but those of metrics and profiles, and may be nil.
func (p *Port) Serve(ctx context.Context, metrics prometheus.Gatherer, page http.Handler) error {
	mux := http.NewServeMux()
	// One bad series, such as a duplicate, must not hide all others.
	options := promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}
	mux.Handle("GET /metrics", promhttp.HandlerFor(metrics, options))
	mux.HandleFunc("GET /debug/pprof/{name}", serveProfile)
	if page != nil {
		mux.Handle("/", page)
	}
	guarded := &door.Port{Token: p.Token, Own: mux, Healthz: true}
	return guarded.Serve(ctx, p.listener)
}
