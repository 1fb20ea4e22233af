package world

import (
	"encoding/binary"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// Program is what a simulated driver runs: classes and a graph of calls.
type Program struct {
	Classes []Class
	Tasks   []Task

	// User is whose program it is.
	User string
}

// Class is a function with its options.
type Class struct {
	Options model.Options

	// Group is 1 + the index of the call that creates the placement group in which the class runs, or 0.
	Group int
}

// Task is one call. Its value follows from its number and from the values of
// what it takes and of what it calls.
type Task struct {
	// Class is an index into Program.Classes. Deps and Children are indexes into Program.Tasks.
	Class int

	// Stage makes the driver submit the call only once it has the results of all earlier stages.
	Stage int

	At       time.Duration // when the driver submits it, after its stage began
	Deps     []int         // earlier calls of the driver whose values it takes
	Run      time.Duration
	Size     uint64 // of its value; above model.InlineLimit it is stored
	Children []int  // calls that it makes itself, and gets

	// Items is how many items the call yields, if its class is a generator.
	Items int

	Puts   uint64        // it stores an object of that size and returns a ref in its value
	Child  bool          // called by another task, not by the driver
	Get    bool          // the driver gets a stored value, rather than only hearing of it
	Put    bool          // the driver stores the value itself, of Size bytes
	Hold   time.Duration // how long the driver holds a value that it put
	Copies int           // copies to request of what Put or Puts stores; 0: none
	Same   int           // 1 + the index of the call that it repeats exactly; 0: none

	StartWithin time.Duration // the world fails if a call of the driver waits longer to begin; 0: no bound

	// Lot makes each execution return a new random value, so that readers can tell executions
	// apart.
	Lot bool

	// Meets is where the call waits for others before it begins its work, or nil.
	Meets *Meeting

	// Removes is 1 + the index of the call that has created the placement group which this one removes, or 0.
	Removes int

	BloatFirst int     // this many attempts use all memory of their machine
	CrashFirst int     // this many attempts crash their worker
	FailFirst  int     // this many attempts return an error that is retried
	Crash      float64 // an attempt's chance to crash its worker
	Deaf       bool    // it ignores its context

	// CancelAt is how long after its submission the driver cancels the call. 0 means never.
	CancelAt time.Duration

	// Force makes that cancel a forced one.
	Force bool

	MayFail bool // a failure is acceptable
}

// Ordinary is a class with the default options, changed by set.
func Ordinary(set ...func(*model.Options)) Class {
	o := model.DefaultOptions()
	for _, f := range set {
		f(&o)
	}
	return Class{Options: o}
}

// args encodes the index of a task as the arguments of its call. That is how a worker knows what to
// run.
func args(i int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(i)) }

// base is the call that a call repeats, or the call itself.
func (g *Program) base(i int) int {
	if s := g.Tasks[i].Same; s > 0 {
		return s - 1
	}
	return i
}

// number decodes the index that args has encoded.
func number(args []byte) int { return int(binary.BigEndian.Uint32(args)) }

// mix is a step of splitmix64.
func mix(a, b uint64) uint64 {
	z := a + 0x9e3779b97f4a7c15*(b+1)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// sums are the values that calls must have, as dependents see them.
func (g *Program) sums() []uint64 {
	out := make([]uint64, len(g.Tasks))
	var sum func(i int) uint64
	sum = func(i int) uint64 {
		if out[i] != 0 {
			return out[i]
		}
		if b := g.base(i); b != i {
			out[i] = sum(b)
			return out[i]
		}
		t := &g.Tasks[i]
		h := mix(uint64(i), 7)
		for _, d := range t.Deps {
			h = mix(h, g.seen(d, sum(d)))
		}
		for _, k := range t.Children {
			h = mix(h, sum(k))
		}
		out[i] = h
		return h
	}
	for i := range g.Tasks {
		sum(i)
	}
	return out
}

// parts is how many values a call returns, 0 for one that is not divided.
func (g *Program) parts(i int) int {
	if o := &g.Classes[g.Tasks[i].Class].Options; !o.Generator && o.NumReturns > 1 {
		return o.NumReturns
	}
	return 0
}

// seen is a call's value as a dependent sees it: its parts combined, if it has any.
func (g *Program) seen(i int, sum uint64) uint64 {
	n := g.parts(i)
	if n == 0 {
		return sum
	}
	h := uint64(0)
	for k := range n {
		h = mix(h, part(sum, k))
	}
	return h
}

// part derives the value of a call's result or item number k from the value of the whole call.
func part(sum uint64, k int) uint64 { return mix(sum, uint64(1000+k)) }

// shaky reports for each call whether it may fail by itself, or because of what
// it takes or calls.
func (g *Program) shaky() []bool {
	out := make([]bool, len(g.Tasks))
	for range 2 { // children come after their parents, arguments before
		for i := range g.Tasks {
			t := &g.Tasks[i]
			out[i] = out[i] || t.MayFail || t.CancelAt > 0
			for _, d := range t.Deps {
				out[i] = out[i] || out[d]
			}
			for _, k := range t.Children {
				out[i] = out[i] || out[k]
			}
		}
		for i := len(g.Tasks) - 1; i >= 0; i-- {
			for _, k := range g.Tasks[i].Children {
				out[i] = out[i] || out[k]
			}
		}
	}
	return out
}
