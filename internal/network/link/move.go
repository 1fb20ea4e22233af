package link

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
)

// A relayed link moves to a direct connection once there is one. It goes idle, closes the relayed connection, and wakes
// at once, so no frame is lost and the Handler notices nothing.

const (
	// moveAskEvery is the pause before a move is proposed again. The other side may not have seen the connection yet.
	moveAskEvery = time.Second
	// moveBulkWait is how long a move waits for bulk streams, which end with the old connection.
	moveBulkWait = 20 * time.Second
	// moveWithin is when a link that has not moved is ended instead.
	moveWithin = 25 * time.Second
	// spareAfter is the age at which a relayed connection that no link uses is closed.
	spareAfter = 3 * time.Second
)

func isRelayed(c network.Conn) bool {
	return slices.ContainsFunc(c.RemoteMultiaddr(), func(part ma.Component) bool { return part.Code() == ma.P_CIRCUIT })
}

// bypass returns a direct connection to the peer of a relayed link, or nil.
func (l *link) bypass() network.Conn {
	if !l.relayed {
		return nil
	}
	for _, c := range l.m.cfg.Host.Network().ConnsToPeer(l.id) {
		if !isRelayed(c) {
			return c
		}
	}
	return nil
}

// mayMove proposes a move if that is due. Only keepUp calls it.
func (l *link) mayMove(now time.Time) {
	direct := l.bypass()
	if direct == nil {
		return
	}
	waited := min(now.Sub(direct.Stat().Opened), now.Sub(l.since))
	switch {
	case waited >= moveWithin || l.m.cfg.Idling == nil:
		l.end("a direct connection takes the place of one through a relay", false)
	case l.bulk.open() > 0 && waited < moveBulkWait:
	case l.m.lower(l.id) && now.Sub(l.idleAsked) >= moveAskEvery:
		l.idleAsked = now
		l.m.track(func() { l.hold() })
	}
}

// closeSpareCircuits closes the relayed connections whose peer has its link on another. Two peers that dial each other
// at once leave such a one, and it takes room at the relay.
func (m *Mesh) closeSpareCircuits(now time.Time) {
	isInUse := func(s network.Stream) bool { return slices.Contains(protocols[:], s.Protocol()) }
	for _, c := range m.cfg.Host.Network().Conns() {
		if !isRelayed(c) || now.Sub(c.Stat().Opened) < spareAfter || slices.ContainsFunc(c.GetStreams(), isInUse) {
			continue
		}
		if m.find(c.RemotePeer().String()) != nil {
			m.track(func() { _ = c.Close() })
		}
	}
}
