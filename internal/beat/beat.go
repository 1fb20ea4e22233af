// Package beat provides aligned tickers for periodic checks. All tickers of a process fire at the same instants, so
// an idle process wakes once for all of them.
package beat

import (
	"context"
	"math/rand/v2"
	"time"
)

// phase is random, so that the peers of one machine do not all wake at once.
var phase = rand.N(time.Second)

// Ticker fires on C at the same moments as all other tickers with its period. Tickers whose period
// is a multiple fire at some of those moments.
type Ticker struct {
	C     <-chan time.Time
	every time.Duration
	timer *time.Timer
}

// New makes a ticker; every must be positive. Call Next after each receive from C.
func New(every time.Duration) *Ticker {
	t := time.NewTimer(Until(time.Now(), every))
	return &Ticker{C: t.C, every: every, timer: t}
}

// Next schedules the next tick.
func (t *Ticker) Next() { t.timer.Reset(Until(time.Now(), t.every)) }

// Stop stops the ticker.
func (t *Ticker) Stop() { t.timer.Stop() }

// Until returns the time to the next tick. It skips a tick that is very close, because a timer may
// have fired slightly early.
func Until(now time.Time, every time.Duration) time.Duration {
	d := every - time.Duration(now.UnixNano()+int64(phase))%every
	if d < every/16 {
		d += every
	}
	return d
}

// Wait waits for the next tick and schedules the one after it. It reports false if ctx ends first.
func (t *Ticker) Wait(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		t.Next()
		return true
	}
}

// Sleep pauses between two checks. It reports false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
