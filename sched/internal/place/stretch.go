package place

import "math"

// A stretch is a run of sources that are neighbours in a survey's order, and whose results meet. The peer
// that gets one source takes a stretch, so only the results at its two ends have to travel.

// stretchSlack is the share by which a stretch may be longer or shorter than a peer's fair part, so that
// it ends where the graph is easy to divide.
const stretchSlack = 0.125

// isListedSource reports whether a node is among the sources of the last survey.
func (n *node) isListedSource() bool {
	sources := n.class.plan.surveys.sources
	return !n.reads && n.visit.index < len(sources) && sources[n.visit.index] == n
}

// takeStretch gives a site the sources that follow one which it has just got.
func (st *site) takeStretch(first *node) {
	if first.stretchAt != nil || !first.isListedSource() {
		return
	}
	all := st.pool.plan.surveys.sources
	fair := float64(len(all)) * st.slots / first.class.clusterSlots()
	shortest, longest := int(fair*(1-stretchSlack)), int(math.Ceil(fair*(1+stretchSlack)))
	rest := all[first.visit.index:]

	end, highest := 1, 0
	for i := 1; i <= longest; i++ {
		if i == len(rest) || rest[i].visit.meetLevel == neverMeets || !st.mayStretchTo(rest[i]) {
			end = i
			break
		}
		level := rest[i].visit.meetLevel
		if i >= shortest && (level > highest || level == highest && float64(i-1) < fair) {
			end, highest = i, level
		}
	}
	st.bind(first.visit.index, first.visit.index+end)
}

// mayStretchTo reports whether no other peer has a source, or is meant to get it.
func (st *site) mayStretchTo(n *node) bool {
	return n.ticket != nil && n.stretchAt == nil && (n.site == nil || n.site.peer == st.peer)
}

// splitStretch moves the end of another site's stretch to this one: last, and up to half of the sources
// that wait there.
func (st *site) splitStretch(last *node) {
	all, victim := st.pool.plan.surveys.sources, last.site
	part := float64(victim.local.len-victim.local.readers) * st.slots / (st.slots + victim.slots)
	end := last.visit.index + 1
	begin := end - 1
	for i := begin - 1; i >= 0 && float64(end-i) <= part && all[i].queue == last.queue; i-- {
		if all[i].visit.meetLevel >= all[begin].visit.meetLevel {
			begin = i
		}
	}
	st.bind(begin, end)
}

// bind gives the site the sources from begin to before end.
func (st *site) bind(begin, end int) {
	for _, n := range st.pool.plan.surveys.sources[begin:end] {
		if n.reads {
			continue
		}
		n.stretchAt = st.peer
		if n.queue != nil {
			n.class.refile(n)
		}
	}
}
