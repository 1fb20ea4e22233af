package raygo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// pump decides which goroutine reads the connection. A waiting goroutine reads it directly if no
// other does, because a hand-off costs more than the rest of a small call. If none or several are
// waiting, a background goroutine reads: the watch.
//
// The fields maintain two properties:
//
//   - Safety: at most one goroutine reads at a time, so frames are handled in order.
//   - Liveness: while a goroutine is parked and the connection is open, some goroutine is reading,
//     or the watch is about to try.
type pump struct {
	// reading is held by the reader, from before it reads a frame until it has handled the frame.
	//
	// Invariant: it is acquired only with TryLock. A goroutine blocked in Lock would not notice that
	// the current reader has delivered its result, or that its context has ended.
	reading sync.Mutex

	// turns counts the turns at reading that have ended, and only increases. If it is unchanged
	// after a watchTick, then either nobody is reading, or one reader has read for all that time.
	// It is only a hint for the watch: a stale value costs one tick or one hand-off.
	turns atomic.Uint64

	// parked counts the goroutines that rely on another goroutine to read for them.
	//
	// Invariant: parked >= the number of waiters whose park field is set. The excess are goroutines
	// that have called take, and have neither become the reader nor parked yet.
	//
	// Invariant: each increment in take is undone exactly once: by take if it gets the lock, by
	// waiter.wake if that clears the park field, and otherwise by attachment.park. So a caller
	// whose take fails must call attachment.park.
	//
	// take increments parked before it tries the lock, and give unlocks before it loads parked. So
	// either take gets the lock, or give sees the count and kicks the watch. When the watch itself
	// unlocks, it checks parked again within a watchTick.
	parked atomic.Int32

	// served is set when a parked goroutine is woken, and cleared when the watch starts to read.
	// In a driver, the watch stops reading once served && parked == 0, because the woken goroutine
	// is likely to wait again, and can then read for itself. It affects only latency.
	served atomic.Bool

	// asleep is true while the watch may be waiting for a kick without a timer. Only the watch
	// writes it.
	//
	// Invariant: the watch waits without a timer only after it has set asleep and then failed to
	// lock reading. The holder's give comes later, so it sees asleep and kicks the watch.
	asleep atomic.Bool

	// kick wakes the watch. Its capacity is 1, so a kick sent before the watch waits is not lost.
	// A spurious kick is harmless.
	kick chan struct{}

	// quit is closed, through once, to end the watch.
	quit chan struct{}
	once sync.Once
}

func (p *pump) init() {
	p.kick, p.quit = make(chan struct{}, 1), make(chan struct{})
}

func (p *pump) stop() { p.once.Do(func() { close(p.quit) }) }

// take makes the caller the reader if nobody else is. On false the caller is
// counted as parked.
func (p *pump) take() bool {
	p.parked.Add(1)
	if !p.reading.TryLock() {
		return false
	}
	p.parked.Add(-1)
	return true
}

// give ends the caller's turn. If others wait, or the watch sleeps, the watch
// is told.
func (p *pump) give() {
	p.reading.Unlock()
	p.turns.Add(1)
	if p.parked.Load() > 0 || p.asleep.Load() {
		p.wake()
	}
}

func (p *pump) wake() {
	select {
	case p.kick <- struct{}{}:
	default:
	}
}

// watchTick is how long frames may stay unread when nobody waits for them.
const watchTick = time.Millisecond

// watch is the background goroutine that reads the connection when nobody else has for a watchTick,
// or when goroutines are parked. While another goroutine keeps reading, it sleeps until that one
// stops.
func (s *attachment) watch() {
	p := &s.pump
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	idle := 0
	for {
		turns := p.turns.Load()
		if idle > 3 {
			if !s.conf.inside { // a simulated worker has no heap of its own to give back
				s.idle()
			}
			p.asleep.Store(true)
			if !p.reading.TryLock() {
				select { // its holder will kick
				case <-p.kick:
				case <-p.quit:
					return
				}
				p.asleep.Store(false)
				idle = 0
				continue
			}
			p.reading.Unlock()
			p.asleep.Store(false)
		}
		timer.Reset(watchTick)
		select {
		case <-timer.C:
		case <-p.kick:
		case <-p.quit:
			return
		}
		quiet := p.turns.Load() == turns
		locked := false
		if quiet || p.parked.Load() > 0 {
			locked = p.reading.TryLock()
		}
		if locked {
			if !s.watchRead() {
				return
			}
			idle = 0
			continue
		}
		if quiet {
			idle++
		} else {
			idle = 0
		}
	}
}

// watchRead reads until the parked goroutines are served and one of them can take over. It returns
// false when the connection has ended.
func (s *attachment) watchRead() bool {
	p := &s.pump
	p.served.Store(false)
	for {
		t, b, err := s.conn.Read()
		if err == nil {
			err = s.handle(t, b)
		}
		poked := err != nil && s.interrupted(err)
		if err != nil && !poked {
			p.reading.Unlock()
			s.lost(err)
			return false
		}
		if s.conn.Buffered() {
			continue
		}
		if poked && s.worker != nil { // the task goroutine wants to read
			p.reading.Unlock()
			p.turns.Add(1)
			s.worker.free()
			return true
		}
		if s.out.hasBorrows.Load() {
			_ = s.out.flush()
		}
		if p.parked.Load() == 0 && (p.served.Load() || s.worker != nil) {
			p.reading.Unlock()
			p.turns.Add(1)
			return true
		}
	}
}

// interrupted reports whether a read ended because somebody asked it to.
func (s *attachment) interrupted(err error) bool {
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return false
	}
	_ = s.conn.SetReadDeadline(time.Time{})
	return true
}

// poke interrupts the reader, so that it checks whether its wait is over.
func (s *attachment) poke() { _ = s.conn.SetReadDeadline(time.Unix(1, 0)) }

// lost ends the attachment after its connection broke.
func (s *attachment) lost(err error) {
	var e *systemError
	switch {
	case s.failure() != nil:
		return
	case errors.As(err, &e) && !errors.Is(err, ErrPeerDied): // the peer gave a reason
	case e != nil:
		err = s.peerDied(e.text, e)
	case errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed), errors.Is(err, ipc.ErrClosed):
		err = s.peerDied(fmt.Sprintf("%v: peer %s closed the connection", ErrPeerDied, s.welcome.Peer), ErrPeerDied)
	default:
		err = s.peerDied(fmt.Sprintf("%v: connection to peer %s: %v", ErrPeerDied, s.welcome.Peer, err), err)
	}
	_ = s.conn.Close() // close first, so that woken goroutines cannot send any more
	s.fail(err)
	if s.worker != nil {
		s.worker.orphaned()
	}
}

// peerDied returns the error for the calls and refs of a lost peer. Unless the job is detached, it
// also matches ErrOwnerDied.
func (s *attachment) peerDied(text string, err error) error {
	kinds := []error{ErrPeerDied, err}
	if !s.welcome.Detached {
		kinds = append(kinds, ErrOwnerDied)
	}
	return &systemError{kinds: kinds, text: text}
}

// waiter is a goroutine that waits for a number of events.
type waiter struct {
	done atomic.Bool
	ch   chan struct{} // made when it parks; s.mu guards it and all below
	park *pump         // set while it parks
	left int           // events until done
	// failFast says that the first failed object ends the wait.
	failFast bool
	// bad is the index of the failure that ended the wait, or -1.
	bad   int32
	ready []int32 // indices in order of their events, if list is set
	// list says that the indices of the events are recorded in ready.
	list bool
}

// fired counts an event. s.mu is held.
func (w *waiter) fired(index int32, failed bool) {
	if w.list {
		w.ready = append(w.ready, index)
	}
	w.left--
	if failed && w.failFast && w.bad < 0 {
		w.bad = index
		w.left = 0
	}
	if w.left <= 0 {
		w.wake()
	}
}

// wake ends the wait. s.mu is held.
func (w *waiter) wake() {
	w.done.Store(true)
	if w.park != nil {
		w.park.parked.Add(-1)
		w.park.served.Store(true)
		w.park = nil
		w.ch <- struct{}{}
	}
}

// await waits until w is done, ctx ends, or the session does.
func (s *attachment) await(ctx context.Context, w *waiter) error {
	if w.done.Load() {
		return nil
	}
	_ = s.out.flush()
	for !w.done.Load() {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if !s.pump.take() {
			if err := s.park(ctx, w); err != nil {
				return err
			}
			continue
		}
		err := s.lead(ctx, w)
		s.pump.give()
		if err != nil {
			return err
		}
	}
	return nil
}

// lead reads the connection until w is done or ctx ends.
func (s *attachment) lead(ctx context.Context, w *waiter) error {
	intr := interruptOn(ctx, s.conn)
	defer intr.end()
	for !w.done.Load() {
		if !s.conn.Buffered() {
			if s.out.hasBorrows.Load() || s.conn.Backlog() > 0 {
				_ = s.out.flush()
			}
			if err := ctx.Err(); err != nil {
				return context.Cause(ctx)
			}
		}
		t, b, err := s.conn.Read()
		if err == nil {
			err = s.handle(t, b)
		}
		if err != nil && !s.interrupted(err) {
			s.lost(err)
			if w.done.Load() { // losing the connection failed what w waited for
				return nil
			}
			return s.failure()
		}
	}
	return nil
}

// park waits for another reader to serve w. If that reader stops, the watch takes over. The caller
// is counted in pump.parked. The goroutine that wakes it lowers the count, so the reader sees at
// once whether others still wait.
func (s *attachment) park(ctx context.Context, w *waiter) error {
	s.mu.Lock()
	if w.done.Load() || s.dead != nil {
		err := s.dead
		s.mu.Unlock()
		s.pump.parked.Add(-1)
		if w.done.Load() {
			return nil
		}
		return err
	}
	if w.ch == nil {
		w.ch = make(chan struct{}, 1)
	}
	w.park = &s.pump
	s.parked[w] = struct{}{}
	s.mu.Unlock()
	var err error
	select {
	case <-w.ch:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.parked, w)
	if w.park != nil {
		w.park = nil
		s.pump.parked.Add(-1)
	}
	if s.dead != nil && w.left > 0 {
		return s.dead
	}
	return err
}

// interrupt ends a read when a context ends.
type interrupt struct {
	mu sync.Mutex
	// active says that the read may still be interrupted.
	active bool
	// fired says that the read deadline was set, so that end has to clear it.
	fired bool
	conn  *ipc.Conn
	stop  func() bool
}

// interruptOn arranges for reads of conn to fail when ctx ends, until end is called. It returns
// nil, on which end may be called too, if ctx can never end.
func interruptOn(ctx context.Context, conn *ipc.Conn) *interrupt {
	if ctx.Done() == nil {
		return nil
	}
	i := &interrupt{active: true, conn: conn}
	i.stop = context.AfterFunc(ctx, i.fire)
	return i
}

func (i *interrupt) fire() {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.active {
		i.fired = true
		_ = i.conn.SetReadDeadline(time.Unix(1, 0))
	}
}

func (i *interrupt) end() {
	if i == nil || i.stop() {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.active = false
	if i.fired {
		_ = i.conn.SetReadDeadline(time.Time{})
	}
}
