package raygo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	words "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// limit applies a Limits frame from the peer.
func (s *attachment) limit(l ipc.Limits) {
	if l.Inline == 0 {
		l.Inline = words.InlineLimit
	}
	s.inline.Store(l.Inline)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.halted.Store(l.Halt)
	s.full.Store(&l.Full)
	if l.Halt {
		return
	}
	for _, w := range s.callers {
		w.fired(0, false)
	}
	s.callers = nil
}

// mayCall waits while the job is at its limit of unfinished calls.
func (sc *scope) mayCall(ctx context.Context) error {
	s := sc.s
	for s.halted.Load() {
		w := &waiter{left: 1, bad: -1}
		s.mu.Lock()
		if !s.halted.Load() {
			s.mu.Unlock()
			return nil
		}
		s.callers = append(s.callers, w)
		s.mu.Unlock()
		if err := sc.wait(ctx, ipc.BlockCall, w, pollGrace); err != nil {
			return waitError(ctx, "wait to make a call: the job has reached its peer's limit of unfinished calls", err)
		}
	}
	return nil
}

// mayCallActor waits while the actor has as many unfinished calls of this process as it may.
func (sc *scope) mayCallActor(ctx context.Context, actor words.TaskID) error {
	s := sc.s
	for s.isFull(actor) {
		if r := sc.task; r != nil && r.actor != nil && r.actor.task.id == actor {
			return fmt.Errorf("%w: the actor's mailbox is full of its own calls, and it cannot wait for itself: "+
				"make fewer calls at once", ErrRefused)
		}
		w := &waiter{left: 1, bad: -1}
		s.mu.Lock()
		if !s.isFull(actor) {
			s.mu.Unlock()
			return nil
		}
		s.callers = append(s.callers, w)
		s.mu.Unlock()
		if err := sc.wait(ctx, ipc.BlockCall, w, pollGrace); err != nil {
			return waitError(ctx, "wait to call actor "+actor.String()+", whose mailbox is full", err)
		}
	}
	return nil
}

func (s *attachment) isFull(actor words.TaskID) bool {
	full := s.full.Load()
	return full != nil && slices.Contains(*full, actor)
}

// travels reports whether a value that could not be stored should go in a frame instead. That is so
// if it is small enough and the store is full. The peer then applies its own memory limit.
func (s *attachment) travels(size int, err error) bool {
	if size > words.InlineLimit || !errors.Is(err, ErrStoreFull) && !errors.Is(err, ErrOutOfDisk) {
		return false
	}
	s.inline.Store(words.InlineLimit)
	return true
}

// inFrame is how large a value may be to travel in a frame.
func (s *attachment) inFrame() int { return int(s.inline.Load()) }
