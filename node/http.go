package node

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

	"github.com/prometheus/client_golang/prometheus/promhttp"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/door"
	"github.com/raygo/raygo/node/inspect"
	"github.com/raygo/raygo/sdk/ipc"
)

// The HTTP port's token.
const (
	tokenFile = "http.token" // among the peer's keys
	minToken  = 20           // characters
)

// listenHTTP opens the port, and reads the token or makes it.
func (n *Node) listenHTTP() error {
	addr := n.cfg.HTTP
	switch addr {
	case "off":
		return nil
	case "":
		addr = "127.0.0.1:0"
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("%w: HTTP address %q: %w", ErrConfig, addr, err)
	}
	if !door.ThisMachine(host) {
		return fmt.Errorf("%w: HTTP address %q is not on loopback; metrics are for this machine only", ErrConfig, addr)
	}
	if n.token, err = n.dir.token(); err != nil {
		return fmt.Errorf("make the token for HTTP: %w", err)
	}
	if n.metrics.listener, err = net.Listen("tcp", addr); err != nil {
		return fmt.Errorf("listen for HTTP: %w", orChoose(err, "--http"))
	}
	n.http = n.metrics.listener.Addr().String()
	return nil
}

// token returns the HTTP token. It survives restarts, so a Prometheus configuration stays valid.
func (d *dataDir) token() (string, error) {
	path := filepath.Join(d.keys(), tokenFile)
	b, err := os.ReadFile(path)
	if t := strings.TrimSpace(string(b)); err == nil && len(t) >= minToken {
		return t, nil
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	t := rand.Text()
	return t, atomicfile.Write(path, []byte(t+"\n"))
}

// httpAccess tells a command of this machine's user how to reach the port.
func (c commands) httpAccess(a *inspect.Asker) (*ipc.HTTPAccess, error) {
	n := c.n
	switch {
	case !a.Governs:
		return nil, raygo.Fail(raygo.CodeRefused,
			"the token of the HTTP port is for the raygo command on the peer's machine")
	case n.http == "":
		return nil, raygo.Fail(raygo.CodeRefused,
			"this peer has no HTTP port: it was started with --http off, or is inside a program")
	}
	at := &ipc.HTTPAccess{Addr: n.http, Token: n.token, File: filepath.Join(n.dir.keys(), tokenFile)}
	if n.cfg.Page != nil {
		at.Page = "http://" + n.http + "/" + n.token + "/"
	}
	return at, nil
}

// serveHTTP answers at the port until ctx ends.
func (n *Node) serveHTTP(ctx context.Context) error {
	if n.metrics.listener == nil {
		<-ctx.Done()
		return nil
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(n.metrics.registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /debug/pprof/{name}", serveProfile)
	if n.cfg.Page != nil {
		mux.Handle("/", n.cfg.Page(n))
	}
	p := &door.Port{Token: n.token, Own: mux, Live: true}
	return p.Serve(ctx, n.metrics.listener)
}
