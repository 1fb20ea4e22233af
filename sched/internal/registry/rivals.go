package registry

import (
	"maps"
	"math"
	"slices"

	"github.com/raygo/raygo/internal/msg"
)

// Two registries exist if two clusters are joined, or if voters return that were said to be gone for good. They are
// never merged. A peer moves to the other registry only if that loses nothing, or if a person has chosen it. Otherwise
// the two are rivals. A peer that knows of a rival neither leads nor follows, so no value changes and no actor loses
// its name.

// allChanges stands in a founding's Inherits for a registry that a person has decided against.
const allChanges = math.MaxUint64

// maxStrangers is the number of strangers above which those out of reach are forgotten.
const maxStrangers = 1 << 12

// inherited returns the last change of another registry that a founding has taken over, if it names that registry.
func inherited(f msg.Founding, from uint64) (fence uint64, isNamed bool) {
	i := slices.IndexFunc(f.Inherits, func(last msg.Fence) bool { return last.Founding == from })
	if i < 0 {
		return 0, false
	}
	return f.Inherits[i].Number, true
}

// givesWay reports whether a copy of one registry, with changes up to a fence, may be dropped for another registry.
// It never holds both ways.
func givesWay(own msg.Founding, fence uint64, other msg.Founding) bool {
	covered, _ := inherited(other, own.ID)
	bothUnused := !own.IsUsed() && !other.IsUsed()
	isLater := other.Generation > own.Generation || (bothUnused && other.ID > own.ID)
	return isLater && fence <= covered
}

// lastFence returns the number of the last change in this peer's copy, whether committed or not.
func (d *Registry) lastFence() uint64 {
	if !d.hasCopy() {
		return 0
	}
	rest := newState()
	d.voter.log.Unapplied(rest.apply)
	return max(d.voter.state.fence, rest.fence)
}

// noteUse says in the charter that the registry has something to lose. Every message follows the sender's status, so
// a peer knows that before it gets the first answer.
func (d *Registry) noteUse() {
	if d.charter.Founding.IsUsed() || d.isBeginning() || d.lastFence() == 0 {
		return
	}
	used := d.charter
	used.Founding.Generation = 1
	d.learn(used)
}

// hearStranger takes the status of a peer of another registry. That peer gets this one's, with its present fence.
func (d *Registry) hearStranger(peer string, s *msg.RegistryStatus) {
	before := d.strangers[peer]
	d.strangers[peer] = s
	d.reviewStrangers()
	isNews := before == nil || before.Charter.Founding.ID != s.Charter.Founding.ID
	switch {
	case !isNews || d.strangers[peer] == nil:
	case len(d.strangers) == 1: // This peer's fellows need the size of its copy to describe the choice.
		d.announce()
	default:
		d.sendStatus(peer)
	}
}

// reviewStrangers moves this peer to another registry if it may, and forgets the strangers that no longer matter. A
// rival out of reach still does: its jobs may have come here, and their actors would lose their names.
func (d *Registry) reviewStrangers() {
	for _, peer := range slices.Sorted(maps.Keys(d.strangers)) {
		switch s := d.strangers[peer]; {
		case s == nil: // This peer has just moved to its registry.
		case d.reaches(peer):
			if d.mayMoveTo(s) {
				d.moveTo(s.Charter)
			}
		case d.isClient || !d.mayReturn(peer) || !d.isRival(s) || len(d.strangers) > maxStrangers:
			delete(d.strangers, peer)
		}
	}
}

func (d *Registry) isRival(s *msg.RegistryStatus) bool {
	return !givesWay(s.Charter.Founding, s.Fence, d.charter.Founding)
}

// rivals lists the peers of other registries that will not move to this one.
func (d *Registry) rivals() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.strangers)), func(p string) bool {
		return !d.isRival(d.strangers[p])
	})
}

// mayMoveTo reports whether this peer may leave its registry for that of a stranger.
func (d *Registry) mayMoveTo(s *msg.RegistryStatus) bool {
	own := d.charter.Founding
	covered, isSuccessor := inherited(s.Charter.Founding, own.ID)
	stays := func(voter string) bool { return voter != d.self && d.strangers[voter] == nil }
	switch {
	case !d.isFounded():
		return true
	case d.isClient:
		return s.Serves != 0 && !slices.ContainsFunc(d.votersInReach(), stays)
	case d.isBeginning() || !givesWay(own, d.lastFence(), s.Charter.Founding):
		return false
	case d.hasCopy() || d.isNamedVoter() || !own.IsUsed() || covered == allChanges:
		return true
	}
	// Only the voters know what would be lost, so they move first. A successor has had the word about the absent ones.
	return !slices.ContainsFunc(d.charter.Voters, func(voter string) bool {
		return stays(voter) && (d.reaches(voter) || (!isSuccessor && d.mayReturn(voter)))
	})
}

// moveTo makes another registry this peer's.
func (d *Registry) moveTo(c msg.Charter) {
	if own := d.charter.Founding; own.IsUsed() {
		covered, _ := inherited(c.Founding, own.ID)
		d.step.Emit(&msg.RegistryReplaced{Chosen: covered == allChanges, Emptied: covered == 0})
	}
	if d.lastFence() > 0 {
		d.dropCopy(&msg.RegistryWrite{Retired: d.voter.founding})
	} else if d.voter != nil {
		d.dropCopy(&msg.RegistryWrite{})
	}
	d.adopt(c)
}

// choose carries out a person's choice of the registry that stays. Its charter carries the choice to all peers.
func (d *Registry) choose(id uint64) {
	var kept msg.Charter
	var dropped []msg.Fence
	var generation uint64
	for _, s := range d.choices() {
		f := s.Charter.Founding
		generation = max(generation, f.Generation)
		if f.ID == id {
			kept = s.Charter
		} else {
			dropped = append(dropped, msg.Fence{Founding: f.ID, Number: allChanges})
		}
	}
	if kept.Founding.ID == 0 || d.isBeginning() {
		return
	}
	kept.Founding.Generation = generation + 1
	kept.Founding.Inherits = inherit(kept.Founding.Inherits, dropped...)
	if id == d.charter.Founding.ID {
		d.learn(kept)
	} else {
		d.moveTo(kept)
	}
}

// choices describes this peer's registry and its rivals, in the order of their IDs. Each has the status of the peer
// with its newest copy. There are none without a rival.
func (d *Registry) choices() (all []*msg.RegistryStatus) {
	rivals := d.rivals()
	if len(rivals) == 0 {
		return nil
	}
	best := map[uint64]*msg.RegistryStatus{d.charter.Founding.ID: d.status()}
	consider := func(s *msg.RegistryStatus) {
		if id := s.Charter.Founding.ID; best[id] == nil || s.Fence > best[id].Fence {
			best[id] = s
		}
	}
	for _, peer := range rivals {
		consider(d.strangers[peer])
	}
	for _, peer := range d.votersInReach() {
		if s := d.links[peer].status; s != nil && s.Charter.Founding.ID == d.charter.Founding.ID {
			consider(s)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(best)) {
		all = append(all, best[id])
	}
	return all
}
