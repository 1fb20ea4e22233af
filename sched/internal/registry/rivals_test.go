package registry

import (
	"fmt"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// wronglyRecovered cuts the leader off with a change under way, and has a person give the others up there. It returns
// that machine, and one of the others without a copy.
func wronglyRecovered(t *testing.T, seed uint64) (w *world, lone, other *machine) {
	w = startWorld(t, seed, 3, seed%3 == 0)
	other = w.late()
	other.put("k", "old")
	lone = w.machine(other.d.View().Leader)
	w.cut(lone)
	lone.try(msg.RegistryRequest{Op: msg.PutValue, Key: valueKey("under way")}, 10*time.Second)
	other = w.late()
	lone.do(&msg.RegistryRecover{})
	return w, lone, other
}

func TestOfTwoDirectoriesNeitherChangesUntilAPersonChooses(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w, lone, other := wronglyRecovered(t, seed)
			sides := []*machine{lone, other}
			for _, m := range sides {
				m.put("k", m.id)
				m.actor("both")
				m.actor(m.id)
			}
			w.cut()
			w.run(5 * time.Second)
			lone.waits(time.Minute, "the cluster has 2 name registries")
			other.waits(time.Minute, "the cluster has 2 name registries")
			if len(w.lost) > 0 {
				t.Fatalf("actors have lost their names: %v", w.lost)
			}

			kept, dropped := sides[seed%2], sides[1-seed%2]
			keeper := dropped.voters()[0]
			sides[seed/2%2].do(&msg.RegistryChoice{Keep: kept.d.charter.Founding.ID})
			w.run(10 * time.Second)
			for _, m := range w.machines {
				m.reads("k", kept.id)
			}
			if holders := w.holders(nameKey("both")); len(holders) != 1 || holders[0] != kept {
				t.Errorf("%d actors have the name, or the wrong one", len(holders))
			}
			if kept.actor(dropped.id).Job() != dropped.job || keeper.setAside != 1 {
				t.Errorf("a name of one side is lost, or %d copies are set aside", keeper.setAside)
			}
		})
	}
}

func TestOneDeletionMakesARival(t *testing.T) {
	w, lone, other := wronglyRecovered(t, 1)
	other.ask(msg.DeleteValue, valueKey("k"), "")
	w.run(time.Second)
	w.cut()
	w.run(5 * time.Second)
	lone.waits(time.Minute, "(names: 0, keys: 0)")
	w.cut(lone)
	other.waits(5*time.Minute, "--keep")
}

func TestARegistryThatHasNotChangedFollowsItsSuccessor(t *testing.T) {
	for seed := range uint64(6) {
		w, lone, _ := wronglyRecovered(t, seed)
		lone.put("k", "new")
		w.cut()
		w.run(10 * time.Second)
		for _, m := range w.machines {
			m.reads("k", "new")
		}
	}
}
