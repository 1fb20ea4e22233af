package world

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/raygo/raygo/internal/model"
)

const (
	mib = 1 << 20
	ms  = time.Millisecond
)

// builder writes a program as a driver would: call by call.
type builder struct {
	Program
	slots    int
	link     float64
	ownNames bool
	classes  map[string]int
	stage    int
	at       time.Duration
}

// newBuilder begins with a stage that starts the workers.
func newBuilder(slots int, link float64) *builder {
	b := &builder{slots: slots, link: link, classes: map[string]int{}}
	each(2*slots, func(int) int { return b.call("warm", 300*ms, 0) })
	b.at = 2 * time.Second
	return b
}

func (b *builder) define(function string, set ...func(*model.Options)) {
	class := Ordinary(set...)
	class.Options.Name = fmt.Sprintf("%s-%d", function, len(b.Tasks))
	b.classes[function] = len(b.Classes)
	b.Classes = append(b.Classes, class)
}

func (b *builder) call(function string, run time.Duration, size uint64, deps ...int) int {
	if _, known := b.classes[function]; !known || b.ownNames {
		b.define(function)
	}
	b.at += 50 * time.Microsecond
	b.Tasks = append(b.Tasks, Task{
		Class: b.classes[function], Stage: b.stage, At: b.at, Run: run, Size: size, Deps: deps,
	})
	return len(b.Tasks) - 1
}

func (b *builder) put(size uint64) int {
	i := b.call("warm", 0, size)
	b.Tasks[i].Put = true
	return i
}

// wait lets the driver wait for all calls so far. The measurement begins with the first.
func (b *builder) wait() { b.stage, b.at = b.stage+1, 0 }

func (b *builder) loads(function string, perSlot int, size uint64) []int {
	return each(perSlot*b.slots, func(int) int { return b.call(function, 100*ms, size) })
}

func (b *builder) apply(function string, run time.Duration, size uint64, to []int) []int {
	return each(len(to), func(i int) int { return b.call(function, run, size, to[i]) })
}

func (b *builder) reduce(run time.Duration, size uint64, width int, level []int) int {
	for len(level) > 1 {
		below := level
		level = each((len(below)+width-1)/width, func(i int) int {
			return b.call("merge", run, size, below[i*width:min((i+1)*width, len(below))]...)
		})
	}
	return level[0]
}

func each(n int, call func(i int) int) (tasks []int) {
	for i := range n {
		tasks = append(tasks, call(i))
	}
	return tasks
}

// graph is a program whose size grows with the cluster. build returns the seconds of a good plan. moved and
// stored bound the MiB for each slot on slow links.
type graph struct {
	name          string
	moved, stored float64
	build         func(b *builder) float64
}

var graphs = []graph{
	{"chains", 3, 14, func(b *builder) float64 {
		b.wait()
		blocks := b.loads("load", 6, 4*mib)
		for range 3 {
			blocks = b.apply("step", 100*ms, 4*mib, blocks)
		}
		b.apply("merge", 100*ms, 0, blocks)
		return 3
	}},
	{"pairs", 3, 16, func(b *builder) float64 {
		b.wait()
		x, y := b.loads("load", 8, 4*mib), b.loads("load2", 8, 4*mib)
		rand.New(rand.NewPCG(1, 1)).Shuffle(len(y), func(i, k int) { y[i], y[k] = y[k], y[i] })
		each(len(x), func(i int) int { return b.call("merge", 100*ms, 0, x[i], y[i]) })
		return 2.4
	}},
	{"tree", 10, 28, func(b *builder) float64 {
		b.wait()
		b.reduce(100*ms, 4*mib, 2, b.loads("load", 16, 4*mib))
		return 3.2 + 2*(0.1+4*mib/b.link)
	}},
	{"stencil", 24, 32, func(b *builder) float64 {
		b.wait()
		row := b.loads("load", 6, 2*mib)
		for range 5 {
			last := row
			row = each(len(last), func(i int) int {
				return b.call("step", 100*ms, 2*mib, last[max(i-1, 0):min(i+2, len(last))]...)
			})
		}
		return 3.6
	}},
	{"rounds", 3, 36, func(b *builder) float64 {
		parts := b.loads("load", 4, 8*mib)
		for range 8 {
			b.wait()
			b.apply("step", 100*ms, 0, parts)
		}
		return 3.2
	}},
	{"short rounds", 1, 14, func(b *builder) float64 {
		parts := b.loads("load", 50, mib/4)
		for range 3 {
			b.wait()
			b.apply("step", 4*ms, 0, parts)
		}
		return 0.6
	}},
	{"same argument", 1, 2, func(b *builder) float64 {
		b.wait()
		table := b.put(2 * mib)
		each(10*b.slots, func(int) int { return b.call("step", 200*ms, 0, table) })
		return 2*mib/b.link + 2
	}},
	{"overlap", 5, 7, func(b *builder) float64 {
		b.wait()
		size := uint64(4 * mib / b.slots)
		each(8*b.slots, func(int) int { return b.call("step", 500*ms, 0, b.put(size)) })
		return 4*mib/b.link + 4
	}},
	{"driver's parts", 3.5, 7, func(b *builder) float64 {
		b.wait()
		parts := each(3*b.slots, func(int) int { return b.put(uint64(8 * mib / b.slots)) })
		for range 8 {
			b.apply("step", 150*ms, 0, parts)
		}
		return 8*mib/b.link + 3.6
	}},
	{"critical path", 0, 0, func(b *builder) float64 {
		b.wait()
		each(20*(b.slots-1), func(int) int { return b.call("load", 200*ms, 0) })
		link := b.call("step", 200*ms, 0)
		for range 19 {
			link = b.call("step", 200*ms, 0, link)
		}
		return 4.2
	}},
	{"models", 4, 20, func(b *builder) float64 {
		weights := b.loads("load", 1, 16*mib)
		b.wait()
		each(24*b.slots, func(i int) int { return b.call("step", 150*ms, 0, weights[i*5%b.slots]) })
		return 3.6
	}},
	{"hot object", 8, 8, func(b *builder) float64 {
		table := b.call("load", ms, 16*mib)
		b.wait()
		each(20*b.slots, func(int) int { return b.call("step", 200*ms, 0, table) })
		return 4 + 16*mib/b.link*(1-2/float64(b.slots))
	}},
	{"model and blocks", 6, 16, func(b *builder) float64 {
		b.wait()
		model := b.call("model", 100*ms, 8*mib)
		for _, block := range b.loads("load", 12, 2*mib) {
			b.call("step", 200*ms, 0, model, block)
		}
		return 3.7
	}},
	{"three sums", 3, 12, func(b *builder) float64 {
		b.wait()
		x, y := b.loads("load", 8, 2*mib), b.loads("load2", 8, 2*mib)
		xy := each(len(x), func(i int) int { return b.call("product", 50*ms, 0, x[i], y[i]) })
		xx, yy := b.apply("square", 50*ms, 0, x), b.apply("square", 50*ms, 0, y)
		b.call("merge", ms, 0, b.reduce(ms, 0, 4, xx), b.reduce(ms, 0, 4, yy), b.reduce(ms, 0, 4, xy))
		return 2.8
	}},
	{"all pairs", 10, 14, func(b *builder) float64 {
		b.wait()
		blocks := each(16, func(int) int { return b.call("load", 100*ms, 2*mib) })
		for _, x := range blocks {
			for _, y := range blocks {
				b.call("product", time.Duration(b.slots)*15*ms, 0, x, y)
			}
		}
		return 4.1
	}},
	{"fold", 1.5, 4, func(b *builder) float64 {
		b.wait()
		sum := b.call("load", 100*ms, mib/2)
		for range 60 {
			sum = b.call("add", 100*ms, mib/2, sum, b.call("load", 100*ms, mib/2))
		}
		return 6.1
	}},
	{"one chain too many", 0, 0, func(b *builder) float64 {
		b.wait()
		links := each(b.slots+1, func(int) int { return b.call("step", 200*ms, 0) })
		for range 14 {
			links = b.apply("step", 200*ms, 0, links)
		}
		return 3 * float64(b.slots+1) / float64(b.slots)
	}},
}
