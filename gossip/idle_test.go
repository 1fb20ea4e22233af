package gossip

import (
	"testing"
	"time"
)

// A peer that missed the rumour of a death is told to dial, by the neighbour with which it compares adverts.
func TestANeighbourTellsOfADeath(t *testing.T) {
	w := newMesh(t, 3)
	unaware, dead := w.peers[0], w.peers[2]
	unaware.step(&LinkIdle{Peer: dead.id})
	dead.gone = true
	w.run(w.now.Add(25 * time.Second)) // Silence alone takes longer.
	if len(unaware.quiet) == 0 || unaware.quiet[0] != dead.id {
		t.Errorf("it is told to dial %v", unaware.quiet)
	}
}

// After a partition, a neighbour has buried many that live.
func TestOnlyAFewAreDialledOnANeighboursWord(t *testing.T) {
	w := newMesh(t, 30)
	m, neighbour := w.peers[0], w.peers[1]
	for _, other := range w.peers[2:] {
		m.step(&LinkIdle{Peer: other.id})
	}
	for _, other := range w.peers[2:] {
		buried := &message{Kind: kindBuried, Stamps: []Stamp{other.advert().Stamp()}}
		m.step(&Frame{From: neighbour.id, Bytes: buried.bytes()})
	}
	if len(m.quiet) != maxChecks {
		t.Errorf("it is told to dial %d peers, want %d", len(m.quiet), maxChecks)
	}
}
