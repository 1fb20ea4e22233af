//go:build slow

package gossip

import (
	"slices"
	"testing"
	"time"
)

// An idle peer of a large cluster is rarely woken, but passes a change on as soon as a busy one does.
func TestAnIdlePeerSleepsUntilSomethingChanges(t *testing.T) {
	w := newMesh(t, 50)
	m, neighbour := w.peers[0], w.peers[1]
	for _, other := range w.peers[10:] {
		m.step(&LinkIdle{Peer: other.id})
		other.step(&LinkIdle{Peer: m.id})
	}
	w.run(w.now.Add(time.Minute))
	if tick, round := m.c.tickEvery(w.now), m.c.roundEvery(w.now); tick != time.Second || round != roundIdle {
		t.Fatalf("an idle peer ticks every %s and gossips every %s", tick, round)
	}
	for free := range int64(10) {
		w.run(w.now.Add(idleAfter + 11*time.Second))
		m.step(&SelfLoad{Free: 1 + free})
		w.run(w.now.Add(roundCalm + 500*time.Millisecond))
		knows := func(other *member) bool { return other.c.View().Load(m.id).Free == 1+free }
		if !slices.ContainsFunc(w.peers[1:10], knows) {
			t.Fatalf("no neighbour has heard of change %d", free)
		}
	}
	w.run(w.now.Add(idleAfter))
	m.step(&LinkDown{Peer: neighbour.id})
	if wait := m.c.Next().Sub(w.now); wait > 250*time.Millisecond {
		t.Errorf("the next tick comes %s after the end of a link", wait)
	}
}
