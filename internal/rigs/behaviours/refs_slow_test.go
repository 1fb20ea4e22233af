//go:build slow

package behaviours

import (
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 148
func TestManyDroppedRefs(t *testing.T) {
	peertest.NeedsOwnPeers(t, "its bound on the heap is for one peer without a log")
	n := testmode.Size(100_000, 1_000_000)
	p := peertest.Start(t, node.Config{MaxEvents: 1000}) // what is kept of finished tasks is bounded as well
	ctx := p.Driver()
	// Each ref is dropped at once; now and then one is got, or the queue would
	// grow as fast as it can be filled.
	run := func(n int) {
		for i := range n {
			r := square.Remote(ctx, i)
			if i%1000 != 999 {
				continue
			}
			if v, err := raygo.Get(ctx, r); err != nil || v != i*i {
				t.Fatalf("task %d: %d, %v", i, v, err)
			}
		}
		holds(t, p, 0)
	}
	run(n / 10)
	before := liveHeap()
	run(n - n/10)
	// The peer and the driver are both in this process. Tables keep the size of
	// their fullest moment, which differs; a record kept of each task would be
	// 100 MiB and more.
	if grown := liveHeap() - before; grown > 32<<20 {
		t.Fatalf("%d KiB more are in use after %d tasks than after a tenth of them", grown>>10, n)
	}
}
