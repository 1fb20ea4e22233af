package link

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
)

// bulks tracks the streams on which objects travel beside a link, so that they are limited and end with it.
type bulks struct {
	// in and out count the bytes that all the streams have read and written.
	in, out atomic.Uint64
	// shared is the part of out that went over the link's own connection, and writing counts the writes
	// to that which are under way.
	shared  atomic.Uint64
	writing atomic.Int32
	// dialled passes on the lanes that the other side has dialled for this one.
	dialled chan net.Conn
	// noLaneUntil is when a lane may be tried again, in Unix nanoseconds.
	noLaneUntil atomic.Int64

	mu sync.Mutex
	// ended says that the link has ended, so that no new stream is accepted.
	ended   bool
	streams map[resetter]struct{}
	count   [2]int // open streams, indexed by theirs and ours
	// n is the sum of count, for reading without the mutex.
	n atomic.Int32
}

// resetter is a *bulkStream or a *Lane.
type resetter interface{ Reset() error }

// written returns how many bytes have shared the link's connection, and whether a write is under way.
func (b *bulks) written() (bytes uint64, now bool) {
	now = b.writing.Load() > 0
	return b.shared.Load(), now
}

// open counts the open streams.
func (b *bulks) open() int { return int(b.n.Load()) }

// reserve counts one more stream against the limit of the side that opens it.
func (b *bulks) reserve(side, limit int) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended {
		return ErrDown
	}
	if b.count[side] >= limit {
		return fmt.Errorf("%w: %d bulk streams are open with it, at most %d may be", ErrFull, b.count[side], limit)
	}
	b.count[side]++
	b.n.Add(1)
	return nil
}

// release undoes reserve and add.
func (b *bulks) release(side int, s resetter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.streams, s)
	b.count[side]--
	b.n.Add(-1)
}

// add registers a stream, so that it ends with the link. Call reserve first.
func (b *bulks) add(side int, s network.Stream) (*bulkStream, error) {
	t := &bulkStream{Stream: s, of: b, side: side}
	return t, b.register(t)
}

func (b *bulks) register(t resetter) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended {
		return ErrDown
	}
	if b.streams == nil {
		b.streams = map[resetter]struct{}{}
	}
	b.streams[t] = struct{}{}
	return nil
}

// end resets all streams and refuses new ones.
func (b *bulks) end() {
	b.mu.Lock()
	b.ended = true
	streams := make([]resetter, 0, len(b.streams))
	for s := range b.streams {
		streams = append(streams, s)
	}
	b.mu.Unlock()
	for _, s := range streams {
		_ = s.Reset()
	}
}

// bulkStream is a stream that counts its bytes.
type bulkStream struct {
	network.Stream
	of   *bulks
	side int
	once sync.Once
}

func (s *bulkStream) release() { s.once.Do(func() { s.of.release(s.side, s) }) }

func (s *bulkStream) Read(b []byte) (int, error) {
	n, err := s.Stream.Read(b)
	s.of.in.Add(uint64(n))
	return n, err
}

func (s *bulkStream) Write(b []byte) (int, error) {
	s.of.writing.Add(1)
	n, err := s.Stream.Write(b)
	s.of.out.Add(uint64(n))
	s.of.shared.Add(uint64(n))
	s.of.writing.Add(-1)
	return n, err
}

func (s *bulkStream) Close() error {
	defer s.release()
	return s.Stream.Close()
}

// Reset implements network.Stream.
func (s *bulkStream) Reset() error {
	defer s.release()
	return s.Stream.Reset()
}

// ResetWithError implements network.Stream.
func (s *bulkStream) ResetWithError(code network.StreamErrorCode) error {
	defer s.release()
	return s.Stream.ResetWithError(code)
}

// theirs and ours say which side opened a bulk stream: the other peer or this one.
const theirs, ours = 0, 1

// bulkOpen is the longest that OpenBulk takes without a deadline.
const bulkOpen = 5 * time.Second

// OpenBulk opens a stream for object data to a linked peer. The caller must Close or Reset it; it
// is also reset when the link ends. Opening times out after 5 s if ctx has no deadline. The stream
// itself has no deadline. The error is ErrFull if too many are open.
func (m *Mesh) OpenBulk(ctx context.Context, p string) (network.Stream, error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, bulkOpen)
		defer cancel()
	}
	l, err := m.reserveBulk(ctx, p)
	if err != nil {
		return nil, err
	}
	s, err := m.cfg.Host.NewStream(network.WithNoDial(ctx, "a link is up"), l.id, BulkProtocol)
	if err != nil {
		l.bulk.release(ours, nil)
		return nil, fmt.Errorf("link: open a bulk stream to %s: %w", p, err)
	}
	t, err := l.bulk.add(ours, s)
	if err != nil {
		l.bulk.release(ours, nil)
		_ = s.Reset()
		return nil, err
	}
	return t, nil
}

// reserveBulk counts one more stream of ours on a link, which it wakes if necessary.
func (m *Mesh) reserveBulk(ctx context.Context, p string) (*link, error) {
	m.mu.RLock()
	for m.idleLinks[p] != nil {
		m.mu.RUnlock()
		if err := m.Awake(ctx, p); err != nil {
			return nil, err
		}
		m.mu.RLock()
	}
	defer m.mu.RUnlock()
	l := m.live[p]
	if l == nil {
		return nil, ErrDown
	}
	if err := l.bulk.reserve(ours, m.cfg.MaxBulk); err != nil {
		m.counts.bulkFull.Add(1)
		return nil, err
	}
	l.used.Store(true)
	return l, nil
}

// arriving returns the link to a peer, or nil. It waits for an incoming handshake that is under way, because the other
// side may see the link up a moment before we do.
func (m *Mesh) arriving(name string) *link {
	m.mu.Lock()
	if e := m.peers[name]; e != nil && e.accepting > 0 && m.live[name] == nil {
		up := make(chan error, 1)
		e.waiting = append(e.waiting, up)
		m.mu.Unlock()
		_ = m.await(e, up) // find returns nil if it failed
		return m.find(name)
	}
	defer m.mu.Unlock()
	return m.live[name]
}

// acceptBulk serves a stream that another peer opened.
func (m *Mesh) acceptBulk(s network.Stream) {
	name := s.Conn().RemotePeer().String()
	l := m.arriving(name)
	if m.cfg.Bulk == nil || l == nil || m.admit(s.Conn()) != nil {
		_ = s.ResetWithError(network.StreamProtocolViolation)
		return
	}
	if err := l.bulk.reserve(theirs, m.cfg.MaxBulk); err != nil {
		m.counts.bulkFull.Add(1)
		_ = s.ResetWithError(network.StreamResourceLimitExceeded)
		return
	}
	t, err := l.bulk.add(theirs, s)
	if err != nil {
		l.bulk.release(theirs, nil)
		_ = s.Reset()
		return
	}
	defer t.Close()
	m.cfg.Bulk(name, t)
}
