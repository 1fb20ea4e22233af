//go:build slow

package actors

import (
	"context"
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

// More is said again after the partition than a link queues.
func TestABacklogOutlastsAPartition(t *testing.T) {
	simulate(t, func(ctx context.Context, c *simnet.Cluster, there raygo.Option) {
		var results []raygo.Ref[[]byte]
		for range 2 {
			counter := NewCounter.Options(there).Remote(ctx, 0)
			want(ctx, t, Add.Remote(ctx, counter, 1), 1)
			get(ctx, t, Bytes.Remote(ctx, counter, 95<<10)) // From now on such results come in reports.
			Sleep.Remote(ctx, counter, 2*time.Second)
			for range 400 {
				results = append(results, Bytes.Remote(ctx, counter, 95<<10))
			}
		}
		c.Advance(500 * time.Millisecond)
		c.Partition([]int{1})
		time.AfterFunc(20*time.Second, c.Heal)
		for _, r := range results {
			get(ctx, t, r)
		}
	})
}
