package mesh

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// Both sides must choose each other without a message, so the way by which a peer came to its view may not matter.
func TestNeighboursDependOnlyOnWhoIsThere(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, there := newRingSet("self", 2), map[string]bool{}
		for range 60 {
			id, on := rapid.SampledFrom(namedPeers(12)).Draw(t, "peer"), rapid.Bool().Draw(t, "comes")
			r.set(id, on)
			include(there, id, on)
			if len(there) == 0 || rapid.Bool().Draw(t, "more changes come first") {
				continue
			}
			peers, want := append([]string{"self"}, slices.Sorted(maps.Keys(there))...), map[string]bool{}
			for _, i := range ringNeighbours(peers, 2)[0] {
				want[peers[i]] = true
			}
			if got := r.neighbours(); !maps.Equal(got, want) {
				t.Fatalf("among %v the neighbours are %v, want %v", peers, got, want)
			}
		}
	})
}
