package place

import (
	"cmp"
	"time"
)

// A task waits at its site for as long as that is cheaper than moving. A peer without work of its own
// compares the two, and steals a task if it would be done sooner there.
const (
	// moveMargin is the factor by which the wait must exceed the time to move. Estimates are rough, and a
	// transfer also slows down others.
	moveMargin = 2
	// stealAfterMost bounds how long a task stays at its site in any case, which is otherwise as long as
	// its move would take. The rest of a burst of calls arrives meanwhile, and may have work for the thief.
	stealAfterMost = 50 * time.Millisecond

	// farRoundTrips is how many round trips a theft takes: the prefetch, the call and the task.
	farRoundTrips = 3

	// One search looks at so many sites, at so many tasks from either end of a queue, and at so many inputs.
	searchSites  = 8
	searchTasks  = 4
	searchInputs = 512

	// searchAgainLeast and searchAgainMost bound the pause after a search that found nothing.
	searchAgainLeast = 2 * time.Millisecond
	searchAgainMost  = 200 * time.Millisecond
)

// backlog is the expected time until the site has started all tasks that wait there.
func (st *site) backlog() time.Duration { return max(st.computeBacklog(), st.fetchBacklog()) }

// fetchBacklog is the time to fetch what has not been asked for yet.
func (st *site) fetchBacklog() time.Duration {
	return took(float64(st.lacking.fetch), cmp.Or(st.peer.in.rate, st.pool.plan.pl.usualRate, guessRate))
}

func (st *site) computeBacklog() time.Duration {
	work := st.local.work + st.arriving.work + st.lacking.work + st.givenRun/2
	return time.Duration(float64(work) * st.peer.speed.slowness(st.pool.plan.pl.step.Now) / st.slots)
}

// wait is the expected time until n, a task of the site, starts there if it goes last. A site that is
// late with its next start is expected to take as long again, so no task waits for ever.
func (st *site) wait(n *node) time.Duration {
	late := st.pool.plan.pl.step.Now.Sub(st.lastStart)
	if float64(st.given+st.len()) <= st.slots {
		if st.stalled { // It has handed its last task back, so that was no start.
			return n.class.age(n.ticket)
		}
		return late
	}
	if st.given > 0 {
		late -= st.givenRun / time.Duration(st.given)
	}
	return st.computeBacklog() - time.Duration(float64(n.run)/st.slots) + max(late, 0)
}

// theft is a task that a peer could steal, with what that would cost and save.
type theft struct {
	task       *node
	move, gain time.Duration
}

// weighTheft compares a task at its site with the same task at the thief, which has room after a delay.
func (st *site) weighTheft(n *node, delay time.Duration) theft {
	cl, victim := n.class, n.site
	there, here := cl.cost(n.ticket, victim.peer), cl.cost(n.ticket, st.peer)
	move := max(0, here.Move+here.Meet-there.Meet)
	if cl.age(n.ticket) < min(move, stealAfterMost) {
		return theft{}
	}
	// A stolen task moves again only to start at once, or if it is stuck. Otherwise thieves could pass it
	// round for ever.
	startsAtOnce := delay == 0 && here.Move == 0
	if n.stolen && !startsAtOnce && cl.pl.step.Now.Sub(n.stolenAt) < overdueAfter {
		return theft{}
	}
	stays := max(victim.wait(n), there.Move) + there.Running() + there.Load
	goes := delay + moveMargin*move + here.Running() + here.Load
	if st.peer.rtt > cl.near().limit {
		goes += farMargin * farRoundTrips * st.peer.rtt
		if to := cl.targets[st.peer]; to == nil || to.sent == 0 {
			goes += guessProgram + guessStart
		}
	}
	return theft{task: n, move: move, gain: stays - goes}
}

// findTheft returns the task that the site should steal if it has room after a delay, or nil.
func (st *site) findTheft(delay time.Duration) *node {
	po, now := st.pool, st.pool.plan.pl.step.Now
	if now.Before(st.nothingToStealUntil) || float64(st.arriving.len) >= st.slots {
		return nil
	}
	var found theft
	inputs, pause := 0, searchAgainMost
	search := func(tasks func(func(*node) bool), mayMove bool) {
		left := searchTasks
		for n := range tasks {
			if left == 0 || inputs > searchInputs || found.task != nil && found.move == 0 && found.task.site == n.site {
				return
			}
			left--
			inputs += len(n.class.inputs(n.ticket))
			if t := st.weighTheft(n, delay); t.gain > found.gain && (mayMove || t.move == 0) {
				found = t
			}
		}
	}
	po.cursor++
	for i := range min(len(po.loaded), searchSites) {
		victim := po.loaded[(po.cursor+i)%len(po.loaded)]
		if victim == st {
			continue
		}
		pause = min(pause, now.Sub(victim.lastStart)/4)
		for _, q := range victim.queues() {
			// What needs no transfer is taken in order. Otherwise the victim is left what it will run soon.
			search(q.forward, false)
			search(q.backward, true)
		}
	}
	if found.task == nil && delay == 0 && len(po.loaded) > 0 {
		st.nothingToStealUntil = now.Add(max(pause, searchAgainLeast))
	}
	return found.task
}

// stealStranded takes over the oldest task of a site that has stopped starting any. Other thefts need a thief that runs
// out of work, so that task would wait for all later ones.
func (st *site) stealStranded() {
	po := st.pool
	po.cursor++
	for i := range min(len(po.loaded), searchSites) {
		victim := po.loaded[(po.cursor+i)%len(po.loaded)]
		if n := victim.local.oldest(); n != nil && victim != st && victim.isStuck() && st.weighTheft(n, 0).gain > 0 {
			st.steal(n)
			return
		}
	}
}

// isStuck reports whether the site has started nothing for much longer than its tasks should take.
func (st *site) isStuck() bool {
	meanRun := st.givenRun / time.Duration(max(st.given, 1))
	return st.pool.plan.pl.step.Now.Sub(st.lastStart) >= oldestAge+2*meanRun
}

// steal moves a task to the site, with its neighbours if it is a source. Its inputs are prefetched, and
// until they have arrived the victim may still take the task back.
func (st *site) steal(n *node) {
	if n.isListedSource() {
		st.splitStretch(n)
	}
	n.unfile()
	n.file(st)
	n.stolen, n.stolenAt = true, n.class.pl.step.Now
	if n.queue == &st.lacking {
		st.prefetch(n)
	}
}
