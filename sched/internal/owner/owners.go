package owner

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/place"
)

// Host connects owners to processes and peers. In Tell, Order and Free the peer may be this one.
type Host interface {
	// Tell gives an answer to a process at a peer.
	Tell(peer string, a msg.Answer)
	// Order gives a peer a message about its private calls or routes.
	Order(peer string, m msg.Message)
	// Free has a peer delete the bytes of an object.
	Free(peer string, id model.ObjectID)
	// Open makes a job known to another peer, unless it is.
	Open(id model.JobID, peer string)
	// Introduce tells another peer about a class, unless it knows it.
	Introduce(peer string, class msg.ClassID)
	// CanMove reports whether another peer could take a job over.
	CanMove(id model.JobID) bool
	// Vacate ends a job that has nothing left to host.
	Vacate(id model.JobID)
	// Expire ends a detached job that nobody uses.
	Expire(id model.JobID, why string)
}

// Owners has the Owner of each job that this peer owns, and what they share. It is not safe for
// concurrent use.
type Owners struct {
	cfg    msg.Config
	step   *msg.Step
	host   Host
	placer *place.Placer
	exec   *executor.Executor

	// owners has the jobs that this peer owns, the oldest first.
	owners []*Owner

	// peers has the other peers that can be reached now. order has the same ones, sorted by ID, for
	// loops that must not depend on the order of a map.
	peers map[string]*peer
	order []*peer

	// shared is true once there has been another peer. From then on every job keeps lineage.
	shared bool

	// load is the sum of the loads of all jobs, without their Excess and their Lineage.
	load job.Load

	// halts are the processes that were told to make no calls, because their job has too many.
	halts []halt

	// pastBound counts the holds that jobs were refused because of job.MaxKept, and the visits beyond
	// maxVisitors.
	pastBound int

	// dirty has the actors that may have calls to send, each once. committed has the deliveries
	// whose awards the log has committed. Deliver empties both.
	dirty     []*actor
	committed []*delivery

	// logged has the awards of Unlogged tasks that the log has just committed. Deliver empties it.
	logged []award

	// backupQueues has the queues that may advance, and writing the disks that may have requests
	// to send. Deliver empties them too.
	backupQueues []*backupQueue
	writing      []*disk

	// delivery is scratch space for actor.give, so that calls which leave at once cost no
	// allocation.
	delivery delivery

	// linkCount is the last number that was given to a link in any Owner.links.
	linkCount uint64

	// rolls is the number of the last roll call, in which a peer is asked which tasks it has
	// (trust.go). rollTimed is true while the timer for the next round is set.
	rolls     uint64
	rollTimed bool
}

// peer is what the owners know of another peer that can be reached. A new link gets a new record,
// so pointers to it tell links apart.
type peer struct {
	id string

	// offers says that the peer offers resources. One that only connects a program to the cluster
	// does not, and is not asked to keep copies.
	offers bool

	hasCPU bool

	// drains is Step.Drains.
	drains msg.Drains

	// denied counts, since deniedSince, the objects that the peer has made and then turned out not
	// to have: see MaxDenied. paused says that it gets no tasks for that reason.
	denied      int
	deniedSince time.Time
	paused      bool

	// roll is the number of the roll call that the peer has yet to answer, or 0, and rollAt is when
	// that was sent. rollWaited is how long it has been open. It grows by RollEvery with each
	// round, and not with the clock, so time for which this peer was frozen does not count.
	roll       uint64
	rollAt     time.Time
	rollWaited time.Duration

	// called are the attempts that the peer had been given when the open roll call was sent.
	called []msg.Mark

	// overdue is the number of the last roll call that the peer did not answer within the grace
	// period. It is 0 again once the peer has answered that one or a later one.
	overdue uint64

	// faulty says that the peer has lost tasks while it was answering. A later answer
	// does not make it trusted again.
	faulty bool
}

// NewOwners returns Owners without jobs or peers.
func NewOwners(cfg msg.Config, step *msg.Step, host Host, placer *place.Placer, exec *executor.Executor) *Owners {
	return &Owners{cfg: cfg, step: step, host: host, placer: placer, exec: exec, peers: map[string]*peer{}}
}

// PeerUp adds another peer, or changes what is known of it.
func (g *Owners) PeerUp(e *msg.PeerUp) {
	p := g.peers[e.Peer]
	isNew := p == nil
	if isNew {
		p = &peer{id: e.Peer, drains: g.step.Drains}
		i, _ := slices.BinarySearchFunc(g.order, p.id, func(q *peer, id string) int { return cmp.Compare(q.id, id) })
		g.peers[p.id], g.order = p, slices.Insert(g.order, i, p)
		for _, o := range g.owners { // a job with a session keeps its tasks there while the link is mended
			for _, t := range o.State.GivenTo(p.id) {
				classOf(t).dispatcher.Adopt(p.id)
			}
		}
	}
	p.offers, p.hasCPU = e.Totals != nil, e.Totals[model.CPU] > 0
	g.shared = true
	for _, o := range g.owners {
		o.share()
		if isNew {
			o.copies.retry()
			o.Gangs.Joined()
		}
		if isNew && p.offers {
			o.askCachesAgain()
		}
		o.Gangs.MachinesChanged()
	}
}

// PeerDown says that a peer is out of reach. Each job gives up what it has there by [Owner.Lose].
func (g *Owners) PeerDown(id string) {
	delete(g.peers, id)
	g.order = slices.DeleteFunc(g.order, func(p *peer) bool { return p.id == id })
	for _, o := range g.owners {
		delete(o.links, id)
		o.Gangs.Lost(id)
		o.copies.saves.disks[id].close()
		o.copies.retry() // It may lose the peer later, but need not wait for copies from there.
		o.copies.keepSpares(id)
	}
}

// isLinked reports whether a peer is this one, or can be reached now.
func (g *Owners) isLinked(peer string) bool { return peer == g.cfg.Self || g.peers[peer] != nil }

// send sends a message to another peer, or drops it if there is no link.
func (g *Owners) send(peer string, m msg.Message) {
	if g.peers[peer] != nil {
		g.step.Emit(&msg.Send{To: peer, Msg: m})
	}
}

// backoff doubles from base up to limit, with jitter over the upper half. A limit of 0 is none.
func (g *Owners) backoff(base, limit time.Duration, tries uint32) time.Duration {
	if base <= 0 {
		return 0
	}
	if limit <= 0 {
		limit = math.MaxInt64
	}
	d := backoff.After(int(min(max(tries, 1)-1, 30)), base, max(limit, base))
	return d/2 + time.Duration(g.step.Rand.Int64N(int64(d/2)+1))
}
