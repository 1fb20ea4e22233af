package owner

import (
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// backlog adds up the unfinished private calls of which the peers have told: see msg.Unfinished. It is up to a second
// old. It is not logged, because the peers tell the next owner again.
type backlog struct {
	byPeer  map[string]*msg.Unfinished
	byActor map[raygo.TaskID]int

	// hadTasksAt is when each peer's last count with tasks was replaced.
	hadTasksAt map[string]time.Time

	calls, given int
}

func newBacklog() backlog {
	return backlog{
		byPeer: map[string]*msg.Unfinished{}, byActor: map[raygo.TaskID]int{}, hadTasksAt: map[string]time.Time{},
	}
}

// set replaces a peer's counts.
func (b *backlog) set(peer string, counts *msg.Unfinished, now time.Time) {
	if b.hasTasks(peer) {
		b.hadTasksAt[peer] = now
	}
	if old := b.byPeer[peer]; old != nil {
		b.add(old, -1)
		delete(b.byPeer, peer)
	}
	if counts.Calls > 0 && len(counts.Actors) <= msg.MaxCalledActors {
		b.add(counts, 1)
		b.byPeer[peer] = counts
	}
}

func (b *backlog) add(counts *msg.Unfinished, sign int) {
	b.calls += sign * int(counts.Calls)
	b.given += sign * int(counts.Given)
	for _, a := range counts.Actors {
		b.byActor[a.Actor] += sign * int(a.Calls)
		if b.byActor[a.Actor] == 0 {
			delete(b.byActor, a.Actor)
		}
	}
}

// PrivateCalls counts the job's unfinished private calls, and those of them that an executor has.
func (o *Owner) PrivateCalls() (calls, given int) { return o.backlog.calls, o.backlog.given }

// hasTasks reports whether a peer has calls other than those of actors' methods. They run on that peer itself.
func (b *backlog) hasTasks(peer string) bool {
	counts := b.byPeer[peer]
	if counts == nil {
		return false
	}
	tasks := int(counts.Calls)
	for _, a := range counts.Actors {
		tasks -= int(a.Calls)
	}
	return tasks > 0
}

// HasPrivateTasks reports whether a peer has unfinished private tasks, or has just ended its last. The offer of that
// slot, or the news of the next task, may still be on its way then.
func (o *Owner) HasPrivateTasks(peer string) bool {
	const newsWithin = 2 * time.Second
	return o.backlog.hasTasks(peer) || o.g.step.Now.Sub(o.backlog.hadTasksAt[peer]) < newsWithin
}

// loseBacklog counts the private calls that have failed with a peer.
func (o *Owner) loseBacklog(peer string) {
	if lost := o.backlog.byPeer[peer]; lost != nil {
		o.Tally(peer, &msg.Tally{Failed: lost.FailWithPeer, Unfinished: &msg.Unfinished{}})
	}
	delete(o.backlog.hadTasksAt, peer)
}
