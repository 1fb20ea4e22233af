// Package rank decides which work gets a peer's free resources next. Everything that waits for them is an [Entry] in
// the peer's one [Queue]: the ready tasks of the jobs that it owns, and other owners' calls for bids and assigned
// tasks. Local and remote entries are ordered by the same criteria:
//
//  1. The user with the smallest dominant resource share of the cluster (share.go, cluster.go). Slots pass from one
//     user to another only a few at a time (handover.go).
//  2. Within a user: the job with the higher priority, then the job that holds the least, then the least recently
//     served job.
//  3. Within a job: the higher priority, then the more deeply nested task. Children run before new parents, so the
//     number of blocked workers grows with a program's depth and not with its width.
//  4. The entry that fewer peers can run, since the other one has alternatives.
//  5. The least recently served entry. An entry that reads stored values gets a bounded head start, because its
//     tasks free the memory that other tasks fill.
//
// A program may have one class per task, so a step must not scan every entry. Entries that fit in the same places
// form a bucket, of which only the first few are active. The others are suspended until an active one leaves
// (bucket.go).
package rank

import (
	"cmp"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// Demand is what stands behind an entry. Its methods may call [Queue.Update] for any entry.
type Demand interface {
	// Turn finds room for one task, and reports whether there was any.
	Turn() bool
	// SendAhead queues short tasks behind running ones. It is called when no turn finds room.
	SendAhead()
	// Suspend says that the entry gets no turns for a while, so nothing should be kept free for it. It
	// must not call Update.
	Suspend()
}

// Share is one job's part of this machine. The zero value is ready for use.
type Share struct {
	// Slots counts the job's reservations here, without those whose CPU is lent. The executor keeps
	// it up to date.
	Slots int

	// priority ranks the job among those of its user.
	priority int

	// held is what those reservations and the job's bundles hold. It counts for user too, which may be nil.
	held Portion
	user *user

	// waiting is the sum of Need.Tasks over the job's entries.
	waiting int

	// served is the queue's clock at the job's last turn. Before its first turn it is longAgo less
	// than the clock when the job first wanted one. It is never equal for two jobs that want room.
	served int64

	// buckets has the job's entries that want room, by what they need. recent caches the bucket that
	// was last joined, and may be nil.
	buckets map[bucketKey]*bucket
	recent  *bucket
}

// Waiting counts the job's tasks that wait for room at this peer.
func (s *Share) Waiting() int { return s.waiting }

// Need is what an entry wants at the moment. The zero value wants nothing.
type Need struct {
	msg.NextTask

	// Tasks counts the tasks that wait at this peer. A call for bids from another peer has none.
	Tasks int

	// Wanted is false if the entry has no use for a turn, as when its tasks can run nowhere.
	Wanted bool

	// Excluded counts the peers that could run an ordinary task, and cannot run these.
	Excluded int

	// Uses has a bit for each resource of this machine that a task would take.
	Uses uint64

	// Kind is a hash of the task's [Size] and of the peers where it can run.
	Kind uint64
}

// Entry is one class's place in the queue. Its owner sets the exported fields once.
type Entry struct {
	Demand   Demand
	Share    *Share
	Priority int

	need Need

	// served is the queue's clock when the entry last had a turn, or first wanted one.
	served int64

	// failed is the last pass in which its turn found no room. It gets no other turn in that pass.
	failed uint64

	// An entry has a bucket exactly while need.Wanted is set. It is then either active, or suspended at
	// heapIndex.
	bucket *bucket
	active bool
	// activeSince is when the entry last became active, in Unix nanoseconds.
	activeSince int64
	heapIndex   int
}

// Outranks reports whether an entry has a higher priority than another that it can be compared with.
func (e *Entry) Outranks(other *Entry) bool {
	if e.Share == other.Share {
		return e.Priority > other.Priority
	}
	return e.Share.user == other.Share.user && e.Share.priority > other.Share.priority
}

// Wants reports whether the entry waits for any of these resources of this machine.
func (e *Entry) Wants(uses uint64) bool { return e.need.Uses&uses != 0 }

// HasFewerPlaces reports whether an entry goes before another of its job because fewer peers can run it.
func (e *Entry) HasFewerPlaces(other *Entry) bool {
	return e.Share == other.Share && e.Priority == other.Priority && e.need.Excluded > other.need.Excluded
}

// Active reports whether the entry gets turns.
func (e *Entry) Active() bool { return e.active }

// Queue ranks the entries of one peer. It is not safe for concurrent use.
type Queue struct {
	step *msg.Step

	// active has the entries that get turns. While sorted is true it is in order of rank, and all
	// entries before cursor have found no room in this pass.
	active []*Entry
	sorted bool
	cursor int

	// runs counts the calls of Run.
	runs uint64

	// pass counts the passes over the active entries. again says that something has changed, so
	// that Run has to make another.
	pass  uint64
	again bool

	// clock is a counter, and no time. It rises whenever a value of served is given out.
	clock int64

	// users are those who have a job here. accounted is the time up to which their usage is known.
	users     []*user
	accounted time.Time
	cluster   cluster

	// Until pausedUntil, no long task takes the resources in pausedUses: see Defers. alarm is when its timer is due.
	pausedUntil, alarm time.Time
	pausedUses         uint64

	scratch []*Entry
}

// New makes an empty queue.
func New(step *msg.Step) *Queue {
	c := cluster{sizes: map[string]amounts{}, holdings: map[string]msg.Holdings{}, weight: amounts{1, 1, 1, 1}}
	return &Queue{step: step, cluster: c}
}

// Len is the number of active entries. It is zero only if nothing wants room.
func (q *Queue) Len() int { return len(q.active) }

// Update says what an entry wants from now on.
func (q *Queue) Update(e *Entry, need Need) {
	e.Share.waiting += need.Tasks - e.need.Tasks
	moves := need.Wanted != e.need.Wanted || keyOf(&need) != keyOf(&e.need)
	e.need = need
	if !moves {
		return
	}
	wasActive := e.active
	if e.bucket != nil {
		q.leave(e)
	}
	if !need.Wanted {
		return
	}
	if e.Share.served == 0 {
		e.Share.served = q.tick() - longAgo
	}
	if e.served == 0 {
		e.served = q.tick()
	}
	q.join(e)
	if wasActive && !e.active {
		e.Demand.Suspend()
	}
}

// longAgo puts a job that has never been served before all that have.
const longAgo = 1 << 62

func (q *Queue) tick() int64 {
	q.clock++
	return q.clock
}

// Run gives turns by rank until none finds room, and then lets each entry send tasks ahead.
func (q *Queue) Run() {
	q.runs++
	for len(q.active) > 0 {
		q.Retry()
		for e := q.next(); e != nil; e = q.next() {
			q.turn(e)
		}
		if len(q.active) == 0 {
			return
		}
		q.again = false
		q.scratch = append(q.scratch[:0], q.active...)
		for _, e := range q.scratch {
			if e.active {
				e.Demand.SendAhead()
			}
		}
		clear(q.scratch)
		if !q.again {
			return
		}
	}
}

// Runs counts the calls of Run.
func (q *Queue) Runs() uint64 { return q.runs }

// Retry gives the entries that have found no room another turn, because what held them back is gone.
func (q *Queue) Retry() {
	q.pass++
	q.sorted = false
	q.again = true
}

// turn gives an entry one turn, and moves it and its job back in the order if it found room.
func (q *Queue) turn(e *Entry) {
	if !e.Demand.Turn() {
		e.failed = q.pass
		return
	}
	e.served = q.tick()
	e.Share.served = e.served
	q.sorted = false
	if e.bucket != nil {
		q.rotate(e)
	}
}

// next is the entry whose turn it is; nil if all have failed in this pass.
func (q *Queue) next() *Entry {
	if !q.sorted {
		if len(q.active) > 1 {
			slices.SortFunc(q.active, compare)
		}
		q.sorted, q.cursor = true, 0
	}
	for ; q.cursor < len(q.active); q.cursor++ {
		if e := q.active[q.cursor]; e.failed != q.pass {
			return e
		}
	}
	return nil
}

// compare is the rule in the package's comment. It is negative if a goes first.
func compare(a, b *Entry) int {
	if order := compareUsers(a.Share, b.Share); order != 0 {
		return order
	}
	switch {
	case a.Share.priority != b.Share.priority:
		return cmp.Compare(b.Share.priority, a.Share.priority)
	case a.Share != b.Share && a.Share.held.dominant() != b.Share.held.dominant():
		return cmp.Compare(a.Share.held.dominant(), b.Share.held.dominant())
	case a.Share.Slots != b.Share.Slots:
		return cmp.Compare(a.Share.Slots, b.Share.Slots)
	case a.Share != b.Share:
		return cmp.Compare(a.Share.served, b.Share.served)
	case a.Priority != b.Priority:
		return cmp.Compare(b.Priority, a.Priority)
	case a.need.Depth != b.need.Depth:
		return cmp.Compare(b.need.Depth, a.need.Depth)
	case a.need.Excluded != b.need.Excluded:
		return cmp.Compare(b.need.Excluded, a.need.Excluded)
	}
	return cmp.Compare(a.turnAt(), b.turnAt())
}

// readerLead is how many turns an entry whose tasks read stored values may have before one whose tasks do not.
const readerLead = 16

// turnAt orders the entries of one job and depth.
func (e *Entry) turnAt() int64 {
	if e.need.Reads {
		return e.served - readerLead
	}
	return e.served
}

// Rival says how the others that want the same resources rank against an entry, in the long run.
type Rival int

// The strongest rival that an entry has.
const (
	NoRival Rival = iota
	Lower         // it goes after the entry for as long as that has tasks
	Equal         // they take turns
	Higher        // it goes first
)

// Rival is the strongest of the active entries that want some of the resources in uses, apart from e.
func (q *Queue) Rival(e *Entry, uses uint64) Rival {
	strongest := NoRival
	for _, other := range q.active {
		if other == e || other.need.Uses&uses == 0 {
			continue
		}
		order := 0
		if other.Share == e.Share {
			order = cmp.Or(cmp.Compare(other.Priority, e.Priority), cmp.Compare(other.need.Depth, e.need.Depth))
		} else if other.Share.user == e.Share.user {
			order = cmp.Compare(other.Share.priority, e.Share.priority)
		}
		strongest = max(strongest, Equal+Rival(order))
	}
	return strongest
}
