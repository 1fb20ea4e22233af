package place

import (
	"cmp"
	"math"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sched/internal/ready"
)

const (
	// A task waits for the peer with the fewest twice as long as a task takes, within these bounds.
	spreadLeast = 20 * time.Millisecond
	spreadMost  = time.Second
	// spreadActorWait is how long an actor does. That peer's bid may be late, or its room offered to a sibling.
	spreadActorWait = 500 * time.Millisecond
	// maxOwed is how many tasks a peer may be behind. The others stand idle while it catches up.
	maxOwed = 8
)

// spreadKind separates what is counted apart.
type spreadKind uint8

const (
	spreadTasks spreadKind = iota
	spreadActors
	spreadUnasked // see spreadIdleActors
)

// tallyKey names a tally. One without a function counts those of the whole job.
type tallyKey struct {
	job      model.JobID
	function string
	kind     spreadKind
}

// tally counts what SPREAD has given to each peer: all tasks so far, or the living actors. Classes share
// it, since each name and each set of options makes a class of its own.
type tally struct {
	key    tallyKey
	counts map[*peer]int
	// most is the highest count that a peer has had.
	most int

	// full has the peers for which an actor has waited in vain. None waits for them again until they have
	// got or lost an actor.
	full map[*peer]bool

	// classes counts those that share the tally. It is dropped with the last.
	classes int
}

// The positions in Class.tallies.
const (
	ofFunction = iota
	ofJob
)

// joinTallies gives a class that is spread its tallies. asked is false if its program has not asked for that.
func (cl *Class) joinTallies(asked bool) {
	kind := spreadTasks
	switch {
	case cl.opts.Strategy.Kind != model.StrategySpread:
		return
	case !asked:
		kind = spreadUnasked
	case cl.opts.Actor != nil:
		kind = spreadActors
	}
	function := cl.function + "\x00" + cl.opts.Origin
	for _, key := range []tallyKey{ofFunction: {cl.job, function, kind}, ofJob: {cl.job, "", kind}} {
		t := cl.pl.tallies[key]
		if t == nil {
			t = &tally{key: key, counts: map[*peer]int{}, full: map[*peer]bool{}}
			cl.pl.tallies[key] = t
		}
		t.classes++
		cl.tallies = append(cl.tallies, t)
	}
}

func (cl *Class) leaveTallies() {
	for _, t := range cl.tallies {
		t.classes--
		if t.classes == 0 {
			delete(cl.pl.tallies, t.key)
		}
	}
}

// forgetCounts takes a peer that is down out of all tallies.
func (pl *Placer) forgetCounts(p *peer) {
	for _, t := range pl.tallies {
		delete(t.counts, p)
		delete(t.full, p)
	}
}

// at is the count of a peer. A late comer begins level with the lowest: it is not owed the tasks that
// others have had. One that was slow or busy is owed at most maxOwed.
func (t *tally) at(p *peer) int {
	n, known := t.counts[p]
	if t.key.kind != spreadTasks {
		return n
	}
	if known {
		return max(n, t.most-maxOwed)
	}
	if len(t.counts) > 0 {
		n = math.MaxInt
		for _, other := range t.counts {
			n = min(n, other)
		}
	}
	t.counts[p] = n
	return t.at(p)
}

// count adds n to what a peer, which may be this one, has of the class.
func (cl *Class) count(peer string, n int) {
	for _, t := range cl.tallies {
		if p := cl.pl.peerOrSelf(peer); p != nil {
			t.counts[p] = max(0, t.at(p)+n)
			t.most = max(t.most, t.counts[p])
			delete(t.full, p)
		}
	}
}

// load is what a peer has in each of a class's tallies.
type load [2]int

func (cl *Class) loadAt(p *peer) (l load) {
	for i, t := range cl.tallies {
		l[i] = t.at(p)
	}
	return l
}

func (l load) compare(other load) int {
	return cmp.Or(cmp.Compare(l[ofFunction], other[ofFunction]), cmp.Compare(l[ofJob], other[ofJob]))
}

// places yields the targets at which the class could run, each with whether it has room now.
func (cl *Class) places(fits bool) func(yield func(*target, bool) bool) {
	return func(yield func(*target, bool) bool) {
		for _, p := range cl.feasible() {
			if to := cl.targets[p]; to != nil && !yield(to, cl.mayChoose(to, fits)) {
				return
			}
		}
		if cl.atHome() {
			yield(&cl.here, fits)
		}
	}
}

// chooseSpread takes the peer that has the fewest of the function, and among those the fewest of the job.
func (cl *Class) chooseSpread(t *ready.Ticket, fits bool) (best *target) {
	var least load
	ties := 0
	for to, free := range cl.places(fits) {
		switch l := cl.loadAt(to.peer); {
		case !free:
		case best == nil || l.compare(least) < 0:
			best = to
			least = l
			ties = 1
		case l == least:
			ties++
			if cl.pl.step.Rand.IntN(ties) == 0 {
				best = to
			}
		}
	}
	if best == nil || cl.awaitsEmptier(least, fits) {
		return nil
	}
	if t.Reads {
		return cl.nearerToInputs(t, best, fits)
	}
	return best
}

// nearerToInputs returns a peer with room that holds more of a task's inputs than the emptiest, and has no
// more of the function. An actor that has not asked to be spread follows large inputs further: until their
// holder is ahead by one actor for each CPU.
func (cl *Class) nearerToInputs(t *ready.Ticket, emptiest *target, fits bool) *target {
	in, best := cl.inputs(t), emptiest
	for to, free := range cl.places(fits) {
		held, ahead := in.heldBy(to.peer), cl.loadAt(to.peer)[ofFunction]-cl.loadAt(emptiest.peer)[ofFunction]
		isLevel := cl.loadAt(to.peer) == cl.loadAt(emptiest.peer)
		follows := cl.tallies[ofJob].key.kind == spreadUnasked && held > largeInputs &&
			float64(ahead) < to.peer.totals[model.CPU].Float()
		if free && held > in.heldBy(best.peer) && (isLevel || follows) {
			best = to
		}
	}
	return best
}

// awaitsEmptier reports whether to wait a while for a peer without room, because it has less than the best
// with room. A task waits only for one that is two behind.
func (cl *Class) awaitsEmptier(best load, fits bool) bool {
	pl, job := cl.pl, cl.tallies[ofJob]
	limit := spreadActorWait
	if job.key.kind != spreadActors {
		limit = min(spreadMost, max(2*cl.mean, spreadLeast))
		best = load{ofFunction: best[ofFunction] - 1}
		if cl.wasRefusedWithin(limit) { // That task has had its wait, and would have one for each broken peer.
			return false
		}
	}
	isOver := !cl.wait.since.IsZero() && pl.step.Now.Sub(cl.wait.since) >= limit
	for to, free := range cl.places(fits) {
		switch p := to.peer; {
		case free || job.full[p] || cl.isLastResort(p) || cl.loadAt(p).compare(best) >= 0:
		case !isOver:
			if !pl.step.Now.Before(cl.spreadUntil) { // one timer at a time
				cl.spreadUntil = pl.step.Now.Add(limit)
				pl.wake(limit)
			}
			return true
		case job.key.kind == spreadActors:
			job.full[p] = true
		}
	}
	return false
}
