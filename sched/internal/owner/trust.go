package owner

import (
	"fmt"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// If an executor accepted a task and never reported on it, the task would hang. So owners now and then
// ask a peer which tasks it has, which is called a roll call. Links keep messages in order, so a task is
// lost if it was sent before the question, and is neither reported nor named in the answer. If a peer
// does not answer within the grace period, all its tasks count as lost.

// RollEvery is how long a task is elsewhere before it is asked about.
const RollEvery = 5 * time.Second

// A peer that loses what it has just made would have it made again for ever. After MaxDenied objects
// within deniedIn it gets no tasks for deniedPause. Then it is tried again: the cause may have passed, as when a
// cleaner has emptied its spill directory once, and some tasks may have no other peer.
const (
	MaxDenied   = 8
	deniedIn    = 10 * time.Second
	deniedPause = time.Minute
)

// rollLater sets the timer for the next round of roll calls, unless it is set.
func (g *Owners) rollLater() {
	if !g.rollTimed {
		g.rollTimed = true
		g.step.After(RollEvery, g.callRoll)
	}
}

// callRoll runs every RollEvery while tasks are at other peers. It asks each peer that has had a
// task for that long which tasks it has, and ends a roll call that has had no answer for the grace
// period.
func (g *Owners) callRoll() {
	g.rollTimed = false
	now, long, given := g.step.Now, map[string]bool{}, map[string][]msg.Mark{}
	for _, o := range g.owners {
		for _, t := range o.State.Given() {
			if t.At != g.cfg.Self {
				g.rollLater()
				given[t.At] = append(given[t.At], msg.Mark{Task: t.ID, Award: t.Award})
				long[t.At] = long[t.At] || now.UnixNano()-o.task(t).Sent >= int64(RollEvery)
			}
		}
	}
	for _, p := range g.order {
		switch {
		case !long[p.id]:
		case p.roll == 0:
			g.rolls++
			p.roll, p.rollAt, p.rollWaited, p.called = g.rolls, now, RollEvery, given[p.id]
			g.send(p.id, &msg.RollCall{Number: p.roll})
		case p.rollWaited < g.step.Grace:
			p.rollWaited += RollEvery
		default:
			p.overdue = p.roll
			g.endRoll(p, nil, fmt.Sprintf("peer %s has not reported on its tasks for %s", p.id, g.step.Grace))
		}
	}
}

// Present takes a peer's answer to a roll call.
func (g *Owners) Present(peer string, m *msg.Present) {
	p := g.peers[peer]
	if p == nil || m.Number == 0 {
		return
	}
	if p.overdue != 0 && m.Number >= p.overdue {
		// It was only slow, or this peer was. Its bundles and the tasks that are bound to it have no other place.
		p.overdue = 0
		g.trustAgain(p)
	}
	if m.Number == p.roll {
		g.endRoll(p, m.Tasks, fmt.Sprintf("peer %s accepted it and then lost it", peer))
	}
}

// endRoll ends a peer's roll call. present are the tasks that it has named, and none if it has not
// answered. Those that it should have besides are tried elsewhere, and the peer is distrusted.
func (g *Owners) endRoll(p *peer, present []model.TaskID, why string) {
	answered := p.overdue != p.roll
	p.roll = 0
	has := make(map[model.TaskID]bool, len(present))
	for _, id := range present {
		has[id] = true
	}
	absent := slices.DeleteFunc(p.called, func(m msg.Mark) bool { return has[m.Task] })
	p.called = nil
	lost := model.Fail(model.CodePeerDied, "%s", why)
	for _, o := range g.owners {
		isStillThere := func(m msg.Mark) bool { return o.State.Awarded(m.Task, m.Award) != nil }
		// GivenTo reads the tasks of all peers, so it is spared while nothing is amiss.
		if !slices.ContainsFunc(absent, isStillThere) || o.Mode().HasLog() && !o.log.Serves(p.id) {
			continue
		}
		for _, t := range o.State.GivenTo(p.id) {
			if t.At == p.id && !has[t.ID] && !t.Unsafe && o.task(t).leftBefore(p.rollAt) {
				o.distrust(p, why, answered)
				o.Report(p.id, &msg.TaskResult{Task: t.ID, Award: t.Award, Status: model.StatusDied, Failure: lost})
			}
		}
	}
}

// leftBefore reports whether the current attempt was sent to its executor before a moment.
func (t *task) leftBefore(moment time.Time) bool {
	return t.unsent != t.state.Award && t.Sent < moment.UnixNano()
}

// denied notes that a peer does not have an object which it has made. After MaxDenied of those
// within deniedIn, the peer is distrusted for a while.
func (o *Owner) denied(peer string) {
	p, now := o.g.peers[peer], o.g.step.Now
	if p == nil {
		return
	}
	if now.Sub(p.deniedSince) > deniedIn {
		p.denied, p.deniedSince = 0, now
	}
	p.denied++
	if p.denied < MaxDenied || p.paused {
		return
	}
	g := o.g
	p.paused = true
	if g.placer.Distrust(peer) {
		const text = "peer %s does not have %d objects that it has just made: it gets no tasks for %s"
		g.step.Warn(o.State.ID, text, peer, p.denied, deniedPause)
	}
	g.step.After(deniedPause, func() {
		p.paused = false
		g.trustAgain(p)
	})
}

// trustAgain gives a peer tasks again, unless a reason against that remains.
func (g *Owners) trustAgain(p *peer) {
	if g.peers[p.id] == p && !p.faulty && !p.paused && p.overdue == 0 {
		g.placer.Trust(p.id)
	}
}

// distrust gives a peer no more tasks: for good if it is faulty, and otherwise until it answers.
func (o *Owner) distrust(p *peer, why string, faulty bool) {
	until := "it answers"
	if faulty {
		p.faulty, until = true, "it is restarted"
	}
	if o.g.placer.Distrust(p.id) {
		o.g.step.Warn(o.State.ID, "%s: it gets no more tasks until %s", why, until)
	}
}
