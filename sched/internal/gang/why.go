package gang

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Why says in a sentence why a group lacks bundles, and whether it would even if all peers were idle.
func (p *Placer) Why(id model.TaskID) (why string, infeasible bool) {
	switch w := p.byID[id]; {
	case w == nil:
		return "", false
	case w.infeasible != "":
		return "infeasible: " + w.infeasible, true
	case w.try != nil:
		return "its resources are being reserved; it waits for peer " +
			strings.Join(slices.Sorted(maps.Keys(w.try.silent)), ", "), false
	case w.refusal != "":
		return noRoom + w.devices.Remark() + "; at its last try, " + w.refusal, false
	default:
		return noRoom + w.devices.Remark(), false
	}
}

const noRoom = "it fits the peers, but groups, actors or long-running tasks hold the resources"

// TooLarge reports whether no peer could hold some bundle of a group, with those that must be beside it.
func (p *Placer) TooLarge(id model.TaskID) bool { return p.byID[id] != nil && p.byID[id].tooLarge }

// verdict is whether idle machines could hold the bundles of a group that have no place.
type verdict struct {
	// infeasible says why they could not, and is empty if they could. tooLarge adds that no single
	// machine is large enough: see TooLarge.
	infeasible string
	tooLarge   bool
}

// verdictOn says whether and why the bundles that have no peer in at could not be placed on
// machines.
func verdictOn(group *model.GroupOptions, at []string, machines []Machine) (v verdict) {
	if Plan(group, at, machines) != nil {
		return v
	}
	p := newProblem(group, at, machines)
	bundles := msg.Many(len(p.items), "bundle")
	switch it := p.items[0]; {
	case len(it.bins) == 0:
		v.tooLarge = true
		v.infeasible = fmt.Sprintf("bundle %d needs %s, and no peer has that",
			it.index, describe(&group.Bundles[it.index]))
	case group.Strategy == model.GroupStrictPack:
		v.tooLarge, v.infeasible = true, "no single peer has enough for its "+bundles
	case group.Strategy == model.GroupStrictSpread:
		v.infeasible = fmt.Sprintf("each bundle needs a peer of its own, and there is none for %d of %d",
			len(Unmatched(group, at, machines)), len(at))
	default:
		v.infeasible = fmt.Sprintf("the %s that could take part cannot hold its %s",
			msg.Many(len(p.bins), "peer"), bundles)
	}
	return v
}

// keptTo returns the machines with no more devices than a choice names. Only a peer knows which of them it has.
func keptTo(choice msg.DeviceChoice, machines []Machine) (kept []Machine) {
	for _, m := range machines {
		m.Room.Amounts = maps.Clone(m.Room.Amounts)
		for _, resource := range slices.Sorted(maps.Keys(m.Room.Amounts)) {
			m.Room.Amounts[resource] = min(m.Room.Amounts[resource], choice.Most(resource))
		}
		gpus := min(model.Quantity(len(m.Room.GPUs)), choice.Most(model.GPU)/model.Unit)
		m.Room.GPUs = m.Room.GPUs[:gpus]
		kept = append(kept, m)
	}
	return kept
}

func describe(b *model.Bundle) string {
	amounts := b.Amounts()
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(amounts)) {
		parts = append(parts, msg.AmountOf(name, amounts[name]))
	}
	if b.Selector != "" {
		parts = append(parts, "labels "+b.Selector)
	}
	return strings.Join(parts, ", ")
}

// Need is equal bundles for which room is lacking.
type Need struct {
	Group    model.TaskID
	Amounts  map[string]model.Quantity
	Selector string
	Count    int

	// Apart says that each bundle needs a peer of its own, and that none of the present peers will
	// do.
	Apart bool

	// Infeasible says why no peer could hold even one of them, or is "".
	Infeasible string
}

// Needs says what the waiting groups lack. Bundles that must share a peer count as one.
func (p *Placer) Needs() (all []Need) {
	for w := range values[*want](&p.waiting) {
		group := w.options
		var lacking []int
		for i, peer := range w.at {
			if peer == "" {
				lacking = append(lacking, i)
			}
		}
		apart := group.Strategy == model.GroupStrictSpread
		switch {
		case apart && w.infeasible != "":
			lacking = Unmatched(group, w.at, p.machines)
		case apart:
			lacking = Unmatched(group, w.at, p.last)
		}
		first := len(all)
		for _, i := range lacking {
			amounts, selector := group.Bundles[i].Amounts(), group.Bundles[i].Selector
			switch last := len(all) - 1; {
			case last >= first && group.Strategy == model.GroupStrictPack:
				for name, q := range amounts {
					all[last].Amounts[name] += q
				}
			case last >= first && maps.Equal(all[last].Amounts, amounts) && all[last].Selector == selector:
				all[last].Count++
			default:
				all = append(all, Need{Group: w.id, Amounts: amounts, Selector: selector, Count: 1, Apart: apart})
				all[last+1].Infeasible = p.fitsNowhere(w, i)
			}
		}
	}
	return all
}

// fitsNowhere says why no peer could hold a bundle and those that must be with it, or "".
func (p *Placer) fitsNowhere(w *want, bundle int) string {
	if w.infeasible == "" || w.options.Strategy == model.GroupStrictPack {
		return w.infeasible
	}
	alone := &model.GroupOptions{Bundles: w.options.Bundles[bundle : bundle+1]}
	if Plan(alone, []string{""}, p.machines) != nil {
		return ""
	}
	return w.infeasible
}
