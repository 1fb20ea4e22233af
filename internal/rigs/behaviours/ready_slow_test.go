//go:build slow

package behaviours

import (
	"runtime"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

func TestReady(t *testing.T) {
	p := peertest.Start(t, node.Config{})
	t.Run("counts and order", func(t *testing.T) { testReadyOrder(t, p) })
	t.Run("failed", func(t *testing.T) { // behaviour 44
		ctx, d := p.DriverFor(t), newDesk(t)
		refs := []raygo.Ref[string]{
			visit.Remote(ctx, d.path, "held"), visit.Options(raygo.MaxRetries(0)).Remote(ctx, d.path, "dies"),
		}
		for _, v := range d.several(t, 2) {
			if v.Name == "dies" {
				v.leave(t, "die")
			}
		}
		ready, pending, err := raygo.Wait(ctx, refs, 1)
		if err != nil || !slices.Equal(ready, refs[1:]) || !slices.Equal(pending, refs[:1]) {
			t.Errorf("%v, %v, %v", ready, pending, err)
		}
	})
	t.Run("streams", func(t *testing.T) { testReadyStreams(t, p) })
}

// behaviour 47: what one turn of the loop allocates and computes does not grow
// with the refs that are left. A cost that did would be ten times as much. It is
// the thread's own processor time, so that other work beside it does not count.
func TestWaitOneByOneIsLinear(t *testing.T) {
	ctx := peertest.Run(t, node.Config{})
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	each := map[int]turnCost{}
	for _, n := range []int{10_000, 100_000} {
		refs := raygo.Map(ctx, square, make([]int, n))
		if _, err := raygo.GetAll(ctx, refs); err != nil {
			t.Fatal(err)
		}
		before := costNow(t)
		turns := 0
		for pending := refs; len(pending) > 0; turns++ {
			var err error
			if _, pending, err = raygo.Wait(ctx, pending, 1); err != nil {
				t.Fatal(err)
			}
		}
		after := costNow(t)
		if turns != n {
			t.Fatalf("%d turns for %d refs", turns, n)
		}
		each[n] = turnCost{(after.bytes - before.bytes) / float64(n), (after.cpu - before.cpu) / float64(n)}
		raygo.Release(anyRefs(refs)...)
	}
	t.Logf("bytes and processor seconds for each ref: %v", each)
	small, large := each[10_000], each[100_000]
	if large.bytes > 2*small.bytes || large.cpu > 5*small.cpu {
		t.Errorf("of 10,000: %v, of 100,000: %v", small, large)
	}
}
