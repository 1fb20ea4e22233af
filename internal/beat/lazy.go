package beat

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Calm is the period of a Lazy ticker while nothing happens. Waking up is most of what an idle peer costs.
const Calm = time.Second

// stirredFor is how long a Lazy ticker keeps its own period after Stir.
const stirredFor = 3 * time.Second

// Lazy is like Ticker, but slows down to Calm unless it is stirred. It starts stirred. Only Stir may be called by
// several goroutines.
type Lazy struct {
	C     <-chan time.Time
	every time.Duration
	// stirred says that Stir was called since the last Next.
	stirred atomic.Bool

	mu    sync.Mutex // guards all below
	timer *time.Timer
	// fastUntil is when the ticker slows down, and isSlow says that the timer is set for Calm.
	fastUntil time.Time
	isSlow    bool
}

// NewLazy makes a ticker; every must be positive. Call Next after each receive from C.
func NewLazy(every time.Duration) *Lazy {
	now := time.Now()
	timer := time.NewTimer(Until(now, every))
	return &Lazy{C: timer.C, every: every, timer: timer, fastUntil: now.Add(stirredFor)}
}

// Stir says that something happens, so that the next ticks come at the ticker's own period. It is cheap enough for the
// path of a task. A nil ticker ignores it.
func (t *Lazy) Stir() {
	if t == nil || t.stirred.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stirred.Store(true)
	if t.isSlow {
		t.isSlow = false
		t.timer.Reset(Until(time.Now(), t.every))
	}
}

// Next schedules the next tick, and returns the period that it has chosen.
func (t *Lazy) Next() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	now, period := time.Now(), t.every
	if t.stirred.Swap(false) {
		t.fastUntil = now.Add(stirredFor)
	}
	t.isSlow = now.After(t.fastUntil) && period < Calm
	if t.isSlow {
		period = Calm
	}
	t.timer.Reset(Until(now, period))
	return period
}

// Wait waits for the next tick and schedules the one after it. It reports false if ctx ends first.
func (t *Lazy) Wait(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		t.Next()
		return true
	}
}

// Stop stops the ticker.
func (t *Lazy) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isSlow = false
	t.timer.Stop()
}
