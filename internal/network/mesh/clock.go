package mesh

import (
	"context"
	"time"

	"github.com/raygo/raygo/internal/network/wire"
)

// Limits of the clock comparison.
const (
	skewWarnAbove = 2 * time.Second // a larger difference is logged
	// skewWait is how long a peer may take to report its time.
	skewWait = 2 * time.Second
)

// compareClocks warns if a peer's clock differs from ours. Scheduling never compares two machines'
// clocks, but certificates and timelines depend on them.
func (m *Mesh) compareClocks(peer string) {
	ctx, cancel := context.WithTimeout(m.ctx, skewWait)
	defer cancel()
	var a wire.ClockAnswer
	asked := time.Now()
	if err := m.Ask(ctx, peer, wire.OpClock, struct{}{}, &a); err != nil {
		return
	}
	took := time.Since(asked)
	skew := time.Unix(0, a.Now).Sub(asked.Add(took / 2))
	if skew.Abs() > skewWarnAbove+took {
		m.log.Warn("a peer's clock differs from this machine's: check that both are set by NTP",
			"peer", peer, "ahead", skew.Round(time.Millisecond))
	}
}
