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

// Many more parents than CPUs wait for children, and end. behaviour 50,
// behaviour 54, behaviour 55
func TestManyParentsOfFewChildren(t *testing.T) {
	p := peertest.Start(t, node.Config{})
	ctx := p.Driver()
	var refs []raygo.Ref[int]
	for i := range 1000 {
		refs = append(refs, threeChildren.Remote(ctx, i))
	}
	got, err := raygo.GetAll(ctx, refs)
	if err != nil {
		t.Fatal(err)
	}
	for i, v := range got {
		if want := i*i + (i+1)*(i+1) + (i+2)*(i+2); v != want {
			t.Fatalf("parent %d: %d, want %d", i, v, want)
		}
	}
	if n := len(p.Account().PIDs); n > 64+16*2 {
		t.Fatalf("%d workers", n)
	}
	allBack(t, ctx)
}
