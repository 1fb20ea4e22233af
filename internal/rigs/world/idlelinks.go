package world

import "time"

// With Config.Neighbours, most links begin at rest, as in a large cluster. The first message waits for a dial.
// Unlike real ones, they never go idle again, and any number of dials run at once without taking time from tasks.

const (
	dialTrips   = 6                     // round trips until a link carries messages
	dialCPUTime = 10 * time.Millisecond // of the handshakes, at both ends together
)

// These are the times of internal/network/mesh and internal/network/link, for Config.Rumours.
const (
	// accuseWithin bounds the delay before one of the first four neighbours of a dead peer tells the cluster.
	accuseWithin = time.Second
	// refuteWithin is how long a rumour may be refuted.
	refuteWithin = 4 * time.Second
	// wakeWithin is how long a dial waits for a machine that does not answer.
	wakeWithin = 15 * time.Second
)

// areNeighbours reports whether two peers stand near each other on a ring.
func (w *World) areNeighbours(of pair) bool {
	apart := min(of.b-of.a, len(w.peers)-(of.b-of.a))
	return w.cfg.Neighbours == 0 || 2*apart <= w.cfg.Neighbours
}

// wake gives an idle session a connection.
func (w *World) wake(s *session, a, b *Peer) {
	s.isIdle = false
	w.Stats.Dials++
	took := dialCPUTime + 2*dialTrips*w.latency(a, b)
	s.awake = w.now + took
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

// rumour breaks an idle session of a peer that has just crashed. The other end hears a rumour once the
// neighbours have noticed, and believes it when nobody has refuted it.
func (w *World) rumour(s *session, dead *Peer) {
	s.broken, s.rumoured, s.why = true, true, "a rumour says that it is dead"
	w.endKnows(s, s.side(dead))
	p := w.peers[s.of.a+s.of.b-dead.index]
	doubt := dead.advert()
	doubt.IdleLink, doubt.Doubted = true, true
	p.at(w.cfg.Detect+w.between(0, accuseWithin), func() {
		if side := s.side(p); s.up[side] && !s.down[side] {
			w.Stats.Rumours++
			p.step(doubt)
		}
		p.at(refuteWithin, func() { w.learn(s, s.side(p)) })
	})
}

// dialInVain has p learn that an idle session has broken, when its dial has failed.
func (w *World) dialInVain(s *session, p, dead *Peer) {
	took := wakeWithin
	if dead.refuses {
		took = 2 * w.latency(p, dead)
	}
	p.at(took, func() { w.learn(s, s.side(p)) })
}
