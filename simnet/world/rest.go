package world

import "time"

// With Config.Neighbours, most links begin at rest, as in a large cluster. The first message waits for a dial.
// Unlike real ones, they never rest again, and a peer learns as soon of a death as over any other link.

const (
	dialTrips   = 6                     // round trips until a link carries messages
	dialCPUTime = 10 * time.Millisecond // of the handshakes, at both ends together
)

// areNeighbours reports whether two peers stand near each other on a ring.
func (w *World) areNeighbours(of pair) bool {
	apart := min(of.b-of.a, len(w.peers)-(of.b-of.a))
	return w.cfg.Neighbours == 0 || 2*apart <= w.cfg.Neighbours
}

// wake gives a resting session a connection.
func (w *World) wake(s *session, a, b *Peer) {
	s.rests = false
	w.Stats.Dials++
	took := dialCPUTime + 2*dialTrips*w.latency(a, b)
	for _, ends := range [2][2]*Peer{{a, b}, {b, a}} {
		p, other := ends[0], ends[1]
		side := s.side(p)
		s.lines[side].last = max(s.lines[side].last, w.now+took)
		p.at(took, func() {
			if s.up[side] && !s.down[side] && !s.broken {
				w.describe(s, p, other)
			}
		})
	}
}
