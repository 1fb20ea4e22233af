package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// Whom an owner asks in a large cluster.
const (
	// askAtMost bounds the size of a sample, before the peers that are asked besides.
	askAtMost = 64
	// askLeast is the smallest sample, unless a single task waits.
	askLeast = 4
	// askSurplus is the factor by which the expected offers should exceed the ready tasks.
	askSurplus = 1.3
	// askHolders is how many peers are asked because they hold arguments of the next task.
	askHolders = 3
	// warmFor is how long a peer that got a task is assumed to keep a worker for the class.
	warmFor = time.Second
	// fewIn says when room is scarce: if gossip finds it at no more than one peer in so many.
	fewIn = 4
)

// sample chooses whom to ask. In a small cluster that is everybody. In a large one it is the peers
// that the class prefers, those that hold most of the next task's arguments, those where it ran
// lately, and a random rest. Peers that probably have room are asked besides.
func (cl *Class) sample(ask []*peer) []*peer {
	pl := cl.pl
	if !pl.samples() {
		return ask
	}
	enough := int(askSurplus * float64(cl.unbound()) / max(pl.offers, 0.5))
	limit := min(askAtMost, 2*cl.unbound(), max(askLeast, enough))
	if len(ask) <= limit {
		return ask
	}
	next := cl.pick(nil)
	picked := cl.somePreferred(ask, (limit+1)/2)
	picked = cl.addHolders(picked, ask, next)

	pl.step.Rand.Shuffle(len(ask), func(i, k int) { ask[i], ask[k] = ask[k], ask[i] })
	picked = fill(picked, limit*3/4, ask, cl.ranLatelyAt)
	// A dial is worth its time only once a round has brought too little, or to spread the tasks.
	if cl.backoff == 0 && cl.opts.Strategy.Kind != model.StrategySpread {
		picked = fill(picked, limit, ask, func(p *peer) bool { return !p.idle && !cl.hasFilled(p) })
	}
	picked = fill(picked, limit, ask, func(p *peer) bool { return !cl.hasFilled(p) })
	picked = fill(picked, limit, ask, func(*peer) bool { return true })

	// A parent that waits for the task has just lent its CPU, which no gossip can know yet.
	if parent := pl.peers[cl.owner.ParentAt(next)]; parent != nil {
		picked = fill(picked, len(picked)+1, ask, func(p *peer) bool { return p == parent })
	}
	if cl.roomIsScarce(ask) {
		picked = fill(picked, len(picked)+limit, ask, cl.hadRoomAt)
	}
	return picked
}

// fill adds the first wanted peers that are not picked yet, until there are n.
func fill(picked []*peer, n int, from []*peer, wanted func(*peer) bool) []*peer {
	for _, p := range from {
		if len(picked) >= n {
			break
		}
		if wanted(p) && !slices.Contains(picked, p) {
			picked = append(picked, p)
		}
	}
	return picked
}

// addHolders adds the peers that have most of a task's arguments.
func (cl *Class) addHolders(picked, from []*peer, t *ready.Ticket) []*peer {
	for range askHolders {
		var best *peer
		var most uint64
		for _, p := range from {
			if b := cl.inputs(t).heldBy(p); b > most && !slices.Contains(picked, p) {
				best, most = p, b
			}
		}
		if best == nil {
			break
		}
		picked = append(picked, best)
	}
	return picked
}

// ranLatelyAt reports whether a peer got a task of the class within warmFor.
func (cl *Class) ranLatelyAt(p *peer) bool {
	to := cl.targets[p]
	return to != nil && cl.pl.step.Now.Sub(to.used) < warmFor
}

// hasFilled reports whether a peer has tasks of the class, and has offered less than the last call wanted. Tasks that
// are known to be short do not count, because they end while a new call stands.
func (cl *Class) hasFilled(p *peer) bool {
	to, areShort := cl.targets[p], cl.mean > 0 && cl.mean < msg.StandFor
	return to != nil && to.inflight > 0 && to.wanting > 0 && !areShort
}

// hadRoomAt reports whether a task fitted what was free at a peer, by the last gossip.
func (cl *Class) hadRoomAt(p *peer) bool { return p.free != nil && covers(p.free, &cl.opts) }

// roomIsScarce reports whether asking at random would probably miss the peers that have room.
func (cl *Class) roomIsScarce(among []*peer) bool {
	n := 0
	for _, p := range among {
		if cl.hadRoomAt(p) {
			n++
		}
	}
	return n*fewIn <= len(among)
}

// PeerLoads takes what gossip says is free at other peers.
func (pl *Placer) PeerLoads(e *msg.PeerLoads) {
	for _, l := range e.List {
		if p := pl.peers[l.Peer]; p != nil {
			p.free = l.Free
		}
	}
}

// samples reports whether a round asks only some of the peers.
func (pl *Placer) samples() bool { return pl.cfg.FullMesh.ForMessages().IsLarge(len(pl.peers)) }
