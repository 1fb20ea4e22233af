package swarm

import "math/rand/v2"

// plan says which blocks are here, and how many holders were asked for the others.
type plan struct {
	// n is the number of blocks, and left the number of those that are not here yet.
	n, left int
	done    bits
	free    bits // neither here nor asked for
	// asked counts, for each block, the holders that have been asked for it and have not answered.
	asked []uint8
	// cursor is the block at which the search for the next ones to ask for begins.
	cursor int
}

// newPlan starts at a random block, so that peers that fetch at the same time get different blocks
// first.
func newPlan(n int) plan {
	p := plan{n: n, left: n, done: newBits(n), free: newBits(n), asked: make([]uint8, n), cursor: rand.IntN(n)}
	for i := range n {
		p.free.set(i)
	}
	return p
}

// ask notes that one more holder was asked for block i.
func (p *plan) ask(i int) {
	p.asked[i]++
	p.free.clear(i)
}

// release undoes ask. A missing block that nobody is asked for is free again.
func (p *plan) release(i int) {
	p.asked[i]--
	if p.asked[i] == 0 && !p.done.has(i) {
		p.free.set(i)
	}
}

// finish notes that block i is here.
func (p *plan) finish(i int) {
	if !p.done.has(i) {
		p.done.set(i)
		p.left--
	}
	p.free.clear(i)
}

// none reports whether every block is here or asked for.
func (p *plan) none() bool { return p.free.next(0) < 0 }
