package place

import (
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// Owner keeps the tasks that tickets stand for. It may push and remove tickets while it is called.
type Owner interface {
	// ID names a task.
	ID(t *ready.Ticket) raygo.TaskID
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
	Fail(t *ready.Ticket, why *raygo.Failure)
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
	// Claim has room set aside for a task, until Start or Unclaim.
	Claim(next msg.NextTask)
	Unclaim()

	// Why says in a sentence why so many tasks have not started.
	Why(waiting int) string
}

// Class holds the ready tasks of one function with its options, and places them by bids. It is a
// [rank.Demand] and a [msg.Backlog].
type Class struct {
	pl        *Placer
	index     int // in Placer.classes
	owner     Owner
	home      Home
	id        msg.ClassID
	job       raygo.JobID
	function  string
	opts      raygo.Options
	builds    []string // platforms that the program runs on; none means all
	silent    []string // peers that could run it when they lost their links
	inherited bool     // the job began at another peer
	closed    bool

	queue ready.Queue
	entry rank.Entry // wants room while queue has tasks that can run somewhere: see rerank
	size  uint64     // rank.Size of opts
	uses  uint64     // the resources of this machine that it would take
	wait  wait

	// Where it can run.
	confined  *Confinement // nil unless it runs in a placement group
	selects   bool         // by labels
	selector  string       // of labels, in force
	others    []string     // all selectors, if there is a choice
	chosenAt  uint64       // the topology for which selector was chosen
	refused   string       // why it cannot run here
	never     bool         // nor on any other peer
	warned    bool
	peers     []*peer // see feasible
	peersHash uint64  // of size and peers
	lookedAt  uint64  // the topology for which peers was made
	nearby    nearby
	refusals  map[*peer]*refusal

	// What it has at other peers, and whom it asks.
	targets     map[*peer]*target
	open        []*target     // with room
	away        int           // tasks at all targets
	here        target        // this machine; it has no offers or leases
	asking      *round        // nil: no round is open
	calling     bool          // calls of it may stand at other peers
	nextCall    time.Time     // no round begins before
	backoff     time.Duration // the last pause between rounds; 0 after one that brought enough
	callTimed   bool
	aheadListed bool

	spreadUntil time.Time // SPREAD has a timer for then
	farUntil    time.Time // far peers are looked at again then
	nearAt      time.Time // a task last got a place near by

	mean       time.Duration // of a run
	resultSize float64       // mean bytes of a task's stored results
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
	cl.selects = cl.opts.Strategy.Kind == raygo.StrategyLabels
	if cl.selects && cl.opts.Strategy.Spread {
		cl.opts.Strategy.Kind = raygo.StrategySpread
	}
	spreadIdleActors(&cl.opts)
	cl.refused, cl.never = cl.homeRefuses()
	cl.here = target{peer: &pl.self, class: cl}
	pl.classes = append(pl.classes, cl)
	return cl
}

// Close forgets the class with its ready tasks, and tells no peer.
func (cl *Class) Close() {
	if cl.closed {
		return
	}
	for cl.Len() > 0 {
		cl.queue.Pop()
	}
	cl.closed, cl.asking = true, nil
	cl.rerank()
	all, last := cl.pl.classes, len(cl.pl.classes)-1
	all[cl.index], all[last].index = all[last], cl.index
	cl.pl.classes = slices.Delete(all, last, last+1)
}

// Unschedulable is why tasks of the class should fail and not wait; nil if they may find a place.
func (cl *Class) Unschedulable() *raygo.Failure {
	switch {
	case cl.confined != nil:
		return cl.confined.Never
	case !cl.Refused():
	case cl.never:
		return raygo.Fail(raygo.CodeUnschedulable, "%s", cl.refused)
	case cl.affineToNobody():
		return unmetAffinity(cl.opts.Strategy.Peer, "which is not there")
	case cl.pl.cfg.Alone && cl.opts.Strategy.Kind == raygo.StrategyAffinity && !cl.opts.Strategy.Soft:
		return unmetAffinity(cl.pl.cfg.Self, "but "+cl.refused)
	case cl.affineToUnfit():
		return unmetAffinity(cl.opts.Strategy.Peer, "which "+cl.affinePeer().whyUnfit(&cl.opts))
	case cl.pl.cfg.Alone:
		return raygo.Fail(raygo.CodeUnschedulable, "%s; this peer is private: no other can join it", cl.refused)
	}
	return nil
}

func unmetAffinity(peer, why string) *raygo.Failure {
	return raygo.Fail(raygo.CodeUnschedulable, "its affinity is to peer %s, %s", peer, why).For(raygo.ReasonAffinity)
}

// Push adds a ready task, behind those of its depth or in front of them.
func (cl *Class) Push(t *ready.Ticket, front bool) {
	cl.queue.Push(t, front)
	cl.rerank()
	if !cl.warned && cl.Refused() && !cl.Shared() {
		cl.warned = true
		const text = "%s cannot run on the current peers: %s; it waits until a suitable peer joins"
		cl.pl.step.Warn(cl.job, text, cl.function, cl.Infeasible())
	}
}

// Remove takes a task out, if it waits.
func (cl *Class) Remove(t *ready.Ticket) {
	if t.Queued() {
		cl.queue.Remove(t)
		cl.rerank()
	}
}

// Len is the number of ready tasks.
func (cl *Class) Len() int { return cl.queue.Len() }

// failAll fails the ready tasks.
func (cl *Class) failAll(why *raygo.Failure) {
	for cl.Len() > 0 {
		t := cl.queue.Head()
		cl.Remove(t)
		cl.owner.Fail(t, why)
	}
}

// Adopt notes that a peer has a task which an earlier owner gave to it.
func (cl *Class) Adopt(peer string) {
	if p := cl.pl.peers[peer]; p != nil {
		cl.targetAt(p).inflight++
		cl.away++
	}
}

// Left notes that a peer, which may be this one, no longer has a task. If the peer reported a
// result, the class learns from it.
func (cl *Class) Left(t *ready.Ticket, id raygo.TaskID, peer string, r *msg.TaskResult) {
	estimate := t.Estimate
	t.Estimate = 0
	to := cl.targets[cl.pl.peers[peer]]
	if to != nil {
		to.inflight--
		cl.away--
		to.stalled = r != nil && r.Status == raygo.StatusNotStarted
	}
	if r == nil || r.Status != raygo.StatusOK {
		return
	}
	cl.succeededAt(peer)
	var size uint64
	for i := range r.Outcomes {
		if v := &r.Outcomes[i].Value; v.Kind == msg.Stored {
			size += v.Size
		}
	}
	cl.resultSize += (float64(size) - cl.resultSize) / 8
	cl.mean = msg.Mean(cl.mean, r.Run)
	if to == nil || estimate < time.Millisecond {
		return
	}
	took := time.Duration(cl.pl.step.Now.UnixNano() - t.Sent)
	bounded := func(f float64) float64 { return min(max(f, 1/correctionMax), correctionMax) }
	to.peer.correction = bounded(to.peer.correction * (1 + (bounded(float64(took)/float64(estimate))-1)/16))
	if d := cl.pl.decisions[id]; d != nil {
		d.Took = took
	}
}

// StoreFull has a full object store count against a peer until its next bid. It reports whether other
// peers than this one can run the class.
func (cl *Class) StoreFull(peer string) (elsewhere bool) {
	if to := cl.targets[cl.pl.peers[peer]]; to != nil {
		to.bid.Stored = 1
	}
	return cl.Shared()
}
