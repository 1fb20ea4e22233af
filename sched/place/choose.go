package place

import (
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/ready"
)

// These are the guesses and penalties of which an estimate is made: see Terms.
const (
	// guessRate is the speed between peers, in bytes a second, until one is measured.
	guessRate = 300e6
	// guessStart is the time to start a worker.
	guessStart = 30 * time.Millisecond
	// guessProgram is the time to bring the job's program to a peer.
	guessProgram = 200 * time.Millisecond
	// loadWeight is the penalty for a peer whose CPUs are all in use.
	loadWeight = 20 * time.Millisecond
	// gpuWeight is the penalty for a peer with GPUs, if the task needs none.
	gpuWeight = 50 * time.Millisecond
	// storeWeight is the penalty for a full object store. There is none up to the share storeCrowded.
	storeWeight  = 100 * time.Millisecond
	storeCrowded = 0.7
	// tieShare and tieAtLeast say when two estimates are equal: if they differ by no more than that
	// factor, or by no more than that time.
	tieShare   = 1.1
	tieAtLeast = time.Millisecond
	// correctionMax bounds Terms.Correct, and its inverse.
	correctionMax = 4.0
)

// Terms are the parts of one estimate: how long a task would take at one peer.
type Terms struct {
	// Peer is the peer's ID, or "" for this peer. Slots is how many tasks could start there at
	// once.
	Peer  string
	Slots int

	// Program is the time to bring the program there, and Start the time to start a worker. Each is
	// 0 if that is probably not necessary.
	Program time.Duration
	Start   time.Duration

	// Bytes is the size of the arguments that the peer lacks. Move is the time to bring them, and
	// to bring the result back if the peer is far.
	Bytes uint64
	Move  time.Duration

	// Run is the mean time that the class's tasks have run, or 0 before the first has ended.
	Run time.Duration

	// Load is the round trip, plus penalties for a busy peer, a full store and GPUs that the task
	// does not need.
	Load time.Duration

	// Correct is a factor that is learnt from how the peer's earlier estimates turned out.
	Correct float64

	// Total is the estimate: (Program + Start + Move + Run) × Correct + Load.
	Total time.Duration

	// Placed is what the peer has of the function, as SPREAD counts it. It is 0 for other strategies.
	Placed int
}

// estimate is the expected time until a task is done at a target.
func (cl *Class) estimate(t *ready.Ticket, to *target) Terms {
	pl := cl.pl
	if to == &cl.here {
		to.bid = cl.home.Bid()
		to.bid.Program = true
	}
	p := to.peer
	e := Terms{Run: cl.mean, Slots: to.free(pl.step.Now), Placed: cl.loadAt(p)[ofFunction], Correct: p.correction}
	if p != &pl.self {
		e.Peer = p.id
	}
	if !to.bid.Program && to.sent == 0 {
		e.Program = guessProgram
	}
	if to.bid.Warm == 0 && to.running == 0 && to.lease == 0 {
		e.Start = guessStart
	}
	e.Load = time.Duration(to.bid.Used*float64(loadWeight)) + storePenalty(to.bid.Stored) + p.rtt
	if cl.opts.GPU == 0 && p.totals[raygo.GPU] > 0 {
		e.Load += gpuWeight
	}
	e.Bytes, e.Move = cl.inputs(t).missingAt(p), pl.transferTime(cl.inputs(t), p)
	if p.rtt >= farAway {
		e.Move += cl.returnTime(p)
	}
	e.Total = time.Duration(float64(e.Program+e.Start+e.Move+e.Run)*e.Correct) + e.Load
	return e
}

// storePenalty is what an object store counts against its peer when the share used of it is full.
// It grows from 0 at storeCrowded to storeWeight.
func storePenalty(used float64) time.Duration {
	if used <= storeCrowded {
		return 0
	}
	return time.Duration((used - storeCrowded) / (1 - storeCrowded) * float64(storeWeight))
}

// choose picks the best place for a task among those that have room now; nil if none has. fits says
// whether this peer has room for it.
func (cl *Class) choose(t *ready.Ticket, fits bool) (best *target) {
	pl := cl.pl
	fits = fits && !cl.passesOver(&pl.self, fits)
	switch cl.opts.Strategy.Kind {
	case raygo.StrategySpread:
		return cl.chooseSpread(fits)
	case raygo.StrategyPack:
		return cl.choosePack(fits)
	}
	if cl.opts.Strategy.Prefer != "" {
		best = cl.choosePreferred(t, fits)
		if best != nil {
			return best
		}
	}
	var least time.Duration
	ties := 0
	worse := func(a, b time.Duration) bool { return float64(a) > float64(b)*tieShare && a > b+tieAtLeast }
	consider := func(to *target) {
		switch total := cl.estimate(t, to).Total; {
		case ties == 0 || worse(least, total):
			least, ties, best = total, 1, to
		case !worse(total, least):
			least = min(least, total)
			ties++
			if pl.step.Rand.IntN(ties) == 0 { // ties are broken at random
				best = to
			}
		}
	}
	far, room := cl.near().limit, fits
	for _, to := range cl.open {
		if cl.mayChoose(to, fits) {
			consider(to)
			room = room || to.peer.rtt <= far
		}
	}
	if fits {
		consider(&cl.here)
	}
	if ties == 0 || !room { // a far peer has to be better than a place that is yet to fall free
		return nil
	}
	t.Estimate = least
	return best
}

// choosePack takes the fullest peer that has room.
func (cl *Class) choosePack(fits bool) (best *target) {
	most := -1.0
	if fits {
		most, best = cl.home.Bid().Used+0.001, &cl.here
	}
	for _, p := range cl.feasible() {
		to := cl.targets[p]
		if to == nil || !cl.mayChoose(to, fits) {
			continue
		}
		used := to.bid.Used
		if total := p.totals[raygo.CPU]; total > 0 {
			used = max(used, float64(cl.opts.CPU)*float64(to.inflight)/float64(total))
		}
		if used > most {
			most, best = used, to
		}
	}
	return best
}
