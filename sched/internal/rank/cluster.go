package rank

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Users share the cluster, and not each machine. So each peer tells the others what its users hold, and a user's
// share is the sum over all peers. A machine counts by its size in each resource.

// The elements of a Portion.
const (
	cpus = iota
	memory
	custom
	gpus
	kinds
)

const (
	// whole is all of a resource in a Portion, and wholeOnWire the same in msg.Holdings.
	whole       = 1_000_000
	wholeOnWire = 10_000
	wireBits    = 16
)

// amounts has a number for each element of a Portion.
type amounts [kinds]float64

// cluster is what a queue knows of all machines.
type cluster struct {
	self string

	// own is the size of this machine. sizes has the other linked peers that offer resources.
	own   amounts
	sizes map[string]amounts

	// holdings has the peers at which anybody holds anything, linked or not.
	holdings map[string]msg.Holdings

	// isStale says that something above has changed since the fields below, and each user.elsewhere, were set.
	isStale bool

	// weight is this machine's part of the cluster. position is its place among the machines, between 0 and 1.
	weight   amounts
	position float64
}

// sizeOf makes a machine's size of its totals. Custom resources have no common unit, so every machine that
// has some counts the same.
func sizeOf(totals map[string]model.Quantity) (size amounts) {
	others := len(totals)
	for kind, name := range [kinds]string{cpus: model.CPU, memory: model.Memory, gpus: model.GPU} {
		if q, isThere := totals[name]; isThere {
			size[kind] = float64(max(q, 0))
			others--
		}
	}
	size[custom] = float64(min(others, 1))
	return size
}

// SetMachine names this peer and its resources. Without it, shares are those of this machine alone.
func (q *Queue) SetMachine(self string, r *msg.Resources) {
	c := &q.cluster
	c.self, c.own, c.isStale = self, sizeOf(r.Custom), true
	c.own[cpus], c.own[memory] = float64(r.CPU), float64(r.Memory)
	c.own[gpus] = float64(model.Unit) * float64(len(r.GPUIDs))
}

// SetPeer says what another peer offers. totals is nil once its link has ended.
func (q *Queue) SetPeer(id string, totals map[string]model.Quantity) {
	c := &q.cluster
	if size := sizeOf(totals); size[cpus] == 0 && size[gpus] == 0 && size[custom] == 0 {
		delete(c.sizes, id)
	} else {
		c.sizes[id] = size
	}
	c.isStale = true
}

// SetHoldings takes what gossip says of other peers.
func (q *Queue) SetHoldings(e *msg.PeerHoldings) {
	c := &q.cluster
	for _, id := range slices.Sorted(maps.Keys(e.ByPeer)) {
		if held := e.ByPeer[id]; len(held) == 0 {
			delete(c.holdings, id)
		} else {
			c.holdings[id] = held
		}
	}
	c.isStale = true
	q.sumUp()
}

// Holdings is what users hold of this machine, for the other peers.
func (q *Queue) Holdings() (all msg.Holdings) {
	for _, u := range q.users {
		var packed uint64
		for kind, part := range u.held {
			packed |= uint64(min(max(part, 0), whole)*wholeOnWire/whole) << (kind * wireBits)
		}
		if packed == 0 {
			continue
		}
		if all == nil {
			all = msg.Holdings{}
		}
		all[u.key] = packed
	}
	return all
}

// IsShared reports whether more than one user has a job here.
func (q *Queue) IsShared() bool { return len(q.users) > 1 }

// keyOfUser is part of the protocol: all peers must come to the same key.
func keyOfUser(name string) uint32 {
	var h uint64
	for _, c := range []byte(name) {
		h = Mix(h, uint64(c))
	}
	return uint32(h)
}

// sumUp brings the users' shares of the other machines up to date, if there is anybody to compare. It sums whole
// numbers, so that the order of a map changes nothing.
func (q *Queue) sumUp() {
	c := &q.cluster
	if !c.isStale || !q.IsShared() {
		return
	}
	c.isStale, q.sorted = false, false
	total, before := c.own, 0
	for id, size := range c.sizes {
		for kind := range total {
			total[kind] += size[kind]
		}
		if id < c.self {
			before++
		}
	}
	c.position = (float64(before) + 0.5) / float64(len(c.sizes)+1)
	for kind := range total {
		c.weight[kind] = 1
		if total[kind] > 0 {
			c.weight[kind] = c.own[kind] / total[kind]
		}
	}
	for _, u := range q.users {
		u.elsewhere = Portion{}
		for id, held := range c.holdings {
			for kind, size := range c.sizes[id] {
				part := min(uint16(held[u.key]>>(kind*wireBits)), wholeOnWire)
				if size > 0 {
					u.elsewhere[kind] += int64(float64(part) * (whole / wholeOnWire) * size / total[kind])
				}
			}
		}
	}
}

// share is the user's part of the whole cluster, by the resource of which that is largest.
func (u *user) share() (most int64) {
	for kind, part := range u.held {
		most = max(most, u.elsewhere[kind]+int64(float64(part)*u.cluster.weight[kind]))
	}
	return most
}

// blur is the difference between two shares that rounding can make.
func (c *cluster) blur() int64 {
	if len(c.holdings) == 0 {
		return 0
	}
	return whole/wholeOnWire + int64(len(c.holdings)) + 1
}
