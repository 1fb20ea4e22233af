package raygo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// limit applies a Limits frame from the peer.
func (s *attachment) limit(l ipc.Limits) {
	if l.Inline == 0 {
		l.Inline = model.InlineLimit
	}
	s.inline.Store(l.Inline)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.halted.Store(l.Halt)
	s.full.Store(&l.Full)
	s.wakeCallers()
}

// wakeCallers wakes the goroutines in waitToCall, which then check their conditions again. s.mu is
// held.
func (s *attachment) wakeCallers() {
	for _, w := range s.callers {
		w.fired(0, false)
	}
	s.callers = nil
}

// waitToCall waits for the next wakeCallers, unless heldBack reports false. It calls heldBack with
// s.mu held.
func (sc *scope) waitToCall(ctx context.Context, heldBack func() bool) error {
	s, w := sc.s, &waiter{left: 1, bad: -1}
	s.mu.Lock()
	if !heldBack() {
		s.mu.Unlock()
		return nil
	}
	s.callers = append(s.callers, w)
	s.mu.Unlock()
	err := sc.wait(ctx, ipc.BlockCall, w, pollGrace)
	if err != nil {
		s.mu.Lock()
		s.callers = slices.DeleteFunc(s.callers, func(other *waiter) bool { return other == w })
		s.mu.Unlock()
	}
	return err
}

// awaitCallLimit waits while the job is at its limit of unfinished calls.
func (sc *scope) awaitCallLimit(ctx context.Context) error {
	for sc.s.halted.Load() {
		if err := sc.waitToCall(ctx, sc.s.halted.Load); err != nil {
			return waitError(ctx, "wait to make a call: the job has reached its peer's limit of unfinished calls", err)
		}
	}
	return sc.awaitJournal(ctx)
}

// awaitMailbox waits while the actor has as many unfinished calls of this process as it may.
func (sc *scope) awaitMailbox(ctx context.Context, actor model.TaskID) error {
	s := sc.s
	for s.isFull(actor) {
		if r := sc.task; r != nil && r.actor != nil && r.actor.task.id == actor {
			return fmt.Errorf("%w: the actor's mailbox is full of its own calls, and it cannot wait for itself: "+
				"make fewer calls at once", ErrRefused)
		}
		if err := sc.waitToCall(ctx, func() bool { return s.isFull(actor) }); err != nil {
			return waitError(ctx, "wait to call actor "+actor.String()+", whose mailbox is full", err)
		}
	}
	return nil
}

// isFull reports whether the peer has said that the actor's mailbox is full.
func (s *attachment) isFull(actor model.TaskID) bool {
	full := s.full.Load()
	return full != nil && slices.Contains(*full, actor)
}

// fallBackToFrame reports whether a value that could not be stored should go in a frame instead. That is so
// if it is small enough and the store is full. It then also resets the limit of values in frames to
// the default. The peer applies its own memory limit to those.
func (s *attachment) fallBackToFrame(size int, err error) bool {
	if size > model.InlineLimit || !errors.Is(err, ErrStoreFull) && !errors.Is(err, ErrOutOfDisk) {
		return false
	}
	s.inline.Store(model.InlineLimit)
	return true
}

// inFrame is how large a value may be to travel in a frame.
func (s *attachment) inFrame() int { return int(s.inline.Load()) }
