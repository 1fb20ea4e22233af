package mesh

import (
	"testing"
	"time"
)

func TestOnlyLastingDelaysAreStrain(t *testing.T) {
	var meter strainMeter
	now := time.Now()
	ticks := func(n int, delay time.Duration) (strain int) {
		for range n {
			now = now.Add(250*time.Millisecond + delay)
			strain = meter.note(now, delay)
		}
		return strain
	}
	for _, step := range []struct {
		what  string
		ticks int
		delay time.Duration
		want  int
	}{
		{"a busy machine", 100, 15 * time.Millisecond, 1},
		{"one stall", 1, time.Minute, 1},
		{"after the stall", 1, 0, 1},
		{"some overload", 2, 70 * time.Millisecond, 3},
		{"a heavy overload", 2, 3 * time.Second, maxStrain},
		{"a pause in it", 4, 0, maxStrain},
		{"35 seconds after it", 136, 0, 1},
	} {
		if got := ticks(step.ticks, step.delay); got != step.want {
			t.Errorf("%s: strain %d, want %d", step.what, got, step.want)
		}
	}
}

func TestASmallClusterIgnoresStrain(t *testing.T) {
	c := newCrowd(t, 0)
	c.m.roster.setStrain(maxStrain)
	if got := c.m.roster.strain(); got != 1 {
		t.Errorf("strain %d, want 1", got)
	}
}

// needyHandler needs one peer.
type needyHandler struct {
	deafHandler
	peer string
}

func (h needyHandler) Needs(peer string) bool { return peer == h.peer }

func TestUnderStrainOnlyNeededPeersAreDialledOften(t *testing.T) {
	c := newCrowd(t, 100)
	w, peers := c.m.roster, c.m.Linked()
	needed, spare := peers[0], peers[1]
	c.m.cfg.Handler = needyHandler{peer: needed}
	w.down(needed)
	w.down(spare)
	c.m.cfg.Handler = deafHandler{} // The core forgets a peer with its link.
	if !w.needs(needed) || w.needs(spare) {
		t.Error("what was needed does not outlast the link")
	}
	if !w.redialsOften(needed) || !w.redialsOften(spare) {
		t.Error("without strain, a silent peer is not dialled often")
	}
	w.setStrain(2)
	if !w.redialsOften(needed) || w.redialsOften(spare) {
		t.Error("under strain, exactly the needed peer should be dialled often")
	}
}

// Of all peers, exactly one has each of the early turns to report a death.
func TestTheNeighboursOfADeadPeerTakeTurns(t *testing.T) {
	var ids []string
	for range 200 {
		_, id := newIdentity(t)
		ids = append(ids, id)
	}
	dead, living := ids[0], ids[1:]
	for _, isRemoved := range []bool{false, true} {
		turns := map[int]int{}
		for _, self := range living {
			r := newRingSet(self, maxRings)
			for _, id := range ids {
				r.set(id, id != self && (id != dead || !isRemoved))
			}
			r.neighbours()
			turns[r.turn(dead)]++
		}
		for turn := range 2 * maxRings {
			if turns[turn] > 1 || turn < 2 && turns[turn] == 0 { // A peer may be the neighbour on several rings.
				t.Errorf("removed from the rings %v: %d peers have turn %d", isRemoved, turns[turn], turn)
			}
		}
	}
}
