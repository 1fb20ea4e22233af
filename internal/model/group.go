package model

import "maps"

// MaxBundles bounds the bundles of one placement group.
const MaxBundles = 10_000

// AnyBundle is the index of a task that may run in every bundle of its group.
const AnyBundle = -1

// The operations on placement groups. A group has the ID of the call that created it. Package internal/ipc
// describes the arguments and the answers.
const (
	// OpCreateGroup creates the group that Request.Group describes. It may have a Name.
	OpCreateGroup Op = 16
	// OpAwaitGroup is answered once all the group's bundles are reserved.
	OpAwaitGroup Op = 17
	// OpRemoveGroup removes a group, and ends what runs in it.
	OpRemoveGroup Op = 18
	// OpFindGroup finds a group by Name and Namespace, or by ID.
	OpFindGroup Op = 19
)

// GroupStrategy says how the bundles of a placement group are laid out over peers.
type GroupStrategy uint8

// The strategies. Their numbers are on the wire.
const (
	GroupPack         GroupStrategy = iota // on as few peers as there is room for
	GroupSpread                            // on as many as there is room for
	GroupStrictPack                        // all on one peer
	GroupStrictSpread                      // each on a peer of its own
)

var strategyNames = [...]string{"PACK", "SPREAD", "STRICT_PACK", "STRICT_SPREAD"}

// String is the strategy's name in lists and JSON.
func (s GroupStrategy) String() string {
	if int(s) < len(strategyNames) {
		return strategyNames[s]
	}
	return "UNKNOWN"
}

// Bundle is resources that are reserved together, on one peer.
type Bundle struct {
	CPU Quantity `cbor:"1,keyasint,omitempty"`
	// GPU must be a whole number if it is above 1.
	GPU    Quantity            `cbor:"2,keyasint,omitempty"`
	Memory int64               `cbor:"3,keyasint,omitempty"` // bytes
	Custom map[string]Quantity `cbor:"4,keyasint,omitempty"`
	// Selector names the labels that the peer must have, as in Strategy. "" allows any peer.
	Selector string `cbor:"5,keyasint,omitempty"`
}

// Amounts are the bundle's resources by name, without those that are zero. Memory is in bytes.
func (b *Bundle) Amounts() map[string]Quantity {
	all := map[string]Quantity{}
	maps.Copy(all, b.Custom)
	all[CPU], all[GPU], all[Memory] = b.CPU, b.GPU, Quantity(b.Memory)
	maps.DeleteFunc(all, func(_ string, q Quantity) bool { return q == 0 })
	return all
}

// Holds reports whether a task fits the bundle while nothing else runs in it.
func (b *Bundle) Holds(o *Options) bool {
	for name, q := range o.Custom {
		if q > b.Custom[name] {
			return false
		}
	}
	if o.Actor != nil && o.Actor.NeedsCPU && b.CPU == 0 {
		return false
	}
	return o.CPU <= b.CPU && o.GPU <= b.GPU && o.Memory <= b.Memory
}

// InRange reports whether the bundle asks for something, in amounts that a peer can work with.
func (b *Bundle) InRange() bool {
	amounts := b.Amounts()
	for _, q := range amounts {
		if q < 0 || q > MaxQuantity {
			return false
		}
	}
	for _, name := range [...]string{CPU, GPU, Memory} {
		if _, ok := b.Custom[name]; ok {
			return false
		}
	}
	wholeGPUs := b.GPU <= Unit || b.GPU%Unit == 0
	return len(amounts) > 0 && wholeGPUs && len(b.Custom) <= MaxCustom && len(b.Selector) <= MaxMeta
}

// GroupOptions describe a placement group: bundles that are reserved all together or not at all.
type GroupOptions struct {
	Bundles  []Bundle      `cbor:"1,keyasint"`
	Strategy GroupStrategy `cbor:"2,keyasint,omitempty"`
	// KeepAlive makes a detached group, which outlives its creator.
	KeepAlive bool `cbor:"3,keyasint,omitempty"`
	// Prefer is the ID of a peer that is chosen first if it has room, or "".
	Prefer string `cbor:"4,keyasint,omitempty"`
}

// Membership makes the tasks of a class take their resources from a placement group.
type Membership struct {
	ID TaskID `cbor:"1,keyasint"`
	// Bundle is the index of the bundle to run in, or AnyBundle.
	Bundle int `cbor:"2,keyasint,omitempty"`
	// Capture says that the tasks which these tasks submit join the group too. The SDK sees to that.
	Capture bool `cbor:"3,keyasint,omitempty"`
}

// Allows reports whether a bundle is one that the class may run in.
func (m *Membership) Allows(bundle int) bool { return m.Bundle == AnyBundle || m.Bundle == bundle }

// groupsInRange is the part of InRange for placement groups.
func (o *Options) groupsInRange() bool {
	if m := o.Group; m != nil {
		return m.Bundle >= AnyBundle && o.Method == nil && o.Request == nil
	}
	if o.Request == nil || o.Request.Op != OpCreateGroup {
		return true
	}
	g := o.Request.Group
	if g == nil || len(g.Bundles) == 0 || len(g.Bundles) > MaxBundles || g.Strategy > GroupStrictSpread {
		return false
	}
	for i := range g.Bundles {
		if !g.Bundles[i].InRange() {
			return false
		}
	}
	return len(g.Prefer) <= MaxName
}
