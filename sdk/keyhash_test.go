package raygo

import (
	"fmt"
	"math"
	"net/netip"
	"testing"
	"time"
)

func TestEqualKeysHaveEqualHashes(t *testing.T) {
	now, hash, seen := time.Now(), keyHasher[any](), map[uint64]bool{}
	for _, pair := range [][2]any{
		{int32(-5), int64(-5)},
		{0.0, math.Copysign(0, -1)},
		{now, now.Round(0).In(time.FixedZone("east", 3600))},
		{netip.MustParseAddr("10.0.0.1"), netip.AddrFrom4([4]byte{10, 0, 0, 1})},
		{struct{ a, b string }{"x", "y"}, [2]string{"x", "y"}},
	} {
		a, errA := hash(pair[0])
		b, errB := hash(pair[1])
		if a != b || seen[a] || errA != nil || errB != nil {
			t.Errorf("%v: %x, %v and %x, %v", pair, a, errA, b, errB)
		}
		seen[a] = true
	}
	if _, err := SplitByKey([]int{1}, 2, func(n int) *int { return &n }); err == nil {
		t.Error("a pointer was accepted as a key")
	}
}

func TestRegularKeysSplitEvenly(t *testing.T) {
	rows := make([]int, 16_000)
	for i := range rows {
		rows[i] = i
	}
	for _, key := range []func(int) any{
		func(n int) any { return n << 10 },
		func(n int) any { return float64(n) },
		func(n int) any { return fmt.Sprint(n, "@example.com") },
	} {
		pieces, err := SplitByKey(rows, 16, key)
		if err != nil {
			t.Fatal(err)
		}
		for _, piece := range pieces {
			if len(piece) < 850 || len(piece) > 1150 {
				t.Errorf("keys such as %v: a piece has %d rows, want about 1000", key(1), len(piece))
			}
		}
	}
}
