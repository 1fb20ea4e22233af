package remotes

import (
	"fmt"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/link"
	"github.com/raygo/raygo/node/internal/loop"
)

// Limits on what is queued for a slow peer. The link's own limit is far higher, and reaching it
// drops the link.
const (
	linkBacklog = 16 << 20 // queued bytes above which the peer counts as slow
	maxHeld     = 1 << 20  // answers held back for its processes
	maxPaced    = 1 << 30  // bytes of paced frames, for all peers
)

// Behind reports whether a peer does not keep up with what is sent to it.
func (t *Table) Behind(peer string) bool {
	return t.Queued(peer) > linkBacklog
}

// hold queues an answer for a process at a slow peer, and reports whether it has taken the message. Later answers queue
// behind it to keep their order. The loop is held.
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

// comesInBursts reports whether a message can be long, or is one of those that are all sent anew when a link is
// back. They can be more than a link queues, and if it were dropped for that, the next one would fare no better.
func comesInBursts(m msg.Message) bool {
	switch m := m.(type) {
	case *msg.Numbered, *msg.Bring, *msg.DirectCalls, *msg.DirectAnswers:
		return true
	case *msg.Assign:
		return len(m.Actor) > 0
	}
	return false
}

// pacedItem is a frame that waits for room on a link, or an Assign that waits to be encoded: see heavy.go.
type pacedItem struct {
	frame  []byte
	assign *msg.Assign
	// counted is the item's part of Table.pacedBytes. The frames of a heavy Assign have none: each link has those
	// of only one.
	counted int
}

// pace queues a frame until the link has room for it. The loop is held.
func (r *Remote) pace(frame []byte) error {
	t := r.table
	if t.pacedBytes+len(frame) > maxPaced {
		return fmt.Errorf("%d bytes wait for slow peers, the limit", t.pacedBytes)
	}
	r.paced = append(r.paced, pacedItem{frame: frame, counted: len(frame)})
	t.pacedBytes += len(frame)
	t.Loop.CatchUpIn(loop.CatchUpPeriod)
	return nil
}

// sendPaced gives the link as many frames as it has room for. The loop is held.
func (r *Remote) sendPaced() {
	t := r.table
	for len(r.paced) > 0 && !r.dropping && !t.Behind(r.id) {
		first := r.paced[0]
		if first.assign != nil {
			r.encodeFirst()
			continue
		}
		r.paced[0], r.paced = pacedItem{}, r.paced[1:]
		t.pacedBytes -= first.counted
		if err := r.sendFrame(first.frame); err != nil {
			r.sendFailed(err)
		}
		t.Loop.FlushLink(&r.outbox)
	}
}

// CatchUp sends queued output, paced frames and held answers to the peers that keep up. It reports
// whether any are left. The loop is held.
func (t *Table) CatchUp() (left bool) {
	for _, r := range t.linked {
		if len(r.logs) > 0 {
			r.flushLogs()
		}
		r.sendPaced()
		for len(r.held) > 0 && !r.dropping && !t.Behind(r.id) {
			m := r.held[0]
			r.held = r.held[1:]
			r.sendNow(m)
		}
		if len(r.held) == 0 {
			r.held = nil
		}
		left = left || r.held != nil || len(r.paced) > 0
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

// Paced counts the bytes of other messages that wait for slow peers.
func (t *Table) Paced() int { return t.pacedBytes }
