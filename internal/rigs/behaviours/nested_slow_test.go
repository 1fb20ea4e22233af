//go:build slow

package behaviours

import (
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 58
func TestFibOnAnyNumberOfCPUs(t *testing.T) {
	for _, cpus := range []float64{1, 3} {
		ctx := peertest.Run(t, node.Config{CPUs: cpus})
		if n, err := raygo.Get(ctx, fib.Remote(ctx, 9)); err != nil || n != 34 {
			t.Errorf("fib(9) on %v CPUs: %d, %v", cpus, n, err)
		}
		allBack(t, ctx)
	}
}
