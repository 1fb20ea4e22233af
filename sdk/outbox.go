package raygo

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Limits on how long calls are batched before they are sent, and on the size of a batch.
const (
	flushDelay = 200 * time.Microsecond
	flushIdle  = 200 * time.Microsecond
	flushBytes = 32 << 10
)

// outbox batches a session's outgoing frames. After a pause, a frame is sent at once, from the
// caller's goroutine. A burst is sent in batches.
type outbox struct {
	conn *ipc.Conn
	// start is the time from which last counts.
	start time.Time
	// last is the time of the last flush, in nanoseconds since start.
	last    atomic.Int64
	pending atomic.Bool // a flush is scheduled
	// kick wakes the goroutine in run when a flush is scheduled.
	kick chan struct{}

	// hasBorrows says whether borrows is not empty, and can be read without mu.
	hasBorrows atomic.Bool
	mu         sync.Mutex // guards borrows, and their order before what is appended
	// borrows has the IDs of refs that came into this process, for which no Borrow frame is
	// appended yet.
	borrows []model.ObjectID
	marks   []*streamCore // streams with consumed items that are not reported yet
}

func (o *outbox) init(conn *ipc.Conn) {
	o.conn, o.start, o.kick = conn, time.Now(), make(chan struct{}, 1)
}

// append adds frames without sending them.
func (o *outbox) append(b []byte) (int, error) {
	o.appendBorrows()
	return o.conn.AppendFrames(b)
}

// appendBorrows appends the pending Borrow frames. It must precede any other frame, or the release
// of an object could overtake the borrowing of the refs inside it.
func (o *outbox) appendBorrows() {
	if !o.hasBorrows.Load() {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for ids := range slices.Chunk(o.borrows, ipc.MaxIDs) {
		_, _ = o.conn.AppendFrames(ipc.AppendIDs(nil, ipc.TypeBorrow, ids))
	}
	o.borrows = nil
	o.hasBorrows.Store(false)
}

// soon appends frames and has them sent within flushDelay.
func (o *outbox) soon(b []byte) error {
	n, err := o.append(b)
	if err != nil {
		return err
	}
	o.nudge(n)
	return nil
}

// nudge flushes at once if n, the number of bytes that wait, fills a batch, or if the last flush is
// more than flushIdle ago. Otherwise it schedules a flush.
func (o *outbox) nudge(n int) {
	if now := int64(time.Since(o.start)); n >= flushBytes || now-o.last.Load() > int64(flushIdle) {
		o.last.Store(now)
		_ = o.conn.Flush()
		return
	}
	o.later()
}

func (o *outbox) sinceFlush() time.Duration {
	return time.Since(o.start) - time.Duration(o.last.Load())
}

// later schedules a flush within flushDelay.
func (o *outbox) later() {
	if o.pending.Load() {
		return
	}
	if o.pending.CompareAndSwap(false, true) {
		select {
		case o.kick <- struct{}{}:
		default:
		}
	}
}

// now appends frames and sends them.
func (o *outbox) now(b []byte) error {
	if _, err := o.append(b); err != nil {
		return err
	}
	return o.flush()
}

func (o *outbox) flush() error {
	o.appendBorrows()
	o.last.Store(int64(time.Since(o.start)))
	return o.conn.Flush()
}

// mark makes the flusher report the consumed items of st.
func (o *outbox) mark(st *streamCore) {
	o.mu.Lock()
	if len(o.marks) == 0 || o.marks[len(o.marks)-1] != st {
		o.marks = append(o.marks, st)
	}
	o.mu.Unlock()
	o.later()
}

// run does the scheduled flushes until done is closed. Each comes flushDelay after it was asked
// for.
func (o *outbox) run(done <-chan struct{}) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		select {
		case <-o.kick:
		case <-done:
			return
		}
		timer.Reset(flushDelay)
		select {
		case <-timer.C:
		case <-done:
			return
		}
		o.pending.Store(false)
		o.mu.Lock()
		marks := o.marks
		o.marks = nil
		o.mu.Unlock()
		for _, st := range marks {
			st.tell()
		}
		_ = o.flush()
	}
}

// borrow takes a hold on an object whose ref came into this process. The peer is told before the
// next frame.
func (s *attachment) borrow(id model.ObjectID) {
	s.out.mu.Lock()
	s.out.borrows = append(s.out.borrows, id)
	s.out.hasBorrows.Store(true)
	s.out.mu.Unlock()
	s.out.later()
}
