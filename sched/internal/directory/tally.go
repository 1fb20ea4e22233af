package directory

import (
	"cmp"
	"maps"
	"slices"

	"github.com/raygo/raygo/sched/msg"
)

// findings is what all answers to a poll come to.
type findings struct {
	// generation is the highest that any answer or the charter has named. The next founding takes a
	// higher one.
	generation uint64

	// best is the peer with the longest copy of the log, or "" if none has one. copies counts the
	// copies at peers that the charter names as voters.
	best   string
	copies int

	// missing are the peers that may have a copy and are not in reach. ended has the best proof
	// that any answer gave of a peer's end.
	missing []string
	ended   map[string]msg.EndedPeer
}

// tally sums up the answers to this peer's poll. Only copies of the log that its charter names
// count.
func (d *Directory) tally() findings {
	f := findings{generation: d.charter.Founding.Generation, ended: map[string]msg.EndedPeer{}}
	best := &msg.PollAnswer{}
	for _, peer := range slices.Sorted(maps.Keys(d.poll.answers)) {
		a := d.poll.answers[peer]
		f.generation = max(f.generation, a.Generation)
		for _, e := range a.Ended {
			if e.Proof > f.ended[e.Peer].Proof {
				f.ended[e.Peer] = e
			}
		}
		if a.Index == 0 || a.Charter.Founding.ID != d.charter.Founding.ID {
			continue
		}
		if slices.Contains(d.charter.Voters, peer) {
			f.copies++
		}
		if cmp.Or(cmp.Compare(a.Term, best.Term), cmp.Compare(a.Index, best.Index)) > 0 {
			f.best, best = peer, a
		}
	}
	f.missing = slices.DeleteFunc(union(d.charter.Voters, best.Members), func(p string) bool {
		return p == d.self || d.isAlive(p)
	})
	return f
}
