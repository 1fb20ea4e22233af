package executor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// The ledger numbers its resources, so that admission touches no map. Custom ones follow these, by
// name. GPUs are apart, because it matters which ones a task has.
const (
	cpu    = iota
	memory // in bytes
	custom
)

// demand is what a class asks for.
type demand struct {
	cpu, gpu raygo.Quantity
	amounts  []amount // all but GPUs, and none that is zero
	missing  string   // a custom resource that this machine does not have
}

type amount struct {
	index int
	q     raygo.Quantity
}

// grant is what a task holds. CPU can be given back while the task blocks.
type grant struct {
	held bool
	lent raygo.Quantity // CPU that is given back
	gpus []int          // indices of the GPUs held, each by min(gpu, 1)
}

// ledger counts what is free. Law 3: free + held = total, exactly, for every
// resource at every moment.
type ledger struct {
	names       []string
	total, free []raygo.Quantity
	gpuIDs      []string
	gpuFree     []raygo.Quantity
}

func newLedger(r msg.Resources) *ledger {
	l := &ledger{
		names: []string{raygo.CPU, raygo.Memory}, total: []raygo.Quantity{r.CPU, raygo.Quantity(r.Memory)},
		gpuIDs: r.GPUIDs, gpuFree: slices.Repeat([]raygo.Quantity{raygo.Unit}, len(r.GPUIDs)),
	}
	for _, name := range slices.Sorted(maps.Keys(r.Custom)) {
		l.names, l.total = append(l.names, name), append(l.total, r.Custom[name])
	}
	l.free = slices.Clone(l.total)
	return l
}

func (l *ledger) demandOf(o *raygo.Options) demand {
	d := demand{cpu: o.CPU, gpu: o.GPU, amounts: []amount{{cpu, o.CPU}, {memory, raygo.Quantity(o.Memory)}}}
	for _, name := range slices.Sorted(maps.Keys(o.Custom)) {
		if i, ok := slices.BinarySearch(l.names[custom:], name); ok {
			d.amounts = append(d.amounts, amount{custom + i, o.Custom[name]})
		} else if o.Custom[name] != 0 {
			d.missing = fmt.Sprintf("resource %q %s of 0", name, o.Custom[name])
		}
	}
	d.amounts = slices.DeleteFunc(d.amounts, func(a amount) bool { return a.q == 0 })
	return d
}

// impossible says why d can never fit this machine, or "".
func (l *ledger) impossible(d *demand) string {
	var why []string
	if d.missing != "" {
		why = append(why, d.missing)
	}
	for _, a := range d.amounts {
		if name, has := l.names[a.index], l.total[a.index]; a.q > has {
			why = append(why, fmt.Sprintf("%s %s of %s", name, msg.Amount(name, a.q), msg.Amount(name, has)))
		}
	}
	if d.gpu > raygo.Unit*raygo.Quantity(len(l.gpuIDs)) {
		why = append(why, fmt.Sprintf("GPU %s of %d", d.gpu, len(l.gpuIDs)))
	}
	return strings.Join(why, ", ")
}

// fits reports whether d could be taken now, and which resource is short if
// not. It is the one test behind admission and bids.
func (l *ledger) fits(d *demand) (bool, string) {
	for _, a := range d.amounts {
		if a.q > l.free[a.index] {
			return false, l.names[a.index]
		}
	}
	if d.gpu > 0 && l.chooseGPUs(d.gpu) == nil {
		return false, raygo.GPU
	}
	return d.missing == "", d.missing
}

// chooseGPUs picks GPUs for q: whole ones for 1 and more, the fullest one that
// still has room for a fraction.
func (l *ledger) chooseGPUs(q raygo.Quantity) []int {
	var picked []int
	if q >= raygo.Unit {
		for i, free := range l.gpuFree {
			if free == raygo.Unit {
				if picked = append(picked, i); raygo.Quantity(len(picked))*raygo.Unit == q {
					return picked
				}
			}
		}
		return nil
	}
	best := -1
	for i, free := range l.gpuFree {
		if free >= q && (best < 0 || free < l.gpuFree[best]) {
			best = i
		}
	}
	if best < 0 {
		return nil
	}
	return []int{best}
}

// take gives d out; the caller has asked fits.
func (l *ledger) take(d *demand) grant {
	g := grant{held: true}
	for _, a := range d.amounts {
		l.free[a.index] -= a.q
	}
	if d.gpu > 0 {
		g.gpus = l.chooseGPUs(d.gpu)
		for _, i := range g.gpus {
			l.gpuFree[i] -= min(d.gpu, raygo.Unit)
		}
	}
	return g
}

// give takes back all that g holds.
func (l *ledger) give(d *demand, g *grant) {
	if !g.held {
		return
	}
	l.free[cpu] -= g.lent
	for _, a := range d.amounts {
		l.free[a.index] += a.q
	}
	for _, i := range g.gpus {
		l.gpuFree[i] += min(d.gpu, raygo.Unit)
	}
	*g = grant{}
}

// lend gives the CPU back while its task blocks; reclaim takes it again.
func (l *ledger) lend(d *demand, g *grant) {
	l.free[cpu] += d.cpu
	g.lent = d.cpu
}

func (l *ledger) reclaim(d *demand, g *grant) bool {
	if d.cpu > l.free[cpu] {
		return false
	}
	l.free[cpu] -= d.cpu
	g.lent = 0
	return true
}

func (l *ledger) gpuNames(g *grant) []string {
	var ids []string
	for _, i := range g.gpus {
		ids = append(ids, l.gpuIDs[i])
	}
	return ids
}

// exceeds reports whether a wants more of something than b: what falls free after
// b is then not enough, and has to be set aside.
func exceeds(a, b *demand) bool {
	for _, x := range a.amounts {
		if x.q > b.of(x.index) {
			return true
		}
	}
	return a.gpu > b.gpu
}

// overlap reports whether two demands want some of the same resource.
func overlap(a, b *demand) bool {
	return a.gpu > 0 && b.gpu > 0 || slices.ContainsFunc(a.amounts, func(x amount) bool { return b.of(x.index) > 0 })
}

func (d *demand) of(index int) raygo.Quantity {
	for _, a := range d.amounts {
		if a.index == index {
			return a.q
		}
	}
	return 0
}
