//go:build slow

package behaviours

import (
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 58, behaviour 9
func TestFibOfFifteen(t *testing.T) {
	ctx := peertest.Run(t, node.Config{})
	if got, err := raygo.Get(ctx, fib.Remote(ctx, 15)); err != nil || got != 610 {
		t.Fatalf("fib(15) = %d, %v", got, err)
	}
	allBack(t, ctx)
}
