// Package mailbox orders the calls of one concurrency group of an actor, at the owner of its job.
//
// Calls are sent in order of arrival, up to a window. In an ordered mailbox, a call that cannot be sent yet blocks
// the later calls of the same caller only. A call with stored arguments blocks them until the actor's peer has
// fetched the arguments, because the call must not be overtaken if the fetch fails.
//
// For medium-sized arguments, that round trip would cost more than the call. Such a call starts a pipeline instead:
// the caller's next calls join it, and the executor preserves their order.
package mailbox

import (
	"cmp"
	"slices"

	"github.com/raygo/raygo/internal/model"
)

// These bound the window: the calls that may wait in the worker behind those that run. The window
// hides the round trip to the worker.
const (
	AheadCalls = 512
	AheadBytes = 4 << 20
)

// compactAt is how many ended calls the lists may have before they are counted against the others.
const compactAt = 1024

// Call is an entry of a box.
type Call struct {
	// Task is the owner's record of the call. The box never looks inside.
	Task any

	Caller model.ProcID

	// Seq orders the calls of one caller.
	Seq uint64

	// Medium says that all its stored arguments are of medium size, and count among its bytes.
	Medium bool

	// pipeline is set while the call is at the actor as a part of one. follows says that it has not
	// begun that.
	pipeline *pipeline
	follows  bool

	// ready says that the call has its arguments and may leave. It is cleared when the call is
	// sent. reads says that some arguments are in an object store, and bytes is the size of the
	// others.
	ready bool
	reads bool
	bytes int

	// listed is true while the call is in the queue or in a lane, and sent while it is at the
	// actor. They exclude each other.
	listed bool
	sent   bool

	// returned says that the call has been sent before.
	returned bool

	// fetching is true while the call counts in its lane's fetching.
	fetching bool

	// ended is set by End. An ended call stays listed until it is met there, or the lists are
	// compacted.
	ended bool
}

// pipeline counts the calls of one caller that were sent from one with medium arguments on.
type pipeline struct {
	calls int

	// broken says that one has come back. Later ones may be on their way back, so the caller's lane
	// waits until none is left.
	broken bool
}

// Pipeline returns the caller if the call was sent in a pipeline, and whether it follows others there.
func (c *Call) Pipeline() (caller model.ProcID, follows bool) {
	if c.pipeline == nil {
		return 0, false
	}
	return c.Caller, c.follows
}

// WouldOvertake reports whether a call that Next has let go must be returned, since another of its pipeline was.
func (c *Call) WouldOvertake() bool { return c.pipeline != nil && c.pipeline.broken }

// lane has the calls of a caller that are held back. They are older than its calls in the queue.
type lane struct {
	caller model.ProcID

	// held are the calls, sorted by Seq.
	held []*Call

	// fetching counts the caller's sent calls whose stored arguments have yet to reach the actor.
	// No call leaves the lane until it is 0.
	fetching int

	// woken is true while the lane is in Box.woken.
	woken bool
}

// Box has the unfinished calls of one concurrency group. It is not safe for concurrent use.
type Box struct {
	pipelines map[model.ProcID]*pipeline

	// limit is how many calls the actor runs at once. ordered says that each caller's calls must
	// leave in their order.
	limit   int
	ordered bool

	// queue has the waiting calls in order of arrival. In an unordered box a call enters it only
	// when it is ready.
	queue []*Call

	// lanes has a lane for each caller whose calls are held back. woken are those whose first call
	// may be able to leave now. They go before the queue, and the oldest call first, so that calls which have come
	// back keep their order among callers. isSorted says that woken is in that order.
	lanes    map[model.ProcID]*lane
	woken    []*lane
	isSorted bool

	// listed counts the calls in the queue and the lanes, and stale those of them that have ended.
	listed, stale int

	// sent counts the calls at the actor, and readers those of them with stored arguments. bytes is
	// the sum of their sizes.
	sent, readers, bytes int
}

// New makes a box for a group that runs limit calls at once.
func New(limit int, ordered bool) *Box {
	return &Box{
		limit: limit, ordered: ordered, lanes: map[model.ProcID]*lane{}, pipelines: map[model.ProcID]*pipeline{},
	}
}

// Add takes a call that was just submitted. It does not leave before Ready.
func (b *Box) Add(c *Call) {
	if b.ordered {
		b.enqueue(c)
	}
}

func (b *Box) enqueue(c *Call) {
	c.listed = true
	b.listed++
	b.queue = append(b.queue, c)
}

// Adopt takes a call that an earlier owner has sent.
func (b *Box) Adopt(c *Call, reads bool, bytes int) {
	c.reads, c.bytes = reads, bytes
	b.send(c)
}

// Ready says that a call has its arguments, with so many bytes in the call itself.
func (b *Box) Ready(c *Call, reads bool, bytes int) {
	c.ready, c.reads, c.bytes = true, reads, bytes
	switch {
	case c.listed:
	case c.returned: // The box is unordered. It stays ahead of later calls, but waits for none of its caller's.
		b.hold(c, anyCaller)
		b.wake(anyCaller)
	default:
		b.enqueue(c)
	}
	b.wake(c.Caller)
}

// Fetched says that a call which was sent has its stored arguments.
func (b *Box) Fetched(c *Call) {
	if c.fetching {
		c.fetching = false
		b.lanes[c.Caller].fetching--
		b.wake(c.Caller)
	}
}

// Return takes back a call that was sent. It keeps its place, and leaves again after another Ready.
func (b *Box) Return(c *Call) {
	if !c.sent {
		return
	}
	if c.pipeline != nil {
		c.pipeline.broken = true
	}
	b.leave(c)
	c.returned = true
	if b.ordered {
		b.hold(c, c.Caller)
	}
}

// anyCaller names the lane of an unordered box for calls that have come back and are ready. No process has that ID.
const anyCaller model.ProcID = 0

// hold puts a call into a lane, at its place by age.
func (b *Box) hold(c *Call, caller model.ProcID) {
	l := b.lane(caller)
	i, _ := slices.BinarySearchFunc(l.held, c.Seq, func(h *Call, seq uint64) int { return cmp.Compare(h.Seq, seq) })
	l.held = slices.Insert(l.held, i, c)
	c.listed = true
	b.listed++
}

// End forgets a call, wherever it is.
func (b *Box) End(c *Call) {
	c.ended, c.Task = true, nil
	if c.sent {
		b.leave(c)
	}
	b.wake(c.Caller)
	if !c.listed {
		return
	}
	b.stale++
	if b.stale > compactAt && 2*b.stale > b.listed {
		b.compact()
	}
}

// compact drops the ended calls from the queue and the lanes.
func (b *Box) compact() {
	ended := func(c *Call) bool { return c.ended }
	b.queue = slices.DeleteFunc(b.queue, ended)
	for _, l := range b.lanes {
		l.held = slices.DeleteFunc(l.held, ended)
	}
	b.listed, b.stale = b.listed-b.stale, 0
}

// Next returns a call that is to be sent now, or nil.
func (b *Box) Next() *Call {
	if b.sent >= b.limit+AheadCalls || b.sent > b.limit && b.bytes >= AheadBytes {
		return nil
	}
	c := b.nextOfLanes()
	if c == nil {
		c = b.nextOfQueue()
	}
	if c != nil {
		b.unlist(c)
		b.send(c)
	}
	return c
}

// IsBacklogged reports, once Next has returned nil, whether calls wait only because the window is full.
func (b *Box) IsBacklogged() bool { return len(b.queue)+len(b.woken) > 0 }

// HoldsBack reports, once Next has returned nil, whether some call of a caller may yet have to wait or to come back.
func (b *Box) HoldsBack(caller model.ProcID) bool {
	return b.lanes[caller] != nil || b.pipelines[caller] != nil
}

// nextOfLanes takes the first call that may leave from a woken lane, or is nil. Lanes that cannot
// go on are put back to sleep, and empty ones are dropped.
func (b *Box) nextOfLanes() *Call {
	if !b.isSorted && len(b.woken) > 1 {
		slices.SortStableFunc(b.woken, byFirstCall)
	}
	b.isSorted = true
	for len(b.woken) > 0 {
		l := b.woken[0]
		if len(l.held) > 0 && l.held[0].ended {
			b.unlist(b.shiftFirstLane())
			continue
		}
		p := b.pipelines[l.caller]
		open := l.fetching == 0 && (p == nil || !p.broken)
		if open && len(l.held) > 0 && l.held[0].ready {
			if b.tooManyReaders(l.held[0]) {
				return nil
			}
			return b.shiftFirstLane()
		}
		shift(&b.woken).woken = false
		if open && len(l.held) == 0 {
			delete(b.lanes, l.caller)
		}
	}
	return nil
}

// byFirstCall orders lanes by the age of their first call. Empty ones come first.
func byFirstCall(a, b *lane) int {
	if len(a.held) == 0 || len(b.held) == 0 {
		return cmp.Compare(len(a.held), len(b.held))
	}
	return cmp.Compare(a.held[0].Seq, b.held[0].Seq)
}

// shiftFirstLane takes the first call of the first woken lane, and moves that lane to its new place.
func (b *Box) shiftFirstLane() *Call {
	l := b.woken[0]
	c := shift(&l.held)
	behind, _ := slices.BinarySearchFunc(b.woken[1:], l, byFirstCall)
	copy(b.woken, b.woken[1:1+behind])
	b.woken[behind] = l
	return c
}

// nextOfQueue takes the first call that may leave from the queue, or is nil. Calls before it that
// are not ready, or whose caller is held back, move to their caller's lane.
func (b *Box) nextOfQueue() *Call {
	for len(b.queue) > 0 {
		switch c := b.queue[0]; {
		case c.ended:
			b.unlist(shift(&b.queue))
		case !c.ready || b.lanes[c.Caller] != nil:
			l := b.lane(c.Caller)
			l.held = append(l.held, shift(&b.queue))
		case b.tooManyReaders(c):
			return nil
		default:
			return shift(&b.queue)
		}
	}
	return nil
}

// tooManyReaders reports whether a call has to wait for others with stored arguments, which stay pinned in the
// actor's store. One more than can run is let go, so that its arguments travel meanwhile.
func (b *Box) tooManyReaders(c *Call) bool { return b.readsLarge(c) && b.readers > b.limit }

func (b *Box) readsLarge(c *Call) bool { return c.reads && !c.Medium }

// unlist counts a call as taken out of the queue or its lane.
func (b *Box) unlist(c *Call) {
	c.listed = false
	b.listed--
	if c.ended {
		b.stale--
	}
}

// send counts a call as being at the actor. In an ordered box, one with stored arguments holds back its
// caller's later calls until Fetched.
func (b *Box) send(c *Call) {
	c.sent, c.ready = true, false
	if b.ordered && (c.reads || len(b.pipelines) > 0) {
		b.joinPipeline(c)
	}
	c.reads = b.readsLarge(c)
	b.count(c, 1)
	if c.reads && b.ordered {
		c.fetching = true
		b.lane(c.Caller).fetching++
	}
}

// joinPipeline adds a call to its caller's pipeline, if there is one or the call begins one.
func (b *Box) joinPipeline(c *Call) {
	c.pipeline, c.follows = b.pipelines[c.Caller]
	if !c.follows && c.reads && c.Medium {
		c.pipeline = &pipeline{}
		b.pipelines[c.Caller] = c.pipeline
	}
	if c.pipeline != nil {
		c.pipeline.calls++
	}
}

// leave undoes send, for a call that has ended or has come back.
func (b *Box) leave(c *Call) {
	c.sent = false
	if p := c.pipeline; p != nil {
		c.pipeline = nil
		p.calls--
		if p.calls == 0 {
			delete(b.pipelines, c.Caller)
		}
	}
	b.count(c, -1)
	b.Fetched(c)
	b.wake(c.Caller)
}

// count adds a call to what is at the actor, or with -1 takes it away.
func (b *Box) count(c *Call, n int) {
	b.sent += n
	b.bytes += n * c.bytes
	if c.reads {
		b.readers += n
	}
}

// lane returns a caller's lane, and makes it if need be.
func (b *Box) lane(caller model.ProcID) *lane {
	l := b.lanes[caller]
	if l == nil {
		l = &lane{caller: caller}
		b.lanes[caller] = l
	}
	return l
}

// wake has Next check a caller's lane again, if it has one.
func (b *Box) wake(caller model.ProcID) {
	b.isSorted = false
	if l := b.lanes[caller]; l != nil && !l.woken {
		l.woken = true
		b.woken = append(b.woken, l)
	}
}

// shift removes the first element. The last one leaves its room, so that one call at a time allocates nothing.
func shift[T any](list *[]*T) *T {
	first := (*list)[0]
	(*list)[0] = nil
	if len(*list) == 1 {
		*list = (*list)[:0]
	} else {
		*list = (*list)[1:]
	}
	return first
}
