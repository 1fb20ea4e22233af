package dht

import (
	"context"
	"fmt"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// settle is how long a lookup goes on for more holders once it has one.
const settle = 250 * time.Millisecond

// Providers finds up to limit peers that hold c, and adds their addresses to the host's peerstore.
// It leaves out this peer and dead peers. After LookupTimeout it returns what it has.
// It fails only if it found none and was cut short; an empty result without an error means that no
// holder is known.
func (d *DHT) Providers(ctx context.Context, c cid.Cid, limit int) ([]peer.ID, error) {
	if !c.Defined() || limit <= 0 {
		return nil, nil
	}
	if d.ctx.Err() != nil {
		return nil, ErrClosed
	}
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, d.cfg.LookupTimeout)
	defer cancel()
	defer context.AfterFunc(d.ctx, cancel)()
	var found []peer.ID
	var enough <-chan time.Time
	// No count is given to kad-dht: it would count peers that are left out here.
	next := d.kad.FindProvidersAsync(ctx, c, 0)
	seen := map[peer.ID]bool{d.self: true}
collect:
	for len(found) < limit {
		select {
		case ai, more := <-next:
			if !more {
				break collect
			}
			if seen[ai.ID] || !d.cfg.Alive(ai.ID) {
				continue
			}
			seen[ai.ID] = true
			found = append(found, ai.ID)
			if enough == nil {
				t := time.NewTimer(settle)
				defer t.Stop()
				enough = t.C
			}
		case <-enough:
			break collect
		}
	}
	outcome, err := "found", error(nil)
	if len(found) == 0 {
		outcome = "none"
		if err = ctx.Err(); err != nil {
			outcome, err = "late", fmt.Errorf("find holders of %s: %w", c, err)
		}
	}
	d.metrics.lookups.WithLabelValues("providers", outcome).Inc()
	d.metrics.seconds.WithLabelValues("providers").Observe(time.Since(start).Seconds())
	return found, err
}
