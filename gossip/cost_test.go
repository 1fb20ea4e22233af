package gossip

import (
	"fmt"
	"math"
	"slices"
	"testing"
)

// viewOf returns a view that knows the adverts of n peers, p0 and so on.
func viewOf(t testing.TB, n int) *View {
	v := NewView("self", func(string, []byte, []byte) bool { return true })
	for i := range n {
		if _, err := v.Put(&Advert{Peer: fmt.Sprint("p", i), Incarnation: 1}); err != nil {
			t.Fatal(err)
		}
	}
	return v
}

// The search for quiet peers looks at none of which there is news, however many those are.
func TestOnlyQuietPeersAreLookedAt(t *testing.T) {
	for _, n := range []int{100, MaxPeers} {
		v, looked := viewOf(t, n), 0
		watched := func(peer string) bool {
			looked++
			return peer == "p1"
		}
		for period := range uint64(2 * (maxQuietPeriods + 1)) {
			for i := 2; i < n; i++ {
				v.PutLoad(Load{Peer: fmt.Sprint("p", i), Incarnation: 1, Beat: period + 1})
			}
			var want []string
			if period%(maxQuietPeriods+1) == maxQuietPeriods {
				want = []string{"p0"}
			}
			if got := v.quiet(maxQuietPeriods, watched); !slices.Equal(got, want) {
				t.Fatalf("among %d, %v are quiet in period %d, want %v", n, got, period, want)
			}
		}
		if looked != 4 {
			t.Errorf("among %d peers it looked %d times, want twice at each of the two without news", n, looked)
		}
	}
}

// BenchmarkPeriod is what a view costs in a period of compareEvery in which nothing differs.
func BenchmarkPeriod(b *testing.B) {
	for _, n := range []int{100, MaxPeers} {
		b.Run(fmt.Sprint("peers=", n), func(b *testing.B) {
			v := viewOf(b, n)
			for b.Loop() {
				v.quiet(math.MaxInt32, func(string) bool { return false })
				v.Differing(v.Hashes())
			}
		})
	}
}
