package place

import (
	"fmt"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// These are the guesses and penalties of which an estimate is made: see Terms.
const (
	// guessStart is the time to start a worker.
	guessStart = 30 * time.Millisecond
	// guessProgram is the time to bring the job's program to a peer.
	guessProgram = 200 * time.Millisecond
	// loadWeight is the penalty for a peer whose CPUs are all in use.
	loadWeight = 20 * time.Millisecond
	// shunWeight is added to a bid of a peer that the class would rather leave alone. It outweighs what
	// it costs to begin at another peer.
	shunWeight = 2 * (guessProgram + guessStart)
)

// Terms are the parts of one estimate: how long a task would take at one peer.
type Terms struct {
	// Peer is the peer's ID, or "" for this peer. Slots is how many tasks could start there at
	// once.
	Peer  string
	Slots int

	// Wait is the time until a peer without room would have some.
	Wait time.Duration

	// Program is the time to bring the program there, and Start the time to start a worker. Each is
	// 0 if that is probably not necessary.
	Program time.Duration
	Start   time.Duration

	// Bytes is the size of the arguments that the peer lacks. Move is the time to bring them, and
	// to bring the result back if the peer is far.
	Bytes uint64
	Move  time.Duration

	// Meet is the time to bring the result together with the other arguments of the task that reads it.
	Meet time.Duration

	// Run is the mean time that the function has run, or 0 before its first call has ended. Correct is how
	// many times longer the same functions have run at this peer than at others, and at least 1.
	Run     time.Duration
	Correct float64

	// Load is the round trip, plus penalties for a busy peer, an earlier failure there, a crowded store and GPUs
	// that the task leaves unused. SpareGPUs says that it needs none of them, and Crowded that the store counts.
	Load               time.Duration
	SpareGPUs, Crowded bool

	// Total is the estimate: Wait + Program + Start + Move + Meet + Run × Correct + Load.
	Total time.Duration

	// Placed is what the peer has of the function, as SPREAD counts it. It is 0 for other strategies.
	Placed int
}

// Running is the task's run time at the peer.
func (e *Terms) Running() time.Duration { return time.Duration(float64(e.Run) * e.Correct) }

// Against says in words what counts against the peer, or is "".
func (e *Terms) Against() string {
	var reasons []string
	if e.Correct > 1 {
		reasons = append(reasons, fmt.Sprintf("tasks have run %.1f times as long there as elsewhere", e.Correct))
	}
	if e.SpareGPUs {
		reasons = append(reasons, "it has GPUs that the task does not need")
	}
	if e.Crowded {
		reasons = append(reasons, "its object store is nearly full")
	}
	return strings.Join(reasons, "; ")
}

// overhead is the estimate without the run time that all peers share, which would drown their differences.
func (e *Terms) overhead() time.Duration { return e.Total - e.Run }

// cost has the terms of a task at a peer that are known without a bid.
func (cl *Class) cost(t *ready.Ticket, p *peer) Terms {
	pl, in, n := cl.pl, cl.inputs(t), nodeOf(t)
	e := Terms{Correct: p.speed.slowness(pl.step.Now), Load: p.rtt}
	if p != &pl.self {
		e.Peer = p.id
	}
	if cl.timing.mean > 0 || cl.mean > 0 {
		e.Run = cl.expectedRun()
	}
	e.Bytes, e.Move = in.missingAt(p), pl.transferTime(in, p)
	if p.rtt >= farAway {
		e.Move += cl.returnTime(p)
	}
	if n != nil && n.partner != nil && n.partner != p {
		e.Meet = took(float64(n.meets), pl.rate(p, n.partner))
	}

	// A task keeps others from the GPUs for as long as it runs. One that reads what it finds in a crowded
	// store helps to empty it.
	e.SpareGPUs, e.Crowded = cl.wastesGPUs(p), cl.wouldSpill(p) && in.heldBy(p) < cl.expectedSize()+e.Bytes
	if e.SpareGPUs || e.Crowded {
		e.Load += e.Run
	}
	if hasFailedAt(t, p) {
		e.Load += e.Run + shunWeight
	}
	e.Total = e.Move + e.Meet + e.Running() + e.Load
	return e
}

// estimate is the expected time until a task is done at a target. The task may be of another class of the pool.
func (cl *Class) estimate(t *ready.Ticket, to *target) Terms {
	if to == &cl.here {
		to.bid = cl.home.Bid()
		to.bid.Program = true
	}
	e := cl.classOf(t).cost(t, to.peer)
	e.Slots, e.Placed = to.free(cl.pl.step.Now), cl.loadAt(to.peer)[ofFunction]
	if !to.bid.Program && to.sent == 0 {
		e.Program = guessProgram
	}
	if to.bid.Warm == 0 && to.running == 0 && to.lease == 0 {
		e.Start = guessStart
	}
	load := time.Duration(to.bid.Used * float64(loadWeight))
	if e.SpareGPUs || e.Crowded {
		load += shunWeight
	}
	if cl.opts.GPU > 0 { // The fullest peer wins, so that others stay whole for large requests.
		left := min(max(to.bid.FreeGPUs-cl.opts.GPU, 0).Float(), maxGPUs)
		load += time.Duration(left * float64(shunWeight))
	}
	e.Load += load
	e.Total += e.Program + e.Start + load
	return e
}

// wastesGPUs reports whether a peer has GPUs that the class does not need, while some other peer has none.
func (cl *Class) wastesGPUs(p *peer) bool {
	return cl.opts.GPU == 0 && p.hasGPUs && cl.capacity().withoutGPUs
}

// packsGPUs reports whether the class keeps GPUs for long, so that every bid is worth a wait.
func (cl *Class) packsGPUs() bool { return cl.opts.GPU > 0 && cl.opts.Actor != nil }

// wouldSpill reports whether the class stores results, and a peer's store is crowded.
func (cl *Class) wouldSpill(p *peer) bool {
	return p.stored > msg.StoreCrowded && cl.expectedSize() > 0
}

// shuns reports whether the class would rather use other peers than this one, so that their bids are
// worth a wait.
func (cl *Class) shuns(p *peer) bool {
	return cl.wastesGPUs(p) || cl.wouldSpill(p) || p.speed.slowness(cl.pl.step.Now) > 1
}

// capacity caches what the peers that can run a class have together.
type capacity struct {
	// places is a hash of those peers.
	places uint64

	slots       float64
	withoutGPUs bool
}

func (cl *Class) capacity() *capacity {
	c, places := &cl.together, cl.placesHash()
	if cl.atHome() {
		places++
	}
	if c.places == places {
		return c
	}
	*c = capacity{places: places}
	add := func(p *peer) {
		c.slots += p.parallelism(&cl.opts)
		c.withoutGPUs = c.withoutGPUs || !p.hasGPUs && p.totals[model.CPU] > 0
	}
	for _, p := range cl.feasible() {
		add(p)
	}
	if cl.atHome() {
		add(&cl.pl.self)
	}
	return c
}

// clusterSlots is how many tasks of the class all peers run at once, and at least 1.
func (cl *Class) clusterSlots() float64 { return max(1, cl.capacity().slots) }

// maxParallelism stands for the slots of a task that asks for next to nothing.
const maxParallelism = 256

// parallelism is slots within bounds that estimates can divide by.
func (p *peer) parallelism(o *model.Options) float64 {
	n := p.slots(o)
	for name, q := range o.Custom {
		if q > 0 {
			n = min(n, float64(p.totals[name]/q))
		}
	}
	return min(max(n, 1), maxParallelism)
}
