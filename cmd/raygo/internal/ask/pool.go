package ask

import (
	"context"
	"errors"
	"fmt"
	"sync"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// Bounds of a Pool.
const (
	maxAsking = 80 // questions under way
	maxIdle   = 4  // connections kept that nobody uses
)

// Pool sends concurrent queries to a peer. Each has its own connection, so closing that cancels the
// query. The pool reconnects after the peer restarts.
type Pool struct {
	address string
	slots   chan struct{} // has one for each question under way

	mu   sync.Mutex // guards idle
	idle []*Client
}

// NewPool makes a pool of connections to the peer at an address, as Dial reads it.
func NewPool(address string) *Pool {
	return &Pool{address: address, slots: make(chan struct{}, maxAsking)}
}

// Ask asks q and gives the body of each answer to fn, in order.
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

// ask asks on a connection, and keeps that if it is still good for the next question.
func (p *Pool) ask(ctx context.Context, c *Client, q *ipc.Query, fn func([]byte) error) error {
	err := c.Each(ctx, *q, fn)
	var refused *raygo.Failure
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

func (p *Pool) take() (c *Client) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.idle); n > 0 {
		c, p.idle = p.idle[n-1], p.idle[:n-1]
	}
	return c
}

func (p *Pool) drop() {
	for c := p.take(); c != nil; c = p.take() {
		_ = c.Close()
	}
}

// Close ends the connections. No question may be under way.
func (p *Pool) Close() error {
	p.drop()
	return nil
}
