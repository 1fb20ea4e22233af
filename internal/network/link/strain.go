package link

import (
	"context"
	"math"
	"time"
)

// Under strain, handshakes that run side by side take so long that all time out. So fewer dials begin at once, and the
// time for which a link waits for its turn does not count against its peer.

// dialCountsFor is how long a dial keeps others waiting. One that takes longer is mostly of a silent host, and costs
// nothing.
const dialCountsFor = 3 * time.Second

// dialRoom says how many more dials may begin, by their kind. Neither kind can starve the other.
type dialRoom [2]int

// The kinds of dials.
const (
	spareDial  = iota
	urgentDial // a frame or a caller waits for it
)

// roomForDials counts what the dials under way leave. A peer without any connection is likelier cut off than
// overloaded, and finds that out by dialling. The caller has the lock.
func (m *Mesh) roomForDials(now time.Time) dialRoom {
	strain := m.cfg.Strain()
	if strain == 1 || len(m.live) == 0 {
		return dialRoom{math.MaxInt, math.MaxInt}
	}
	room := dialRoom{spareDial: maxDials / (strain * strain), urgentDial: maxWakes / (strain * strain)}
	for _, e := range m.peers {
		if e.dialing && !e.awaited && now.Sub(e.dialBegan) < dialCountsFor {
			room[m.dialKind(e)]--
		}
	}
	return room
}

// dialKind tells the kind of a peer's dial. The caller has the lock.
func (m *Mesh) dialKind(e *entry) int {
	if r := m.idleLinks[e.name]; len(e.waiting) > 0 || r != nil && r.bytes != [classes]int{} {
		return urgentDial
	}
	return spareDial
}

// beginDial dials a kept peer or that of a waking link, if there is room. An awaited peer needs none. The caller has
// the lock.
func (m *Mesh) beginDial(ctx context.Context, e *entry, room *dialRoom, now time.Time) {
	waking, kind, addrs := m.waking(e.name), m.dialKind(e), e.addrs
	if !e.awaited && room[kind] <= 0 {
		if waking {
			m.idleLinks[e.name].wakeBy = now.Add(m.cfg.Silence)
		}
		return
	}
	e.dialBegan = now
	if waking {
		e.dialing = m.slot(m.wakes, func() { m.dialed(e, m.dialIdle(ctx, e)) })
	} else {
		e.dialing = m.slot(m.dials, func() { m.dialed(e, m.dial(ctx, e.id, addrs)) })
	}
	if e.dialing && !e.awaited {
		room[kind]--
	}
}
