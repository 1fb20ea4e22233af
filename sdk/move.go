package raygo

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// A call with retries waits for its actor's restart, which never ends if the actor's machine is gone and no other
// has room. So a pool sends such a call to another actor too. If that answers first, the call has moved: its ref
// stands for the second call from then on.

// stuckAfter is how long a pool's call runs before the pool asks whether its actor is restarting.
const stuckAfter = 2 * time.Second

// mobility is the part of a handle that says whether a call can move.
type mobility struct {
	// In an actor's handle, isReplaceable says that a restart loses the state anyway and that no name leads to it.
	// poolCalls counts the calls of CallPool that have chosen the actor and are running their closure.
	isReplaceable bool
	poolCalls     atomic.Int32
	// In a result's handle, movable waits for the pool to take it. isArgument says that the ref was given to a
	// call, which goes on waiting for this very object.
	movable    atomic.Pointer[movableCall]
	isArgument atomic.Bool
}

// movableCall is what it takes to send a call to another actor.
type movableCall struct {
	sc  *scope
	ctx context.Context
	co  *callOptions
	// frame is the call's Submit. It ends with that many nested refs, of which the first is the actor's.
	frame  []byte
	nested int
	// arguments keeps the objects that the frame names. stored has those that were made for this call.
	arguments, stored []*handle

	actor, result *handle
	// moves counts the moves so far. MaxRetries bounds it.
	moves int
}

// mayMove reports whether a call of the actor that begins now is one that a pool can move.
func (co *callOptions) mayMove(actor *handle) bool {
	o := &co.wire
	return actor.poolCalls.Load() > 0 && actor.isReplaceable &&
		o.MaxRetries != 0 && o.NumReturns == 1 && o.Parts() == 0 && !o.Generator
}

// keepMovable leaves a copy of a call that was sent in the handle of its result.
func (c *call) keepMovable(frame []byte, result *handle) {
	result.movable.Store(&movableCall{
		sc: c.sc, ctx: c.ctx, co: c.co, frame: bytes.Clone(frame), nested: len(c.enc.nested),
		arguments: slices.Clone(c.enc.keep), stored: c.stored, actor: c.movesFrom, result: result,
	})
	c.stored = nil
}

// takeMovable returns the copy of a call of that actor, or nil.
func takeMovable(result, actor *handle) *movableCall {
	if result == nil {
		return nil
	}
	if kept := result.movable.Swap(nil); kept != nil && kept.actor == actor {
		return kept
	}
	return nil
}

// moveIfStuck moves the call if its actor keeps restarting. The caller calls end when the call has ended.
func (c *crew) moveIfStuck(call *movableCall, from *member) (end func()) {
	ctx, cancel := context.WithCancel(c.open)
	timer := time.AfterFunc(stuckAfter, func() {
		c.spawn(func() {
			if len(c.members) > 1 && awaitLongRestart(ctx, from.actor) {
				c.suspend(from)
				c.move(ctx, call, from)
			}
			call.releaseStored()
		})
	})
	return func() {
		cancel()
		if neverAsked := timer.Stop(); neverAsked {
			call.releaseStored()
		}
	}
}

func (call *movableCall) releaseStored() {
	for _, h := range call.stored {
		call.sc.s.releaseHandle(h)
	}
}

// awaitLongRestart waits until two probes in a row have failed for a restart. The first may have met a crash, after
// which the actor is back at once. It reports false if ctx ends first.
func awaitLongRestart(ctx context.Context, actor Actor[any]) bool {
	for failed := 0; failed < 2; {
		if probe(ctx, quickProbe, actor).Code == model.CodeActorUnavailable {
			failed++
			continue
		}
		failed = 0
		select {
		case <-time.After(stuckAfter):
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// move sends a call to another member, and cancels the slower of the two. ctx ends when the first call does.
func (c *crew) move(ctx context.Context, call *movableCall, from *member) {
	to, err := c.acquire(ctx)
	if err != nil {
		return
	}
	if to == from || call.ctx.Err() != nil { // The actor is back, or the call is being cancelled.
		c.release(to)
		return
	}
	second := call.sendTo(to.actor.h)
	c.watch(to, second)
	if second == nil {
		return
	}
	loser := second
	_, _, err = Wait(ctx, []Ref[any]{{h: second}}, 1, FetchLocal(false))
	if err == nil && call.sc.s.forward(call.result, second) {
		if call.result.isPassedOn() {
			return
		}
		loser = call.result
	}
	call.sc.s.abandonCall(loser.e.id.Task())
}

// sendTo sends the call to another actor, and returns the handle of its result. It returns nil if it cannot.
func (call *movableCall) sendTo(actor *handle) *handle {
	s := call.sc.s
	class, err := call.co.classIn(s, min(call.sc.readers(), anyBuild))
	if err != nil {
		return nil
	}
	defer class.release()
	if actor.e.s != s || s.failure() != nil {
		return nil
	}
	task, frame := s.nextTask(), bytes.Clone(call.frame)
	head, _ := ipc.Begin(nil, ipc.TypeSubmit)
	copy(frame[len(head):], binary.LittleEndian.AppendUint32(task[:], class.id))
	copy(frame[len(frame)-call.nested*len(actor.e.id):], actor.e.id[:])
	e := s.newEntry(task.Object(0))
	e.pushed = true
	result := s.made(e)
	if s.send(record{task: task, frame: frame, class: class}) != nil {
		return nil
	}
	call.sc.follow(call.ctx, task)
	if limit := call.co.wire.MaxRetries; limit < 0 || call.moves+1 < limit {
		next := *call
		next.actor, next.result, next.moves = actor, result, call.moves+1
		call.stored = nil // The copy releases them.
		result.movable.Store(&next)
	}
	return result
}

// moved is the outcome of a call that has moved. The entry's next has the result. No frame has this kind.
var moved = &outcome{kind: valueMoved}

const valueMoved ipc.ValueKind = 255

// forward has one handle stand for the object of another. It reports false if the first has its own outcome already.
func (s *attachment) forward(from, to *handle) bool {
	defer s.poke() // One of the waiters may be the reader.
	s.mu.Lock()
	defer s.mu.Unlock()
	if from.e.out.Load() != nil {
		return false
	}
	from.e.next.Store(to)
	s.resolve(from.e, moved)
	return true
}

// isPassedOn reports whether another call or process may be waiting for the object.
func (h *handle) isPassedOn() bool {
	h.e.s.mu.Lock()
	defer h.e.s.mu.Unlock()
	return h.isArgument.Load() || h.e.self.Value() != nil
}

// abandonCall cancels one of this process's calls, without waiting.
func (s *attachment) abandonCall(task model.TaskID) {
	why := model.Fail(model.CodeCancelled, "another actor of its pool has answered first")
	over := &ipc.ContextOver{Calls: []uint32{task.Seq(), task.Seq() + 1}, Why: why}
	_ = s.send(record{frame: ipc.AppendBody(nil, ipc.TypeContextOver, over)}) // Without a peer, the call is over too.
}
