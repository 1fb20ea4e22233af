package place

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/internal/ready"
)

// Placer places the ready tasks of all jobs that this peer owns. It is not safe for concurrent use.
type Placer struct {
	// Awaited reports whether a peer without a link may still come back. If it is nil, none does.
	Awaited func(peer string) bool
	// ChildrenRun answers for [msg.Call.ChildrenRun]. It may be nil.
	ChildrenRun func(job model.JobID, depth int32) bool

	cfg     msg.Config
	step    *msg.Step
	ranking *rank.Queue
	// introduce is described at New.
	introduce func(peer string, class msg.ClassID)

	// self is this machine. peers has the other peers that have a link, by ID. peerOrder has the
	// same ones sorted by ID, for loops that must not depend on the order of a map.
	self      peer
	peers     map[string]*peer
	peerOrder []*peer

	// unreachable has the peers that have lost their link, for classes that are defined during the outage. Those that
	// are no longer waited for are dropped when the next one is added.
	unreachable []*peer

	// topology rises when a peer comes, goes or changes, and distances when a peer's round trip is first
	// measured, or a far peer's again. Classes compare them to see whether their caches are valid. topology
	// starts at 1, so a cache of 0 never is.
	topology  uint64
	distances uint64

	// classes has every class that is not closed, in no particular order.
	classes []*Class

	// plans has what the classes of each job share. nodes is the last serial of a node or a limit.
	plans map[model.JobID]*plan
	nodes uint64

	// transfers has the objects that are on their way to peers. usualRate is a moving average of the rates
	// of all transfers, or 0.
	transfers map[model.ObjectID][]*transfer
	usualRate float64

	// oneTicket and starting are buffers for hasConsumer and give, which run for every task.
	oneTicket [1]*ready.Ticket
	starting  chosen

	// tallies has those of the classes that are spread.
	tallies map[tallyKey]*tally

	// These are the work of the next Flush. assigning has the targets with a batch to send, and
	// withOffers the classes that may hold offers which they do not need; a class may be there
	// twice. aheads has the classes that have sent tasks ahead, until none of their tasks is at
	// another peer.
	assigning  []*target
	withOffers []*Class
	aheads     []*Class

	// inputs caches the stored arguments of the task inputsOf, during one turn or one Push.
	inputs   []msg.Source
	inputsOf *ready.Ticket

	// rounds is the number of the last round of bids, of any class.
	rounds uint64

	// offers and answerTime are moving averages: of the slots that an asked peer offers, and of the
	// time until a near peer's bid. They decide how many peers are asked, and how long they are
	// awaited.
	offers     float64
	answerTime time.Duration

	// slowestRTT is the longest round trip that was ever measured. While it is below farAway no
	// peer is far, and the rules of far.go are skipped.
	slowestRTT time.Duration

	// decisions has the last decision about each of the latest maxDecisions tasks. decided has its
	// keys, the oldest first.
	decisions map[model.TaskID]*Decision
	decided   []model.TaskID
}

// peer is a machine on which tasks may run.
type peer struct {
	id string

	// serial differs from that of every other peer that there has been, also of the same ID.
	serial uint64

	// totals are the resources that the peer has, free or not. offers is false if it has none at
	// all, and then it runs no tasks.
	totals map[string]model.Quantity
	offers bool

	// free is what the peer had free by the last gossip, or nil. It only helps to choose whom to
	// ask.
	free map[string]model.Quantity

	labels   map[string]string
	platform string

	// transient says that the machine may go at any time: see transient.go.
	transient bool

	// The peer gets no tasks while one of these is set. distrusted says that Distrust was called,
	// and rumouredDead that another peer has found it dead.
	distrusted   bool
	rumouredDead bool

	// backAt is when the peer has returned after a loss of its link, or zero.
	backAt time.Time

	// idle says that the peer's link is idle and has no connection now, so a message costs a dial.
	idle bool

	// rtt is the round trip to the peer, and rate how many bytes a second come from it. Each is 0
	// until it was measured.
	rtt  time.Duration
	rate float64

	// in and out are the transfers to and from the peer. rateFrom has the rates at which it has received
	// from other peers, by their serial.
	in, out  traffic
	rateFrom map[uint64]float64

	speed speed

	// stored is the share of its object store that was in use when it last said so.
	stored float64

	// hasGPUs says that totals has some.
	hasGPUs bool

	// weight is 0 except during bestSite.
	weight float64
}

func (pl *Placer) takesTasks(p *peer) bool { return !pl.drains(p) && !p.distrusted && !p.rumouredDead }

// anyOf reports whether there is some of any resource.
func anyOf(totals map[string]model.Quantity) bool {
	var most model.Quantity
	for _, q := range totals {
		most = max(most, q)
	}
	return most > 0
}

func byID(a, b *peer) int { return cmp.Compare(a.id, b.id) }

// New makes a placer that knows no other peer. It calls introduce before it sends a message about a
// class, so that the peer can be told of the class and its job first.
func New(cfg msg.Config, step *msg.Step, ranking *rank.Queue, introduce func(peer string, id msg.ClassID)) *Placer {
	r := &cfg.Resources
	totals := map[string]model.Quantity{
		model.CPU: r.CPU, model.GPU: model.Unit * model.Quantity(len(r.GPUIDs)), model.Memory: model.Quantity(r.Memory),
	}
	maps.Copy(totals, r.Custom)
	labels := msg.LabelsOf(cfg.Self, cfg.Labels)
	return &Placer{
		cfg: cfg, step: step, ranking: ranking, introduce: introduce, peers: map[string]*peer{},
		self: peer{
			id: cfg.Self, totals: totals, offers: anyOf(totals), labels: labels, platform: cfg.Platform,
			transient: cfg.Transient, hasGPUs: len(r.GPUIDs) > 0,
		},
		plans: map[model.JobID]*plan{}, transfers: map[model.ObjectID][]*transfer{},
		tallies:  map[tallyKey]*tally{},
		topology: 1, answerTime: answerFirst, offers: 1, decisions: map[model.TaskID]*Decision{},
	}
}

// PeerUp adds another peer, or changes what is known of it. It reports false if only its link has woken, or come to
// rest.
func (pl *Placer) PeerUp(e *msg.PeerUp) (changed bool) {
	p := pl.peers[e.Peer]
	isNew := p == nil
	if isNew {
		p = &peer{id: e.Peer, serial: pl.topology}
		if slices.ContainsFunc(pl.unreachable, func(q *peer) bool { return q.id == p.id }) {
			p.backAt = pl.step.Now
		}
		pl.peers[p.id] = p
		i, _ := slices.BinarySearchFunc(pl.peerOrder, p, byID)
		pl.peerOrder = slices.Insert(pl.peerOrder, i, p)
	}
	was := *p
	p.totals, p.labels, p.platform = e.Totals, msg.LabelsOf(e.Peer, e.Labels), e.Platform
	p.idle, p.rumouredDead = e.IdleLink, e.Doubted
	p.offers = anyOf(e.Totals)
	p.transient = e.Transient
	p.hasGPUs = e.Totals[model.GPU] > 0
	// A call for bids wakes links. If that ended the pause between calls, each would wake more.
	changed = isNew || was.idle == p.idle || !p.suitsAs(&was)
	if changed {
		pl.topologyChanged()
	}
	return changed
}

// suitsAs reports whether two records of a peer allow the same tasks there.
func (p *peer) suitsAs(q *peer) bool {
	return p.rumouredDead == q.rumouredDead && p.platform == q.platform &&
		maps.Equal(p.totals, q.totals) && maps.Equal(p.labels, q.labels)
}

// PeerDown forgets a peer and its targets. Ready tasks that could run only there fail.
func (pl *Placer) PeerDown(id string) {
	p := pl.peers[id]
	if p == nil {
		return
	}
	pl.unreachable = append(slices.DeleteFunc(pl.unreachable, func(q *peer) bool { return !pl.awaits(q.id) }), p)
	delete(pl.peers, id)
	pl.forgetCounts(p)
	pl.forgetTransfers(func(tr *transfer) bool { return tr.to == p })
	pl.peerOrder = slices.DeleteFunc(pl.peerOrder, func(q *peer) bool { return q == p })
	for _, cl := range pl.classes {
		cl.awaitHealthy(p)
		cl.timing.forget(p)
		delete(cl.timing.records, p)
		if cl.pool != nil {
			delete(cl.pool.sites, p)
		}
	}
	pl.topologyChanged()
	for _, cl := range slices.Clone(pl.classes) {
		cl.dropTarget(p)
	}
}

// awaits reports whether a peer has no link and may still come back.
func (pl *Placer) awaits(peer string) bool {
	return pl.peers[peer] == nil && pl.Awaited != nil && pl.Awaited(peer)
}

// PeerGone says that a peer without a link is no longer waited for.
func (pl *Placer) PeerGone(id string) {
	for _, cl := range slices.Clone(pl.classes) {
		cl.reviewRefusals()
		if cl.affineToNobody() {
			cl.failAll(unmetAffinity(id, "which is gone"))
		}
	}
}

// PeerStats takes what was measured of the way to a peer.
func (pl *Placer) PeerStats(e *msg.PeerStats) {
	p := pl.peers[e.Peer]
	if p == nil {
		return
	}
	if e.RTT > 0 {
		if p.rtt == 0 || max(p.rtt, e.RTT) >= farAway {
			pl.distances++
		}
		p.rtt, pl.slowestRTT = e.RTT, max(pl.slowestRTT, e.RTT)
	}
	if e.Rate > 0 {
		p.rate = e.Rate
	}
}

// StoreUsed says what share of the object store is in use at a peer, which may be this one.
func (pl *Placer) StoreUsed(id string, share float64) {
	if p := pl.peerOrSelf(id); p != nil {
		p.stored = share
	}
}

// Distrust gives a peer no more tasks until Trust, or until it has been down. It reports whether that is news.
func (pl *Placer) Distrust(id string) bool {
	p := pl.peers[id]
	if p == nil || p.distrusted {
		return false
	}
	p.distrusted = true
	pl.topologyChanged()
	return true
}

// Trust undoes Distrust.
func (pl *Placer) Trust(id string) {
	if p := pl.peers[id]; p != nil && p.distrusted {
		p.distrusted = false
		pl.topologyChanged()
	}
}

// topologyChanged makes the cached peers of all classes invalid, and lets those with ready tasks call
// for bids at once. A task that fitted nowhere may fit now.
func (pl *Placer) topologyChanged() {
	pl.topology++
	for _, cl := range pl.classes {
		cl.reviewRefusals()
		if cl.Len() > 0 {
			cl.placesChanged()
			cl.nextCall, cl.backoff = time.Time{}, 0
		}
	}
}

// Flush ends a step. It recalls tasks for which there is room elsewhere, sends one Assign for each
// target, and gives back offers that are of no use. It comes before the executor's Flush.
func (pl *Placer) Flush() {
	pl.aheads = slices.DeleteFunc(pl.aheads, func(cl *Class) bool {
		cl.aheadListed = !cl.closed && cl.away > 0
		if cl.aheadListed && cl.Len() == 0 && cl.mean >= aheadRemoteIn/4 {
			cl.recallAhead()
		}
		return !cl.aheadListed
	})
	pl.flushTargets()
	pl.inputsOf = nil
}

// wake asks for a step after d, in which classes that wait have another turn.
func (pl *Placer) wake(d time.Duration) { pl.step.After(d, func() {}) }

func (pl *Placer) send(p *peer, m msg.Message) { pl.step.Emit(&msg.Send{To: p.id, Msg: m}) }
