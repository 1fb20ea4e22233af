//go:build slow

package behaviours

import (
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

func TestFib(t *testing.T) {
	ctx := peertest.Run(t, node.Config{})
	got, err := raygo.Get(ctx, fib.Remote(ctx, 12))
	if err != nil || got != 144 {
		t.Fatalf("fib(12) = %d, %v", got, err)
	}
}
