package remotes

import (
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/link"
	"github.com/raygo/raygo/sched/msg"
)

// Limits on what is queued for a slow peer. The link's own limit is far higher, and reaching it
// drops the link.
const (
	linkBacklog = 16 << 20 // queued bytes above which the peer counts as slow
	maxHeld     = 1 << 20  // answers held back for its processes
)

// Behind reports whether a peer does not keep up with what is sent to it.
func (t *Table) Behind(peer string) bool {
	return t.Queued(peer) > linkBacklog
}

// hold queues an answer for a process at a slow peer. Later answers queue behind it to keep their
// order. The loop is held.
func (r *Remote) hold(m msg.Message) bool {
	if _, ok := m.(msg.Answer); !ok || len(r.held) == 0 && !r.table.Behind(r.id) {
		return false
	}
	if len(r.held) >= maxHeld {
		r.drop("it does not read: too many answers wait for its processes")
		return true
	}
	r.held = append(r.held, m)
	r.table.Loop.CatchUpIn(loop.CatchUpPeriod)
	return true
}

// CatchUp sends queued output and held answers to the peers that keep up. It reports whether any are
// left. The loop is held.
func (t *Table) CatchUp() (left bool) {
	for _, r := range t.linked {
		if len(r.logs) > 0 {
			r.flushLogs()
		}
		for len(r.held) > 0 && !r.full && !t.Behind(r.id) {
			m := r.held[0]
			r.held = r.held[1:]
			r.say(m)
		}
		if len(r.held) == 0 {
			r.held = nil
		}
		left = left || r.held != nil
	}
	return left
}

// Queued is how many bytes wait to be sent to a peer.
func (t *Table) Queued(peer string) int { return t.Mesh.Links.Queued(peer, link.Task) }

// Held counts the answers that wait for slow peers.
func (t *Table) Held() (count int) {
	for _, r := range t.linked {
		count += len(r.held)
	}
	return count
}
