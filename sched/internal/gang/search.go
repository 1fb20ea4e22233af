package gang

import (
	"cmp"
	"slices"
)

// The search uses the words of bin packing: an item is a bundle that needs a place, a bin is a machine,
// and equal bundles share a kind. plan.go has those types.

// maxSteps bounds the machines that a search looks at after it has met a dead end.
const maxSteps = 200_000

// together puts all items on the best machine that has room for them, and reports whether there is one.
func (p *problem) together() bool {
	for _, b := range p.bins {
		if p.fill(b, p.items) {
			return true
		}
	}
	return false
}

// fill puts all items into one bin. If they do not fit, it changes nothing and reports false.
func (p *problem) fill(b *bin, items []*item) bool {
	var undo []func()
	for i, it := range items {
		sameAsLast := i > 0 && items[i-1].kind == it.kind
		if b.roomFor(it.kind) == 0 || !sameAsLast && !slices.Contains(it.bins, b) {
			for _, f := range undo {
				f()
			}
			return false
		}
		undo = append(undo, b.put(it))
	}
	return true
}

// apart gives as many items as it can a machine that has no other bundle of the group, and reports
// whether that is all. It is a matching, by augmenting paths.
func (p *problem) apart() bool {
	all := true
	var hopeless *kind // If an item finds no machine, the equal ones that follow it will find none either.
	for _, it := range p.items {
		if it.kind == hopeless {
			continue
		}
		if matched := it.augment(map[*bin]bool{}); !matched {
			all, hopeless = false, it.kind
		}
	}
	return all
}

// augment finds the item a machine, if need be by moving the item that has it.
func (it *item) augment(seen map[*bin]bool) bool {
	i := slices.IndexFunc(it.bins, func(b *bin) bool { return b.bundles == 0 && b.match == nil })
	if i < 0 {
		i = slices.IndexFunc(it.bins, func(b *bin) bool {
			if b.match == nil || b.match.kind == it.kind || seen[b] {
				return false
			}
			seen[b] = true
			return b.match.augment(seen)
		})
	}
	if i < 0 {
		return false
	}
	it.bin, it.bins[i].match = it.bins[i], it
	return true
}

// The orders in which a search tries machines.
func fullerFirst(a, b *bin) int  { return cmp.Compare(b.bundles, a.bundles) }
func emptierFirst(a, b *bin) int { return cmp.Compare(a.bundles, b.bundles) }

// search places each item on the first machine that has room, and goes back from dead ends.
func (p *problem) search(order func(a, b *bin) int) bool {
	for _, k := range p.kinds {
		room := 0
		for _, b := range k.bins {
			room += b.roomFor(k)
		}
		if room < k.count {
			return false
		}
	}
	p.budget = maxSteps
	if p.place(p.items, order) {
		return true
	}
	// The strategy's order is only a preference. Try again with the fullest machines first, which wastes least.
	p.budget = maxSteps
	return p.place(p.items, func(a, b *bin) int { return slices.Compare(a.amounts, b.amounts) })
}

// place finds a bin for every item by backtracking, and tries bins in the given order. It reports
// false if there is no way, or the budget runs out.
func (p *problem) place(items []*item, order func(a, b *bin) int) bool {
	if len(items) == 0 {
		return true
	}
	it := items[0]
	var tried []*bin
	for p.budget > 0 {
		b := it.next(tried, order)
		if b == nil {
			break
		}
		undo := b.put(it)
		if p.place(items[1:], order) {
			return true
		}
		undo()
		tried = append(tried, b)
		p.budget -= len(it.bins) * len(tried)
	}
	return false
}

// next is the first machine with room for the item that has not been tried; nil if there is none.
func (it *item) next(tried []*bin, order func(a, b *bin) int) (first *bin) {
	for _, b := range it.bins {
		if (first == nil || order(b, first) < 0) && b.roomFor(it.kind) > 0 && !slices.Contains(tried, b) {
			first = b
		}
	}
	return first
}
