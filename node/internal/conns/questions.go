package conns

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/node/internal/inspect"
)

// An answer takes memory until it is read, so answers are made no faster than a program reads.
const (
	maxQueries       = 16               // under way at once for one process
	answerRoom       = 4 << 20          // unread bytes after which the next part of an answer waits
	unreadMost       = 4 * softBacklog  // unread bytes after which the peer stops reading a program
	unreadCheckEvery = 64               // reads between checks of unreadMost
	readWait         = 10 * time.Minute // for the program to read; somebody may page through a log
)

// query answers a question in its own goroutine, so that a slow one does not hold up the process's
// other frames.
func (p *Proc) query(b []byte) error {
	var q ipc.Query
	id, err := ipc.ParseNumbered(b, &q)
	if err != nil {
		return err
	}
	t := p.table
	if p.asking.Add(1) > maxQueries {
		p.asking.Add(-1)
		p.answer(id, &ipc.Answer{
			Failure: model.Fail(model.CodeQueueFull, "%d queries are in flight on this connection, which is the limit",
				maxQueries),
		})
		return nil
	}
	t.Loop.Go(func() {
		defer p.asking.Add(-1)
		ctx, cancel := context.WithCancel(t.Loop.Context())
		defer cancel()
		if q.Op == ipc.QueryKeys {
			p.answerKeys(ctx, id, q.Keys)
			return
		}
		if q.Op == ipc.QueryDialer {
			p.answerDialer(id, q.ID)
			return
		}
		if q.Op == ipc.QueryArchive {
			p.answerArchive(ctx, id, &q)
			return
		}
		if q.Op == ipc.QueryActorBuild || q.Op == ipc.QueryUpgrade {
			p.answerAboutCode(ctx, id, &q)
			return
		}
		if q.Op == ipc.QuerySafe {
			p.answerSafety(ctx, id)
			return
		}
		asks := &inspect.Asker{
			Wide: true, Governs: p.hello.Role == ipc.RoleCommand && p.parent == nil, Gone: p.hungUp.Load,
			Caller: p.caller(), TaskOf: p.taskOf(), Lists: p.listing,
			Part: func(b []byte) { p.answer(id, &ipc.Answer{Body: b, More: true}) },
		}
		q.TaskOf = "" // A process cannot claim a job.
		if !asks.TaskOf.IsZero() {
			q.TaskOf = asks.TaskOf.String()
		}
		err := t.Answer(ctx, asks, &q, func(b []byte) error {
			if len(b) > ipc.MaxFrame-1024 {
				return fmt.Errorf("the answer has %d bytes, and the limit is %d: ask for fewer rows with a limit",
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

// answer sends a part of an answer once the earlier ones have been read.
func (p *Proc) answer(id uint32, a *ipc.Answer) {
	if !p.awaitReader(answerRoom) {
		return
	}
	_ = p.conn.Send(func(b []byte) []byte { return ipc.AppendNumbered(b, ipc.TypeAnswer, id, a) })
}

// awaitReader waits until at most limit bytes are unread. It disconnects a process that takes longer than readWait, and
// reports false.
func (p *Proc) awaitReader(limit int) bool {
	if p.conn.Room(limit, readWait) {
		return true
	}
	if !p.hungUp.Swap(true) {
		p.table.cutOff.Inc()
		p.hangUp(model.Fail(model.CodeRefused,
			"this program does not read: more than %d bytes have waited for it for %s", limit, readWait))
	}
	return false
}

// asFailure converts an error to the Failure that a program receives.
func asFailure(err error) *model.Failure {
	if f, ok := errors.AsType[*model.Failure](err); ok {
		return f
	}
	return model.Fail(model.CodeRefused, "%v", err)
}

// caller returns the identity that a local process asks as. A task has none, so it can read no
// other job's data. Nor has a child, unless it is of a program that this peer's user has submitted.
func (p *Proc) caller() member.Caller {
	if p.hello.Role == ipc.RoleWorker || (p.parent != nil && !p.parent.actsAsUser()) {
		return member.Caller{}
	}
	return p.table.Self.Caller()
}

// taskOf returns the job of a worker, or of the task that has started a child. It is zero for any other process.
func (p *Proc) taskOf() model.JobID {
	switch {
	case p.parent != nil:
		return p.parent.Job.ID
	case p.hello.Role == ipc.RoleWorker:
		return p.job.ID
	}
	return model.JobID{}
}

// answerSafety answers ipc.QuerySafe.
func (p *Proc) answerSafety(ctx context.Context, question uint32) {
	if s, err := p.table.Detached.AwaitSafety(ctx, p.job, p.id, &p.leaving); err != nil {
		p.answer(question, &ipc.Answer{Failure: asFailure(err)})
	} else {
		p.answer(question, &ipc.Answer{Body: ipc.Marshal(s)})
	}
}
