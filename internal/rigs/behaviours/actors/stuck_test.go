package actors

import (
	"bytes"
	"context"
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

var Take = raygo.Method2((*Counter).Take)

// Take is slow, and counts.
func (c *Counter) Take(ctx context.Context, _ []byte, d time.Duration) (int, error) {
	c.n++
	return laterFn(ctx, d, c.n)
}

func TestLargeArgumentsTravelWhileTheActorWorks(t *testing.T) {
	simulate(t, func(ctx context.Context, c *simnet.Cluster, there raygo.Option) {
		counter := NewCounter.Options(there).Remote(ctx, 0)
		want(ctx, t, Add.Remote(ctx, counter, 0), 0)
		c.SetLink(0, 1, simnet.Link{Latency: 50 * time.Millisecond})
		began := time.Now()
		var calls []raygo.Ref[int]
		for i := range 10 {
			calls = append(calls, Take.Remote(ctx, counter, bytes.Repeat([]byte{byte(i)}, 200<<10), time.Second))
		}
		for i, r := range calls {
			want(ctx, t, r, i+1)
		}
		if took := time.Since(began); took > 11*time.Second {
			t.Errorf("ten calls of a second took %s", took)
		}
	})
}
