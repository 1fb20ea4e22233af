package world

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Contest makes the world of a seed in which several owners compete, without faults. Some jobs keep
// every CPU busy with small tasks. Meanwhile a few tasks come that need all of some peer, or a GPU as
// well, and each must start in a time that depends on how long tasks run and not on how many wait.
func Contest(seed uint64) *World {
	d := &plan{rng: rand.New(rand.NewPCG(seed, 0x636f6e74))}
	d.cfg = Config{Seed: seed, CheckEvery: 2000, Share: true}
	d.cfg.Net.Latency = d.time(50*time.Microsecond, 2*time.Millisecond)
	cpus := 0
	for i := range d.n(2, 5) {
		n := d.n(2, 6)
		if i > 0 && d.one(4) {
			n = 0
		}
		m := Machine{Resources: msg.Resources{CPU: model.Quantity(n) * model.Unit, Memory: 1 << 34}, MaxWorkers: 200}
		if i == 0 {
			m.Resources.GPUIDs = []string{"g"}
		}
		cpus += n
		d.cfg.Peers = append(d.cfg.Peers, m)
	}
	w := New(d.cfg)

	longest := []time.Duration{300 * time.Millisecond, time.Second, 10 * time.Second}[d.n(0, 2)]
	within := 2*time.Second + 4*longest
	var programs []*Program
	floods := d.n(1, 3)
	for range floods {
		programs = append(programs, d.flood(2*within*time.Duration(cpus)/time.Duration(floods), longest))
	}
	for range d.n(1, 2) {
		g := programs[0]
		if g.nests() || d.one(2) { // within a job, deeper tasks rightly go first
			g = &Program{}
			programs = append(programs, g)
		}
		g.Tasks = append(g.Tasks, Task{
			Class: len(g.Classes), At: d.time(longest/4, longest), Run: longest / 10, StartWithin: within,
		})
		g.Classes = append(g.Classes, d.demanding())
	}
	for _, g := range programs {
		w.Start(d.n(0, len(w.peers)-1), time.Second, g)
	}
	return w
}

// flood draws a program of one-CPU tasks whose run times add up to at least work, and are each
// below longest. The tasks share one class, or each has its own, or all are children of one task.
func (d *plan) flood(work, longest time.Duration) *Program {
	g := &Program{Classes: []Class{Ordinary()}}
	style := d.n(0, 2)
	ownClasses, nested := style == 1, style == 2
	var children []int
	for work > 0 {
		t := Task{Run: d.time(longest/4, longest), Child: nested}
		work -= t.Run
		if ownClasses {
			t.Class = len(g.Classes)
			g.Classes = append(g.Classes, Ordinary(func(o *model.Options) { o.Memory = int64(1<<20 + t.Class) }))
		}
		children = append(children, len(g.Tasks))
		g.Tasks = append(g.Tasks, t)
	}
	if nested {
		g.Tasks = append(g.Tasks, Task{Children: children})
	}
	return g
}

// nests reports whether some task of the program is called by another task.
func (g *Program) nests() bool {
	return slices.ContainsFunc(g.Tasks, func(t Task) bool { return t.Child })
}

// demanding is a class that takes all CPUs of some peer, or the one GPU and two CPUs.
func (d *plan) demanding() Class {
	return Ordinary(func(o *model.Options) {
		o.Priority = d.n(0, 1)
		o.CPU = max(2*model.Unit, d.cfg.Peers[d.n(0, len(d.cfg.Peers)-1)].Resources.CPU)
		if d.one(4) {
			o.CPU, o.GPU = 2*model.Unit, model.Unit
		}
	})
}

// mustStart checks that a call of the driver, which was just submitted, starts in bounded time.
func (j *Job) mustStart(i int, within time.Duration) {
	j.w.after(within, func() {
		if j.Runs(i) == 0 {
			v, _ := j.owner.core.Task(j.id(i))
			j.w.Fail("task %d of job %d at %s wants %v, which a peer has, and has not begun after %s: %s",
				i, j.n, j.owner.Name, v.Demand, within, v.Reason)
		}
	})
}
