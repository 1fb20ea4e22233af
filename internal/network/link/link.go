package link

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/time/rate"
)

// link is one link for as long as it has one connection. A link that goes idle and wakes gets a new value.
type link struct {
	m  *Mesh
	id peer.ID
	// name is id as a string, which is the key of the mesh's maps.
	name string
	// hello is what the other side sent in the handshake.
	hello Hello
	// since is when the handshake ended.
	since time.Time

	// relayed says that a stream goes through a relay.
	relayed bool

	streams [classes]network.Stream
	outs    [classes]*out
	ins     [classes]in
	wait    sync.WaitGroup // readers and writers

	// heard is when something last arrived on any stream, in Unix nanoseconds.
	heard atomic.Int64
	// pinged is when the last periodic ping was sent. Only keepUp uses it.
	pinged time.Time
	trip   trip
	bulk   bulks
	// bulkSeen is how many bulk bytes had arrived at the last noteBulk. Only keepUp uses it.
	bulkSeen uint64
	// bulkSeenAt is when that last grew.
	bulkSeenAt time.Time

	// offered is the session of an idle link that this side offered to resume in its Hello, or 0.
	offered uint64
	// used says that a frame was sent or a bulk stream opened since mayGoIdle last checked.
	used atomic.Bool
	// usedAt is when mayGoIdle last found the link in use, in Unix nanoseconds. It starts as since.
	usedAt atomic.Int64
	// idleAsked is when going idle was last considered. Only keepUp uses it.
	idleAsked time.Time
	// heldAt is when this side stopped sending and sent noteIdle, in Unix nanoseconds. It is 0 if it has not, or the
	// other side has refused.
	heldAt atomic.Int64
	// idleNotes counts the noteIdle that have arrived. One request or agreement is a note on each stream.
	idleNotes atomic.Int32
	// agreed says that both sides have sent noteIdle, so that closing the connection loses no frame.
	agreed atomic.Bool
	// conns are the connections to close when the link goes idle. The mesh's mutex guards it.
	conns []network.Conn
	// moves says that the link goes idle only to change its connection. The mesh's mutex guards it.
	moves bool
	// ending says that the link is going down, so that it may not go idle. The mesh's mutex guards it.
	ending bool

	// once lets only the first call of end set reason and hangup, and close gone.
	once   sync.Once
	reason string // why it ended; written before gone is closed
	// hangup says that all connections to the peer are closed with the link.
	hangup bool
	gone   chan struct{} // closed to end the link
	done   chan struct{} // closed when run returns
}

// in is the receiving state of one stream.
type in struct {
	// handling says that the Handler is busy with frames. Nothing is read meanwhile, so the silence
	// is not the peer's fault.
	handling atomic.Bool
	// partial is when an incomplete frame last made progress, in Unix nanoseconds. It is 0 while no
	// frame is incomplete.
	partial       atomic.Int64
	frames, bytes atomic.Uint64
	// limit bounds the rate of the frames that the peer sends.
	limit *rate.Limiter
	// read counts all bytes read from the stream, and partialAt is its value when partial was last set. Only the reader
	// uses them.
	partialAt, read int
	// isIdle says that the last read has brought a noteIdle. Only the reader uses it.
	isIdle bool
}

func newLink(m *Mesh, id peer.ID, h Hello, offered uint64, streams [classes]network.Stream) *link {
	l := &link{
		m: m, id: id, name: id.String(), hello: h, since: time.Now(), streams: streams, gone: make(chan struct{}),
		done: make(chan struct{}), offered: offered,
	}
	l.bulk.dialled = make(chan net.Conn)
	for c := range classes {
		l.relayed = l.relayed || isRelayed(streams[c].Conn())
		_ = streams[c].SetDeadline(time.Time{})
		l.outs[c] = &out{
			s: streams[c], limit: m.cfg.MaxQueue[c], total: &m.budget, bulk: l.bulk.written,
			fail: l.unwritable, wait: &l.wait,
		}
		l.ins[c] = in{limit: rate.NewLimiter(rate.Limit(m.cfg.MaxRate[c]), 2*m.cfg.MaxRate[c])}
	}
	l.heard.Store(l.since.UnixNano())
	l.usedAt.Store(l.since.UnixNano())
	return l
}

// run serves an installed link until it ends. When it returns, Down has been called and the peer
// can have a new link.
func (l *link) run() {
	defer close(l.done)
	l.m.cfg.Host.ConnManager().Protect(l.id, protectTag)
	l.ping(Task, time.Now()) // before up, which lets frames out
	isUp := l.m.up(l)
	for c := range classes {
		l.wait.Go(func() { l.fail(l.read(c)) })
	}
	<-l.gone
	var rest [classes][]byte
	for c, o := range l.outs {
		last, free := o.close()
		if !free { // a write may be stuck, and only a reset ends it
			_ = l.streams[c].Reset()
			continue
		}
		rest[c] = last
		// Stop the reader with a deadline, not a reset: farewell still needs the stream.
		_ = l.streams[c].SetReadDeadline(time.Unix(1, 0))
	}
	l.bulk.end()
	l.wait.Wait()
	l.m.cfg.Host.ConnManager().Unprotect(l.id, protectTag)
	isIdle := l.m.down(l, isUp)
	l.farewell(rest)
	if isIdle {
		for _, c := range l.conns {
			_ = c.Close()
		}
	}
	l.m.remove(l, isIdle)
}

// farewell writes the unsent bytes in rest and the reason why the link ends, and closes the streams.
func (l *link) farewell(rest [classes][]byte) {
	deadline := time.Now().Add(farewell)
	for c, s := range l.streams {
		_ = s.SetDeadline(deadline)
		if _, err := s.Write(appendNote(rest[c], noteBye, []byte(clip(l.reason)))); err != nil {
			_ = s.Reset()
			continue
		}
		_ = s.CloseWrite()
	}
	// The other side resets the streams once it has read the reason. Closing earlier could lose it.
	for _, s := range l.streams {
		_, _ = io.Copy(io.Discard, s)
		_ = s.Reset()
	}
	if l.hangup {
		_ = l.m.cfg.Host.Network().ClosePeer(l.id)
	}
}

// farewell is how long a link that ends tries to say why.
const farewell = 100 * time.Millisecond

// protectTag keeps libp2p from closing connections that have a link.
const protectTag = "raygo-link"

// fail ends the link without waiting, and bans the peer if err is a violation of the protocol.
func (l *link) fail(err error) {
	if _, ok := errors.AsType[violation](err); ok {
		l.m.ban(l.name, l.id, err.Error())
	}
	l.end(err.Error(), false)
}

// unwritable ends the link because it cannot be written to.
func (l *link) unwritable(err error) { l.end(broke(err).Error(), false) }

// end tells run to end the link. Only the first call counts.
func (l *link) end(reason string, hangup bool) {
	l.once.Do(func() {
		l.reason, l.hangup = reason, hangup
		close(l.gone)
	})
}

// errEnded is what a reader returns after the link has ended.
var errEnded = errors.New("the link ended")

// read hands over what arrives on a stream until it breaks.
func (l *link) read(c Class) error {
	r := reader{s: l.streams[c]}
	i, o := &l.ins[c], l.outs[c]
	note := func(kind note, body []byte) error { return l.note(c, kind, body) }
	for {
		frames, err := r.next(note)
		select {
		case <-l.gone:
			return errEnded
		default:
		}
		if err != nil {
			return lost(err)
		}
		now := time.Now()
		l.heard.Store(now.UnixNano())
		i.bytes.Add(uint64(r.n))
		i.progress(&r, now)
		if len(frames) > 0 {
			if err := i.allow(len(frames), now); err != nil {
				return err
			}
			i.frames.Add(uint64(len(frames)))
			i.handling.Store(true)
			l.m.cfg.Handler.Frames(l.name, c, frames)
			l.heard.Store(time.Now().UnixNano())
			i.handling.Store(false)
		} else { // A ping counts too: our own may wait behind an upload, and then no answer comes.
			l.noteArriving()
		}
		o.countRead(r.n)
		if i.isIdle {
			i.isIdle = false
			if err := l.heardIdle(); err != nil {
				return err
			}
		}
	}
}

// noteBulk takes the bulk bytes that have arrived since its last call for a sign of life. On a slow link, the answers
// to pings wait behind them.
func (l *link) noteBulk(now time.Time) {
	if n := l.bulk.in.Load(); n != l.bulkSeen {
		l.bulkSeen, l.bulkSeenAt = n, now
		l.heard.Store(now.UnixNano())
		l.noteArriving()
	}
}

func (l *link) noteArriving() {
	if l.m.cfg.Arriving != nil {
		l.m.cfg.Arriving(l.name)
	}
}

// progress records when an incomplete frame last grew by minBuffer bytes. A slower trickle does not
// count as progress.
func (i *in) progress(r *reader, now time.Time) {
	i.read += r.n
	switch {
	case r.w == 0:
		i.partial.Store(0)
	case i.partial.Load() == 0 || r.w < r.n || i.read-i.partialAt >= minBuffer:
		i.partial.Store(now.UnixNano())
		i.partialAt = i.read
	}
}

// allow counts frames against the rate that a peer may send at.
func (i *in) allow(frames int, now time.Time) error {
	if !i.limit.AllowN(now, frames) {
		return violation(fmt.Sprintf("it sends more than %.0f frames a second", i.limit.Limit()))
	}
	return nil
}

// note handles a note from the peer.
func (l *link) note(c Class, kind note, body []byte) error {
	if err := l.ins[c].allow(1, time.Now()); err != nil {
		return err
	}
	switch kind {
	case noteAck:
		n, err := number(body)
		if err != nil {
			return err
		}
		return l.outs[c].ack(n)
	case notePing:
		n, err := number(body)
		if err != nil {
			return err
		}
		l.outs[c].sendNote(notePong, n)
		l.outs[c].flush()
	case notePong:
		n, err := number(body)
		if err != nil {
			return err
		}
		l.heardPong(c, n)
	case noteIdle:
		l.ins[c].isIdle = true
	case noteStay:
		return l.heardStay()
	case noteBye:
		return fmt.Errorf("the peer ended the link: %s", clip(string(body)))
	case noteHello, noteSession, noteRefuse, noteConfirm:
		return violation(fmt.Sprintf("note %d in the middle of a link", kind))
	}
	return nil // a note of a later version
}

// lost turns a read error into the reason why the link ends.
func lost(err error) error {
	var bad violation
	switch {
	case errors.As(err, &bad):
		return err
	case errors.Is(err, io.ErrUnexpectedEOF):
		return violation(err.Error())
	case errors.Is(err, io.EOF):
		return errors.New("the peer closed the link")
	}
	return broke(err)
}

func broke(err error) error { return fmt.Errorf("the link broke: %w", err) }
