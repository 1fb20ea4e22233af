package worlds_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/raygo/raygo/internal/rigs/world"
	"github.com/raygo/raygo/internal/testmode"
)

// oneCounter is a counter that may restart: once an incarnation has answered, no earlier one does, and each
// counts up. Calls without an answer may have run, so counts may be skipped.
var oneCounter = porcupine.Model{
	Init: func() any { return uint64(0) },
	Step: func(state, _, output any) (bool, any) { return output.(uint64) > state.(uint64), output },
}

// ofOneCounter reports whether each actor's answers are linearizable.
func ofOneCounter(calls []*world.Call) bool {
	histories := map[int][]porcupine.Operation{}
	for _, c := range calls {
		if c.Answered {
			histories[c.Actor] = append(histories[c.Actor], porcupine.Operation{
				Call: int64(c.From), Return: int64(c.To), Output: uint64(c.Incarnation)<<32 | uint64(c.Count),
			})
		}
	}
	for _, history := range histories {
		// The checker tries calls that overlap in the order of their beginnings, and an outage makes dozens
		// overlap. So it is told that none can begin before the calls that were counted ahead of it.
		slices.SortFunc(history, func(a, b porcupine.Operation) int {
			return cmp.Compare(a.Output.(uint64), b.Output.(uint64))
		})
		for i := 1; i < len(history); i++ {
			history[i].Call = max(history[i].Call, min(history[i-1].Call+1, history[i].Return))
		}
		if !porcupine.CheckOperations(oneCounter, history) {
			return false
		}
	}
	return true
}

func TestTheCheckerFindsAnOldIncarnationAndARepeatedCount(t *testing.T) {
	first := &world.Call{From: 1, To: 2, Answered: true, Incarnation: 2, Count: 5}
	for later, want := range map[[2]uint32]bool{{2, 6}: true, {3, 1}: true, {2, 5}: false, {1, 9}: false} {
		second := &world.Call{From: 3, To: 4, Answered: true, Incarnation: later[0], Count: later[1]}
		if ofOneCounter([]*world.Call{first, second}) != want {
			t.Errorf("incarnation and count %v after [2 5]: want %t", later, want)
		}
	}
}

// Invariants 14, 15 and 16, beside all others, under kills, freezes, partitions and restarts.
func TestActorWorlds(t *testing.T) {
	n := max(1, *count/10)
	if testmode.Reduced() {
		n = min(n, 8)
	}
	for seed := *first; seed < *first+uint64(n); seed++ {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			actorWorld(t, seed, world.Options{Neighbours: *neighbours})
		})
	}
}

func actorWorld(t *testing.T, seed uint64, o world.Options) {
	if *words != "" {
		o.Trace = 1 << 18
	}
	o.Publishing = publishingOf(seed)
	w := world.Actors(seed, o)
	switch err := w.Finish(limit); {
	case err != nil:
		t.Error(err)
	case len(w.Calls) < 20:
		t.Errorf("the world has made only %d calls", len(w.Calls))
	case !ofOneCounter(w.Calls):
		t.Error("invariant 14: the answers are not those of one counter")
	}
	if t.Failed() && *words != "" {
		t.Logf("transcript:\n%s", w.Transcript(strings.Split(*words, ",")...))
	}
}
