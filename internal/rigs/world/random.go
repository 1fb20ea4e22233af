package world

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/transcript"
	"github.com/raygo/raygo/sched"
)

// plan draws a world from a seed. It has its own sources of randomness, so what happens in a world
// never changes its setup. Each Age adds a source, so that old seeds keep their worlds.
type plan struct {
	// rng is the source that the methods n, one and time draw from.
	rng *rand.Rand

	// more, latest and disk are the sources for the features of the ages Second, Third and Newest.
	// Those of Newest are limited stores and faults during transfers.
	more   *rand.Rand
	latest *rand.Rand
	disk   *rand.Rand

	cfg Config

	// plain is true if no task asks for resources or labels that only some peers have.
	plain bool

	// lies is true if some peers may be dishonest.
	lies bool

	// faults is how many random faults are scheduled.
	faults int

	// owners has the indexes of the peers that own one of the random programs.
	owners map[int]bool
}

// Options change what Random draws; zero values change nothing.
type Options struct {
	Peers  int  // the number of peers
	Trace  int  // steps that a transcript shows
	Broken bool // some peers are up and cannot run tasks
	Made   Age  // leaves out later features, to replay a saved seed

	Neighbours int  // as in Config
	Medium     bool // as in Config

	Publishing msg.Publishing // as in Config

	Record func(peer string, made sched.Config) *transcript.Recorder // as in Config
}

// Age is a version of the world generator. Each adds features to the one before.
type Age int

// The ages of worlds.
const (
	Newest Age = iota
	Plain      // what worlds had at first
	Second     // and memoized functions, values that drivers put, and copies
	Third      // and jobs that their driver leaves, whose owners may die
)

// had reports whether o.Made includes the features of age a.
func (o *Options) had(a Age) bool { return o.Made == Newest || a != Newest && o.Made >= a }

// Random makes the world of a seed, with its jobs and faults.
func Random(seed uint64, o Options) *World {
	dice := func(of uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, of)) }
	d := &plan{
		rng: dice(0x706c616e), more: dice(0x6d6f7265), latest: dice(0x6c617374), disk: dice(0x6469736b),
		owners: map[int]bool{},
	}
	d.cfg.Seed, d.cfg.MaxSteps = seed, 500_000
	d.plain = d.one(2)
	d.lies = d.one(5)
	if !d.one(4) {
		d.faults = d.n(1, 8)
	}
	n := d.n(3, 8)
	switch d.n(0, 19) {
	case 0:
		n = d.n(21, 50)
	case 1, 2, 3, 4:
		n = d.n(9, 20)
	}
	d.cfg.KeepTrace, d.cfg.Record, d.cfg.Neighbours = o.Trace, o.Record, o.Neighbours
	d.cfg.Medium, d.cfg.Publishing = o.Medium, o.Publishing
	if o.Peers > 0 {
		n = o.Peers
	}
	if n == 1 {
		d.plain, d.faults = true, 0
	}
	d.net()
	for i := range n {
		d.machine(i)
	}
	w := New(d.cfg)
	for range d.n(1, 3) {
		owner := d.n(0, n-1)
		d.owners[owner] = true
		at, g := d.time(100*time.Millisecond, time.Second), d.program(owner)
		if o.had(Second) {
			d.enrich(g)
		}
		if o.had(Third) {
			d.nestKnown(g)
		}
		if o.had(Newest) {
			d.shuffle(g)
		}
		w.Start(owner, at, g)
	}
	if o.had(Third) && d.faults == 0 && !d.lies && n > 2 {
		d.depart(w)
	}
	if o.had(Newest) {
		d.stores(w)
	}
	if o.Broken {
		d.breakPeers(w, dice(0x62726f6b))
	}
	for range d.faults {
		d.befall(w)
	}
	if o.had(Newest) && d.faults > 0 {
		d.strike(w)
	}
	if d.faults > 0 {
		w.At(maxFaults, func() {
			for _, p := range w.peers {
				w.Restart(p)
			}
		})
	}
	return w
}

const maxFaults = 6 * time.Second // no fault begins later

// n draws a whole number from low to high, both included.
func (d *plan) n(low, high int) int { return low + d.rng.IntN(high-low+1) }

// one returns true with a chance of one in of.
func (d *plan) one(of int) bool { return d.rng.IntN(of) == 0 }

// time draws a duration that is at least low and less than high.
func (d *plan) time(low, high time.Duration) time.Duration {
	return low + time.Duration(d.rng.Int64N(int64(high-low)))
}

// net draws the network's latency, jitter, bandwidth and loss.
func (d *plan) net() {
	net := &d.cfg.Net
	net.Latency = d.time(50*time.Microsecond, time.Millisecond)
	if d.one(4) {
		net.Latency = d.time(time.Millisecond, 30*time.Millisecond)
	}
	if d.one(2) {
		net.Jitter = net.Latency * 2
	}
	net.Bandwidth = []float64{5e6, 50e6, 100e6, 1e9}[d.n(0, 3)]
	if d.faults > 0 && d.one(3) {
		net.Loss = 0.02
	}
}

// machine draws peer i and adds it to the configuration. Peer 0 always has the custom resource and
// two CPUs or more, and peer 1 has GPUs.
func (d *plan) machine(i int) {
	m := Machine{
		Resources:  msg.Resources{CPU: model.Unit * model.Quantity(d.n(1, 6)), Memory: 1 << 30},
		Labels:     map[string]string{"zone": fmt.Sprint("z", i%3)},
		MaxWorkers: 200, Start: d.time(10*time.Millisecond, 150*time.Millisecond),
		Skew: d.time(0, 20*time.Second) - 10*time.Second,
	}
	if i == 0 || d.one(3) {
		m.Resources.Custom = map[string]model.Quantity{"x": model.Unit * 2}
		m.Resources.CPU = max(m.Resources.CPU, 2*model.Unit)
	}
	if i == 1 || d.one(4) {
		m.Resources.GPUIDs = []string{"g0", "g1"}
	}
	if d.one(8) {
		m.Slow = 4
	}
	if i > 2 && d.one(8) {
		m.Late = d.time(0, 3*time.Second)
	}
	if d.lies && i > 1 && d.one(3) {
		m.Lie = Lie{Garbage: 0.1}
		if d.one(2) {
			m.Lie.Hide = 0.3
		}
		if d.one(2) {
			m.Lie.Refuse = 0.5
		}
	}
	d.cfg.Peers = append(d.cfg.Peers, m)
}

// These are the indexes of a random program's classes. The method classes gives each its options.
const (
	cPlain = iota
	cHalf
	cFree
	cSpread
	cPack
	cSoft
	cUrgent
	cParts
	cGenerator
	cNone
	cTwo // from here on, classes need what only some peers have
	cCustom
	cGPU
	cLabels
	classCount
)

func (d *plan) classes() []Class {
	cs := make([]Class, classCount)
	zone := fmt.Sprint("zone=z", d.n(0, 2))
	soft := fmt.Sprint("p", d.n(0, len(d.cfg.Peers)-1))
	for i := range cs {
		cs[i] = Ordinary(func(o *model.Options) {
			o.MaxRetries = -1
			switch i {
			case cHalf:
				o.CPU = model.Unit / 2
			case cFree:
				o.CPU = 0
			case cSpread:
				o.Strategy.Kind = model.StrategySpread
			case cPack:
				o.Strategy.Kind = model.StrategyPack
			case cSoft:
				o.Strategy = model.Strategy{Kind: model.StrategyAffinity, Peer: soft, Soft: true}
			case cUrgent:
				o.Priority = 1
			case cParts:
				o.NumReturns = 3
			case cGenerator:
				o.Generator = true
				o.BackpressureItems = d.n(0, 4)
			case cNone:
				o.NumReturns = 0
			case cTwo:
				o.CPU = 2 * model.Unit
			case cCustom:
				o.Custom = map[string]model.Quantity{"x": model.Unit}
			case cGPU:
				o.GPU = model.Unit / 2
			case cLabels:
				o.Strategy = model.Strategy{Kind: model.StrategyLabels, Selector: zone}
			}
		})
	}
	return cs
}

// program draws a graph of calls.
func (d *plan) program(int) *Program {
	g := &Program{Classes: d.classes()}
	longest := []time.Duration{3 * time.Millisecond, 50 * time.Millisecond, 400 * time.Millisecond}[d.n(0, 2)]
	spread := []time.Duration{time.Millisecond, 500 * time.Millisecond, 4 * time.Second}[d.n(0, 2)]
	for range d.n(10, 80) {
		t := d.call(g, longest)
		t.At = d.time(0, spread)
		if len(g.Tasks) > 0 {
			t.At = max(t.At, g.Tasks[len(g.Tasks)-1].At)
		}
		for range d.n(0, 2) {
			if i := d.argument(g); i >= 0 {
				t.Deps = append(t.Deps, i)
			}
		}
		if t.Class != cGenerator && t.Class != cParts && t.Class != cNone && d.one(6) {
			d.nest(g, &t, longest, 2)
		}
		if d.one(30) {
			t.CancelAt = d.time(time.Millisecond, time.Second)
			t.Force = d.one(2)
			t.Deaf = d.one(2)
		}
		g.Tasks = append(g.Tasks, t)
	}
	for i := range g.Tasks { // children were put in before their parents
		if !g.Tasks[i].Child && i > 0 {
			g.Tasks[i].At = max(g.Tasks[i].At, g.Tasks[i-1].At)
		}
	}
	return g
}

// argument draws an earlier call of the driver whose value another call may take. It returns -1 if
// it finds none in four tries.
func (d *plan) argument(g *Program) int {
	for range 4 {
		if len(g.Tasks) == 0 {
			return -1
		}
		i := d.n(0, len(g.Tasks)-1)
		if c := g.Tasks[i].Class; !g.Tasks[i].Child && c != cGenerator && c != cNone {
			return i
		}
	}
	return -1
}

// call draws a task that runs for less than longest, as yet without arguments or children.
func (d *plan) call(g *Program, longest time.Duration) Task {
	last := classCount - 1
	if d.plain {
		last = cNone
	}
	t := Task{Class: d.n(0, last), Run: d.time(0, longest), Get: d.one(2)}
	if d.one(2) {
		t.Class = cPlain
	}
	if d.one(6) {
		t.Size = uint64(d.n(200<<10, 4<<20))
	}
	switch {
	case t.Class == cGenerator:
		t.Items, t.Run = d.n(0, 12), t.Run/8
	case t.Class == cParts || t.Class == cNone:
	case d.one(20):
		t.Puts = uint64(d.n(10, 1<<20))
	}
	if d.one(20) && t.Class != cGenerator {
		t.FailFirst = d.n(1, 2)
	}
	if d.one(20) && (t.Class != cGenerator || t.Items > 0) {
		t.CrashFirst = d.n(1, 2)
	}
	return t
}

// nest adds children of t to the program, down to depth levels.
func (d *plan) nest(g *Program, t *Task, longest time.Duration, depth int) {
	for range d.n(1, 4) {
		k := d.call(g, longest)
		switch k.Class { // a waiting parent keeps all resources but CPU, so children must not need them
		case cGenerator, cParts, cNone, cCustom, cGPU:
			k.Class, k.Items = cPlain, 0
		}
		k.Child, k.Puts = true, 0
		if depth > 1 && d.one(4) {
			d.nest(g, &k, longest, depth-1)
		}
		g.Tasks = append(g.Tasks, k)
		t.Children = append(t.Children, len(g.Tasks)-1)
	}
}
