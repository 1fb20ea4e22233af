//go:build slow

package actors

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

func TestAStuckActorHoldsUpOnlyThoseWhoFillItsMailbox(t *testing.T) {
	simulate(t, func(ctx context.Context, c *simnet.Cluster, there raygo.Option) {
		stuck, other := NewCounter.Options(there).Remote(ctx, 0), NewCounter.Options(there).Remote(ctx, 0)
		early := Add.Remote(ctx, stuck, 5)
		Sleep.Remote(ctx, stuck, time.Minute)
		var calls atomic.Int64
		last := make(chan raygo.Ref[bool])
		go func() {
			var r raygo.Ref[bool]
			for began := time.Now(); time.Since(began) < 50*time.Second; {
				r = Keep.Remote(ctx, stuck, ballast, raygo.Ref[int]{})
				if calls.Add(1)%100 == 0 {
					time.Sleep(10 * time.Millisecond)
				}
			}
			last <- r
		}()
		c.Advance(20 * time.Second)
		made, began := calls.Load(), time.Now()

		want(ctx, t, early, 5)
		want(ctx, t, Add.Remote(ctx, other, 1), 1)
		want(ctx, t, Keep.Remote(ctx, other, bytes.Repeat([]byte{1}, 1<<20), early), true)
		want(ctx, t, addInTask.Options(there).Remote(ctx, Order{To: other, By: 1}), 2)
		want(ctx, t, Add.Remote(ctx, NewCounter.Options(there).Remote(ctx, 7), 1), 8)
		if took := time.Since(began); took > time.Second {
			t.Errorf("other calls of the same program took %s", took)
		}
		c.Advance(10 * time.Second)
		if calls.Load() != made {
			t.Errorf("the caller has gone on from %d calls to %d", made, calls.Load())
		}
		want(ctx, t, <-last, true)
	})
}
