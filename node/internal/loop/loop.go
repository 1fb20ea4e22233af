// Package loop implements a peer's central mutex, called the loop. It guards the core (package sched) and the tables
// of the peer's other parts.
//
// A goroutine that has events takes a [Loop.Turn]: it locks, steps the core, appends frames to connections, unlocks
// and flushes. Nothing in a turn blocks. Slow work runs in a goroutine and takes another turn with its result.
//
// A queue with its own goroutine would be tidier. But a hand-off between goroutines costs 10 to 20 µs on an idle
// machine, and a call would need four. The parts of a peer use a *Loop, not an interface, because a closure that is
// passed through an interface escapes to the heap.
package loop

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched"
)

// Config is what a Loop works with.
type Config struct {
	Core   sched.Config
	Record string // a file for the core's events, or ""
	// Carry does what the core decided. The loop is held, so it must not block.
	Carry func(msg.Effect)
	// CatchUp sends what was queued for slow readers, and reports whether any is left. The loop is held.
	CatchUp func() (more bool)
	Logger  *slog.Logger
}

// Loop guards a peer's core, and the tables that the parts of the peer keep beside it.
type Loop struct {
	// DrainEnds is when a drain stops waiting for tasks. MustLeave says that the drain cannot be undone. The
	// loop guards both, and only package node writes them.
	DrainEnds time.Time
	MustLeave bool

	cfg Config
	ctx context.Context
	wg  sync.WaitGroup // connections, workers and everything they start

	mu sync.Mutex // guards the rest

	core    *sched.Core
	record  recording
	pending []msg.Event // what effects gave rise to; stepped in the same turn
	// links and conns have the outboxes of peers and of processes that are flushed after this turn.
	links, conns []*Outbox
	// timer fires when the core wants its next Tick.
	timer *time.Timer
	// armed is the time that timer is set for, or zero if the core waits for no Tick.
	armed        time.Time
	catchUpTimer *time.Timer
	catchUpAt    time.Time // when it fires; zero: nothing waits

	stopped bool
}

// An Outbox stands for a connection whose frames are flushed after the turn that queued them.
type Outbox struct {
	Flush func() // called without the loop
	// dirty says that the outbox is in one of the loop's lists for this turn.
	dirty bool
}

// New makes a core and its loop. ctx ends when the peer stops for good, which is after any draining.
func New(ctx context.Context, cfg Config) (*Loop, error) {
	record, err := startRecording(cfg.Record, cfg.Core)
	if err != nil {
		return nil, err
	}
	return &Loop{
		cfg: cfg, ctx: ctx, core: sched.New(cfg.Core), record: record,
		timer: time.NewTimer(time.Hour), catchUpTimer: time.NewTimer(time.Hour),
	}, nil
}

// Lock takes the loop for code that only reads or notes something. All other code takes a Turn.
func (l *Loop) Lock() { l.mu.Lock() }

// Unlock undoes Lock.
func (l *Loop) Unlock() { l.mu.Unlock() }

// Core is for looking at, while the loop is held. Only Step may change it.
func (l *Loop) Core() *sched.Core { return l.core }

// Turn takes the loop and runs f, which may step the core and append frames but must not block.
// Then it sets the timers, releases the loop, and flushes the connections that were written to.
// This is the only way to step the core.
func (l *Loop) Turn(f func()) {
	l.mu.Lock()
	f()
	l.afterTurn()
	links, conns := l.links, l.conns
	l.links, l.conns = nil, nil
	for _, o := range links {
		o.dirty = false
	}
	for _, o := range conns {
		o.dirty = false
	}
	l.mu.Unlock()
	for _, o := range links {
		o.Flush()
	}
	for _, o := range conns {
		o.Flush()
	}
}

// FlushLink has the link to a peer flushed after this turn.
func (l *Loop) FlushLink(o *Outbox) {
	if !o.dirty {
		o.dirty = true
		l.links = append(l.links, o)
	}
}

// FlushConn has the connection of a process flushed after this turn, and after the links.
func (l *Loop) FlushConn(o *Outbox) {
	if !o.dirty {
		o.dirty = true
		l.conns = append(l.conns, o)
	}
}

// Do steps the core through events, in one turn.
func (l *Loop) Do(evs ...msg.Event) { l.Turn(func() { l.StepAll(evs) }) }

// Step gives the core an event and carries out the effects. It must be called inside a turn.
func (l *Loop) Step(ev msg.Event) { l.StepAll([]msg.Event{ev}) }

// StepAll is Step for events that came at once.
func (l *Loop) StepAll(evs []msg.Event) {
	now := time.Now()
	for _, ev := range evs {
		l.stepOnce(now, ev)
		for len(l.pending) > 0 {
			next := l.pending[0]
			l.pending = l.pending[1:]
			l.stepOnce(now, next)
		}
	}
}

// stepOnce records one event, gives it to the core and carries out the effects.
func (l *Loop) stepOnce(now time.Time, ev msg.Event) {
	if l.record.Recorder != nil {
		l.record.Event(now, ev)
	}
	for _, e := range l.core.Step(now, ev) {
		l.cfg.Carry(e)
	}
}

// Later queues an event for the end of the step that is being carried out.
func (l *Loop) Later(ev msg.Event) { l.pending = append(l.pending, ev) }

// afterTurn sets the timer for the core's next Tick.
func (l *Loop) afterTurn() {
	if next := l.core.Next(); !next.IsZero() && (l.armed.IsZero() || next.Before(l.armed)) {
		l.armed = next
		l.timer.Reset(time.Until(next))
	}
}

// Run gives the core a Tick when it asked for one, and calls Config.CatchUp when that is due.
func (l *Loop) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.timer.C:
			l.Turn(func() {
				l.armed = time.Time{}
				l.Step(&msg.Tick{})
			})
		case <-l.catchUpTimer.C:
			l.Turn(func() {
				l.catchUpAt = time.Time{}
				if l.cfg.CatchUp() {
					l.CatchUpIn(CatchUpPeriod)
				}
			})
		}
	}
}

// CatchUpPeriod is how often the peer looks whether a slow reader reads again.
const CatchUpPeriod = 5 * time.Millisecond

// CatchUpIn schedules Config.CatchUp. The timer runs only while something is queued, so an idle peer
// sleeps. The loop is held.
func (l *Loop) CatchUpIn(d time.Duration) {
	if at := time.Now().Add(d); l.catchUpAt.IsZero() || at.Before(l.catchUpAt) {
		l.catchUpAt = at
		l.catchUpTimer.Reset(d)
	}
}

// Context ends when the peer stops for good. It does not end while the peer only drains.
func (l *Loop) Context() context.Context { return l.ctx }

// Go starts a goroutine that the peer waits for when it stops.
func (l *Loop) Go(f func()) { l.wg.Go(f) }

// Wait waits for all that Go has started.
func (l *Loop) Wait() { l.wg.Wait() }

// Draining reports whether the peer is cordoned or evacuating. The loop is held.
func (l *Loop) Draining() bool { return l.core.DrainPhase() != msg.Serving }

// Stop notes that the peer stops, so that nothing new begins. The loop is held.
func (l *Loop) Stop() { l.stopped = true }

// Stopped reports whether Stop was called. The loop is held.
func (l *Loop) Stopped() bool { return l.stopped }
