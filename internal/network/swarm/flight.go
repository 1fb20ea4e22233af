package swarm

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/objects"
)

// Bounds of a flight.
const (
	inboxLen    = 256
	smallInbox  = 4       // for an object of one block, of which there may be thousands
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
	// arriving counts the blocks whose bytes are being read. A session ends if they stop coming.
	arriving atomic.Int32

	// Swarm.mu guards these.
	waiters map[*caller]struct{}
	closing bool // the flight is ending and takes no new waiters

	// The flight's goroutine owns the rest.
	//
	// helpers counts the goroutines that dial, search or open the sink for the flight.
	// helped says that there has been one.
	helpers sync.WaitGroup
	helped  bool
	course  course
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
	hints   int // holders that were added by addHint
	blocks  plan
	// nearSource is the holder at this site that has the object or is importing it, or nil. seeksImporter says that it
	// is not known yet.
	nearSource    *holder
	seeksImporter bool
	// overdue says that the flight has waited in vain for the peers that the uploader named. It lasts until one of
	// them sends a block.
	overdue bool
	// referredAt is when the uploader last named such a peer.
	referredAt time.Time
	// lag is that of the holder that sent a block last. trials counts the blocks with which a holder without
	// a lag has overtaken another, and none is asked for before trialAt.
	lag     time.Duration
	trials  int
	trialAt time.Time
	// moved is when the flight last made progress: it began, opened its sink, or got a manifest or a block.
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
	room := inboxLen
	if w.Direct && w.Size <= objects.BlockSize {
		room = smallInbox
	}
	f := &flight{
		s: s, key: w.key(), want: *w, part: newPartial(w), sink: sink,
		inbox: make(chan event, room), nudge: make(chan struct{}, 1), done: make(chan struct{}),
		waiters: map[*caller]struct{}{}, holders: map[string]*holder{}, moved: time.Now(),
	}
	f.ctx, f.stop = context.WithCancel(s.base)
	f.wait = waiter{prio: func() Priority { return Priority(f.prio.Load()) }, nudge: f.kick}
	if w.Direct {
		f.course = makerOnly
		f.search.at = f.moved.Add(s.cfg.Poll) // most are over before that
	}
	return f
}

// help runs what may block beside the flight's goroutine.
func (f *flight) help(do func()) {
	f.helped = true
	f.helpers.Go(do)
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
	f.fly()
	f.finish()
}

// fly works until the flight is over, and then lets go of its helpers and holders.
func (f *flight) fly() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	if f.want.Maker != "" {
		f.addHolder(f.want.Maker, false)
	}
	f.endIfPresent()
	f.findNearSource()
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
	f.land()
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
	if f.course == describing {
		f.over = f.manifestKnown()
	} else {
		f.openSink()
	}
	if f.over {
		return
	}
	f.spreadIfSlow()
	f.reviewNearSource(now)
	f.dial(now)
	f.askManifest(now)
	f.askHave()
	f.starved = false
	f.askBlocks(now)
	if !f.starved {
		f.s.budget.leave(&f.wait, now)
	}
	// A program is waited for, however slow its link is.
	if f.want.Object.IsZero() && (f.arriving.Load() > 0 || f.awaitsOthers(now)) {
		f.noteProgress()
		return
	}
	f.failIfMakerIsSilent(now)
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
	blocks := p.grain.blocks(size)
	f.blocks = newPlan(blocks)
	if k, ok := f.sink.(*storeSink); ok && k.tryOpen(size) {
		p.open(k, blocks)
		f.opened = true
		return
	}
	f.help(func() {
		err := f.sink.Open(f.ctx, size)
		if err == nil {
			p.open(f.sink, blocks)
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
		return f.part.grain.blocks(f.part.size)
	}
	return unsizedMax
}

// fail ends the flight with an error.
func (f *flight) fail(err error) {
	if !f.over {
		f.over, f.err = true, err
	}
}

// land ends the flight's helpers and requests.
func (f *flight) land() {
	f.stop()
	f.helpersEnd()
	for _, h := range f.order {
		f.letGo(h)
	}
	f.s.budget.leave(&f.wait, time.Now())
}

// finish commits or aborts the sink and wakes all callers.
func (f *flight) finish() {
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
	if !f.helped {
		return
	}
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
	m := objects.Manifest{Size: f.want.Size}
	if !f.want.Direct {
		m, _ = f.part.manifest()
		f.res.CID = m.CID()
	}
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
	f.res.Size = m.Size
}

// took notes that block i is verified and written. It cancels requests that wait only for that
// block, and ends the flight after the last one.
func (f *flight) took(i int) {
	f.blocks.finish(i)
	f.noteProgress()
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
		due := f.moved.Add(f.s.cfg.GiveUp)
		if due.Before(now) { // On a slow link that may stay so for long.
			due = now.Add(f.s.cfg.Poll)
		}
		sooner(due)
	}
	if f.nearSource != nil && f.opened {
		sooner(f.moved.Add(nearPatience))
	}
	active := 0
	if f.asking != nil {
		sooner(f.askedAt.Add(manifestTime))
	}
	for _, h := range f.order {
		if h.state == holderUp || h.state == holderDialing {
			active++
		}
		mayOvertake := f.course != makerOnly && len(h.asked) > 0 && f.blocks.none()
		switch {
		case h.state == holderIdle && active < maxHolders && f.uses(h):
			sooner(h.retry)
		case h.state == holderUp && (now.Before(h.retry) || len(h.declined) > 0 || mayOvertake):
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

// blockLen is the length of block i. Only the last block can be short.
func (f *flight) blockLen(i int) int64 {
	f.part.mu.Lock()
	defer f.part.mu.Unlock()
	if f.part.unsizedBlock() {
		return objects.BlockSize
	}
	return int64(f.part.grain.blockLen(f.part.size, i))
}
