package gang

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
)

const (
	// A first round asks askLeast peers, or askPerBundle for each bundle if that is more. Each
	// further round asks twice as many.
	askLeast     = 32
	askPerBundle = 4

	// Where links are idle, rounds grow only to askMostTimes the first. askBlind of the peers are then chosen at
	// random, because gossip does not say where short tasks run.
	askMostTimes = 4
	askBlind     = 2

	// maxKinds bounds the different bundles for which a round looks for promising peers.
	maxKinds = 16
)

// Prospect is what an owner knows of a peer that it has not asked.
type Prospect struct {
	// IdleLink says that a question to the peer costs a dial.
	IdleLink bool
	// Free is what was free there by the last gossip, or nil.
	Free map[string]model.Quantity
}

// sample chooses the other peers to ask, among those that could hold a bundle of some group.
func (p *Placer) sample(wants []*want) []Machine {
	useful, preferred, bundles := map[string]bool{}, map[string]bool{}, 0
	for _, w := range wants {
		bundles += len(w.at) * w.wants.Len()
		preferred[w.options.Prefer] = true
		for _, b := range newProblem(w.options, w.at, p.machines).bins {
			useful[b.peer] = true
		}
	}
	all := slices.DeleteFunc(slices.Clone(p.machines), func(m Machine) bool {
		return m.Peer == p.self || !useful[m.Peer]
	})
	connected := slices.DeleteFunc(slices.Clone(all), func(m Machine) bool { return p.host.Prospect(m.Peer).IdleLink })
	p.step.Rand.Shuffle(len(all), func(i, k int) { all[i], all[k] = all[k], all[i] })
	first := max(askLeast, askPerBundle*bundles)
	most := first << min(p.failures, 10)
	if len(connected) < len(all) {
		most = min(most, askMostTimes*first)
	}
	if len(connected) < len(all) && most < len(all) {
		all = p.fewestDials(wants, all, connected)
	}
	var chosen []Machine
	for i, m := range all {
		if i < most || preferred[m.Peer] {
			chosen = append(chosen, m)
		}
	}
	return chosen
}

// fewestDials reorders shuffled peers, so that a group which waits long does not connect its owner to all of them.
// After a few at random come the promising ones, and then the connected ones. These keep their order, so the same
// are asked in each round and the links to the others can go idle.
func (p *Placer) fewestDials(wants []*want, shuffled, connected []Machine) (ordered []Machine) {
	listed := map[string]bool{}
	for _, m := range slices.Concat(shuffled[:askBlind], p.promising(wants, shuffled), connected, shuffled) {
		if !listed[m.Peer] {
			listed[m.Peer], ordered = true, append(ordered, m)
		}
	}
	return ordered
}

// promising lists the peers that had room for a bundle, and all that could hold one which few peers can. The kinds of
// bundle take turns, because a plan needs peers for all of them in one round.
func (p *Placer) promising(wants []*want, among []Machine) (all []Machine) {
	var lists [][]Machine
	for _, b := range kindsOf(wants) {
		could := map[string]bool{}
		for _, bin := range newProblem(&model.GroupOptions{Bundles: []model.Bundle{b}}, []string{""}, among).bins {
			could[bin.peer] = true
		}
		needs := b.Amounts()
		lists = append(lists, slices.DeleteFunc(slices.Clone(among), func(m Machine) bool {
			return !could[m.Peer] || len(could) > askLeast && !p.host.Prospect(m.Peer).covers(needs)
		}))
	}
	for i := range among {
		for _, list := range lists {
			if i < len(list) {
				all = append(all, list[i])
			}
		}
	}
	return all
}

// kindsOf returns up to maxKinds different bundles that have no place.
func kindsOf(wants []*want) (kinds []model.Bundle) {
	for _, w := range wants {
		for i, b := range w.options.Bundles {
			isAlike := func(k model.Bundle) bool {
				return k.Selector == b.Selector && maps.Equal(k.Amounts(), b.Amounts())
			}
			if w.at[i] == "" && len(kinds) < maxKinds && !slices.ContainsFunc(kinds, isAlike) {
				kinds = append(kinds, b)
			}
		}
	}
	return kinds
}

func (p Prospect) covers(needs map[string]model.Quantity) bool {
	short := 0
	for name, q := range needs {
		if q > p.Free[name] {
			short++
		}
	}
	return short == 0
}
