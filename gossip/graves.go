package gossip

import "math"

// grave is what was last known of a dead incarnation. A load with a higher beat, or an advert with a higher seq, shows
// that the peer has run since.
type grave struct{ incarnation, beat, seq uint64 }

// Bury marks a peer's incarnation, and all earlier ones, as dead.
func (v *View) Bury(peer string, incarnation uint64) {
	if peer == v.self || v.isBuried(peer, incarnation) {
		return
	}
	if _, listed := v.graves[peer]; !listed {
		v.buried = append(v.buried, peer)
		if len(v.buried) > maxGraves {
			delete(v.graves, v.buried[0])
			v.buried = v.buried[1:]
		}
	}
	g := grave{incarnation: incarnation, seq: math.MaxUint64} // Without an advert, none is known to be later.
	if e := v.known[peer]; e != nil && (e.advert == nil || e.advert.Incarnation <= incarnation) {
		if e.load != nil && e.load.Incarnation == incarnation {
			g.beat = e.load.Beat
		}
		if e.advert != nil && e.advert.Incarnation == incarnation {
			g.seq = e.advert.Seq
		}
		v.remove(e)
	}
	v.graves[peer] = g
}

func (v *View) isBuried(peer string, incarnation uint64) bool {
	return incarnation <= v.graves[peer].incarnation
}

// unbury undoes Bury for one incarnation. It names the advert that was buried, and reports whether there was one.
func (v *View) unbury(peer string, incarnation uint64) (buried Stamp, ok bool) {
	g, listed := v.graves[peer]
	if !listed || g.incarnation != incarnation {
		return Stamp{}, false
	}
	v.graves[peer] = grave{incarnation: incarnation - 1, seq: math.MaxUint64}
	return Stamp{Peer: peer, Incarnation: incarnation, Seq: g.seq}, g.seq != math.MaxUint64
}

// outlives reports whether a load shows that a buried peer has run since it was last heard of.
func (v *View) outlives(l Load) bool {
	g, listed := v.graves[l.Peer]
	if !listed || l.Incarnation != g.incarnation || l.Beat <= g.beat {
		return false
	}
	g.beat = l.Beat
	v.graves[l.Peer] = g
	return true
}

// refutes is outlives for an advert.
func (v *View) refutes(a *Advert) bool {
	g, listed := v.graves[a.Peer]
	if !listed || a.Incarnation != g.incarnation || a.Seq <= g.seq || !v.verify(a.Peer, a.signed(), a.Sig) {
		return false
	}
	g.seq = a.Seq
	v.graves[a.Peer] = g
	return true
}
