package owner

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// backlog adds up the unfinished private calls of which the peers have told: see msg.Unfinished. It is up to a second
// old. It is not logged, because the peers tell the next owner again.
type backlog struct {
	byPeer  map[string]*msg.Unfinished
	byActor map[model.TaskID]int

	calls, given int
}

func newBacklog() backlog {
	return backlog{byPeer: map[string]*msg.Unfinished{}, byActor: map[model.TaskID]int{}}
}

// set replaces a peer's counts.
func (b *backlog) set(peer string, counts *msg.Unfinished) {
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

// loseBacklog counts the private calls that have failed with a peer.
func (o *Owner) loseBacklog(peer string) {
	if lost := o.backlog.byPeer[peer]; lost != nil {
		o.Tally(peer, &msg.Tally{Failed: lost.FailWithPeer, Unfinished: &msg.Unfinished{}})
	}
}
