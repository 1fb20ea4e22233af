package world

import (
	"hash/crc32"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const (
	invariantEvery = 250 * time.Millisecond // how often the time-based invariants are checked

	// goneAfter is how long an object or a job that nobody needs may stay at a peer (invariant 6).
	goneAfter = 5 * time.Second
)

// invariants records what happens in a world and checks it against the invariants of the design.
type invariants struct {
	w *World

	// told has the latest outcome that any process was told of each object (invariant 1).
	told map[model.ObjectID]told

	// final counts how often the owner has settled each task (invariant 2).
	final map[model.TaskID]int

	// begun counts the executions of each task that have begun, and running has those that are not
	// over.
	begun   map[model.TaskID]int
	running map[model.TaskID][]*run

	// dead marks the tasks of which a cancel has said that they run nowhere (invariant 8).
	dead map[model.TaskID]bool

	// gifts marks the tasks that were assigned to a lying peer. It forges no messages about those.
	gifts map[gift]bool

	// fits and idle track how long each waiting class has had room at a peer (invariant 4).
	fits map[chance]*waiting
	idle map[chance]idleness
	// withheld is for how long watchIdleCPUs has seen a last attempt kept from an idle peer, and
	// wasWithheld whether its latest check saw one.
	withheld    time.Duration
	wasWithheld bool

	// known marks the tasks that were settled from a memoized result, and so must never begin.
	known map[model.TaskID]bool

	// copies are the objects of which copies were requested.
	copies []*replicated

	// inMemos has a key for each object that a memoized call has put, and lists who has released
	// it.
	inMemos map[model.ObjectID][]parting

	// crashes counts each task's crashes. The number of its attempt leaves out those at a peer that drains.
	crashes map[model.TaskID]int
	// progress counts the executions that have begun, by function name and by peer name.
	progress map[string]int

	// places lists where and when the executions of each task began.
	places map[model.TaskID][]Place

	// off turns most of the recording and checking off, in worlds that only measure.
	off bool

	// unswept leaves out the checks of sweep, each of which walks all peers.
	unswept bool

	// waits, if set, is called for each execution that begins, even when off is true.
	waits func(r *run)
}

// told is an object's outcome as a process was told it. sum is set only for an inline value.
type told struct {
	failed bool
	code   model.Code
	sum    uint64
	inline bool
}

// Place is where and when an execution began.
type Place struct {
	Peer int
	At   time.Duration
}

// gift is the assignment of a task to a lying peer.
type gift struct {
	peer *Peer
	task model.TaskID
}

func (l *invariants) init(w *World) {
	*l = invariants{
		w: w, told: map[model.ObjectID]told{}, final: map[model.TaskID]int{}, begun: map[model.TaskID]int{},
		crashes: map[model.TaskID]int{},
		running: map[model.TaskID][]*run{}, dead: map[model.TaskID]bool{}, gifts: map[gift]bool{},
		fits: map[chance]*waiting{}, progress: map[string]int{}, known: map[model.TaskID]bool{},
		places: map[model.TaskID][]Place{}, inMemos: map[model.ObjectID][]parting{},
	}
}

func (l *invariants) given(p *Peer, t model.TaskID)         { l.gifts[gift{p, t}] = true }
func (l *invariants) wasGiven(p *Peer, t model.TaskID) bool { return l.gifts[gift{p, t}] }

// see checks an effect against the invariants.
func (l *invariants) see(p *Peer, e msg.Effect) {
	switch e := e.(type) {
	case *msg.Notify:
		if !l.off {
			l.resolved(p, e)
		}
	case *msg.Ended:
		l.ended(p, e)
	}
}

// ended checks one half of invariant 2: the owner accepts one completion of a task.
func (l *invariants) ended(p *Peer, e *msg.Ended) {
	j := l.w.byJob[e.Job]
	if !e.Final || j == nil || j.owner != p || l.off {
		return
	}
	l.final[e.Task]++
	if l.final[e.Task] > 1 && !l.remade(e.Task) {
		l.w.Fail("invariant 2: task %s was settled %d times", show(e.Task), l.final[e.Task])
	}
}

// remade reports whether a task may have been run again after its end, because
// bytes that it had made were lost.
func (l *invariants) remade(model.TaskID) bool { return l.w.faulty || l.w.hides }

// resolved checks invariant 1: every getter on every peer is told the same.
func (l *invariants) resolved(p *Peer, e *msg.Notify) {
	v := &e.Value
	if v.Kind == msg.Failed && v.Code == model.CodeObjectFreed {
		return
	}
	// A new owner fails the calls of a program that has ended with the last one. Its node has nobody to tell of that.
	if v.Kind == msg.Failed && model.PeerTag(e.Proc) != p.tag() {
		return
	}
	now := told{failed: v.Kind == msg.Failed, code: v.Code, inline: v.Kind == msg.Inline}
	switch {
	case !now.inline:
	case e.Object.Index() < model.MaxYields:
		now.sum = l.w.parse(v).sum
	default: // The core has made it, as the list of a stream's items.
		now.sum = uint64(crc32.ChecksumIEEE(v.Bytes))
	}
	old, ok := l.told[e.Object]
	l.told[e.Object] = now
	lost := now.failed && (l.w.faulty || l.w.hides) // a value that was there, and nobody has it any more
	if j := l.w.byJob[e.Object.Job()]; ok && old != now && !lost && (j == nil || !j.Void) {
		l.w.Fail("invariant 1: %s tells of object %s %+v, it was %+v", p.Name, show(e.Object), now, old)
	}
}

// begins notes that a worker begins a task.
func (l *invariants) begins(r *run) {
	_, r.isLastAttempt = r.k.job.lastAttempts[r.i]
	delete(r.k.job.lastAttempts, r.i)
	if l.waits != nil {
		l.waits(r)
	}
	if l.off {
		return
	}
	t := r.x.Task
	l.begun[t]++
	l.places[t] = append(l.places[t], Place{r.k.p.index, l.w.now})
	l.running[t] = append(l.running[t], r)
	l.progress[r.k.p.Name]++
	l.progress[r.k.job.function(r.task.Class)]++
	if l.known[t] {
		l.w.Fail("invariant 1: the result of task %s was known, and it begins on %s", show(t), r.k.p.Name)
	}
	if l.dead[t] && l.counts(r) {
		l.w.Fail("invariant 8: task %s was cancelled for certain and begins on %s", show(t), r.k.p.Name)
	}
}

// ran notes that an execution is over.
func (l *invariants) ran(r *run) {
	if l.off {
		return
	}
	t := r.x.Task
	rest := slices.DeleteFunc(l.running[t], func(o *run) bool { return o == r })
	if len(rest) == 0 {
		delete(l.running, t)
		return
	}
	l.running[t] = rest
}

// counts reports whether a run is within its owner's reach. A peer that is cut off stops its runs
// only when it notices.
func (l *invariants) counts(r *run) bool {
	p, owner := r.k.p, r.k.job.owner
	return p.up && (p == owner || l.w.linked(p, owner) && !l.w.blocked(p.index, owner.index))
}

// cancelled checks invariant 8 when a cancel is answered.
func (l *invariants) cancelled(j *Job, i int, o model.CancelOutcome) {
	if o != model.CancelNeverStarted && o != model.CancelStopped || l.off {
		return
	}
	t := j.id(i)
	l.dead[t] = true
	for _, r := range l.running[t] {
		if l.counts(r) {
			l.w.Fail("invariant 8: the cancel of %s came to %d and it runs on %s", show(t), o, r.k.p.Name)
		}
	}
}

// notFound checks half of invariant 6: without faults, a needed object exists somewhere.
func (l *invariants) notFound(p *Peer, ids []model.ObjectID) {
	if l.off || l.w.faulty || l.w.hides {
		return
	}
	for _, id := range ids {
		j := l.w.byJob[id.Job()]
		if j == nil || j.over || !j.owner.up {
			continue
		}
		if _, needed := j.owner.core.Object(id); needed &&
			!slices.ContainsFunc(l.w.peers, func(q *Peer) bool { return q.Holds(id) }) {
			l.w.Fail("invariant 6: %s does not find object %s, which is needed and nowhere", p.Name, show(id))
		}
	}
}

// sweep checks the time-based invariants and schedules itself again.
func (l *invariants) sweep() {
	if l.off || l.unswept || l.w.err != nil {
		return
	}
	l.starving()
	l.idleCPUs()
	l.leftovers()
	l.spread()
	l.memos()
	l.outlive()
	l.w.service.checkGroups()
	l.w.after(invariantEvery, l.sweep)
}

// leftovers checks the other half of invariant 6: unneeded objects leave every store.
func (l *invariants) leftovers() {
	for _, p := range l.w.peers {
		if !p.up {
			continue
		}
		for id, o := range p.store {
			j := l.w.byJob[id.Job()]
			if o.pins > 0 || !l.unneeded(p, j, id) {
				o.idle = 0
				continue
			}
			if o.idle == 0 {
				o.idle = l.w.now
			}
			if l.w.now-o.idle > goneAfter {
				l.w.Fail("invariant 6: %s still has object %s, needed by nobody for %s",
					p.Name, show(id), l.w.now-o.idle)
				return
			}
		}
	}
}

// unneeded reports whether nobody needs an object and the peer could have been told so.
func (l *invariants) unneeded(p *Peer, j *Job, id model.ObjectID) bool {
	if !p.answers() || l.w.now-l.w.lastFault < 2*l.w.cfg.Detect {
		return false
	}
	if j.over {
		return true
	}
	if p != j.owner && !l.w.linked(p, j.owner) || p.m.Lie.Hide > 0 {
		return false
	}
	if !j.owner.answers() || l.w.service.mayStall() {
		return false
	}
	_, needed := j.owner.core.Object(id)
	return !needed && !l.w.service.retains(id) && !l.w.service.isAwaitedApart(id)
}
