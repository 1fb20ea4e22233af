// Package ask is the raygo command's client for a peer. It finds the peer, sends queries and reads
// the answers.
package ask

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Client is a connection to a peer. It sends one query at a time, and is not safe for concurrent
// use.
type Client struct {
	conn *ipc.Conn
	// Peer is the ID of the peer.
	Peer string
	// Socket is the path of the Unix socket at which the peer was reached.
	Socket string
	// Reads says that the peer's role in its cluster only lets it read.
	Reads bool
	// Private says that the peer is a program's private one. Past says that it only shows those that have ended.
	Private, Past bool
	// request is the number of the latest query. Answers carry the number of their query.
	request uint32
	// after is the function that was given to After, or nil.
	after func() error
}

// Close closes the connection, then calls the function given to After.
func (c *Client) Close() error {
	err := c.conn.Close()
	if c.after != nil {
		err = errors.Join(err, c.after())
	}
	return err
}

// After sets a function that Close calls once the connection is closed. It serves to stop a peer
// that was started only for this client.
func (c *Client) After(end func() error) { c.after = end }

// Each sends q and calls fn with the body of each answer, in order. If the peer refuses the query,
// the error is a *model.Failure. If ctx ends meanwhile, the client cannot be used again.
func (c *Client) Each(ctx context.Context, q ipc.Query, fn func(body []byte) error) error {
	stop := context.AfterFunc(ctx, func() { _ = c.conn.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	c.request++
	id := c.request
	if err := c.conn.Send(func(b []byte) []byte { return ipc.AppendNumbered(b, ipc.TypeQuery, id, &q) }); err != nil {
		return fmt.Errorf("%w any more: ask %s: %w", ErrNoPeer, q.Op, err)
	}
	for {
		t, p, err := c.conn.Read()
		if err != nil {
			return errors.Join(ctx.Err(), fmt.Errorf("%w any more while it was asked for %s: %w", ErrNoPeer, q.Op, err))
		}
		switch t {
		case ipc.TypeRefused:
			var f model.Failure
			if err := ipc.Unmarshal(p, &f); err != nil {
				return err
			}
			return &f
		case ipc.TypeAnswer:
		default:
			continue
		}
		var a ipc.Answer
		got, err := ipc.ParseNumbered(p, &a)
		switch {
		case err != nil:
			return fmt.Errorf("read the answer to %s: %w", q.Op, err)
		case got != id:
			continue // a late answer to an earlier question
		case a.Failure != nil:
			return a.Failure
		}
		if len(a.Body) > 0 {
			if err := fn(a.Body); err != nil {
				return err
			}
		}
		if !a.More {
			return nil
		}
	}
}

// One sends a query that has a single answer, and decodes that into a T.
func One[T any](ctx context.Context, c *Client, q ipc.Query) (v T, err error) {
	err = c.Each(ctx, q, func(body []byte) error { return ipc.Unmarshal(body, &v) })
	return v, err
}

// List sends a query for a list, and joins the rows of all its answers. The other fields of the
// result are those of the last answer.
func List[R any](ctx context.Context, c *Client, q ipc.Query) (all ipc.Rows[R], err error) {
	all.Rows = []R{}
	err = c.Each(ctx, q, func(body []byte) error {
		var part ipc.Rows[R]
		if err := ipc.Unmarshal(body, &part); err != nil {
			return err
		}
		rows := append(all.Rows, part.Rows...)
		all = part
		all.Rows = rows
		return nil
	})
	return all, err
}

// handshakeError describes a failed handshake. The result wraps ErrNoPeer, unless the peer is there
// and has refused the connection.
func handshakeError(path string, err error) error {
	if _, ok := errors.AsType[*model.Failure](err); ok {
		return fmt.Errorf("the peer at unix://%s refuses: %w", path, err)
	}
	return fmt.Errorf("%w at unix://%s: %w", ErrNoPeer, path, err)
}

// rootCause returns the underlying system error, so that a message does not repeat the path.
func rootCause(err error) error {
	if sys, ok := errors.AsType[*os.SyscallError](err); ok {
		return sys.Err
	}
	return err
}

// AllRows is a limit high enough for a list of all peers, or of all tasks of a small job.
const AllRows = 100_000
