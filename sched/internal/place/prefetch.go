package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

const (
	// prefetchAbove is the transfer time from which a task's inputs are brought before it gets a slot.
	prefetchAbove = time.Millisecond
	// A task waits for its prefetch for prefetchPatience times the estimate, and at least prefetchLeast.
	// Then it takes a slot, and its own fetch finds out what is wrong.
	prefetchPatience = 3
	prefetchLeast    = 10 * time.Second
	// maxRefiled bounds the tasks that one decision moves to peers which have got their inputs meanwhile.
	maxRefiled = 32
)

// arrival counts the transfers that a task waits for.
type arrival struct {
	task    *node
	missing int
}

// lacksInputsAt reports whether a prefetch to a peer would help a task.
func (n *node) lacksInputsAt(p *peer) bool {
	if !n.reads {
		return false
	}
	in := n.class.inputs(n.ticket)
	if p != &n.class.pl.self && n.class.aheadDepth(p) > 0 && in.missingAt(p) <= largeInputs {
		return false // The task itself is sent ahead, and its executor prefetches.
	}
	return n.class.pl.transferTime(in, p) > prefetchAbove
}

// shareToFetch is the size of the inputs that a peer lacks, each divided among its readers. A nil peer lacks all.
func (n *node) shareToFetch(p *peer) (bytes uint64) {
	for _, in := range n.class.inputs(n.ticket) {
		if p == nil || !slices.Contains(in.Holders, p.id) {
			bytes += in.Size / uint64(max(1, n.class.owner.Readers(in.Object)))
		}
	}
	return bytes
}

// prefetch has the site's peer fetch the inputs of a task among its lacking ones.
func (st *site) prefetch(n *node) {
	cl, pl := n.class, n.class.pl
	in := cl.inputs(n.ticket)
	patience := max(prefetchLeast, prefetchPatience*pl.transferTime(in, st.peer))
	sources := slices.DeleteFunc(cl.owner.Sources(n.ticket), func(s msg.Source) bool {
		return slices.Contains(s.Holders, st.peer.id) || pl.transferOf(s.Object, st.peer) != nil
	})
	a := &arrival{task: n}
	st.lacking.remove(n)
	st.arriving.insert(n)
	n.arrival = a
	if !cl.owner.Lost(n.ticket) {
		pl.beginTransfers(in, st.peer, true, a)
	}
	if a.missing == 0 {
		a.end()
		return
	}
	pl.step.AfterIf(patience, func() bool { return n.arrival == a }, a.end)

	switch id := cl.owner.ID(n.ticket); {
	case len(sources) == 0:
	case st.peer == &pl.self:
		pl.step.Emit(&msg.Prefetch{Task: id, Sources: sources, Awaited: true})
	default:
		pl.introduce(st.peer.id, cl.id)
		pl.send(st.peer, &msg.Bring{Task: id, Sources: sources})
	}
}

// end lets the task start, unless it has left its site meanwhile.
func (a *arrival) end() {
	n := a.task
	if n.arrival != a {
		return
	}
	n.arrival, n.arrivedAt = nil, n.class.pl.step.Now
	n.site.arriving.remove(n)
	n.site.local.insert(n)
	n.site.lastStart = n.class.pl.step.Now
	n.site.noteChange()
}

// prefetchOwn keeps the inputs of one task for each slot on their way to the site.
func (st *site) prefetchOwn() {
	for range maxRefiled {
		n := st.lacking.first()
		if n == nil || float64(st.arriving.len) >= st.slots || st.hasPlentyBefore(n) {
			return
		}
		if !n.reviewed {
			n.reviewed = true
			n.class.refile(n)
		}
		if n.site == st {
			st.prefetch(n)
		}
	}
}

// hasPlentyBefore reports whether the tasks that could start before n keep the site busy for long enough
// to fetch its inputs later. That bounds the bytes that wait for their task.
func (st *site) hasPlentyBefore(n *node) bool {
	before := 0.0
	for other := range st.local.forward {
		if n.awaited || !runsBefore(other, n) {
			return false
		}
		before++
		if before >= readersPerSlot*st.slots {
			return true
		}
	}
	return false
}

// settleAnywhere moves the next tasks for any peer to those that have got their inputs since. Otherwise each reader of
// a value that the driver has put would take a copy to another peer.
func (po *pool) settleAnywhere() {
	for range maxRefiled {
		n := po.anywhere.first()
		if n == nil || !n.reads {
			return
		}
		n.class.refile(n)
		if n.site == nil {
			return
		}
	}
}

// prefetchOthers finds a busy site that is running out of tasks its next ones, so that their inputs
// travel while it computes.
func (st *site) prefetchOthers() {
	po := st.pool
	for st.len() < st.given && float64(st.len()) < st.slots {
		po.settleAnywhere()
		n := po.anywhere.first()
		if n == nil {
			n = st.findTheft(st.backlog() + st.givenRun/time.Duration(st.given))
		} else if float64(po.given+po.anywhere.len) <= n.class.clusterSlots() {
			return // Another peer probably has room for it.
		}
		if n == nil || !n.lacksInputsAt(st.peer) {
			return
		}
		stolen := n.site != nil
		st.steal(n)
		n.stolen = stolen
	}
}

// AwaitsInputs reports whether the class's next tasks could not use a slot yet: their inputs are being
// prefetched, and no task that has its inputs waits at any peer.
func (cl *Class) AwaitsInputs() bool {
	if cl.pool == nil {
		return false
	}
	awaits := false
	for _, st := range cl.pool.loaded {
		if st.local.len > 0 {
			return false
		}
		awaits = awaits || st.arriving.len > 0
	}
	return awaits
}
