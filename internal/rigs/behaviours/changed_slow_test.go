//go:build slow

package behaviours

import (
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

// Unread items are lost with their peer, while the generator runs or after its end.
func TestALostItemIsNotReplacedByAnother(t *testing.T) {
	for _, lossAfter := range []time.Duration{30 * time.Second, 2 * time.Minute} {
		for shift := range 2 {
			simnet.Run(t, simnet.Config{Peers: 2}, func(c *simnet.Cluster) {
				ctx, far := c.Driver(0), raygo.Strategy(raygo.NodeAffinity(c.ID(1), true))
				stream := rerunStream.Options(far).Remote(ctx, rerun{Shift: shift, Load: 200 << 10})
				c.Advance(lossAfter)
				c.Kill(1)
				n, err := readAll(ctx, stream)
				if shift == 0 && (n != rerunItems || err != nil) || shift != 0 && (n != 0 || !isChanged(err)) {
					t.Errorf("lost after %s, shifted by %d: %d items, %v", lossAfter, shift, n, err)
				}
			})
		}
	}
}
