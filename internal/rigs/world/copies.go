package world

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// replicated is an object of which a process has asked for n copies.
type replicated struct {
	id model.ObjectID
	n  int

	// short is the moment since which there have been too few copies, or 0 if none are owed.
	short time.Duration
}

// copiesIn is how long making copies may take without faults.
const copiesIn = 2 * time.Second

// askAgain is how long a peer that had no room for a copy is not asked for it.
const askAgain = 30 * time.Second

// spread checks the promise of Replicas: there are as many copies as requested, or one on every
// peer that has room.
func (l *invariants) spread() {
	w := l.w
	if w.hides || w.faulty && w.now-w.lastFault < 2*w.cfg.Detect {
		for _, r := range l.copies {
			r.short = 0
		}
		return
	}
	for _, r := range l.copies {
		j := w.byJob[r.id.Job()]
		if j.over || !j.owner.answers() {
			r.short = 0
			continue
		}
		o, ok := j.owner.core.Object(r.id)
		have, could, sending := l.copiesOf(j, r.id)
		isAwaited := func(holder string) bool { // The copy of a silent peer counts until that is given up.
			p := w.byName[holder]
			return p != nil && p != j.owner && !w.linked(p, j.owner) && !j.owner.core.Presence(holder).Gone()
		}
		holders := j.owner.core.HoldersOf(r.id) // Without any, there is nothing to copy.
		if !ok || o.Value.Kind != msg.Stored || sending || have >= min(r.n, could) ||
			len(holders) == 0 || slices.ContainsFunc(holders, isAwaited) {
			r.short = 0
		} else if r.short == 0 {
			r.short = w.now
		} else if w.now-r.short > copiesIn {
			w.Fail("there are %d copies of object %s since %s, %d were asked for and %d peers could have one",
				have, show(r.id), r.short, r.n, could)
			return
		}
	}
}

// copiesOf counts the peers within the owner's reach that keep an object, and those that could.
// sending reports whether a holder's uplink is still busy, or the owner still dials a peer without a copy.
func (l *invariants) copiesOf(j *Job, id model.ObjectID) (have, could int, sending bool) {
	for _, p := range l.w.peers {
		if !p.answers() || p != j.owner && !l.w.linked(p, j.owner) {
			continue
		}
		refused := max(p.dropped[id], p.refusedJob)
		if !p.draining && (p.has(id) != nil || refused == 0 || l.w.now-refused > askAgain) {
			could++
		}
		if o := p.has(id); o != nil {
			sending = sending || p.uplink > l.w.now
			if !o.cached { // what may be dropped does not count
				have++
			}
		} else if p != j.owner {
			sending = sending || l.w.sessions[pairOf(p.index, j.owner.index)].awake > l.w.now
		}
	}
	return have, could, sending
}
