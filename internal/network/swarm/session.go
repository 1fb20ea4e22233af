package swarm

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// maxPending bounds what waits to be written to a holder: requests are small, so
// a holder that lets them pile up is stuck.
const maxPending = 256 << 10

var errStuck = errors.New("it does not read what it is asked")

// session is the streams to one holder, shared by all flights. It ends when any of them does.
// Requests go through a bounded buffer, so flights never block.
type session struct {
	s     *Swarm
	peer  string
	used  atomic.Int64 // when something was last asked, in Unix nanoseconds
	heard atomic.Int64 // when bytes last came, likewise
	// arrived is when the latest part of a block was read, in Unix nanoseconds: see progressBytes.
	arrived atomic.Int64
	// ctx ends with the session, and working counts the goroutines of its lanes.
	ctx     context.Context
	stop    context.CancelFunc
	working sync.WaitGroup

	accepting sync.WaitGroup // blocks that came and are being verified

	mu sync.Mutex
	// first is the stream from Config.Dial. Once there are other lanes, they take all blocks.
	first *lane
	lanes []*lane
	// wide says that all lanes have been dialled.
	wide bool
	// unpaired says that exactly one of lanes shares the connection of first.
	unpaired bool
	// firstBytes is how many bytes were asked for on first.
	firstBytes int64
	users      map[*flight]*holder // told when the session ends
	// reqs has the open requests, by their number.
	reqs map[uint32]*request
	// waiting counts the open requests other than Have.
	waiting int
	// rtt is the shortest time that an answer has taken, or 0.
	rtt time.Duration
	// window is how many bytes must be asked for ahead to keep the holder busy, or 0 if that is not known.
	window int64
	// nextID is the number of the last request that was made.
	nextID uint32
	owed   int   // blocks of cancelled requests, which may still arrive
	err    error // why it ended
	rate   meter
}

// request is something that a flight asked a holder.
type request struct {
	typ    frameType
	flight *flight
	holder *holder
	left   map[int]bool // of GetBlocks: blocks to come
	bytes  int64        // of GetBlocks: the size of all its blocks
	lane   *lane
	// grace is how much longer than Config.Stall the holder may stay silent, as it may have to hash
	// the object.
	grace time.Duration
	sent  time.Time
	alone bool // no other request was outstanding, so it measures the round trip
	id    uint32
}

// standing reports whether a request stays open after its first answer.
func (r *request) standing() bool { return r.typ == typeHave }

func newSession(s *Swarm, peer string, st Stream) *session {
	c := &session{s: s, peer: peer, users: map[*flight]*holder{}, reqs: map[uint32]*request{}}
	c.ctx, c.stop = context.WithCancel(s.base)
	c.first = newLane(c, st)
	c.used.Store(time.Now().UnixNano())
	return c
}

// run works the lanes until one breaks or the swarm ends, and tells the flights then.
func (c *session) run() {
	c.work(c.first)
	c.working.Wait()
	c.s.sessionEnded(c)
	c.accepting.Wait() // or blocks that have arrived would be requested again
	c.mu.Lock()
	users, err := c.users, c.err
	c.users = nil
	clear(c.reqs)
	c.waiting = 0
	c.mu.Unlock()
	for f, h := range users {
		f.post(evDown{h, c, err})
	}
}

// join registers a flight to be told when the session ends. It fails if it has ended already.
func (c *session) join(f *flight, h *holder) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.users[f] = h
	}
	return c.err
}

// end breaks the session, once.
func (c *session) end(err error) {
	c.mu.Lock()
	var streams []Stream
	if c.err == nil {
		c.err = err
		streams = append(streams, c.first.st)
		for _, l := range c.lanes {
			if l.st != nil {
				streams = append(streams, l.st)
			}
		}
	}
	c.mu.Unlock()
	c.stop()
	for _, st := range streams {
		_ = st.Reset()
	}
}

// ask sends a request. It never waits. After the end of the session it does nothing:
// the flight is told of that once all that came has been verified.
func (c *session) ask(r *request, prio Priority, body func([]byte) []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return nil
	}
	l := c.laneFor(r)
	if len(l.pending) > maxPending {
		return errStuck
	}
	c.nextID++
	r.id = c.nextID
	r.lane = l
	r.sent = time.Now()
	r.alone = c.waiting == 0
	c.used.Store(r.sent.UnixNano())
	c.reqs[r.id] = r
	r.holder.open = append(r.holder.open, r)
	if !r.standing() {
		c.await(r)
	}
	l.queue(head{typ: r.typ, grain: r.flight.part.grain, prio: prio, id: r.id}, body)
	return nil
}

// await counts a request whose answer is due. drop undoes that. mu is held.
func (c *session) await(r *request) {
	l := r.lane
	c.waiting++
	l.waiting++
	l.grace += r.grace
	l.load += r.bytes
	if c.waiting == 1 {
		c.rate.begin(r.sent)
	}
	if l.waiting == 1 && l.st != nil {
		l.expect()
	}
}

// drop forgets a request. mu is held.
func (c *session) drop(r *request) {
	if c.reqs[r.id] != r {
		return
	}
	delete(c.reqs, r.id)
	r.holder.open = slices.DeleteFunc(r.holder.open, func(o *request) bool { return o == r })
	if !r.standing() {
		c.waiting--
		r.lane.waiting--
		r.lane.grace -= r.grace
		r.lane.load -= r.bytes
	}
}

// cancel ends a request that nobody waits for any more. mu is held.
func (c *session) cancel(r *request) {
	if c.reqs[r.id] != r {
		return
	}
	c.drop(r)
	c.owed += len(r.left)
	if c.err == nil && len(r.lane.pending) <= maxPending {
		r.lane.queue(head{typ: typeCancel, id: r.id}, nil)
	}
}

// cancelBlock ends a request if block i is all that it waits for.
func (c *session) cancelBlock(r *request, i int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	only := len(r.left) == 1 && r.left[i]
	if only {
		c.cancel(r)
	}
	return only
}

// leave ends all requests of a flight to its holder h. The flight is told nothing more.
func (c *session) leave(f *flight, h *holder) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.users, f)
	open := h.open
	h.open = nil
	for _, r := range open {
		c.cancel(r)
	}
}

// idleSince reports whether no flight uses the session and nothing was requested since t.
func (c *session) idleSince(t time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.users) == 0 && c.used.Load() < t.UnixNano()
}
