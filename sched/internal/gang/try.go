package gang

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// reserveWait is how long a peer may take to answer Reserve, beyond its wait for short tasks.
const reserveWait = 5 * time.Second

// try is a plan whose bundles are being reserved.
type try struct {
	holding msg.Holding
	began   time.Time
	spots   []Spot

	// peers were sent Reserve, and get Unreserve if the try fails. silent has the peers of the plan
	// that have not agreed yet. The group is placed when it is empty.
	peers  []string
	silent map[string]bool
}

// Tries reports whether bundles belong to a try that is still open.
func (p *Placer) Tries(h msg.Holding) bool {
	w := p.byID[h.Group]
	return w != nil && w.try != nil && w.try.holding == h
}

// reserve asks each peer of a plan for its bundles.
func (p *Placer) reserve(w *want, spots []Spot, shortRun time.Duration) {
	p.number++
	t := &try{
		holding: msg.Holding{Group: w.id, Award: p.number}, began: p.step.Now, spots: spots, silent: map[string]bool{},
	}
	shares := map[string][]msg.Bundle{}
	for _, s := range spots {
		shares[s.Peer] = append(shares[s.Peer], msg.Bundle{Index: s.Bundle, Bundle: w.options.Bundles[s.Bundle]})
		t.silent[s.Peer] = true
	}
	w.try = t
	p.trying[w] = true
	for _, peer := range slices.Sorted(maps.Keys(shares)) {
		if w.try == t {
			t.peers = append(t.peers, peer)
			p.host.Send(peer, &msg.Reserve{
				Holding: t.holding, Bundles: shares[peer], Patience: shortRun, Devices: w.devices,
			})
		}
	}
	if w.try != t {
		return
	}
	p.step.AfterIf(shortRun+reserveWait, func() bool { return w.try == t }, func() {
		p.abort(w, "peer "+slices.Min(slices.Collect(maps.Keys(t.silent)))+" did not free resources in time")
		p.pause(0)
	})
}

// Reserved takes a peer's answer to Reserve. One for a try that is over needs no reply: its Unreserve
// has been sent, or was lost with a link, and then the peer's inventory names the bundles.
func (p *Placer) Reserved(peer string, m *msg.Reserved) {
	w := p.byID[m.Holding.Group]
	if !p.Tries(m.Holding) || !w.try.silent[peer] {
		return
	}
	t := w.try
	delete(t.silent, peer)
	switch {
	case m.Refusal != "":
		p.abort(w, "peer "+peer+" refused: "+m.Refusal)
		p.pause(0)
	case len(t.silent) == 0:
		p.endTry(w)
		p.drop(w)
		p.host.Placed(t.holding, t.spots)
	}
}

// beat replaces a group's try if the bundles that still wait for tasks fit into room that is free now.
func (p *Placer) beat(w *want, r *round) {
	old := w.try
	won := slices.DeleteFunc(slices.Clone(old.spots), func(s Spot) bool { return old.silent[s.Peer] })
	at := slices.Clone(w.at)
	for _, s := range won {
		at[s.Bundle] = s.Peer
	}
	spots := Plan(w.options, at, r.free)
	if spots == nil {
		return
	}
	r.take(w, spots)

	// A Reserve swaps what a peer holds in one step. An Unreserve before it would let tasks start there.
	holders := slices.DeleteFunc(slices.Clone(old.peers), func(peer string) bool { return old.silent[peer] })
	old.peers = slices.Sorted(maps.Keys(old.silent))
	p.abort(w, "")
	p.reserve(w, slices.Concat(won, spots), r.shortRun)
	for _, peer := range holders { // in case one has refused
		p.host.Send(peer, new(msg.Unreserve(old.holding)))
	}
}

// endTry forgets a group's try, and tells no peer.
func (p *Placer) endTry(w *want) {
	w.try = nil
	delete(p.trying, w)
}

// abort ends a group's try, if it has one, and gives back what that has won.
func (p *Placer) abort(w *want, why string) {
	t := w.try
	if t == nil {
		return
	}
	p.endTry(w)
	w.refusal = cmp.Or(why, w.refusal)
	for _, peer := range t.peers {
		p.host.Send(peer, new(msg.Unreserve(t.holding)))
	}
}
