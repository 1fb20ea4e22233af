package executor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
)

// The ledger numbers its resources, so that admission touches no map. Custom ones follow these, by
// name. GPUs are apart: see devices.go.
const (
	cpu    = iota
	memory // in bytes
	custom
)

// demand is what a class asks for.
type demand struct {
	cpu, gpu model.Quantity

	// amounts has all resources except GPUs, and none that is zero.
	amounts []amount

	// devices has an element for GPUs, and for each other resource of which it needs devices.
	devices []deviceNeed

	// missing describes a custom resource that is needed and that this machine does not have, or is
	// "".
	missing string

	quota quota

	// uses has a bit for each resource that is needed: see usesBit. Classes compete only if they
	// share a bit.
	uses uint64

	// portion is the part of the machine that the demand takes.
	portion rank.Portion
}

func millionths(part, whole model.Quantity) int64 {
	return int64(1e6 * min(1, float64(part)/float64(max(whole, 1))))
}

// gpuBit stands for GPUs in demand.uses.
const gpuBit = 1 << 63

// bundleBit stands for all that bundles have. Their classes are no rivals of others.
const bundleBit = 1 << 62

// usesBit stands for another resource. The last ones of a machine with very many share a bit, and so
// pass for rivals.
func usesBit(index int) uint64 { return 1 << min(index, 61) }

// cpuOnly returns the demand without all resources but its CPU.
func (d *demand) cpuOnly() demand {
	return demand{cpu: d.cpu, amounts: []amount{{cpu, d.cpu}}, uses: usesBit(cpu) | d.uses&bundleBit}
}

// amount is a quantity of the resource that has this index in the ledger.
type amount struct {
	index int
	q     model.Quantity
}

// ledger counts what is free. Invariant 3: free + held = total, exactly, for every
// resource at every moment.
type ledger struct {
	// names, total and free have one element for each resource except GPUs, at the same index.
	names       []string
	total, free []model.Quantity

	// devices names each device, and deviceFree says how much of it is free. The first gpus of them are GPUs.
	devices    []device
	deviceFree []model.Quantity
	gpus       int

	// quotas counts the reservations under each quota that has any.
	quotas map[string]int

	// slots counts the reservations that were taken from this ledger and are not released.
	slots int

	// unbundled is what would be free if only bundles held anything. It is nil in a copy.
	unbundled *ledger

	// bundle is the bundle whose resources the ledger counts. It is nil for the machine's own
	// ledger.
	bundle *bundle
}

func newLedger(r msg.Resources) *ledger {
	l := &ledger{
		names: []string{model.CPU, model.Memory}, total: []model.Quantity{r.CPU, model.Quantity(r.Memory)},
		devices: devicesOf(&r), gpus: len(r.GPUIDs),
	}
	for _, name := range slices.Sorted(maps.Keys(r.Custom)) {
		l.names, l.total = append(l.names, name), append(l.total, r.Custom[name])
	}
	l.free, l.deviceFree = slices.Clone(l.total), wholeDevices(len(l.devices))
	l.unbundled = l.clone()
	return l
}

func wholeDevices(n int) []model.Quantity { return slices.Repeat([]model.Quantity{model.Unit}, n) }

// demandOf translates a class's options into this ledger's numbers of resources.
func (l *ledger) demandOf(o *model.Options, c choices) demand {
	d := demand{cpu: o.CPU, gpu: o.GPU, amounts: []amount{{cpu, o.CPU}, {memory, model.Quantity(o.Memory)}}}
	for _, name := range slices.Sorted(maps.Keys(o.Custom)) {
		if i, ok := slices.BinarySearch(l.names[custom:], name); ok {
			d.amounts = append(d.amounts, amount{custom + i, o.Custom[name]})
		} else if o.Custom[name] != 0 {
			d.missing = shortage(name, o.Custom[name], 0)
		}
		hasDevices := slices.ContainsFunc(l.devices, func(each device) bool { return each.resource == name })
		if hasDevices && o.Custom[name] > 0 {
			d.devices = append(d.devices, l.needOf(name, o.Custom[name], c))
		}
	}
	d.amounts = slices.DeleteFunc(d.amounts, func(a amount) bool { return a.q == 0 })
	for _, a := range d.amounts {
		d.uses |= usesBit(a.index)
		kind := min(a.index, custom)
		d.portion[kind] = max(d.portion[kind], millionths(a.q, l.total[a.index]))
	}
	if d.gpu > 0 {
		d.uses |= gpuBit
		d.portion[custom+1] = millionths(d.gpu, model.Unit*model.Quantity(l.gpus))
		d.devices = append(d.devices, l.needOf(model.GPU, d.gpu, c))
	}
	d.quota = quotaOf(o)
	if d.quota.limit > 0 {
		d.uses |= quotaBit
	}
	return d
}

// offersNothing is true of a peer that only connects programs to a cluster.
func (l *ledger) offersNothing() bool {
	return l.gpus == 0 && !slices.ContainsFunc(l.total, func(q model.Quantity) bool { return q > 0 })
}

// impossible says why d can never fit this machine, or "".
func (l *ledger) impossible(d *demand) string {
	var why []string
	if d.missing != "" {
		why = append(why, d.missing)
	}
	for _, a := range d.amounts {
		if name, has := l.names[a.index], l.total[a.index]; a.q > has {
			why = append(why, shortage(name, a.q, has))
		}
	}
	if has := model.Unit * model.Quantity(l.gpus); d.gpu > has {
		why = append(why, shortage(model.GPU, d.gpu, has))
	}
	for _, n := range d.devices {
		if n.chosen != "" && n.q > model.Unit*model.Quantity(len(n.among)) {
			why = append(why, fmt.Sprintf("it needs %s, but a variable such as CUDA_VISIBLE_DEVICES allows only %s, "+
				"of which the peer has %d", msg.AmountOf(n.resource, n.q), n.chosen, len(n.among)))
		}
	}
	return strings.Join(why, "; ")
}

func shortage(resource string, want, has model.Quantity) string {
	if has == 0 {
		return fmt.Sprintf("it needs %s, and the peer has none", msg.AmountOf(resource, want))
	}
	return fmt.Sprintf("it needs %s, and the peer has only %s", msg.AmountOf(resource, want), msg.Amount(resource, has))
}

// fits reports whether d could be taken now, and which resource is short if
// not. It is the one test behind admission and bids.
func (l *ledger) fits(d *demand) (bool, string) {
	for _, a := range d.amounts {
		if a.q > l.free[a.index] {
			return false, l.names[a.index]
		}
	}
	for i := range d.devices {
		if n := &d.devices[i]; l.pick(n) == nil {
			return false, n.String()
		}
	}
	if l.isUsedUp(d.quota) {
		return false, d.quota.name
	}
	return d.missing == "", d.missing
}

// freeGPUs sums up what is free of all GPUs.
func (l *ledger) freeGPUs() (sum model.Quantity) {
	for _, q := range l.deviceFree[:l.gpus] {
		sum += q
	}
	return sum
}

// of is the amount that the demand has of the resource at an index.
func (d *demand) of(index int) model.Quantity {
	for _, a := range d.amounts {
		if a.index == index {
			return a.q
		}
	}
	return 0
}
