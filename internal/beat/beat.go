// Package beat owns the timing of periodic checks. All tickers of a process fire at common moments,
// so an idle process wakes once for all of them.
package beat

import (
	"math/rand/v2"
	"time"
)

// phase is this process's own: many peers on a machine do not look at once.
var phase = rand.N(time.Second)

// Ticker has a value on C at moments that all tickers of its period have in common,
// and those of multiples of it share. It ends with Stop.
type Ticker struct {
	C     <-chan time.Time
	every time.Duration
	timer *time.Timer
}

// New makes a ticker; every must be positive. Whoever received from C calls Next.
func New(every time.Duration) *Ticker {
	t := time.NewTimer(until(time.Now(), every))
	return &Ticker{C: t.C, every: every, timer: t}
}

// Next sets the next moment.
func (t *Ticker) Next() { t.timer.Reset(until(time.Now(), t.every)) }

// Stop ends it.
func (t *Ticker) Stop() { t.timer.Stop() }

// until is how long it is to the next moment. One that is as good as now is over: a
// timer may be early by less than a clock's step.
func until(now time.Time, every time.Duration) time.Duration {
	d := every - time.Duration(now.UnixNano()+int64(phase))%every
	if d < every/16 {
		d += every
	}
	return d
}
