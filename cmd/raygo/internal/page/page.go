// Package page serves a cluster's dashboard from the raygo command.
package page

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/dashboard"
	"github.com/raygo/raygo/internal/door"
	"github.com/raygo/raygo/node"
)

// Server serves a cluster's dashboard on loopback.
type Server struct {
	// URL is the address of the dashboard. It contains the secret token that grants access.
	URL string
	// Pass is a URL that redirects to the dashboard, once and within a minute. Unlike URL, it is
	// safe on a browser's command line, which other users can read.
	Pass string
	// pool carries the dashboard's queries to the peer.
	pool *ask.Pool
	// stop makes the HTTP server end, and done then receives its error. Wait puts back what it
	// takes from done, so that Close finds it.
	stop context.CancelFunc
	done chan error
}

// Serve starts to serve the dashboard of the peer at address, and keeps serving until Close, even
// if ctx ends. Port 0 chooses a free port.
func Serve(ctx context.Context, address string, port int) (*Server, error) {
	c, err := ask.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		return nil, fmt.Errorf("serve the page: %w; choose another port with --port N, or 0 for any free one", err)
	}
	pool := ask.NewPool(address)
	at := &door.Port{
		Token: rand.Text(),
		Own:   dashboard.New(pool, dashboard.Options{Version: node.Version, Peer: c.Peer, CanCancel: !c.Reads}),
	}
	own, stop := context.WithCancel(context.WithoutCancel(ctx))
	root := "http://" + l.Addr().String()
	p := &Server{
		URL: root + "/" + at.Token + "/", Pass: root + at.Pass(), pool: pool, stop: stop, done: make(chan error, 1),
	}
	go func() { p.done <- at.Serve(own, l) }() // Close waits for it
	return p, nil
}

// Wait waits until ctx ends or the server fails.
func (p *Server) Wait(ctx context.Context) {
	select {
	case <-ctx.Done():
	case err := <-p.done:
		p.done <- err
	}
}

// Close stops the server and closes its connections to the peer.
func (p *Server) Close() error {
	p.stop()
	return errors.Join(<-p.done, p.pool.Close())
}
