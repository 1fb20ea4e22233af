package worlds_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/world"
	"github.com/raygo/raygo/internal/testmode"
)

// The invariants hold when about half of the peers are up and cannot run tasks. Without other faults, no task
// fails because of them.
func TestWorldsWithBrokenPeers(t *testing.T) {
	n := *count / 4
	if testmode.Reduced() {
		n = min(n, 10)
	}
	seeds := []uint64{1798612795029} // several peers in turn refuse a task that is spread
	for i := range n {
		seeds = append(seeds, *first+uint64(i))
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			o := world.Options{Peers: *peers, Broken: true}
			if *words != "" {
				o.Trace = 1 << 18
			}
			w := world.Random(seed, o)
			if err := w.Finish(limit); err != nil {
				if *words != "" {
					t.Logf("transcript:\n%s", w.Transcript(strings.Split(*words, ",")...))
				}
				t.Error(err)
			}
		})
	}
}
