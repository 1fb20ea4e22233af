package place

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/sched/internal/ready"
)

func TestAQueueAgreesWithASearchOfAllItsNodes(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var q taskQueue
	var all []*node
	for serial := range uint64(3000) {
		if len(all) > 0 && rng.IntN(100) < 48 {
			i := rng.IntN(len(all))
			q.remove(all[i])
			all = slices.Delete(all, i, i+1)
		} else {
			n := &node{
				ticket: &ready.Ticket{Depth: rng.Int32N(2)}, serial: serial, submitted: rng.Int64N(20),
				order: rng.Uint64N(20), path: time.Duration(rng.IntN(5)), reads: rng.IntN(2) == 0,
				awaited: rng.IntN(50) == 0,
			}
			q.insert(n)
			all = append(all, n)
		}
		var first, urgent, oldest *node
		for _, n := range all {
			first, urgent, oldest = best(first, n, runsBefore), best(urgent, n, isMoreUrgent), best(oldest, n, isOlder)
		}
		listed := slices.Collect(q.backward)
		if q.first() != first || q.mostUrgent() != urgent || q.oldest() != oldest || len(listed) != len(all) {
			t.Fatalf("they differ after %d changes", serial+1)
		}
	}
}
