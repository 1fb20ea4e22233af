package link

import (
	"encoding/binary"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// A write cannot block while the unacknowledged bytes and writes stay within these limits. Yamux
// starts with a window of 256 KiB, which the receiver reopens when half is used, and it queues 64
// writes per connection.
const (
	inlineBytes  = 96 << 10
	inlineWrites = 16
)

// After this many bytes or reads, the reader acknowledges even if it has nothing else to send.
const (
	ackBytes = inlineBytes / 3
	ackReads = inlineWrites / 2
)

// piece is the largest single write. A link is stuck if one write takes longer than Config.Silence. The
// other end sees nothing of a write before it has all of it, so one must not take long even on a slow link.
const piece = 64 << 10

// keepSpare is the largest buffer that is kept for reuse. keepIdle is the largest empty buffer that
// trim keeps.
const keepSpare, keepIdle = 4 << 20, 32 << 10

// out is the sending state of one stream. It also acknowledges what this side has read from the
// stream. From the other end's acknowledgements it knows when a write cannot block, and may be made
// "inline", in the caller's goroutine.
type out struct {
	s io.Writer
	// limit is the most bytes that may be queued on this stream.
	limit int
	// total is the limit that all links share.
	total *budget
	// bulk returns the bytes that the link's bulk streams wrote, and whether one is writing now.
	bulk func() (bytes uint64, now bool)
	// fail ends the link after a write error.
	fail    func(error)
	wait    *sync.WaitGroup // the link's; writers join it
	writing atomic.Int64    // when the write that is under way began, in nanoseconds; 0: none is

	framesOut, bytesOut, inlined atomic.Uint64

	mu sync.Mutex
	// buf has the frames that wait for a flush. Unless it is empty, its first ackSize bytes are
	// left free for an acknowledgement.
	buf []byte
	// spare is an empty buffer that is kept to become the next buf, or nil.
	spare  []byte
	queued int // bytes in buf and in the write that is under way
	// active says that a write is under way. There is at most one, which keeps frames in order.
	active bool
	// again says that flush was called during an inline write, so that another write must follow.
	again  bool
	closed bool
	// sent counts the bytes given to the stream, and acked those that the other end has read. acked
	// is never above sent.
	sent  uint64
	acked uint64
	// ends has, for each inline write that is not acknowledged yet, the value of sent after it. The
	// first pending elements are in use.
	ends    [inlineWrites]uint64
	pending int
	// taken counts the bytes that this side has read from the stream, and told those of them that
	// it has acknowledged.
	taken uint64
	told  uint64
	reads int // reads since our last acknowledgement
	// beside is the byte count that bulk last returned. A change means that bulk data has been
	// written to the same connection since.
	beside uint64
	// clear is the value that acked must reach to show that this bulk data has left. Until then, no
	// write is inline.
	clear uint64
}

// budget limits the queued bytes of all links together.
type budget struct {
	limit int64
	used  atomic.Int64
	full  atomic.Uint64 // times that a frame was refused
}

// take reserves n bytes, and reports false if that would exceed the limit.
func (b *budget) take(n int) bool {
	if b.used.Add(int64(n)) <= b.limit {
		return true
	}
	b.used.Add(int64(-n))
	return false
}

// send appends a frame.
func (o *out) send(frame []byte) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return ErrDown
	}
	n := 4 + len(frame)
	if o.queued+n > o.limit {
		o.total.full.Add(1)
		return fmt.Errorf("%w: %d bytes wait to be sent to it, at most %d may", ErrFull, o.queued, o.limit)
	}
	if !o.total.take(n) {
		o.total.full.Add(1)
		return fmt.Errorf("%w: %d bytes wait to be sent to all peers, at most %d may",
			ErrFull, o.total.used.Load(), o.total.limit)
	}
	o.room()
	o.queued += n
	o.buf = append(binary.BigEndian.AppendUint32(o.buf, uint32(len(frame))), frame...)
	o.framesOut.Add(1)
	return nil
}

// sendNote appends a note that holds a number. It drops the note if the queue is over its limit.
func (o *out) sendNote(kind note, n uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed || o.queued > o.limit {
		return
	}
	o.room()
	before := len(o.buf)
	o.buf = appendNumber(o.buf, kind, n)
	o.queued += len(o.buf) - before
	o.total.used.Add(int64(len(o.buf) - before))
}

// room reserves space for an acknowledgement at the start of the buffer.
func (o *out) room() {
	if len(o.buf) == 0 {
		if o.buf == nil {
			o.buf, o.spare = o.spare, nil
		}
		o.buf = append(o.buf[:0], make([]byte, ackSize)...)
	}
}

// flush sends the buffer: in this goroutine if that cannot block, otherwise in a new one.
func (o *out) flush() {
	o.mu.Lock()
	if o.closed || len(o.buf) == 0 && !o.due() {
		o.mu.Unlock()
		return
	}
	if o.active {
		o.again = true
		o.mu.Unlock()
		return
	}
	o.active = true
	if o.sent-o.acked+uint64(len(o.buf)+ackSize) > inlineBytes || o.pending == len(o.ends) || o.behindBulk() {
		o.write()
		o.mu.Unlock()
		return
	}
	b, whole := o.take()
	o.ends[o.pending] = o.sent
	o.pending++
	o.mu.Unlock()

	o.inlined.Add(1)
	err := o.put(b)

	o.mu.Lock()
	o.give(whole, len(b))
	if o.again && err == nil && !o.closed {
		o.write()
	} else {
		o.active = false
	}
	o.again = false
	o.mu.Unlock()
	if err != nil {
		o.fail(err)
	}
}

// behindBulk reports whether bulk data may be queued ahead of us on the connection. That data is known
// to have left once the other end acknowledges something sent after it. The caller has the lock.
func (o *out) behindBulk() bool {
	if n, now := o.bulk(); now || n != o.beside {
		o.beside, o.clear = n, o.sent+1
	}
	return o.acked < o.clear
}

// write starts a writer, which goes on until nothing is left. The caller has
// the lock and has set active.
func (o *out) write() {
	o.wait.Go(func() {
		o.mu.Lock()
		for !o.closed && (len(o.buf) > 0 || o.due()) {
			b, whole := o.take()
			o.mu.Unlock()
			var err error
			for part := b; len(part) > 0 && err == nil; {
				n := min(len(part), piece)
				err = o.put(part[:n])
				part = part[n:]
			}
			o.mu.Lock()
			o.give(whole, len(b))
			if err != nil {
				o.active = false
				o.mu.Unlock()
				o.fail(err)
				return
			}
		}
		o.active, o.again = false, false
		o.mu.Unlock()
	})
}

// take removes the buffer for writing, with an acknowledgement in front if there is anything to
// acknowledge. The caller writes b, and then passes whole to give. It has the lock.
func (o *out) take() (b, whole []byte) {
	o.room()
	whole = o.buf
	o.buf = nil
	b = whole[ackSize:]
	if o.told != o.taken {
		b = whole
		appendNumber(b[:0], noteAck, o.taken)
		o.told, o.reads = o.taken, 0
		o.queued += ackSize
		o.total.used.Add(ackSize)
	}
	o.sent += uint64(len(b))
	return b, whole
}

// give counts n written bytes and keeps the buffer for reuse. The caller has the lock.
func (o *out) give(whole []byte, n int) {
	o.queued -= n
	o.total.used.Add(int64(-n))
	o.bytesOut.Add(uint64(n))
	if cap(whole) > keepSpare {
		return
	}
	if o.buf == nil {
		o.buf = whole[:0]
	} else if o.spare == nil {
		o.spare = whole[:0]
	}
}

// put writes b and records when it began, so that health can notice a stuck write.
func (o *out) put(b []byte) error {
	o.writing.Store(time.Now().UnixNano())
	_, err := o.s.Write(b)
	o.writing.Store(0)
	return err
}

// countRead counts n bytes that our reader has read, and sends an acknowledgement if one is due.
func (o *out) countRead(n int) {
	o.mu.Lock()
	o.taken += uint64(n)
	o.reads++
	due := o.due()
	o.mu.Unlock()
	if due {
		o.flush()
	}
}

// due reports whether to acknowledge now, even with nothing else to send. The caller has the lock.
func (o *out) due() bool { return o.taken-o.told >= ackBytes || o.reads >= ackReads }

// ack handles an acknowledgement from the peer.
func (o *out) ack(n uint64) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if n > o.sent || n < o.acked {
		return violation(fmt.Sprintf("it acknowledges %d bytes of %d, after %d", n, o.sent, o.acked))
	}
	o.acked = n
	done := 0
	for done < o.pending && o.ends[done] <= n {
		done++
	}
	copy(o.ends[:], o.ends[done:o.pending])
	o.pending -= done
	return nil
}

// waiting is how many bytes wait to be sent.
func (o *out) waiting() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.queued
}

// trim frees buffers that grew during a burst.
func (o *out) trim() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.spare = nil
	if len(o.buf) == 0 && cap(o.buf) > keepIdle {
		o.buf = nil
	}
}

// close stops sending and returns the unsent bytes. free reports that no write is under way, so the
// caller may still write to the stream.
func (o *out) close() (rest []byte, free bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
	if len(o.buf) > 0 {
		rest = o.buf[ackSize:]
		o.queued -= len(rest)
		o.total.used.Add(int64(-len(rest)))
	}
	o.buf, o.spare = nil, nil
	return rest, !o.active
}
