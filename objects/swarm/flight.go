package swarm

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/objects"
)

// Bounds of a flight.
const (
	inboxLen    = 256
	maxHolders  = 16      // holders in use at a time
	maxKnown    = 256     // holders known
	maxHinted   = 64      // above this many known holders, hints from peers are ignored
	unsizedMax  = 1 << 16 // blocks that a manifest may have if the size is not known
	maxCallback = 4       // callers whose Holders are asked at a time
)

// flight is one fetch. One goroutine owns its state; sessions and helpers send it events through
// its inbox.
type flight struct {
	s    *Swarm
	key  Key
	want Want // of the caller that began it
	part *partial
	sink Sink

	ctx   context.Context
	stop  context.CancelFunc
	inbox chan event
	// nudge wakes the flight's goroutine when the budget may have room.
	nudge chan struct{}
	done  chan struct{} // closed after res and err are set
	res   Result
	err   error
	// prio is the Priority of the most urgent caller.
	prio atomic.Uint32
	// wait is the flight's place in the queue for the budget.
	wait waiter

	// Swarm.mu guards these.
	waiters map[*caller]struct{}
	closing bool // the flight is ending and takes no new waiters

	// The flight's goroutine owns the rest.
	//
	// helpers counts the goroutines that dial, search or open the sink for the flight.
	helpers sync.WaitGroup
	// over says that the flight has succeeded or failed, and its goroutine is to finish.
	over bool
	// opening says that the sink's Open has been called, and opened that it has succeeded. No block
	// is asked for before that.
	opening bool
	opened  bool
	// holders has the known holders by name, and order the same in a random order, to spread the
	// load.
	holders map[string]*holder
	order   []*holder
	blocks  plan
	// moved is when the flight last made progress: it began, opened its sink, or got a block.
	moved   time.Time
	bad     int      // holders that were banned for this object
	starved bool     // the budget was used up
	urgency Priority // prio, as it was when this round of work began
	// asking is the holder whose manifest is awaited, or nil. askedAt and askedAs are the time and
	// the priority of that request.
	asking  *holder
	askedAt time.Time
	askedAs Priority
	search  search
	gone    []*holder // unreachable holders that are no longer listed; kept for the error
}

// event is something that happened to a flight.
type event interface{ apply(f *flight) }

func newFlight(s *Swarm, w *Want, sink Sink) *flight {
	f := &flight{
		s: s, key: w.key(), want: *w, part: newPartial(w), sink: sink,
		inbox: make(chan event, inboxLen), nudge: make(chan struct{}, 1), done: make(chan struct{}),
		waiters: map[*caller]struct{}{}, holders: map[string]*holder{}, moved: time.Now(),
	}
	f.ctx, f.stop = context.WithCancel(s.base)
	f.wait = waiter{prio: func() Priority { return Priority(f.prio.Load()) }, nudge: f.kick}
	return f
}

// post hands an event over unless the flight has ended.
func (f *flight) post(ev event) {
	select {
	case f.inbox <- ev:
	case <-f.done:
	}
}

func (f *flight) kick() {
	select {
	case f.nudge <- struct{}{}:
	default:
	}
}

// run is the flight's goroutine.
func (f *flight) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	if f.want.Maker != "" {
		f.addHolder(f.want.Maker, false)
	}
	f.endIfPresent()
	for !f.over {
		now := time.Now()
		f.work(now)
		if f.over {
			break
		}
		timer.Reset(f.sleepTime(now))
		select {
		case ev := <-f.inbox:
			ev.apply(f)
			for more := true; more && !f.over; {
				select {
				case ev := <-f.inbox:
					ev.apply(f)
				default:
					more = false
				}
			}
		case <-f.nudge:
		case <-timer.C:
		case <-f.ctx.Done():
			f.fail(f.whyStopped())
		}
	}
	f.finish()
}

// endIfPresent ends the flight if the object is already here.
func (f *flight) endIfPresent() {
	if k, ok := f.sink.(interface{ here() bool }); ok && !f.over && k.here() {
		f.res.Present, f.over = true, true
	}
}

func (f *flight) whyStopped() error {
	if f.s.base.Err() != nil {
		return ErrClosed
	}
	return f.ctx.Err()
}

// work does all that can be done at the moment.
func (f *flight) work(now time.Time) {
	f.urgency = Priority(f.prio.Load())
	f.lookForHolders(now)
	f.openSink()
	if f.over {
		return
	}
	f.dial(now)
	f.askManifest(now)
	f.askHave()
	f.starved = false
	f.askBlocks(now)
	if !f.starved {
		f.s.budget.leave(&f.wait, now)
	}
	f.failIfHopeless(now)
}

// openSink opens the sink as soon as the size is known.
func (f *flight) openSink() {
	p := f.part
	p.mu.Lock()
	size, ok := p.size, p.sized || p.unsizedBlock()
	p.mu.Unlock()
	if f.opening || !ok {
		return
	}
	f.opening = true
	f.blocks = newPlan(blocksOf(size))
	f.helpers.Go(func() {
		err := f.sink.Open(f.ctx, size)
		if err == nil {
			p.open(f.sink, blocksOf(size))
		}
		f.post(evOpened{err})
	})
}

// evOpened reports the result of the sink's Open.
type evOpened struct{ err error }

func (e evOpened) apply(f *flight) {
	switch {
	case e.err == nil:
		f.opened = true
		f.moved = time.Now()
	case errors.Is(e.err, ErrPresent):
		f.res.Present = true
		f.over = true
	default:
		f.fail(e.err)
	}
}

// maxBlocks is the most blocks that the manifest may have.
func (f *flight) maxBlocks() int {
	f.part.mu.Lock()
	defer f.part.mu.Unlock()
	if f.part.sized {
		return blocksOf(f.part.size)
	}
	return unsizedMax
}

// fail ends the flight with an error.
func (f *flight) fail(err error) {
	if !f.over {
		f.over, f.err = true, err
	}
}

// finish commits or aborts the sink and wakes all callers.
func (f *flight) finish() {
	f.stop()
	f.helpersEnd()
	for _, h := range f.order {
		f.letGo(h)
	}
	f.s.budget.leave(&f.wait, time.Now())
	whole := f.err == nil && !f.res.Present
	f.part.end(whole || f.res.Present)
	if whole {
		f.commit()
	} else if f.part.sink != nil {
		f.sink.Abort()
	}
	if f.res.Present {
		f.res.CID, f.res.Size = f.want.CID, f.want.Size
	}
	for _, h := range f.order {
		if h.got > 0 {
			f.res.From = append(f.res.From, h.name)
		}
	}
	if f.err != nil {
		f.err = fmt.Errorf("fetch %s: %w", f.key, f.err)
	}
	f.s.endFlight(f)
}

// helpersEnd waits for the helpers. It drains the inbox so that they do not block.
func (f *flight) helpersEnd() {
	ended := make(chan struct{})
	go func() { f.helpers.Wait(); close(ended) }()
	for {
		select {
		case <-f.inbox:
		case <-ended:
			return
		}
	}
}

func (f *flight) commit() {
	m, _ := f.part.manifest()
	if _, isFile := f.sink.(*fileSink); isFile { // before the file has its name, so that nobody hashes it
		f.s.files.remember(m)
	}
	err := f.sink.Commit(m, f.s.closeFlight(f))
	if err != nil {
		f.sink.Abort()
	}
	if errors.Is(err, ErrPresent) { // it was made here meanwhile
		f.res.Present = true
		return
	}
	f.err = err
	f.res.CID, f.res.Size = m.CID(), m.Size
}

// took notes that block i is verified and written. It cancels requests that wait only for that
// block, and ends the flight after the last one.
func (f *flight) took(i int) {
	f.blocks.finish(i)
	f.moved = time.Now()
	for _, h := range f.order {
		if a := h.asked[i]; a != nil && h.session.cancelBlock(a.req, i) {
			f.answered(h, i)
		}
	}
	if f.blocks.left == 0 {
		f.over = true
	}
}

// sleepTime returns how long the flight may sleep until a retry, a search or a time limit is due.
func (f *flight) sleepTime(now time.Time) time.Duration {
	at := f.search.at
	if f.search.busy {
		at = now.Add(time.Minute)
	}
	sooner := func(t time.Time) {
		if t.Before(at) {
			at = t
		}
	}
	if f.opened || !f.opening {
		sooner(f.moved.Add(f.s.cfg.GiveUp))
	}
	active := 0
	if f.asking != nil {
		sooner(f.askedAt.Add(manifestTime))
	}
	for _, h := range f.order {
		if h.state == holderUp || h.state == holderDialing {
			active++
		}
		switch {
		case h.state == holderIdle && active < maxHolders:
			sooner(h.retry)
		case h.state == holderUp && (now.Before(h.retry) || len(h.declined) > 0 || f.blocks.none() && len(h.asked) > 0):
			sooner(now.Add(recheckEvery))
		}
	}
	return max(at.Sub(now), minPoll) // work has already done all that is due now
}

const (
	// recheckEvery is how often a flight checks on refused and overdue blocks. minPoll is its shortest
	// sleep.
	recheckEvery = 25 * time.Millisecond
	minPoll      = 10 * time.Millisecond
)

// plan says which blocks are here, and how many holders were asked for the others.
type plan struct {
	// n is the number of blocks, and left the number of those that are not here yet.
	n, left int
	done    bits
	free    bits // neither here nor asked for
	// asked counts, for each block, the holders that have been asked for it and have not answered.
	asked []uint8
	// cursor is the block at which the search for the next ones to ask for begins.
	cursor int
}

// newPlan starts at a random block, so that peers that fetch at the same time get different blocks
// first.
func newPlan(n int) plan {
	p := plan{n: n, left: n, done: newBits(n), free: newBits(n), asked: make([]uint8, n), cursor: rand.IntN(n)}
	for i := range n {
		p.free.set(i)
	}
	return p
}

// ask notes that one more holder was asked for block i.
func (p *plan) ask(i int) {
	p.asked[i]++
	p.free.clear(i)
}

// release undoes ask. A missing block that nobody is asked for is free again.
func (p *plan) release(i int) {
	p.asked[i]--
	if p.asked[i] == 0 && !p.done.has(i) {
		p.free.set(i)
	}
}

// finish notes that block i is here.
func (p *plan) finish(i int) {
	if !p.done.has(i) {
		p.done.set(i)
		p.left--
	}
	p.free.clear(i)
}

// none reports whether every block is here or asked for.
func (p *plan) none() bool { return p.free.next(0) < 0 }

// blockLen is the length of block i. Only the last block can be short.
func (f *flight) blockLen(i int) int64 {
	f.part.mu.Lock()
	defer f.part.mu.Unlock()
	if f.part.unsizedBlock() {
		return objects.BlockSize
	}
	return int64(blockLen(f.part.size, i))
}
