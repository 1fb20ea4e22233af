package world

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sched"
)

// plainQueue is the scheduler that raygo's is compared with. Tasks start in the order in which they became ready,
// each on any free CPU, and fetch their arguments from there. A task that fits nowhere is passed over. Decisions
// and messages cost nothing, and a sick peer is known from the start. Workers start, and write results, as in a world.
type plainQueue struct {
	*Workload
	rng    *rand.Rand
	now    time.Duration
	events queue

	hosts []*host
	needs []map[string]float64 // by class

	// calls has the driver's calls, indexed like Program.Tasks. ready has the calls that wait for a CPU.
	calls, ready []*call
	meetings     map[*Meeting][]*call

	// open counts the calls of the stage that have not ended once.
	stage, open int
}

// host is a peer.
type host struct {
	up   bool
	free map[string]float64

	// sends and receives are the moments until which its link is busy.
	sends, receives time.Duration

	// resumes are the tasks that were blocked, and get the next free CPUs.
	resumes []*call
	running []*call

	// workers counts the processes that it has started.
	workers int

	hasStore bool
}

// call is a task of the driver, or one call of a child.
type call struct {
	*Task
	parent *call
	// parentTry is the parent's attempt that has made the call.
	parentTry int

	// try counts the attempts that have failed. at is the host of the current one, or nil.
	try int
	at  *host

	// errors counts the attempts that have raised one. hasFailed says that the call has failed for good, or will
	// because a child has.
	errors    int
	hasFailed bool

	// wanted is set while the result has to be made, and placed once the call is ready or runs.
	wanted, placed, hasEnded, hasMet bool

	// children and missing count the children and the arguments that it waits for.
	children, missing int

	// readers are the calls that wait for its result.
	readers []*call

	// copies has the moment from which each host has the result. It is nil while there is no result.
	copies map[*host]time.Duration
}

// plainMakespan is how long a workload takes with a plain queue. It reports false if the program hangs.
func plainMakespan(wl *Workload) (time.Duration, bool) {
	q := &plainQueue{Workload: wl, rng: rand.New(rand.NewPCG(wl.Seed, 0)), meetings: map[*Meeting][]*call{}}
	for i := range wl.Program.Classes {
		q.needs = append(q.needs, sched.Shape(&wl.Program.Classes[i].Options))
	}
	for i := range wl.Program.Tasks {
		q.calls = append(q.calls, &call{Task: &wl.Program.Tasks[i]})
	}
	q.planHosts()
	q.events.push(WorkloadBegins, q.beginStage)
	for len(q.events.heap) > 0 && q.events.heap[0].at < forever {
		e := q.events.pop()
		q.now = e.at
		e.do()
		if q.stage > 0 && q.open == 0 {
			return q.now - WorkloadBegins, true
		}
		q.dispatch()
	}
	return 0, false
}

func (q *plainQueue) planHosts() {
	for _, m := range q.Peers {
		r := &m.Resources
		h := &host{free: map[string]float64{
			model.CPU: r.CPU.Float(), model.GPU: float64(len(r.GPUIDs)), scarce: r.Custom[scarce].Float(),
		}}
		h.hasStore = m.Store > 0
		q.hosts = append(q.hosts, h)
		q.events.push(m.Late, func() { h.up = !m.Broken.Sick })
	}
	for _, t := range q.Tenants {
		q.hosts[t.Peer].free[model.CPU] -= float64(t.CPUs)
		q.events.push(t.Until, func() { q.hosts[t.Peer].free[model.CPU] += float64(t.CPUs) })
	}
	if q.Victim > 0 {
		q.events.push(q.CrashAt, func() { q.crash(q.hosts[q.Victim]) })
	}
}

func (q *plainQueue) beginStage() {
	for _, c := range q.calls {
		if !c.Child && c.Stage == q.stage {
			q.open++
			q.events.push(q.now+c.At, func() {
				c.wanted = true
				q.queueIfReady(c)
			})
		}
	}
}

// queueIfReady queues a call whose arguments exist. It has those made again that were lost.
func (q *plainQueue) queueIfReady(c *call) {
	switch {
	case !c.wanted || c.placed || c.missing > 0 || !q.hasArguments(c):
	case slices.ContainsFunc(c.Deps, func(d int) bool { return q.calls[d].hasFailed }):
		c.hasFailed, c.wanted = true, false
		q.driversCallEnded(c)
	default:
		c.placed, q.ready = true, append(q.ready, c)
	}
}

func (q *plainQueue) hasArguments(c *call) bool {
	for _, d := range c.Deps {
		arg := q.calls[d]
		if arg.copies != nil || arg.hasFailed && !arg.wanted {
			continue
		}
		c.missing, arg.readers = c.missing+1, append(arg.readers, c)
		arg.wanted = true
		q.queueIfReady(arg)
	}
	return c.missing == 0
}

// dispatch gives out the free CPUs.
func (q *plainQueue) dispatch() {
	for _, h := range q.hosts {
		for h.up && len(h.resumes) > 0 && h.free[model.CPU] >= 1 {
			c := h.resumes[0]
			h.resumes = h.resumes[1:]
			h.free[model.CPU]--
			if c.Meets != nil {
				q.work(c)
			} else {
				q.during(c, c.Run/2+c.writing(), func() { q.finish(c) })
			}
		}
	}
	fitsNowhere := make([]bool, len(q.needs))
	hasFreeCPU := func(h *host) bool { return h.up && h.free[model.CPU] >= 1 }
	for i := 0; i < len(q.ready) && slices.ContainsFunc(q.hosts, hasFreeCPU); i++ {
		c := q.ready[i]
		if fitsNowhere[c.Class] {
			continue
		}
		h := q.anyFreeCPU(c)
		if h == nil {
			fitsNowhere[c.Class] = true
			continue
		}
		q.ready = slices.Delete(q.ready, i, i+1)
		i--
		c.placed = !c.isOrphan() && q.hasArguments(c)
		if c.placed {
			q.start(c, h)
		}
	}
}

func (c *call) isOrphan() bool { return c.parent != nil && c.parent.try != c.parentTry }

// anyFreeCPU draws the host of one of the free CPUs that could run a call, or returns nil.
func (q *plainQueue) anyFreeCPU(c *call) (chosen *host) {
	cpus := 0.0
	for _, h := range q.hosts {
		fits := h.up
		for name, amount := range q.needs[c.Class] {
			fits = fits && h.free[name] >= amount
		}
		if fits {
			cpus += h.free[model.CPU]
			if q.rng.Float64()*cpus < h.free[model.CPU] {
				chosen = h
			}
		}
	}
	return chosen
}

func (q *plainQueue) reserve(c *call, sign float64) {
	for name, amount := range q.needs[c.Class] {
		c.at.free[name] -= sign * amount
	}
}

// during calls then after a time, unless the call's attempt has failed meanwhile.
func (q *plainQueue) during(c *call, d time.Duration, then func()) {
	try := c.try
	q.events.push(q.now+d, func() {
		if c.try == try {
			then()
		}
	})
}

func (q *plainQueue) start(c *call, h *host) {
	c.at, h.running = h, append(h.running, c)
	q.reserve(c, 1)
	arrives := q.now
	if len(h.running) > h.workers {
		h.workers++
		arrives += usualStart
	}
	for _, d := range c.Deps {
		arrives = max(arrives, q.fetch(q.calls[d], h))
	}
	q.during(c, arrives-q.now, func() { q.meet(c) })
}

// fetch brings a call's result to a host, from the holder whose link is free first. It returns when that is done.
func (q *plainQueue) fetch(c *call, to *host) time.Duration {
	if _, has := c.copies[to]; has || c.hasFailed || c.Size <= model.InlineLimit {
		return c.copies[to]
	}
	var from *host
	begins := forever
	for _, h := range q.hosts {
		if at, has := c.copies[h]; has && max(at, h.sends) < begins {
			from, begins = h, max(at, h.sends)
		}
	}
	takes := time.Duration(float64(c.Size) / q.Bandwidth * float64(time.Second))
	from.sends, to.receives = max(begins, q.now)+takes, max(to.receives, q.now)+takes
	c.copies[to] = max(from.sends, to.receives)
	return c.copies[to]
}

func (q *plainQueue) meet(c *call) {
	m := c.Meets
	if m == nil || len(q.meetings[m]) == m.Size {
		q.work(c)
		return
	}
	if !slices.Contains(q.meetings[m], c) {
		q.meetings[m] = append(q.meetings[m], c)
	}
	c.hasMet = true
	if m.Blocks {
		c.at.free[model.CPU]++
	}
	if len(q.meetings[m]) < m.Size {
		return
	}
	for _, other := range q.meetings[m] {
		switch {
		case !other.hasMet:
		case m.Blocks:
			other.at.resumes = append(other.at.resumes, other)
		default:
			q.work(other)
		}
	}
}

func (q *plainQueue) work(c *call) {
	switch {
	case c.try < c.BloatFirst:
		q.during(c, c.Run/4, func() { q.retry(c) })
	case len(c.Children) > 0:
		q.during(c, c.Run/2, func() { q.callChildren(c) })
	default:
		q.during(c, c.Run+c.writing(), func() { q.finish(c) })
	}
}

// writing is the time that the current attempt takes to write its result.
func (c *call) writing() time.Duration {
	if !c.at.hasStore || c.try < c.FailFirst {
		return 0
	}
	return time.Duration(float64(c.Size) / writeRate * float64(time.Second))
}

func (q *plainQueue) callChildren(c *call) {
	c.at.free[model.CPU]++
	c.children = len(c.Children)
	for _, i := range c.Children {
		q.queueIfReady(&call{Task: &q.Program.Tasks[i], parent: c, parentTry: c.try, wanted: true})
	}
}

func (q *plainQueue) leave(c *call) {
	q.reserve(c, -1)
	c.at.running = slices.DeleteFunc(c.at.running, func(other *call) bool { return other == c })
	c.at, c.placed, c.hasMet = nil, false, false
}

func (q *plainQueue) retry(c *call) {
	q.leave(c)
	c.try++
	q.queueIfReady(c)
}

func (q *plainQueue) finish(c *call) {
	if c.try < c.FailFirst && !c.hasFailed {
		c.errors++
		if c.errors <= q.Program.Classes[c.Class].Options.MaxRetries {
			q.retry(c)
			return
		}
		c.hasFailed = true
	}
	c.copies, c.wanted = map[*host]time.Duration{c.at: q.now}, false
	q.leave(c)
	switch {
	case c.isOrphan():
	case c.parent != nil:
		c.parent.hasFailed = c.parent.hasFailed || c.hasFailed
		q.during(c.parent, max(q.fetch(c, c.parent.at)-q.now, 0), func() { q.childEnded(c.parent) })
	default:
		q.driversCallEnded(c)
	}
}

func (q *plainQueue) childEnded(parent *call) {
	parent.children--
	if parent.children == 0 {
		parent.at.resumes = append(parent.at.resumes, parent)
	}
}

func (q *plainQueue) driversCallEnded(c *call) {
	readers := c.readers
	c.readers = nil
	for _, reader := range readers {
		reader.missing--
		q.queueIfReady(reader)
	}
	if !c.hasEnded {
		c.hasEnded = true
		q.open--
	}
	if q.open == 0 {
		q.stage++
		q.beginStage()
	}
}

// crash loses a host with its tasks and its stored results.
func (q *plainQueue) crash(h *host) {
	h.up = false
	for _, c := range q.calls {
		maps.DeleteFunc(c.copies, func(holder *host, _ time.Duration) bool { return holder == h })
		if len(c.copies) == 0 && c.Size > model.InlineLimit {
			c.copies = nil
		}
	}
	for _, c := range slices.Clone(h.running) {
		q.retry(c)
	}
}
