//go:build slow

package actors

import (
	"context"
	"strings"
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

func TestAFullMailbox(t *testing.T) {
	simulate(t, func(ctx context.Context, _ *simnet.Cluster, _ raygo.Option) {
		c := NewCounter.Remote(ctx, 0)
		Sleep.Remote(ctx, c, 30*time.Second)
		var last raygo.Ref[bool]
		for began, calls := time.Now(), 0; time.Since(began) < 25*time.Second; calls++ {
			last = Keep.Remote(ctx, c, ballast, raygo.Ref[int]{})
			if calls%100 == 0 {
				time.Sleep(10 * time.Millisecond)
			}
			if calls > 200_000 {
				t.Fatal("the caller is not held back")
			}
		}
		want(ctx, t, last, true)
		if got := get(ctx, t, Flood.Remote(ctx, c, c)); !strings.Contains(got, "mailbox is full") {
			t.Errorf("an actor that floods itself: %s", got)
		}
	})
}
