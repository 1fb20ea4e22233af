package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/internal/ready"
)

// Owner keeps the tasks that tickets stand for. It may push and remove tickets while it is called.
type Owner interface {
	Graph

	// ID names a task.
	ID(t *ready.Ticket) model.TaskID
	// Inputs appends the sizes and holders of a task's stored arguments to buf.
	Inputs(t *ready.Ticket, buf []msg.Source) []msg.Source
	// ParentAt is the peer that runs the task which made this one; "" if there is none.
	ParentAt(t *ready.Ticket) string
	// Lost reports whether an argument was lost after the task became ready.
	Lost(t *ready.Ticket) bool
	// Rebuild takes such a task back, to have its arguments made again.
	Rebuild(t *ready.Ticket)
	// Award gives a task to a peer, which may be this one, and fills in what that peer is told.
	Award(t *ready.Ticket, peer string, a *msg.Assigned)
	// Fail takes back a task that can run nowhere.
	Fail(t *ready.Ticket, why *model.Failure)
}

// Home is the executor on this machine, for one class.
type Home interface {
	// Refuses says why the class cannot run here under a label selector, or "". If never is set, it
	// can run on no other peer either.
	Refuses(selector string) (why string, never bool)
	// Share is the job's part of this machine, and the resources that the class would take of it.
	Share() (share *rank.Share, uses uint64)
	// Bid describes the machine as it would to another peer, without offering slots.
	Bid() msg.Bid

	// Room reports whether a task could start now. After a yes, Start takes one, unless no worker may
	// be started. SendAhead takes as many as may wait behind running ones.
	Room(next msg.NextTask) bool
	Start(from msg.Backlog) bool
	SendAhead(entry *rank.Entry, from msg.Backlog)
	// Claim has resources set aside for the next task as they fall free, until Start or Unclaim.
	Claim(next msg.NextTask)
	Unclaim()

	// Blame notes that the class fails here and succeeds at other peers.
	Blame(reason string)

	// Why says in a sentence why so many tasks have not started.
	Why(waiting int) string
}

// Class holds the ready tasks of one function with its options, and places them by bids. It is a
// [rank.Demand] and a [msg.Backlog].
type Class struct {
	pl *Placer

	// index is the class's position in Placer.classes, until it is closed.
	index int

	// owner keeps the class's tasks, and home is its part of the executor on this machine. The
	// others say which class it is. opts is a copy, in which Define may have changed the strategy.
	owner    Owner
	home     Home
	id       msg.ClassID
	job      model.JobID
	function string
	opts     model.Options

	// builds are the platforms that the job's program was built for. If it is empty, the program
	// runs on all.
	builds []string

	// unreachable are the peers that had the resources for the class, and had not refused it, when they lost
	// their links. While one of them may come back, tasks that all others have refused wait and do not
	// fail.
	unreachable []string

	// inherited says that the job began at another peer. Then even this peer may lack a build of
	// its program.
	inherited bool

	// detached says that the job outlives its program.
	detached bool

	// plan, timing and pool are what the class shares with the other classes of its job, of its function,
	// and of its needs. pool may be nil: see joinPool.
	plan   *plan
	timing *function
	pool   *pool

	// limit is nil unless the function limits its concurrent calls.
	limit *callLimit

	// tallies are what SPREAD compares. A class with another strategy has none.
	tallies []*tally

	// closed is set by Close. Lists of the Placer may still name the class until the next Flush.
	closed bool

	// Each ready task is in one of three queues. queue has the independent calls, which start in order.
	// pooled lists those whose order and place the pool decides, and retries those that have failed.
	queue, pooled ready.Queue
	retries       retryQueue

	// exempt has those of them that may go to a peer that drains, and some that have left the queues.
	exempt []*ready.Ticket

	// entry is the class's place in the ranking. It wants room exactly while there are tasks that
	// can run somewhere: see rerank.
	entry rank.Entry

	// size is a hash of what one task asks for (rank.Size), mixed with its bundle if it has one.
	// It lets the ranking recognise classes that need the same room.
	// uses has a bit for each resource of this machine that a task would take.
	size uint64
	uses uint64

	// wait says for how long the class has found no room: see overdue.go.
	wait wait

	// confined limits the class to the peers of a placement group. It is nil for other classes.
	confined *Confinement

	// selects says that the class chooses peers by their labels, and selector is the label selector
	// in force. If there are fallbacks, others has all selectors in order of preference, and
	// selectorTopology is the Placer.topology for which one was chosen.
	selects          bool
	selector         string
	others           []string
	selectorTopology uint64

	// refused says why the class cannot run on this machine, and is "" if it can. never says that
	// it can run on no other peer either.
	refused string
	never   bool

	// warned is true once the driver was told that no peer can run the class. It is told only once.
	warned bool

	// peers caches the other peers that could run the class, and peersHash is a hash of them and
	// size. Both are valid while peersTopology equals Placer.topology, so read them by feasible.
	peers         []*peer
	peersHash     uint64
	peersTopology uint64

	// excluded is cached with them, and counts the other peers that have CPUs and are not among them.
	excluded int

	// together caches what those peers have. Read it by capacity.
	together capacity

	// nearby caches which peers count as near. Read it by near.
	nearby nearby

	// refusals has the last refusal of each peer, this one included, that could not set a task up.
	refusals map[*peer]*refusal

	// targets has a record for each other peer that was asked for bids or has tasks.
	targets map[*peer]*target

	// open has every target that has an offer or a lease. It may have others until the next Flush after
	// a bid or a new lease.
	open []*target

	// away counts the tasks at other peers. It is the sum of inflight over targets.
	away int

	// here stands for this machine when places are compared. It is not in targets, and has no
	// offers or leases.
	here target

	// lastChosen is the target that last made the best bid, or nil.
	lastChosen *target

	// asking is the round of bids that is being answered, or nil. There is at most one.
	asking *round

	// calling is true if calls for bids may still stand at other peers: see callOff.
	calling bool

	// No round begins before nextCall. backoff is the length of the last pause between two rounds,
	// and is 0 after a round that brought enough.
	nextCall time.Time
	backoff  time.Duration

	// allStandUntil is a time before which a call stands at every feasible peer. It saves each turn of a
	// long queue a walk over all peers. Whatever makes or ends a call, or changes those peers, clears it.
	allStandUntil time.Time

	// callAlarm is when the timer of callLater fires.
	callAlarm time.Time

	// aheadListed is true while the class is in Placer.aheads.
	aheadListed bool

	// spreadUntil and farUntil are when the timers of awaitsEmptier and wakeForFarPeer fire. Neither sets
	// another timer before then.
	spreadUntil time.Time
	farUntil    time.Time

	// thievesAt is when idle peers are next considered for the tasks that wait at others.
	thievesAt time.Time

	// lookAt is when peers are next asked whether they stand idle.
	lookAt time.Time

	// These let callSites and callThieves go on where they last stopped.
	sitesCursor, thievesCursor int

	// nearAt is when a task last got a place here or at a near peer.
	nearAt time.Time

	// mean and resultSize are moving averages over the tasks that have succeeded: how long one ran,
	// and how many bytes it stored. Both are 0 before the first.
	mean       time.Duration
	resultSize uint64

	// wasUnawaited is Next().Unawaited as of the last turn.
	wasUnawaited bool
}

// Define makes a class known. builds are the platforms that its program runs on; none means all.
// inherited says that the job began elsewhere, so that this peer may have none of them.
func (pl *Placer) Define(spec *msg.ClassOf, builds []string, inherited bool, owner Owner, home Home) *Class {
	cl := &Class{
		pl: pl, index: len(pl.classes), owner: owner, home: home, builds: builds, inherited: inherited,
		id: spec.Class, job: spec.Job, function: spec.Function, opts: spec.Options,
	}
	share, uses := home.Share()
	cl.entry = rank.Entry{Demand: cl, Share: share, Priority: cl.opts.Priority}
	cl.size, cl.uses = rank.Size(&cl.opts), uses
	cl.selector, cl.others = msg.Selectors(&cl.opts.Strategy)
	cl.selects = cl.opts.Strategy.Kind == model.StrategyLabels
	if cl.selects && cl.opts.Strategy.Spread {
		cl.opts.Strategy.Kind = model.StrategySpread
	}
	asked := cl.opts.Strategy.Kind == model.StrategySpread
	spreadIdleActors(&cl.opts)
	cl.joinTallies(asked)
	cl.joinPlan()
	cl.refused, cl.never = cl.homeRefuses()
	cl.here = target{peer: &pl.self, class: cl}
	for _, p := range pl.unreachable {
		if pl.awaits(p.id) && cl.mayYetRun(p) {
			cl.unreachable = append(cl.unreachable, p.id)
		}
	}
	pl.classes = append(pl.classes, cl)
	return cl
}

// Close forgets the class with its ready tasks, and tells no peer.
func (cl *Class) Close() {
	if cl.closed {
		return
	}
	for cl.Len() > 0 {
		cl.dequeue(cl.head())
	}
	cl.closed, cl.asking = true, nil
	cl.leaveTallies()
	cl.leavePlan()
	cl.rerank()
	all, last := cl.pl.classes, len(cl.pl.classes)-1
	all[cl.index], all[last].index = all[last], cl.index
	cl.pl.classes = slices.Delete(all, last, last+1)
}

// Unschedulable is why tasks of the class should fail and not wait; nil if they may find a place.
func (cl *Class) Unschedulable() *model.Failure {
	switch {
	case cl.confined != nil:
		return cl.confined.Never
	case !cl.Refused():
	case cl.never:
		return model.Fail(model.CodeUnschedulable, "%s", cl.refused)
	case cl.affineToNobody():
		return unmetAffinity(cl.opts.Strategy.Peer, "which is not there")
	case cl.pl.cfg.Alone && cl.opts.Strategy.Kind == model.StrategyAffinity && !cl.opts.Strategy.Soft:
		return unmetAffinity(cl.pl.cfg.Self, "but "+cl.refused)
	case cl.affineToUnfit():
		return unmetAffinity(cl.opts.Strategy.Peer, "which "+cl.affinePeer().whyUnfit(&cl.opts))
	case cl.pl.cfg.Alone:
		return model.Fail(model.CodeUnschedulable, "%s; this peer is private: no other can join it", cl.refused)
	}
	return nil
}

func unmetAffinity(peer, why string) *model.Failure {
	return model.Fail(model.CodeUnschedulable, "its affinity is to peer %s, %s", peer, why).For(model.ReasonAffinity)
}

// Push adds a ready task, behind those of its depth or in front of them.
func (cl *Class) Push(t *ready.Ticket, front bool) {
	cl.pl.inputsOf = nil
	cl.enqueue(t, front)
	cl.rerank()
	if !cl.warned && cl.Refused() && !cl.Shared() && (t.Depth == 0 || len(cl.drainingPeers()) == 0) {
		cl.warned = true
		const text = "%s cannot run on the current peers: %s; it waits until a suitable peer joins"
		cl.pl.step.Warn(cl.job, text, cl.function, cl.Infeasible())
	}
}

// Remove forgets a task, and takes it out if it waits.
func (cl *Class) Remove(t *ready.Ticket) {
	if t.Queued() {
		cl.dequeue(t)
		cl.rerank()
	}
	if n := nodeOf(t); n != nil {
		n.drop()
	}
}

// Len is the number of ready tasks.
func (cl *Class) Len() int { return cl.queue.Len() + cl.pooled.Len() + cl.retries.Len() }

// failAll fails the ready tasks.
func (cl *Class) failAll(why *model.Failure) {
	for cl.Len() > 0 {
		t := cl.head()
		cl.Remove(t)
		cl.owner.Fail(t, why)
	}
}

// Adopt notes that a peer has a task which an earlier owner gave to it.
func (cl *Class) Adopt(peer string) {
	cl.count(peer, 1)
	if p := cl.pl.peers[peer]; p != nil {
		cl.targetAt(p).inflight++
		cl.away++
	}
}

// Left notes that a peer, which may be this one, no longer has a task. If the peer reported a
// result, the class learns from it.
func (cl *Class) Left(t *ready.Ticket, id model.TaskID, peer string, r *msg.TaskResult) {
	cl.setRunning(t, "")
	explained := t.Explained
	t.Explained = false
	if n := nodeOf(t); n != nil && n.site != nil {
		n.site.stalled = r != nil && r.Status == model.StatusNotStarted
		n.leaveSite()
	}
	if cl.opts.Actor != nil {
		cl.count(peer, -1)
	}
	to := cl.targets[cl.pl.peers[peer]]
	if to != nil {
		to.inflight--
		cl.away--
		to.stalled = r != nil && r.Status == model.StatusNotStarted
	}
	p := cl.pl.peerOrSelf(peer)
	if r == nil || r.Status != model.StatusOK {
		cl.abandonTransfers(t, p)
	}
	if r == nil {
		return
	}
	if mayBePeersFault(r) {
		cl.noteFailure(t, p)
	}
	if r.Failure != nil && r.Failure.Code == model.CodeOutOfMemory {
		cl.separate() // Executors will run fewer of it at once.
		cl.rememberFailure(t, p)
	}
	if r.Status != model.StatusOK {
		return
	}
	cl.noteSuccess(t, p)
	cl.succeededAt(peer)
	cl.learn(p, r)
	if !explained || to == nil {
		return
	}
	if d := cl.pl.decisions[id]; d != nil {
		d.Took = time.Duration(cl.pl.step.Now.UnixNano() - t.Sent)
	}
}

// StoreFull has a full object store count against a peer until its next bid. It reports whether other
// peers than this one can run the class.
func (cl *Class) StoreFull(peer string) (elsewhere bool) {
	if p := cl.pl.peers[peer]; p != nil {
		p.stored = 1
	}
	return cl.Shared()
}
