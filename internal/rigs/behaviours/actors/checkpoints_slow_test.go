//go:build slow

package actors

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/raygo/raygo/simnet"
)

func TestALedgerLosesAndRepeatsNoTransfer(t *testing.T) {
	faults := map[string]func(*simnet.Cluster){
		"killed":  func(c *simnet.Cluster) { c.Kill(1) },
		"cut off": func(c *simnet.Cluster) { c.Partition([]int{1}) },
	}
	model := porcupine.Model{
		Init: func() any { return openingBooks },
		Step: func(state, input, output any) (bool, any) {
			return state.(books).after(input.(transfer)) == output, output
		},
	}
	for name, fault := range faults {
		for _, ballast := range []int{0, 1, 200 << 10} {
			t.Run(fmt.Sprint(name, " ", ballast), func(t *testing.T) {
				simnet.Run(t, simnet.Config{Peers: 3, Latency: 15 * time.Millisecond}, func(c *simnet.Cluster) {
					ctx := c.Driver(0)
					l := newLedger.Options(preferring(c, 1)).Remote(ctx, ballast)
					wantRestored(ctx, t, l, false)
					var callers sync.WaitGroup
					var seen [2][]porcupine.Operation
					for i := range seen {
						callers.Go(func() { seen[i] = bookAtRandom(ctx, t, l, uint64(i)) })
					}
					c.Advance(470 * time.Millisecond)
					fault(c)
					callers.Wait()
					if !porcupine.CheckOperations(model, append(seen[0], seen[1]...)) {
						t.Errorf("these are not the answers of one ledger: %+v", seen)
					}
					wantRestored(ctx, t, l, true)
					if ballast > 0 {
						want(ctx, t, readArchive.Remote(ctx, l), archiveSize)
					}
				})
			})
		}
	}
}
