package manual

import (
	"context"
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

var tokyo = raygo.RegisterZone(time.FixedZone("JST", 9*3600))

var CountByDay = raygo.Func1(countByDay)

func countByDay(_ context.Context, day int) (map[time.Time]int, error) {
	return map[time.Time]int{time.Date(2026, 1, day, 0, 0, 0, 0, tokyo): 1}, nil
}

func TestAKeyInARegisteredZoneIsFound(t *testing.T) {
	counts, err := raygo.Get(ctx, CountByDay.Remote(ctx, 2))
	if err != nil || counts[time.Date(2026, 1, 2, 0, 0, 0, 0, tokyo)] != 1 {
		t.Errorf("got %v, %v", counts, err)
	}
}
