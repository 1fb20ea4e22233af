package link

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// A lane is a bulk stream with a TCP connection of its own, so that frames and pings do not wait behind
// its data. The side that dialled the link's connection dials the lane too, at the same address: that is
// known to pass routers and firewalls. The other side asks it to, by opening a stream of LaneProtocol,
// which is reset if that fails.
//
// The dialler sends one of these bytes, and the other side repeats it if it takes the lane.
const (
	laneForDialler  byte = 1
	laneForAcceptor byte = 2
)

const (
	// laneOpen is the longest that opening a lane takes. Its handshake is slowest on a full link, where a lane is
	// needed most. After a failure none is tried for lanePause.
	laneOpen  = 15 * time.Second
	lanePause = time.Minute
)

// ErrNoLane says that a peer cannot be reached by a further TCP connection.
var ErrNoLane = errors.New("link: no lane can be opened to the peer")

// Lane is an open lane. It ends with its link.
type Lane struct {
	net.Conn
	of   *bulks
	side int
	once sync.Once
}

func (s *Lane) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	s.of.in.Add(uint64(n))
	return n, err
}

func (s *Lane) Write(b []byte) (int, error) {
	n, err := s.Conn.Write(b)
	s.of.out.Add(uint64(n))
	return n, err
}

// Close ends the lane at once.
func (s *Lane) Close() error {
	s.once.Do(func() { s.of.release(s.side, s) })
	return s.Conn.Close()
}

// Reset is Close.
func (s *Lane) Reset() error { return s.Close() }

// addLane makes a connection end with the link. Call reserve first. After an error both are undone.
func (b *bulks) addLane(side int, c net.Conn) (*Lane, error) {
	s := &Lane{Conn: c, of: b, side: side}
	if err := b.register(s); err != nil {
		_ = s.Close()
		return nil, err
	}
	return s, nil
}

// OpenLane is OpenBulk for a lane. It fails at once if the peer is reached by QUIC or through a relay.
func (m *Mesh) OpenLane(ctx context.Context, p string) (*Lane, error) {
	if m.cfg.DialLane == nil {
		return nil, ErrNoLane
	}
	l, err := m.reserveBulk(ctx, p)
	if err != nil {
		return nil, err
	}
	c, err := l.connectLane(ctx)
	if err != nil {
		l.bulk.release(ours, nil)
		return nil, err
	}
	return l.bulk.addLane(ours, c)
}

// connectLane makes the connection for a lane of this side's.
func (l *link) connectLane(caller context.Context) (c net.Conn, err error) {
	ctx, cancel := context.WithTimeout(caller, laneOpen)
	defer cancel()
	switch {
	case time.Now().UnixNano() < l.bulk.noLaneUntil.Load():
		return nil, ErrNoLane
	case l.tcpAddr(network.DirOutbound) != nil:
		c, err = l.dialLane(ctx, laneForDialler)
	case l.tcpAddr(network.DirInbound) != nil:
		c, err = l.askForLane(ctx)
	default:
		return nil, ErrNoLane
	}
	if err != nil && caller.Err() == nil {
		l.bulk.noLaneUntil.Store(time.Now().Add(lanePause).UnixNano())
		l.m.cfg.Logger.Info("no extra connection could be opened, so object transfers share the connection with calls",
			"peer", l.name, "err", err)
	}
	return c, err
}

// tcpAddr returns the remote address of a direct TCP connection to a listening port, or nil.
func (l *link) tcpAddr(dir network.Direction) ma.Multiaddr {
	puncher, punches := l.m.cfg.Host.(interface{ IsPunched(network.Conn) bool })
	for _, c := range l.m.cfg.Host.Network().ConnsToPeer(l.id) {
		if punches && puncher.IsPunched(c) {
			continue
		}
		at := c.RemoteMultiaddr()
		if c.Stat().Direction == dir && len(at) > 0 && at[len(at)-1].Code() == ma.P_TCP {
			return at
		}
	}
	return nil
}

// dialLane dials a lane, and waits until the other side has taken it.
func (l *link) dialLane(ctx context.Context, purpose byte) (net.Conn, error) {
	at := l.tcpAddr(network.DirOutbound)
	if at == nil {
		return nil, ErrNoLane
	}
	c, err := l.m.cfg.DialLane(ctx, at, l.id)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", at, err)
	}
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	greeting := []byte{purpose}
	if _, err = c.Write(greeting); err == nil {
		_, err = io.ReadFull(c, greeting)
	}
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("open a lane at %s: %w", at, err)
	}
	return c, nil
}

// askForLane has the other side dial a lane. Any that it dials will do.
func (l *link) askForLane(ctx context.Context) (net.Conn, error) {
	s, err := l.m.cfg.Host.NewStream(network.WithNoDial(ctx, "a link is up"), l.id, LaneProtocol)
	if err != nil {
		return nil, fmt.Errorf("ask for a lane: %w", err)
	}
	failed := make(chan error, 1)
	var reading sync.WaitGroup
	reading.Go(func() {
		if _, err := s.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			failed <- errors.Join(ErrNoLane, err)
		}
	})
	defer reading.Wait()
	defer s.Close()
	select {
	case c := <-l.bulk.dialled:
		return c, nil
	case err = <-failed:
	case <-ctx.Done():
		err = ctx.Err()
	}
	_ = s.Reset()
	return nil, fmt.Errorf("ask for a lane: %w", err)
}

// reserveLane counts a lane that a peer wants to be served on. It returns nil if that is refused.
func (m *Mesh) reserveLane(p peer.ID) *link {
	l := m.arriving(p.String())
	if l == nil || m.cfg.DialLane == nil {
		return nil
	}
	if l.bulk.reserve(theirs, m.cfg.MaxBulk) != nil {
		m.counts.bulkFull.Add(1)
		return nil
	}
	return l
}

// serveLane serves a lane that reserveLane has counted.
func (l *link) serveLane(c net.Conn) {
	if s, err := l.bulk.addLane(theirs, c); err == nil {
		defer s.Close()
		l.m.cfg.Lane(l.name, s)
	}
}

// dialBack answers askForLane.
func (m *Mesh) dialBack(s network.Stream) {
	l := m.reserveLane(s.Conn().RemotePeer())
	if l == nil {
		_ = s.Reset()
		return
	}
	ctx, cancel := context.WithTimeout(m.ctx, laneOpen)
	defer cancel()
	c, err := l.dialLane(ctx, laneForAcceptor)
	if err != nil {
		l.bulk.release(theirs, nil)
		_ = s.Reset()
		return
	}
	_ = s.Close()
	l.serveLane(c)
}

// AcceptLane takes a connection that the member p has opened with Config.DialLane. It does not block.
func (m *Mesh) AcceptLane(p peer.ID, c net.Conn) {
	if !m.track(func() { m.acceptLane(p, c) }) {
		_ = c.Close()
	}
}

func (m *Mesh) acceptLane(p peer.ID, c net.Conn) {
	l := m.reserveLane(p)
	if l == nil {
		_ = c.Close()
		return
	}
	ctx, cancel := context.WithTimeout(m.ctx, laneOpen)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	greeting := []byte{0}
	_, err := io.ReadFull(c, greeting)
	if err == nil {
		_, err = c.Write(greeting)
	}
	greeted := stop() && err == nil
	if greeted && greeting[0] == laneForDialler {
		l.serveLane(c)
		return
	}
	defer l.bulk.release(theirs, nil)
	if greeted && greeting[0] == laneForAcceptor {
		select {
		case l.bulk.dialled <- c:
			return
		case <-ctx.Done():
		}
	}
	_ = c.Close()
}
