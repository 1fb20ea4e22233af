package mesh

import (
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/gossip"
)

// lose ends the idle links to n peers that are no neighbours, and returns those. byRumour says that nothing but a
// rumour made this peer dial them.
func (c crowd) lose(n int, byRumour bool) []string {
	w := c.m.roster
	lost := slices.DeleteFunc(c.m.Linked(), func(id string) bool { return w.neighbours[id] })[:n]
	for _, id := range lost {
		if byRumour {
			w.others[id].doubt = doubtChecked
		}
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

func TestALinkThatEndedByARumourLongAgoNeedsNoDial(t *testing.T) {
	c := newCrowd(t, 100)
	w := c.m.roster
	rumoured, direct := c.lose(2, true), c.lose(1, false)[0]
	w.forgetOld(time.Now().Add(time.Hour))
	c.m.known.goneForGood(rumoured[1], true, time.Now())
	if !w.sighted(rumoured[0], false) {
		t.Error("news of a peer that was lost by a rumour does not revive it")
	}
	if w.sighted(rumoured[1], false) || w.sighted(direct, false) {
		t.Error("hearsay revives a peer that is gone for good, or that was lost while it was needed")
	}
	c.reconcile(time.Now())
	if c.kept[rumoured[0]] != nil || c.kept[direct] == nil {
		t.Error("only the peer that was needed should be dialled")
	}
}

func TestAPeerThatWasLostByARumourIsDialledOnceWorkWaitsForIt(t *testing.T) {
	c := newCrowd(t, 100)
	lost := c.lose(3, true)
	holder, pinned, other := lost[0], lost[1], lost[2]
	c.m.Want([]string{holder})
	c.m.cfg.Handler = needyHandler{peer: pinned}
	c.m.roster.wantNeeded(time.Now())
	c.reconcile(time.Now())
	if c.kept[holder] == nil || c.kept[pinned] == nil || c.kept[other] != nil {
		t.Error("exactly the two peers that work waits for should be dialled")
	}
}
