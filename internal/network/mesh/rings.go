package mesh

import (
	"hash/fnv"
	"math"
	"math/rand/v2"
)

// maxRings bounds the rings, and so a peer's neighbours to twice as many.
const maxRings = 8

// rings keeps a peer's neighbours below half of a full mesh's links.
func rings(fullMesh int) int { return min(max(fullMesh/4, 1), maxRings) }

// placeOf hashes a peer's ID. onRing derives the peer's position on each ring from that hash.
func placeOf(id string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(id)) // never fails
	return h.Sum64()
}

// onRing returns a peer's position on one ring. It mixes the hash as SplitMix64 does, so that the orders of the rings
// are independent.
func onRing(place uint64, ring int) uint64 {
	x := place + uint64(ring+1)*0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// ringSet finds the peers that are next to this one on the rings, while peers come and go. It reads all peers again
// only when a neighbour has gone. That gets as much rarer as the cluster gets larger.
type ringSet struct {
	// self is this peer's place, and places has those of the others, by peer ID. The roster bounds them.
	self   uint64
	places map[string]uint64
	// nearest has this peer's two neighbours on each ring.
	nearest []nearest
	// outdated says that nearest must be found anew.
	outdated bool
}

// nearest is the peers after and before this one on a ring. least and most are how far ahead they are.
type nearest struct {
	after, before string
	least, most   uint64
}

func newRingSet(self string, rings int) *ringSet {
	return &ringSet{self: placeOf(self), places: map[string]uint64{}, nearest: make([]nearest, rings), outdated: true}
}

// set puts a peer on the rings, or takes it off.
func (r *ringSet) set(id string, on bool) {
	switch _, was := r.places[id]; {
	case on && !was:
		r.places[id] = placeOf(id)
		r.consider(id, r.places[id])
	case was && !on:
		delete(r.places, id)
		for _, n := range r.nearest {
			r.outdated = r.outdated || n.after == id || n.before == id
		}
	}
}

// consider makes a peer the neighbour wherever it is nearer than the present one.
func (r *ringSet) consider(id string, place uint64) {
	for ring := range r.nearest {
		n := &r.nearest[ring]
		ahead := onRing(place, ring) - onRing(r.self, ring) // wraps around
		if ahead <= n.least {
			n.least, n.after = ahead, id
		}
		if ahead >= n.most {
			n.most, n.before = ahead, id
		}
	}
}

// turn numbers the neighbours of another peer, which may have left the rings, and returns this one's number. Each of
// them finds its own without a message. Peers that are no neighbours come after them, at random.
func (r *ringSet) turn(id string) int {
	place := placeOf(id)
	for ring, n := range r.nearest {
		switch ahead := onRing(place, ring) - onRing(r.self, ring); {
		case ahead <= n.least:
			return 2 * ring
		case ahead >= n.most:
			return 2*ring + 1
		}
	}
	return 2*len(r.nearest) + rand.N(len(r.nearest))
}

// neighbours returns the peers that come before and after this one on each ring. There must be some.
func (r *ringSet) neighbours() map[string]bool {
	if r.outdated {
		r.outdated = false
		for ring := range r.nearest {
			r.nearest[ring] = nearest{least: math.MaxUint64}
		}
		for id, place := range r.places {
			r.consider(id, place)
		}
	}
	chosen := map[string]bool{}
	for _, n := range r.nearest {
		chosen[n.after], chosen[n.before] = true, true
	}
	return chosen
}
