//go:build slow

package worlds_test

import (
	"fmt"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/rigs/world"
)

// What must hold 5: liars harm nobody.
func TestLiarsHarmNothing(t *testing.T) {
	for seed := range uint64(5) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			peers := machines(6, 3)
			peers[2].Lie = world.Lie{Garbage: 0.3}
			peers[3].Lie = world.Lie{Refuse: 0.5, Lose: 0.5}
			peers[4].Lie = world.Lie{Garbage: 0.3, Refuse: 0.5}
			g := program(class(retries(-1)), class(strategy(model.StrategySpread), retries(-1)))
			for i := range 200 {
				calls(g, 1, i%2, 50*ms, func(x *world.Task) {
					if i >= 20 {
						x.Deps = []int{i - 20}
					}
				})
			}
			w := world.New(world.Config{Seed: seed, Peers: peers})
			w.Start(0, start, g)
			w.Start(1, start, g)
			if err := w.Finish(limit); err != nil {
				t.Fatal(err)
			}
		})
	}
}
