// Package mailbox orders the calls of one concurrency group of an actor, at the owner of its job.
//
// Calls leave in the order in which they came, as many as fit a window. In an ordered box, a call that
// cannot leave yet holds back the later ones of its caller, and nobody else's. So does a call with stored
// arguments until the actor has them: fetching them can fail, and it must not be overtaken then.
//
// This package is a part of the peer, and not for programs to import.
package mailbox

import (
	"cmp"
	"slices"

	raygo "github.com/raygo/raygo"
)

// The window: what may wait in the worker behind the calls that run. It hides the round trip to there.
const (
	AheadCalls = 512
	AheadBytes = 4 << 20
)

// compactAt is how many ended calls the lists may have before they are counted against the others.
const compactAt = 1024

// Call is an entry of a box.
type Call struct {
	Task   any // the record; only its keeper looks inside
	Caller raygo.ProcID
	Seq    uint64 // orders the calls of one caller

	ready    bool // it has its arguments
	reads    bool // some of them are stored
	bytes    int
	listed   bool // in the queue or in a lane
	sent     bool
	fetching bool // it is counted in its lane
	ended    bool
}

// lane has the calls of a caller that are held back. They are older than its calls in the queue.
type lane struct {
	caller   raygo.ProcID
	held     []*Call // by Seq
	fetching int     // sent calls whose stored arguments have yet to arrive
	woken    bool    // it is in Box.woken
}

// Box is not safe for concurrent use.
type Box struct {
	limit   int // calls that run at once
	ordered bool

	queue []*Call
	lanes map[raygo.ProcID]*lane
	woken []*lane // may be able to go on

	listed, stale        int // calls in the queue and the lanes, and those of them that have ended
	sent, readers, bytes int // at the actor
}

// New makes a box for a group that runs limit calls at once.
func New(limit int, ordered bool) *Box {
	return &Box{limit: limit, ordered: ordered, lanes: map[raygo.ProcID]*lane{}}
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
	if !c.listed {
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
	b.leave(c)
	if !b.ordered {
		return
	}
	l := b.lane(c.Caller)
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

func (b *Box) nextOfLanes() *Call {
	for len(b.woken) > 0 {
		l := b.woken[0]
		for len(l.held) > 0 && l.held[0].ended {
			b.unlist(shift(&l.held))
		}
		if l.fetching == 0 && len(l.held) > 0 && l.held[0].ready {
			if b.tooManyReaders(l.held[0]) {
				return nil
			}
			return shift(&l.held)
		}
		shift(&b.woken).woken = false
		if l.fetching == 0 && len(l.held) == 0 {
			delete(b.lanes, l.caller)
		}
	}
	return nil
}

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
func (b *Box) tooManyReaders(c *Call) bool { return c.reads && b.readers > b.limit }

func (b *Box) unlist(c *Call) {
	c.listed = false
	b.listed--
	if c.ended {
		b.stale--
	}
}

func (b *Box) send(c *Call) {
	c.sent, c.ready = true, false
	b.count(c, 1)
	if c.reads && b.ordered {
		c.fetching = true
		b.lane(c.Caller).fetching++
	}
}

func (b *Box) leave(c *Call) {
	c.sent = false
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

func (b *Box) lane(caller raygo.ProcID) *lane {
	l := b.lanes[caller]
	if l == nil {
		l = &lane{caller: caller}
		b.lanes[caller] = l
	}
	return l
}

func (b *Box) wake(caller raygo.ProcID) {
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
