package executor

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// child makes the ledger of a bundle, which has what the bundle's reservation holds. It numbers resources
// and devices as the machine's does, so that a demand means the same in both.
func (l *ledger) child(b *bundle) *ledger {
	c := &ledger{
		names: l.names, free: make([]model.Quantity, len(l.free)),
		devices: l.devices, deviceFree: make([]model.Quantity, len(l.devices)), gpus: l.gpus, bundle: b,
	}
	c.add(&b.slot, 1)
	c.total, c.unbundled = slices.Clone(c.free), c.clone()
	return c
}

// clone is a copy for trials.
func (l *ledger) clone() *ledger {
	return &ledger{
		names: l.names, total: l.total, free: slices.Clone(l.free), quotas: maps.Clone(l.quotas),
		devices: l.devices, deviceFree: slices.Clone(l.deviceFree), gpus: l.gpus,
	}
}

// emptied is a copy of the ledger in which only bundles hold anything.
func (l *ledger) emptied() *ledger { return l.unbundled.clone() }

// couldHold reports whether a demand fits once all tasks have ended.
func (l *ledger) couldHold(d *demand) bool {
	fits, _ := l.unbundled.fits(d)
	return fits
}

// closed reports whether the ledger is that of a bundle which gives no more slots.
func (l *ledger) closed() bool { return l.bundle != nil && l.bundle.closed }

func (l *ledger) demandOfBundle(b *model.Bundle, c choices) *demand {
	return new(l.demandOf(&model.Options{CPU: b.CPU, GPU: b.GPU, Memory: b.Memory, Custom: b.Custom}, c))
}

// space is what is free, for an owner. The devices that are not chosen count as taken.
func (l *ledger) space(c choices) msg.Space {
	s := msg.Space{Amounts: map[string]model.Quantity{}, GPUs: slices.Clone(l.deviceFree[:l.gpus])}
	for i, name := range l.names {
		s.Amounts[name] = l.free[i]
		if n := l.needOf(name, 0, c); n.chosen != "" {
			s.Amounts[name] = l.freeOf(&n)
		}
	}
	allowed := l.needOf(model.GPU, 0, c).among
	for i := range s.GPUs {
		if !slices.Contains(allowed, i) {
			s.GPUs[i] = 0
		}
	}
	return s
}

// amounts is what is free, for people. It leaves out what is zero.
func (l *ledger) amounts() map[string]float64 {
	all := map[string]float64{}
	for i, name := range l.names {
		all[name] = l.free[i].Float()
	}
	all[model.GPU], all[model.Memory] = l.freeGPUs().Float(), float64(l.free[memory])
	maps.DeleteFunc(all, func(_ string, v float64) bool { return v == 0 })
	return all
}
