// Package beat owns the timing of periodic checks. All tickers of a process fire at common moments,
// so an idle process wakes once for all of them.
package beat

import (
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
	t := time.NewTimer(until(time.Now(), every))
	return &Ticker{C: t.C, every: every, timer: t}
}

// Next schedules the next tick.
func (t *Ticker) Next() { t.timer.Reset(until(time.Now(), t.every)) }

// Stop stops the ticker.
func (t *Ticker) Stop() { t.timer.Stop() }

// until returns the time to the next tick. It skips a tick that is very close, because a timer may
// have fired slightly early.
func until(now time.Time, every time.Duration) time.Duration {
	d := every - time.Duration(now.UnixNano()+int64(phase))%every
	if d < every/16 {
		d += every
	}
	return d
}
