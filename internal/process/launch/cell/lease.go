package cell

import (
	"time"

	"github.com/raygo/raygo/internal/platform"
)

// leasePoll is how often a cell compares its lease with the clock. A timer would not do: Go's clock
// stands still while the machine sleeps.
const leasePoll = 20 * time.Millisecond

// Lease has the cell kill all its processes at a deadline, unless Lease is called again before. That
// happens also if this process is frozen.
func (c *Cell) Lease(deadline time.Time) {
	c.order(&Order{Until: platform.SinceBoot() + time.Until(deadline)})
}

// renew takes a new lease, and with the first begins to watch the clock.
func (c *inside) renew(until time.Duration) {
	before := time.Duration(c.until.Load())
	if before == 0 || platform.SinceBoot() < before { // a peer does not know that its machine has slept
		c.until.Store(int64(until))
	}
	if before != 0 {
		return
	}
	go func() { // it ends with the process
		for platform.SinceBoot() < time.Duration(c.until.Load()) {
			time.Sleep(leasePoll)
		}
		_ = c.conn.Close() // as if the peer had died
	}()
}
