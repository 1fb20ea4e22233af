package gang

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Machine is a peer with the room that a plan may use.
type Machine struct {
	Peer   string
	Labels map[string]string
	Room   msg.Space

	// Transient says that the machine may go at any time.
	Transient bool
}

// Spot is a place for one bundle.
type Spot struct {
	Bundle int
	Peer   string
}

// Plan finds a place for every bundle that has none in at, or returns nil. It changes nothing. Among
// machines that are equally good, earlier ones win.
//
// The strict strategies, and groups of equal bundles, are planned whenever a plan exists. Otherwise this is
// bin packing, and the search gives up after maxSteps.
func Plan(group *model.GroupOptions, at []string, machines []Machine) []Spot {
	p := newProblem(group, at, machines)
	var solved bool
	switch group.Strategy {
	case model.GroupStrictPack:
		solved = p.together()
	case model.GroupStrictSpread:
		solved = p.apart()
	case model.GroupPack:
		if len(p.items) == len(at) { // No bundle has a place yet, so all may fit one machine.
			solved = p.together()
		}
		if !solved {
			solved = p.search(fullerFirst)
		}
	case model.GroupSpread:
		solved = p.apart()
		if !solved {
			solved = p.search(emptierFirst)
		}
	}
	if !solved {
		return nil
	}
	spots := make([]Spot, len(p.items))
	for i, it := range p.items {
		spots[i] = Spot{Bundle: it.index, Peer: it.bin.peer}
	}
	return spots
}

// Unmatched lists the bundles that are left over when as many as possible get a machine of their own.
func Unmatched(group *model.GroupOptions, at []string, machines []Machine) (bundles []int) {
	p := newProblem(group, at, machines)
	p.apart()
	for _, it := range p.items {
		if it.bin == nil {
			bundles = append(bundles, it.index)
		}
	}
	slices.Sort(bundles)
	return bundles
}

// problem is a group and the machines, with resources numbered.
type problem struct {
	// items are the bundles to place, the hardest first. Those of one kind are neighbours.
	items []*item

	kinds []*kind

	// bins are the machines that could take some bundle, the best first.
	bins []*bin

	// budget is how many more steps the search may take before it gives up.
	budget int
}

// item is a bundle without a place.
type item struct {
	*kind

	// index is the bundle's position in its group. bin is its place in the plan so far.
	index int
	bin   *bin
}

// kind is what equal bundles ask for. amounts has the resources but GPUs, in the order of resourceNames.
type kind struct {
	amounts  []model.Quantity
	gpu      model.Quantity
	selector string

	// count is the number of such bundles. bins are the machines that match selector, and that had
	// room for one before the search began.
	count int
	bins  []*bin
}

// bin is a machine with what the plan so far has left of it.
type bin struct {
	peer    string
	amounts []model.Quantity
	gpus    []model.Quantity

	// bundles counts the group's bundles at this machine, whether they were placed earlier or by
	// this plan.
	bundles int

	// rank orders the machines. It is compared element by element, and the smaller is the better.
	rank [3]int

	// match is the one bundle that this machine gets, when each needs a machine of its own: see
	// apart.
	match *item
}

// newProblem prepares the search for the bundles that have no peer in at. It sorts the machines
// from the best, and the bundles from the hardest: the one that fits the fewest machines.
func newProblem(group *model.GroupOptions, at []string, machines []Machine) *problem {
	p := &problem{}
	names := resourceNames(group)
	placed := map[string]int{}
	for i := range group.Bundles {
		if at[i] != "" {
			placed[at[i]]++
			continue
		}
		k := p.kindOf(&group.Bundles[i], names)
		k.count++
		p.items = append(p.items, &item{kind: k, index: i})
	}
	for _, m := range machines {
		b := &bin{peer: m.Peer, gpus: slices.Clone(m.Room.GPUs), bundles: placed[m.Peer]}
		for _, name := range names {
			b.amounts = append(b.amounts, m.Room.Amounts[name])
		}
		p.addBin(b, m.Labels, m.Peer == group.Prefer)
	}
	better := func(a, b *bin) int { return slices.Compare(a.rank[:], b.rank[:]) }
	slices.SortStableFunc(p.bins, better)
	for _, k := range p.kinds {
		slices.SortStableFunc(k.bins, better)
	}
	slices.SortStableFunc(p.items, func(a, b *item) int {
		return cmp.Or(cmp.Compare(len(a.bins), len(b.bins)), cmp.Compare(b.gpu, a.gpu),
			slices.Compare(b.amounts, a.amounts), cmp.Compare(a.selector, b.selector))
	})
	return p
}

// resourceNames are all that the group asks for but GPUs. CPU comes first.
func resourceNames(group *model.GroupOptions) []string {
	custom := map[string]model.Quantity{}
	for i := range group.Bundles {
		maps.Copy(custom, group.Bundles[i].Custom)
	}
	return append([]string{model.CPU, model.Memory}, slices.Sorted(maps.Keys(custom))...)
}

// kindOf finds or adds the kind of a bundle. names are the resources, in the order of kind.amounts.
func (p *problem) kindOf(b *model.Bundle, names []string) *kind {
	amounts := []model.Quantity{b.CPU, model.Quantity(b.Memory)}
	for _, name := range names[len(amounts):] {
		amounts = append(amounts, b.Custom[name])
	}
	for _, k := range slices.Backward(p.kinds) {
		if k.gpu == b.GPU && k.selector == b.Selector && slices.Equal(k.amounts, amounts) {
			return k
		}
	}
	k := &kind{amounts: amounts, gpu: b.GPU, selector: b.Selector}
	p.kinds = append(p.kinds, k)
	return k
}

// addBin ranks a machine: the preferred one, then those without GPUs that the group has no use for, then
// those that hold most.
func (p *problem) addBin(b *bin, labels map[string]string, preferred bool) {
	holds, wantsGPU := 0, false
	for _, k := range p.kinds {
		wantsGPU = wantsGPU || k.gpu > 0
		if n := b.roomFor(k); n > 0 && matches(k.selector, labels) {
			k.bins = append(k.bins, b)
			holds += n
		}
	}
	if holds == 0 {
		return
	}
	b.rank[2] = -holds
	if !preferred {
		b.rank[0] = 1
	}
	if len(b.gpus) > 0 && !wantsGPU {
		b.rank[1] = 1
	}
	p.bins = append(p.bins, b)
}

func matches(selector string, labels map[string]string) bool {
	if selector == "" {
		return true
	}
	ok, err := msg.Match(selector, labels)
	return ok && err == nil
}

// roomFor counts how many more bundles of a kind fit the bin.
func (b *bin) roomFor(k *kind) int {
	n := model.Quantity(math.MaxInt32)
	for i, q := range k.amounts {
		if q > 0 {
			n = min(n, b.amounts[i]/q)
		}
	}
	if k.gpu > 0 {
		var pieces model.Quantity
		for _, free := range b.gpus {
			pieces += free / min(k.gpu, model.Unit)
		}
		n = min(n, pieces/max(1, k.gpu/model.Unit))
	}
	return int(n)
}

// put places an item that fits. It returns the function that takes it out again.
func (b *bin) put(it *item) (undo func()) {
	gpus := msg.ChooseGPUs(b.gpus, it.gpu)
	add := func(sign model.Quantity) {
		for i, q := range it.amounts {
			b.amounts[i] += sign * q
		}
		for _, i := range gpus {
			b.gpus[i] += sign * min(it.gpu, model.Unit)
		}
		b.bundles -= int(sign)
	}
	add(-1)
	it.bin = b
	return func() {
		add(1)
		it.bin = nil
	}
}

// deduct takes a bundle that fits out of a machine's room.
func deduct(room *msg.Space, b *model.Bundle) {
	amounts := b.Amounts()
	for _, name := range slices.Sorted(maps.Keys(amounts)) {
		if has, ok := room.Amounts[name]; ok {
			room.Amounts[name] = max(0, has-amounts[name])
		}
	}
	for _, i := range msg.ChooseGPUs(room.GPUs, b.GPU) {
		room.GPUs[i] -= min(b.GPU, model.Unit)
	}
}
