package node

import (
	"context"
	"time"

	"github.com/raygo/raygo/sched/msg"
)

// turn takes the loop and runs f, which may step the core and append frames but must not block.
// Then it sets the timers, releases the loop, and flushes the connections that were written to.
// This is the only way to step the core. Code that only reads or notes something locks n.mu.
func (n *Node) turn(f func()) {
	n.mu.Lock()
	f()
	n.afterTurn()
	procs, remotes := n.dirty, n.dirtyRemotes
	n.dirty, n.dirtyRemotes = nil, nil
	for _, p := range procs {
		p.dirty = false
	}
	for _, r := range remotes {
		r.dirty = false
	}
	n.mu.Unlock()
	for _, r := range remotes {
		n.mesh.Links.Flush(r.id)
	}
	for _, p := range procs {
		_ = p.conn.Flush() // its reader sees the end of a broken connection
	}
}

// do steps the core through events, in one turn.
func (n *Node) do(evs ...msg.Event) { n.turn(func() { n.step(evs...) }) }

// step gives the core events and carries out the effects. It must be called inside a turn.
func (n *Node) step(evs ...msg.Event) {
	now := time.Now()
	for _, ev := range evs {
		n.stepOnce(now, ev)
		for len(n.pending) > 0 {
			next := n.pending[0]
			n.pending = n.pending[1:]
			n.stepOnce(now, next)
		}
	}
}

func (n *Node) stepOnce(now time.Time, ev msg.Event) {
	if n.record.Recorder != nil {
		n.record.Event(now, ev)
	}
	for _, e := range n.core.Step(now, ev) {
		n.carry(e)
	}
}

// later queues an event for the end of the step that is being carried out.
func (n *Node) later(ev msg.Event) { n.pending = append(n.pending, ev) }

func (n *Node) afterTurn() {
	if next := n.core.Next(); !next.IsZero() && (n.armed.IsZero() || next.Before(n.armed)) {
		n.armed = next
		n.timer.Reset(time.Until(next))
	}
	if n.draining && !n.stopped {
		if c := n.core.Counts(); c.Unfinished == 0 || c.Running == 0 && c.Ready+c.Away == c.Yields {
			select {
			case <-n.idle:
			default:
				close(n.idle)
			}
		}
	}
}

// keepTime gives the core a Tick when it asked for one, and runs pushLate when that is due.
func (n *Node) keepTime(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-n.timer.C:
			n.turn(func() {
				n.armed = time.Time{}
				n.step(&msg.Tick{})
			})
		case <-n.lateTimer.C:
			n.turn(n.pushLate)
		}
	}
}

// Delays before queued things are sent: notices and answers for slow readers, and output of tasks.
const (
	latePeriod = 5 * time.Millisecond
	calmPeriod = 50 * time.Millisecond
)

// lookLate schedules pushLate. The timer runs only while something is queued, so an idle peer
// sleeps. The loop is held.
func (n *Node) lookLate(in time.Duration) {
	if at := time.Now().Add(in); n.lookAt.IsZero() || at.Before(n.lookAt) {
		n.lookAt = at
		n.lateTimer.Reset(in)
	}
}

// pushLate sends what was queued for slow processes and peers, once they read again.
func (n *Node) pushLate() {
	n.lookAt = time.Time{}
	for p := range n.late {
		p.catchUp()
	}
	if n.letGo() || len(n.late) > 0 {
		n.lookLate(latePeriod)
	}
}

// fetchLoop is the loop as package fetch uses it.
type fetchLoop struct{ n *Node }

func (l fetchLoop) Turn(f func())      { l.n.turn(f) }
func (l fetchLoop) Step(ev msg.Event)  { l.n.step(ev) }
func (l fetchLoop) Later(ev msg.Event) { l.n.later(ev) }
func (l fetchLoop) Go(f func())        { l.n.wg.Go(f) }
