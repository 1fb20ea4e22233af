package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/inspect"
	"github.com/raygo/raygo/sdk/ipc"
)

// An answer takes memory until it is read, so answers are made no faster than a program reads.
const (
	maxQueries = 16               // under way at once for one process
	pageLists  = 4                // long answers under way for the HTTP port
	answerRoom = 4 << 20          // unread bytes after which the next part of an answer waits
	unreadMost = 4 * softBacklog  // unread bytes after which the peer stops reading a program
	unreadLook = 64               // reads between checks of unreadMost
	readWait   = 10 * time.Minute // for the program to read; somebody may page through a log
)

// query answers a question in its own goroutine, so that a slow one does not hold up the process's
// other frames.
func (p *proc) query(b []byte) error {
	var q ipc.Query
	id, err := ipc.ParseNumbered(b, &q)
	if err != nil {
		return err
	}
	n := p.n
	if p.asking.Add(1) > maxQueries {
		p.asking.Add(-1)
		p.answer(id, &ipc.Answer{
			Failure: raygo.Fail(raygo.CodeQueueFull, "%d questions are under way on this connection, its limit",
				maxQueries),
		})
		return nil
	}
	n.wg.Go(func() {
		defer p.asking.Add(-1)
		ctx, cancel := context.WithCancel(n.ctx)
		defer cancel()
		if q.Op == ipc.QuerySafe {
			p.answerSafety(ctx, id)
			return
		}
		asks := &inspect.Asker{
			Wide: true, Governs: p.hello.Role == ipc.RoleCommand, Gone: p.hungUp.Load,
			Caller: p.caller(), Lists: p.listing,
			Part: func(b []byte) { p.answer(id, &ipc.Answer{Body: b, More: true}) },
		}
		err := n.inspector.Answer(ctx, asks, &q, func(b []byte) error {
			if len(b) > ipc.MaxFrame-1024 {
				return fmt.Errorf("the answer has %d bytes, a frame takes %d: ask for fewer rows with a limit",
					len(b), ipc.MaxFrame)
			}
			p.answer(id, &ipc.Answer{Body: b})
			return nil
		})
		if err != nil {
			p.answer(id, &ipc.Answer{Failure: asFailure(err)})
		}
	})
	return nil
}

// Ask answers a question with the rights of a local raygo command, for the page on the HTTP port.
// It calls fn with each part of the answer, one call at a time.
func (n *Node) Ask(ctx context.Context, q *ipc.Query, fn func(body []byte) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	turn := make(chan struct{}, 1) // parts may come from several peers at once
	a := &inspect.Asker{
		Wide: true, Governs: true, Caller: n.self(), Lists: n.paging,
		Gone: func() bool { return ctx.Err() != nil },
		Part: func(b []byte) {
			turn <- struct{}{}
			defer func() { <-turn }()
			if ctx.Err() == nil {
				if err := fn(b); err != nil {
					cancel(err)
				}
			}
		},
	}
	err := n.inspector.Answer(ctx, a, q, func(b []byte) error { a.Part(b); return nil })
	return cmp.Or(context.Cause(ctx), err)
}

// answer sends a part of an answer once the earlier ones have been read.
func (p *proc) answer(id uint32, a *ipc.Answer) {
	if !p.reads(answerRoom) {
		return
	}
	_ = p.conn.Send(func(b []byte) []byte { return ipc.AppendNumbered(b, ipc.TypeAnswer, id, a) })
}

// reads waits until the unread bytes are within the given limit. It disconnects a process that
// takes too long.
func (p *proc) reads(but int) bool {
	if p.conn.Room(but, readWait) {
		return true
	}
	if !p.hungUp.Swap(true) {
		p.n.metrics.deaf.Inc()
		p.hangUp(raygo.Fail(raygo.CodeRefused,
			"this program does not read: more than %d bytes have waited for it for %s", but, readWait))
	}
	return false
}

// asFailure converts an error to the Failure that a program receives.
func asFailure(err error) *raygo.Failure {
	if f, ok := errors.AsType[*raygo.Failure](err); ok {
		return f
	}
	return raygo.Fail(raygo.CodeRefused, "%v", err)
}

// failedWith reports whether another peer refused with one of these codes.
func failedWith(err error, codes ...raygo.Code) bool {
	f, ok := errors.AsType[*raygo.Failure](err)
	return ok && slices.Contains(codes, f.Code)
}
