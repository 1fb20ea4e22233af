package mesh

import (
	"slices"
	"testing"

	"github.com/raygo/raygo/gossip"
)

// lose ends the resting links to n peers that are no neighbours, and returns those. byRumour says that nothing but a
// rumour made this peer dial them.
func (c crowd) lose(n int, byRumour bool) []string {
	w := c.m.roster
	lost := slices.DeleteFunc(c.m.Linked(), func(id string) bool { return w.neighbours[id] })[:n]
	for _, id := range lost {
		w.others[id].checked = byRumour
		w.down(id)
		w.judged(&gossip.Judged{Peer: id, Incarnation: 1, Health: gossip.Gone, Broken: true})
	}
	return lost
}

func TestTheSearchLeavesToGossipWhomThatCanBringBack(t *testing.T) {
	c := newCrowd(t, 200)
	c.lose(100, true)
	needed := c.lose(5, false)
	round, _ := c.m.searchRound(nil)
	isMissed := func(id string) bool { return !slices.Contains(round, id) }
	if len(round) != len(needed)+searchRumoured || slices.ContainsFunc(needed, isMissed) {
		t.Errorf("a round dials %d peers, want the %d that only a dial brings back and %d more",
			len(round), len(needed), searchRumoured)
	}
}
