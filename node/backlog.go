package node

import (
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/link"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// Limits on what is queued for a slow peer. The link's own limit is far higher, and reaching it
// drops the link.
const (
	linkBacklog = 16 << 20 // queued bytes above which the peer counts as slow
	maxHeld     = 1 << 20  // answers held back for its processes
	backlogLook = time.Millisecond
	haltLook    = 20 * time.Millisecond
)

// behind reports whether a peer does not keep up with what is sent to it.
func (n *Node) behind(peer string) bool {
	return n.mesh.Links.Queued(peer, link.Task) > linkBacklog
}

// waitForOwner stops reading a process while the link to its job's owner is backed up. Its socket
// fills, so the process waits too.
func (p *proc) waitForOwner() {
	if p.job == nil || p.job.owner() == "" {
		return
	}
	p.pause(backlogLook, func() bool { return p.n.behind(p.job.owner()) })
}

// waitForJob stops reading a driver that ignores the order to stop making calls. Workers are always
// read, because their results free room. Their calls past the limit fail.
func (p *proc) waitForJob() {
	switch {
	case !p.halted.Load():
		p.heedless = 0
	case p.worker == 0 && p.heedless > 2*ipc.MaxUnread:
		p.n.log.Warn("a program makes calls although its job has too many: it is not read until some have ended",
			"proc", p.id, "pid", p.pid)
		p.pause(haltLook, p.halted.Load)
		p.heedless = 0
	}
}

// pause blocks while wait is true and the process is still connected.
func (p *proc) pause(look time.Duration, wait func() bool) {
	for wait() && !p.conn.HungUp() {
		if !beat.Sleep(p.n.ctx, look) {
			return
		}
	}
}

// hold queues an answer for a process at a slow peer. Later answers queue behind it to keep their
// order. The loop is held.
func (r *remote) hold(m msg.Message) bool {
	if _, ok := m.(msg.Answer); !ok || len(r.held) == 0 && !r.n.behind(r.id) {
		return false
	}
	if len(r.held) >= maxHeld {
		r.drop("it does not read: too many answers wait for its processes")
		return true
	}
	r.held = append(r.held, m)
	r.n.lookLate(latePeriod)
	return true
}

// letGo sends queued output and held answers to the peers that keep up. It reports whether any are
// left. The loop is held.
func (n *Node) letGo() (left bool) {
	for _, r := range n.remotes {
		if len(r.logs) > 0 {
			r.flushLogs()
		}
		for len(r.held) > 0 && !r.full && !n.behind(r.id) {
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
