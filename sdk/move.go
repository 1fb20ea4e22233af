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

// This file lets a pool move a call away from an actor that does not come back. A call with retries waits for its
// actor's restart, which never happens if the actor's machine is gone and no other has the resources. So the pool
// sends a hedged request:
//
//  1. If the call may move (mayMove), the SDK keeps a copy of its encoded frame, which the pool takes (takeMovable).
//  2. Once the call has run for stuckAfter, the pool probes the actor until it finds a long restart (moveIfStuck).
//  3. The pool suspends that actor, and sends the copy to another one as a new task (sendTo).
//  4. If the second call finishes first, the original ref is forwarded to its result (forward).
//  5. The slower call is cancelled, unless it is the original and others may be waiting for it (isPassedOn).
//
// Invariant: a ref resolves once, either to its own outcome or to a forward. Both happen under attachment.mu.

// stuckAfter is how long a pool's call runs before the pool probes its actor, and the interval between probes.
const stuckAfter = 2 * time.Second

// mobility is the part of a handle that determines whether a call can move. The first two fields are used in an
// actor's handle, and the other two in a result's.
type mobility struct {
	// isReplaceable is true if the actor has neither checkpoints nor a name. A restart would lose its state anyway,
	// so another actor of its pool is as good.
	isReplaceable bool
	// poolCalls counts the calls of CallPool that have chosen the actor and are running their closure.
	poolCalls atomic.Int32

	// movable holds the copy of the call until the pool takes it.
	movable atomic.Pointer[movableCall]
	// isArgument is true once the ref was passed to another call, which waits for the original object even after a
	// forward.
	isArgument atomic.Bool
}

// movableCall is a copy of a method call, from which it can be sent to another actor.
//
// Invariant: frame is never modified, and ends with nested >= 1 object IDs, of which the first is an actor's handle.
// Invariant: of the copies of one call, at most one has stored set, so those objects are released only once.
// Invariant: moves < MaxRetries, unless MaxRetries is negative, which means unlimited.
type movableCall struct {
	sc  *scope
	ctx context.Context
	co  *callOptions
	// frame is the encoded ipc.Submit of the original call, and nested is the number of its nested refs.
	frame  []byte
	nested int
	// arguments keeps the objects that the frame refers to alive. stored has those that were put for this call.
	arguments, stored []*handle

	// actor is the actor to which this copy was sent, and result is the handle of that call's result.
	actor, result *handle
	// moves counts how often the call has been sent to another actor.
	moves int
}

// mayMove reports whether a pool could move a call of the actor that begins now. The call must come from CallPool,
// allow retries, and have a single result.
func (co *callOptions) mayMove(actor *handle) bool {
	o := &co.wire
	return actor.poolCalls.Load() > 0 && actor.isReplaceable &&
		o.MaxRetries != 0 && o.NumReturns == 1 && o.Parts() == 0 && !o.Generator
}

// keepMovable stores a copy of a call that was sent in the handle of its result. The copy takes over the call's
// stored arguments.
func (c *call) keepMovable(frame []byte, result *handle) {
	result.movable.Store(&movableCall{
		sc: c.sc, ctx: c.ctx, co: c.co, frame: bytes.Clone(frame), nested: len(c.enc.nested),
		arguments: slices.Clone(c.enc.keep), stored: c.stored, actor: c.movesFrom, result: result,
	})
	c.stored = nil
}

// takeMovable removes the copy of a call from its result's handle. It returns nil unless the call went to actor.
func takeMovable(result, actor *handle) *movableCall {
	if result == nil {
		return nil
	}
	if kept := result.movable.Swap(nil); kept != nil && kept.actor == actor {
		return kept
	}
	return nil
}

// moveIfStuck moves the call if its actor keeps restarting. The caller must call end once the call has ended.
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
		if neverFired := timer.Stop(); neverFired {
			call.releaseStored()
		}
	}
}

func (call *movableCall) releaseStored() {
	for _, h := range call.stored {
		call.sc.s.releaseHandle(h)
	}
}

// awaitLongRestart waits until two consecutive probes find the actor unavailable. One is not enough, since it may
// have coincided with a crash after which the actor restarts at once. It reports false if ctx ends first.
func awaitLongRestart(ctx context.Context, actor Actor[any]) bool {
	const failuresInARow = 2
	for failed := 0; failed < failuresInARow; {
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

// move sends a call to another actor of the pool, and cancels the slower call. ctx ends when the first call does.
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
	task := s.nextTask()
	frame := call.frameFor(task, class.id, actor.e.id)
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
		call.stored = nil // next releases them.
		result.movable.Store(&next)
	}
	return result
}

// frameFor returns a copy of the call's frame with another task ID, class and actor. All three have a fixed size and
// position (see ipc.Submit), so they are overwritten in place:
//
//	header · task · class · flags, parent, arguments · count · actor · other nested refs
//
// Encoding the call again is no option, because the caller may have modified its arguments since.
func (call *movableCall) frameFor(task model.TaskID, class uint32, actor model.ObjectID) []byte {
	header, _ := ipc.Begin(nil, ipc.TypeSubmit)
	taskAt := len(header)
	classAt := taskAt + len(task)
	actorAt := len(call.frame) - call.nested*len(actor)

	frame := bytes.Clone(call.frame)
	copy(frame[taskAt:], task[:])
	binary.LittleEndian.PutUint32(frame[classAt:], class)
	copy(frame[actorAt:], actor[:])
	return frame
}

// moved is the outcome of a forwarded ref. The entry's next field has the handle of the actual result.
var moved = &outcome{kind: valueMoved}

// valueMoved is a kind of value that exists only inside this process, and never in a frame.
const valueMoved ipc.ValueKind = 255

// forward makes from resolve to the object of to. It reports false if from is already resolved.
func (s *attachment) forward(from, to *handle) bool {
	defer s.poke() // One of the waiters may be reading the connection.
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
