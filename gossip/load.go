package gossip

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
)

// Bounds of Load.Other. A digest has many loads, and travels twice a second.
const (
	maxOther     = 8  // resources
	maxOtherName = 64 // bytes
)

// maxUsers bounds Load.Held. At the bound, the users with the lowest keys stay.
const maxUsers = 32

// milli is a thousandth of a CPU.
const milli = model.Unit / 1000

// Load is how busy a peer is, roughly and a while ago.
type Load struct {
	Peer        string `cbor:"1,keyasint"`
	Incarnation uint64 `cbor:"2,keyasint"`
	Beat        uint64 `cbor:"3,keyasint"`           // rises with each round of its peer
	Free        int64  `cbor:"4,keyasint,omitempty"` // CPUs, in thousandths
	Queued      uint32 `cbor:"5,keyasint,omitempty"` // tasks that wait there

	// Other is what is free besides CPUs, in the units of Advert.Totals. It is never changed once it is
	// set.
	Other map[string]model.Quantity `cbor:"6,keyasint,omitempty"`

	// Held says what each user holds there, in the scheduler's encoding. It is never changed once it is set.
	Held map[uint32]uint64 `cbor:"7,keyasint,omitempty"`
}

// newer reports whether l replaces b, which may be nil.
func (l *Load) newer(b *Load) bool {
	return b == nil || l.Incarnation > b.Incarnation || l.Incarnation == b.Incarnation && l.Beat > b.Beat
}

// differs reports whether two loads say something else, and not only that time has passed. b may be nil.
func (l *Load) differs(b *Load) bool {
	return b == nil || l.Free != b.Free || l.Queued != b.Queued || !maps.Equal(l.Other, b.Other) ||
		!maps.Equal(l.Held, b.Held)
}

// Resources is all that the load says is free.
func (l *Load) Resources() map[string]model.Quantity {
	all := make(map[string]model.Quantity, len(l.Other)+1)
	maps.Copy(all, l.Other)
	all[model.CPU] = model.Quantity(l.Free) * milli
	return all
}

// NewSelfLoad describes a peer by its free resources, with memory in bytes, and the tasks that wait.
func NewSelfLoad(free map[string]float64, queued int) *SelfLoad {
	other := map[string]model.Quantity{}
	for name, amount := range free {
		switch {
		case name == model.CPU || amount <= 0:
		case name == model.Memory:
			other[name] = model.Quantity(amount)
		default:
			other[name] = model.Quantity(amount*float64(model.Unit) + 0.5)
		}
	}
	return &SelfLoad{Free: int64(free[model.CPU]*1000 + 0.5), Queued: uint32(queued), Other: bounded(other)}
}

// bounded leaves out what exceeds the bounds of Load.Other. GPUs and memory always stay.
func bounded(other map[string]model.Quantity) map[string]model.Quantity {
	within := len(other) <= maxOther
	for name := range other {
		within = within && len(name) <= maxOtherName
	}
	if within {
		return other
	}
	kept := map[string]model.Quantity{}
	for _, name := range append([]string{model.GPU, model.Memory}, slices.Sorted(maps.Keys(other))...) {
		if other[name] > 0 && len(kept) < maxOther && len(name) <= maxOtherName {
			kept[name] = other[name]
		}
	}
	return kept
}

// boundedUsers leaves out what exceeds the bound of Load.Held.
func boundedUsers(held map[uint32]uint64) map[uint32]uint64 {
	if len(held) <= maxUsers {
		return held
	}
	kept := make(map[uint32]uint64, maxUsers)
	for _, user := range slices.Sorted(maps.Keys(held))[:maxUsers] {
		kept[user] = held[user]
	}
	return kept
}
