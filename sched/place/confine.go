package place

import (
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/gang"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/msg"
)

// Confinement limits a class to some peers: those that hold the bundles which it may run in.
type Confinement struct {
	Peers []string       // sorted
	Why   func() string  // why there are none
	Never *raygo.Failure // set if there will be none
}

// Confine puts a confinement in force, in place of the last one.
func (cl *Class) Confine(c *Confinement) {
	if m := cl.opts.Group; cl.confined == nil && m != nil { // it has no room in common with other groups' classes
		for _, b := range m.ID {
			cl.size = rank.Mix(cl.size, uint64(b))
		}
		cl.size = rank.Mix(cl.size, uint64(m.Bundle))
	}
	cl.confined, cl.lookedAt = c, 0
	cl.warned = true // the group is what its driver is warned of
	cl.placesChanged()
	cl.nextCall, cl.backoff = time.Time{}, 0
}

// allows reports whether the class may run on a peer. A nil confinement allows all.
func (c *Confinement) allows(peer string) bool {
	if c == nil {
		return true
	}
	_, found := slices.BinarySearch(c.Peers, peer)
	return found
}

// Machines are the peers that take bundles of a program, with all their resources. This one comes first.
func (pl *Placer) Machines(builds []string, inherited bool) []gang.Machine {
	all := []gang.Machine{}
	if !pl.draining && (!inherited || pl.self.runs(builds)) {
		all = append(all, pl.self.machine())
	}
	for _, p := range pl.peerOrder {
		if p.takesTasks() && p.runs(builds) && p.knowsActors {
			all = append(all, p.machine())
		}
	}
	return all
}

func (p *peer) machine() gang.Machine {
	// A peer's own figures cannot be trusted to be small.
	gpus := int(max(0, min(p.totals[raygo.GPU]/raygo.Unit, maxGPUs)))
	room := msg.Space{Amounts: p.totals, GPUs: slices.Repeat([]raygo.Quantity{raygo.Unit}, gpus)}
	return gang.Machine{Peer: p.id, Labels: p.labels, Room: room}
}

// maxGPUs bounds the GPUs of one peer that a plan counts on.
const maxGPUs = 1 << 12
