package ask

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Bounds of a Pool.
const (
	// maxAsking is the most queries that are in flight at once. Further ones wait.
	maxAsking = 80
	// maxIdle is the most unused connections that are kept open for later queries.
	maxIdle = 4
)

// Pool sends concurrent queries to a peer. Each has its own connection, so closing that cancels the
// query. The pool reconnects after the peer restarts.
type Pool struct {
	address string
	// slots is a semaphore that holds one element for each query in flight.
	slots chan struct{}

	// mu guards idle, the open connections that no query uses.
	mu   sync.Mutex
	idle []*Client
}

// NewPool returns a pool for the peer at address, which has the same form as for Dial. It connects
// only when a query needs a connection.
func NewPool(address string) *Pool {
	return &Pool{address: address, slots: make(chan struct{}, maxAsking)}
}

// Ask sends q and calls fn with the body of each answer, in order. If an idle connection proves
// dead before any answer has come, Ask sends q once more on a new connection.
func (p *Pool) Ask(ctx context.Context, q *ipc.Query, fn func(body []byte) error) error {
	select {
	case p.slots <- struct{}{}:
		defer func() { <-p.slots }()
	case <-ctx.Done():
		return fmt.Errorf("ask %s: %d queries are in flight, which is the limit: %w",
			q.Op, maxAsking, context.Cause(ctx))
	}
	told := false
	tell := func(body []byte) error { told = true; return fn(body) }
	if c := p.take(); c != nil {
		err := p.ask(ctx, c, q, tell)
		if told || ctx.Err() != nil || !errors.Is(err, ErrNoPeer) {
			return err
		}
		p.drop() // the peer went away, so the other idle connections are dead too
	}
	c, err := Dial(ctx, p.address)
	if err != nil {
		return err
	}
	return p.ask(ctx, c, q, tell)
}

// ask sends q on c. Afterwards it keeps c as an idle connection if that is still usable and there
// is room, and closes it otherwise.
func (p *Pool) ask(ctx context.Context, c *Client, q *ipc.Query, fn func([]byte) error) error {
	err := c.Each(ctx, *q, fn)
	var refused *model.Failure
	if ctx.Err() == nil && (err == nil || errors.As(err, &refused)) {
		p.mu.Lock()
		if len(p.idle) < maxIdle {
			p.idle, c = append(p.idle, c), nil
		}
		p.mu.Unlock()
	}
	if c != nil {
		_ = c.Close()
	}
	return err
}

// take removes an idle connection from the pool and returns it, or nil if there is none.
func (p *Pool) take() (c *Client) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.idle); n > 0 {
		c, p.idle = p.idle[n-1], p.idle[:n-1]
	}
	return c
}

// drop closes all idle connections.
func (p *Pool) drop() {
	for c := p.take(); c != nil; c = p.take() {
		_ = c.Close()
	}
}

// Close closes the connections. No query may be in flight.
func (p *Pool) Close() error {
	p.drop()
	return nil
}
