package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/gang"
	"github.com/raygo/raygo/sched/internal/rank"
)

// Confinement limits a class to some peers: those that hold the bundles which it may run in.
type Confinement struct {
	// Peers are the IDs of the allowed peers, sorted.
	Peers []string

	// Why says why Peers is empty, and is called only then. Never is set if it will stay empty, and
	// is what the class's tasks fail with.
	Why   func() string
	Never *model.Failure

	// First are the peers to try first: some of Peers, sorted, or none.
	First []string

	// widened says that the peers in First had no room for a task, so all of Peers are allowed. It
	// is cleared when the class has no ready task left.
	widened bool
}

// Confine puts a confinement in force, in place of the last one.
func (cl *Class) Confine(c *Confinement) {
	if m := cl.opts.Group; cl.confined == nil && m != nil { // it has no room in common with other groups' classes
		for _, b := range m.ID {
			cl.size = rank.Mix(cl.size, uint64(b))
		}
		cl.size = rank.Mix(cl.size, uint64(m.Bundle))
	}
	cl.confined, cl.peersTopology = c, 0
	cl.warned = true // Its driver is warned of the group instead.
	cl.placesChanged()
	cl.nextCall, cl.backoff = time.Time{}, 0
}

// allows reports whether the class may run on a peer. A nil confinement allows all.
func (c *Confinement) allows(peer string) bool {
	if c == nil {
		return true
	}
	peers := c.Peers
	if c.narrow() {
		peers = c.First
	}
	_, found := slices.BinarySearch(peers, peer)
	return found
}

// narrow reports whether only the peers in First are allowed now.
func (c *Confinement) narrow() bool { return c != nil && len(c.First) > 0 && !c.widened }

// widen allows all peers of the confinement, after a turn in which those in First had no room. It
// does so by a timer, because the ranking must not change during a turn.
func (cl *Class) widen() {
	c := cl.confined
	if !c.narrow() || cl.asking != nil {
		return
	}
	cl.pl.step.AfterIf(0, func() bool { return cl.confined == c && c.narrow() && cl.Len() > 0 }, func() {
		c.widened = true
		cl.Confine(c)
	})
}

// narrowAgain goes back to the peers in First. Call it when the last ready task has left.
func (cl *Class) narrowAgain() {
	if c := cl.confined; c != nil && c.widened {
		c.widened, cl.peersTopology = false, 0
	}
}

// Machines are the peers that take bundles of a program, with all their resources. This one comes first.
func (pl *Placer) Machines(builds []string, inherited bool) []gang.Machine {
	all := []gang.Machine{}
	if !pl.drains(&pl.self) && (!inherited || pl.self.runs(builds)) {
		all = append(all, pl.self.machine())
	}
	for _, p := range pl.peerOrder {
		if pl.takesTasks(p) && p.runs(builds) {
			all = append(all, p.machine())
		}
	}
	return all
}

// Prospect says what is known of another peer without asking it.
func (pl *Placer) Prospect(id string) gang.Prospect {
	if p := pl.peers[id]; p != nil {
		return gang.Prospect{IdleLink: p.idle, Free: p.free}
	}
	return gang.Prospect{}
}

func (p *peer) machine() gang.Machine {
	// A peer's own figures cannot be trusted to be small.
	gpus := int(max(0, min(p.totals[model.GPU]/model.Unit, maxGPUs)))
	room := msg.Space{Amounts: p.totals, GPUs: slices.Repeat([]model.Quantity{model.Unit}, gpus)}
	return gang.Machine{Peer: p.id, Labels: p.labels, Room: room, Transient: p.transient}
}

// maxGPUs bounds the GPUs of one peer that a plan counts on.
const maxGPUs = 1 << 12
