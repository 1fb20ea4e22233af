package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/wire"
)

// soleEvery is how often a peer that leaves asks whether it is still needed.
const soleEvery = 50 * time.Millisecond

// handOver waits until no other peer needs an object that only this one has: the
// owners copy them away since they were told that it leaves. A job may change its owner
// between two questions, so all have to say so twice; who does not answer has not said it.
func (d *detachedJobs) handOver(ctx context.Context) error {
	n := d.n
	tick := time.NewTicker(soleEvery)
	defer tick.Stop()
	for said, sure := -1, false; ; {
		n.mu.Lock()
		left := n.core.SoleHere()
		n.mu.Unlock()
		for _, peer := range n.mesh.Linked() {
			var a wire.SoleAnswer
			if err := n.mesh.Ask(ctx, peer, wire.OpSole, struct{}{}, &a); err != nil {
				n.log.Debug("ask what only this peer has", "peer", peer, "err", err)
				var refused *raygo.Failure
				if !errors.As(err, &refused) {
					left++
				}
				continue
			}
			left += a.Objects
		}
		if left != said {
			said = left
			n.log.Debug("handing over what only this peer has", "objects", left)
		}
		if left == 0 && sure {
			d.yieldJobs(ctx)
			return nil
		}
		sure = left == 0
		select {
		case <-n.ctx.Done():
			return nil
		case <-ctx.Done():
			return fmt.Errorf("drain: objects that only this peer has are still needed, %d of them, after %s: %w", left, n.cfg.DrainTimeout, ctx.Err())
		case <-tick.C:
		}
	}
}
