package world

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// scarce is the custom resource of workloads.
const scarce = "database"

// author draws a workload, and writes its program call by call.
type author struct {
	*Workload
	rng *rand.Rand

	// pace is about how long a task runs, and errorRate the share of attempts that fail.
	pace      time.Duration
	errorRate float64

	// steadyCPUs counts the CPUs that the program has at all times. Peer steady has at least two of them.
	steadyCPUs, steady int

	// wrappers has the class for each need, in a program with the trait Wrapper.
	wrappers map[need]int

	// stage and at are the Task.Stage and Task.At of the last call.
	stage int
	at    time.Duration

	// unreserved draws barriers without a placement group, and beside a sick peer.
	unreserved bool
}

// DrawWorkload makes the workload of a seed. It has some of the allowed traits.
func DrawWorkload(seed uint64, allowed Trait) *Workload { return (&author{}).draw(seed, allowed) }

func (a *author) draw(seed uint64, allowed Trait) *Workload {
	a.Workload, a.wrappers = &Workload{Seed: seed, Program: &Program{}}, map[need]int{}
	a.rng = rand.New(rand.NewPCG(seed, 0x776f726b))
	for t := Trait(1); t&lastingFailures == 0; t <<= 1 {
		if a.oneIn(4) || t == Data && a.oneIn(2) {
			a.Traits |= t & allowed
		}
	}
	a.pace = time.Duration(a.logUniform(float64(5*time.Millisecond), float64(20*time.Second)))
	if a.oneIn(100) {
		a.pace = 15 * time.Minute
	}
	switch {
	case a.has(FrequentErrors):
		a.errorRate = 0.2 + 0.3*a.rng.Float64()
	case a.has(RareErrors):
		a.errorRate = 0.03
	}
	a.Bandwidth = a.logUniform(10<<20, 1000<<20)
	a.drawCluster()
	for range a.between(1, 2) {
		a.drawStage()
		a.nextStage()
	}
	a.drawLastingFailures(allowed)
	return a.Workload
}

func (a *author) has(t Trait) bool          { return a.Traits&t != 0 }
func (a *author) oneIn(n int) bool          { return a.rng.IntN(n) == 0 }
func (a *author) between(low, high int) int { return low + a.rng.IntN(high-low+1) }

// logUniform draws a number of which each order of magnitude is as likely.
func (a *author) logUniform(low, high float64) float64 {
	return low * math.Pow(high/low, a.rng.Float64())
}

// midway draws a moment at which the program probably runs.
func (a *author) midway() time.Duration {
	return WorkloadBegins + time.Duration(a.logUniform(0.5, 10)*float64(a.pace))
}

// drawCluster draws the peers. One is steady and can run every task. Each of the others may have a fate.
func (a *author) drawCluster() {
	cpus := make([]int, a.between(1, 6))
	for i := range cpus {
		cpus[i] = 1 << a.rng.IntN(4)
	}
	a.steady = a.rng.IntN(len(cpus))
	cpus[a.steady] = max(cpus[a.steady], 2)
	if a.steady > 0 && a.oneIn(3) {
		cpus[0] = 0
	}
	a.Peers = Hosts(cpus...)
	hasSickPeer := false
	for i := range a.Peers {
		m := &a.Peers[i]
		m.Store = 1 << 30
		if a.has(Scarcity) && (i == a.steady || cpus[i] > 0 && a.oneIn(6)) {
			m.Resources.Custom = map[string]model.Quantity{scarce: model.Unit * model.Quantity(a.between(1, 4))}
			m.Resources.GPUIDs = []string{"0"}
		}
		switch {
		case i == a.steady || cpus[i] == 0:
			a.steadyCPUs += cpus[i]
		case a.has(SickPeer) && !hasSickPeer:
			m.Broken, hasSickPeer = Broken{Until: forever, Sick: true}, true
		case a.has(Turnover) && i > 0 && a.Victim == 0 && a.oneIn(2):
			a.Victim, a.CrashAt = i, a.midway()
		case a.has(Turnover) && i > 0 && a.oneIn(2):
			m.Late = a.midway()
		case a.has(Tenants) && !a.oneIn(4):
			t := Tenant{Peer: i, CPUs: a.between((cpus[i]+1)/2, cpus[i]), Until: forever}
			if a.oneIn(2) {
				t.Until = a.midway()
			}
			a.Tenants, a.steadyCPUs = append(a.Tenants, t), a.steadyCPUs+cpus[i]-t.CPUs
		default:
			a.steadyCPUs += cpus[i]
		}
	}
}

func (a *author) nextStage() { a.stage, a.at = a.stage+1, 0 }

// drawStage submits up to three pipelines, one after the other.
func (a *author) drawStage() {
	shapes := []func(){a.independent, a.chains, a.chains, a.tree, a.wideReduction, a.sharedValue, a.sequence}
	if a.has(Nesting) {
		shapes = append(shapes, a.nested, a.nested, a.nested)
	}
	for range a.between(1, 3) {
		shapes[a.rng.IntN(len(shapes))]()
	}
	switch {
	case a.has(Gangs) && a.oneIn(2):
		a.gang()
	case a.has(Rendezvous) && a.oneIn(2):
		a.rendezvous()
	}
}

// width draws the number of calls of one map: from fewer than there are CPUs to several times as many.
func (a *author) width() int { return min(a.between(2, 4*a.steadyCPUs), 48) }

func (a *author) independent() { a.mapOver(a.function(), make([][]int, a.width())) }

// chains submits each chain whole, or else one function after the other.
func (a *author) chains() {
	steps := []*function{a.function(), a.function(), a.function()}[:a.between(2, 3)]
	args := make([][]int, a.width())
	if a.oneIn(2) {
		for _, f := range steps {
			args = slices.Collect(slices.Chunk(a.mapOver(f, args), 1))
		}
		return
	}
	for _, last := range args {
		for _, f := range steps {
			last = []int{a.call(f, last...)}
		}
	}
}

func (a *author) tree() {
	level, merge, fanIn := a.mapOver(a.function(), make([][]int, a.width())), a.function(), a.between(2, 4)
	for len(level) > 1 {
		level = a.mapOver(merge, slices.Collect(slices.Chunk(level, fanIn)))
	}
}

func (a *author) wideReduction() {
	parts := a.mapOver(a.function(), make([][]int, a.width()))
	a.mapOver(a.function(), slices.Repeat([][]int{parts}, a.between(1, 4)))
}

func (a *author) sharedValue() {
	shared := a.call(a.function())
	a.mapOver(a.function(), slices.Repeat([][]int{{shared}}, a.width()))
}

func (a *author) sequence() {
	f := a.function()
	last := a.call(f)
	for range a.between(2, 12) {
		last = a.call(f, last)
	}
}

// nested submits parents with children, and perhaps grandchildren. A parent that waits keeps all
// resources but its CPU, so only the leaves need scarce ones.
func (a *author) nested() {
	levels := []*function{a.functionWith(oneCPU), a.functionWith(oneCPU), a.function()}[a.rng.IntN(2):]
	var children func(depth int) []int
	children = func(depth int) (made []int) {
		if depth == len(levels) {
			return nil
		}
		for range a.between(1, 3) {
			t := a.task(levels[depth])
			t.Child, t.Children = true, children(depth+1)
			made = append(made, a.add(t))
		}
		return made
	}
	for range min(a.width(), 12) {
		t := a.task(levels[0])
		t.Children = children(1)
		a.add(t)
	}
}

// gang submits ranks that each read a load of their own, and keep their CPUs until all of them have started. No
// scheduler can see that they wait for each other, so they need a placement group.
func (a *author) gang() {
	switch {
	case a.unreserved:
		load, rank := a.function(), a.functionWith(oneCPU)
		if load.need == twoCPUs { // The last load has only one.
			load = a.functionWith(oneCPU)
		}
		a.ranks(a.gangSize(), load, rank)
	case !a.has(SickPeer): // A bundle would stay at the sick peer.
		a.gangInGroup()
	}
}

// gangInGroup gives a gang a stage of its own, in which the reservation costs a plain queue nothing. The loads run in
// the group too, since it may have every CPU.
func (a *author) gangInGroup() {
	a.nextStage()
	size := a.gangSize()
	bundles := slices.Repeat([]model.Bundle{{CPU: model.Unit}}, size)
	group := 1 + a.request(&model.Request{Op: model.OpCreateGroup, Group: &model.GroupOptions{Bundles: bundles}})

	outside := a.wrappers
	a.wrappers = map[need]int{}
	load, rank := a.functionWith(oneCPU), a.functionWith(oneCPU)
	a.Program.Classes[load.class].Group, a.Program.Classes[rank.class].Group = group, group
	a.wrappers = outside
	a.ranks(size, load, rank)

	a.nextStage()
	remove := a.request(&model.Request{Op: model.OpRemoveGroup})
	a.Program.Tasks[remove].Removes = group
}

func (a *author) gangSize() int { return a.between(max(2, a.steadyCPUs/2), a.steadyCPUs) }

func (a *author) ranks(n int, load, rank *function) {
	m := &Meeting{Size: n}
	for range n {
		a.Program.Tasks[a.call(rank, a.call(load))].Meets = m
	}
}

// request adds a call that the owner serves itself.
func (a *author) request(r *model.Request) int {
	a.Program.Classes = append(a.Program.Classes, Class{Options: model.Options{Request: r}})
	return a.add(Task{Class: len(a.Program.Classes) - 1})
}

// rendezvous submits tasks that wait for each other in a Get. They lend their CPUs, and so need no reservation.
func (a *author) rendezvous() {
	// They all resume before any retry starts, so the retries would be left with a sick peer for longer than the
	// manual provides for.
	if a.has(SickPeer) && !a.unreserved {
		return
	}
	f, m := a.functionWith(oneCPU), &Meeting{Size: a.between(2, 40), Blocks: true}
	for range m.Size {
		t := &a.Program.Tasks[a.call(f)]
		t.Meets = m
		// On any scheduler they may all gather at the first free CPU, and then run there one after another.
		if !a.unreserved {
			t.Run /= time.Duration(m.Size)
		}
	}
}

// need is what the calls of a function request.
type need int

const (
	oneCPU need = iota
	twoCPUs
	cpuAndScarce
	cpuAndGPU
)

// function is a kind of work: a class, with the usual run time and result size of its calls.
type function struct {
	class int
	need  need
	run   time.Duration
	size  uint64
}

func (a *author) function() *function {
	if a.has(Scarcity) && a.oneIn(2) {
		return a.functionWith(need(a.between(int(twoCPUs), int(cpuAndGPU))))
	}
	return a.functionWith(oneCPU)
}

func (a *author) functionWith(n need) *function {
	f := &function{class: a.classWith(n), need: n, run: time.Duration(a.logUniform(0.03, 3) * float64(a.pace))}
	if a.has(Data) && !a.oneIn(3) {
		f.size = uint64(a.logUniform(128<<10, 20<<20))
	}
	return f
}

func (a *author) classWith(n need) int {
	if class, known := a.wrappers[n]; known && a.has(Wrapper) {
		return class
	}
	g := a.Program
	a.wrappers[n] = len(g.Classes)
	g.Classes = append(g.Classes, Ordinary(func(o *model.Options) {
		o.Name, o.MaxRetries = "work"+strconv.Itoa(len(g.Classes)), 100
		switch n {
		case twoCPUs:
			o.CPU = 2 * model.Unit
		case cpuAndScarce:
			o.Custom = map[string]model.Quantity{scarce: model.Unit}
		case cpuAndGPU:
			o.GPU = model.Unit
		}
	}))
	return a.wrappers[n]
}

// task draws one call of a function, with its luck.
func (a *author) task(f *function) Task {
	factor := 0.8 + 0.4*a.rng.Float64()
	if a.has(HeavyTails) { // Pareto: one call in 30 takes ten times as long as the shortest.
		factor = min(0.5/math.Pow(1-a.rng.Float64(), 1/1.5), 30)
	}
	t := Task{Class: f.class, Run: time.Duration(factor * float64(f.run)), Size: f.size}
	for a.rng.Float64() < a.errorRate {
		t.FailFirst++
	}
	if a.has(MemoryOutliers) && a.oneIn(40) {
		t.BloatFirst = 1
	}
	return t
}

func (a *author) add(t Task) int {
	a.at += 50 * time.Microsecond
	t.Stage, t.At = a.stage, a.at
	a.Program.Tasks = append(a.Program.Tasks, t)
	return len(a.Program.Tasks) - 1
}

func (a *author) call(f *function, deps ...int) int {
	t := a.task(f)
	t.Deps = deps
	return a.add(t)
}

// mapOver makes one call for each list of arguments.
func (a *author) mapOver(f *function, args [][]int) (calls []int) {
	for _, deps := range args {
		calls = append(calls, a.call(f, deps...))
	}
	return calls
}
