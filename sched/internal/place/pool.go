package place

import (
	"fmt"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sched/internal/ready"
)

const (
	// trivialRun is the run time below which a task without stored inputs or results is not worth ordering.
	trivialRun = time.Millisecond
	// maxHolders bounds the holders of one object that are compared.
	maxHolders = 8
	// holderTie is the share of the most bytes from which a peer counts as holding as many.
	holderTie = 0.9
	// lackingTie is the share by which it may instead lack more bytes than the best peer.
	lackingTie = 0.25
)

// pool has the ready tasks for which it matters where or in which order they run. It is shared by those
// classes of a job that need the same room, so a slot that was offered to one of them can take any task of
// the pool. Each task waits at the site where it would run best, or else for any peer.
type pool struct {
	plan    *plan
	key     poolKey
	classes int

	// waiting counts the tasks in all queues, and readers those of them that read stored inputs. given
	// counts the tasks that executors have, and givenRun is their sum of node.run.
	waiting, readers, given int
	givenRun                time.Duration

	// anywhere has the tasks that run as well at one peer as at another.
	anywhere taskQueue

	// sites has a record for each peer that was considered for a task. loaded lists those at which tasks
	// wait, and changed those that may have use for a prefetch or a task that is sent ahead.
	sites   map[*peer]*site
	loaded  []*site
	changed []*site

	// placesChanged says that tasks may wait at a peer which can no longer run them.
	placesChanged bool

	// cursor moves on with each search, so that searches of bounded length reach all peers in turn.
	cursor int

	// starts counts the tasks of its classes that were given to peers since oldestAt, the last turn of the oldest.
	starts   int
	oldestAt time.Time

	// criticalAt is when a task of a critical chain was last given to a peer.
	criticalAt time.Time

	// paused has the sources that wait for their readers to catch up. They count in waiting, and have no site.
	paused []*pausedLoads
}

// poolKey is equal for classes whose slots are interchangeable.
type poolKey struct {
	cpu, gpu         model.Quantity
	memory           int64
	custom, env      string
	strategy         string
	priority         int
	generator, fresh bool

	limit *callLimit

	// only is set for a class whose peers differ from those of its equals.
	only *Class
}

// site is one peer's part of a pool.
type site struct {
	pool *pool
	peer *peer

	// slots is how many tasks of the pool the peer can run at once.
	slots float64

	// local has the tasks that could start there now, arriving those whose inputs are being prefetched,
	// and lacking those whose inputs have yet to be asked for.
	local, arriving, lacking taskQueue

	// given counts the pool's tasks that the peer has. givenRun is their sum of node.run.
	given    int
	givenRun time.Duration

	// lastStart is when the site last got a task, or when tasks began to wait there if that is later.
	lastStart time.Time

	// nothingToStealUntil spares the search for a while after one that found nothing.
	nothingToStealUntil time.Time

	// loadedIndex is the site's position in pool.loaded, and isChanged says that it is in pool.changed.
	loadedIndex int
	isChanged   bool

	// caller is the target of the last call that was made for the site, or nil.
	caller *target

	// stalled says that the last task came back unstarted. None is sent ahead meanwhile.
	stalled bool
}

func (st *site) queues() [3]*taskQueue { return [...]*taskQueue{&st.local, &st.arriving, &st.lacking} }
func (st *site) len() int              { return st.local.len + st.arriving.len + st.lacking.len }

// joinPool gives the class its pool. With alone it gets one of its own. Actors have none, and neither has a
// class whose strategy chooses among several peers.
func (cl *Class) joinPool(alone bool) {
	o := &cl.opts
	if o.Actor != nil || cl.needsAllBids() && !cl.pl.cfg.Alone {
		return
	}
	key := poolKey{
		cpu: o.CPU, gpu: o.GPU, memory: o.Memory, env: model.EnvKey(o.Env), priority: o.Priority,
		generator: o.Generator, fresh: o.MaxCalls > 0, limit: cl.limit,
	}
	if len(o.Custom) > 0 {
		key.custom = fmt.Sprint(o.Custom)
	}
	if o.Strategy.Kind != model.StrategyDefault {
		key.strategy = fmt.Sprintf("%#v", o.Strategy)
	}
	if alone || o.Group != nil {
		key.only = cl
	}
	cl.pool = cl.plan.pools[key]
	if cl.pool == nil {
		cl.pool = &pool{plan: cl.plan, key: key, sites: map[*peer]*site{}}
		cl.plan.pools[key] = cl.pool
	}
	cl.pool.classes++
}

// leavePool takes a class without pooled tasks out of its pool.
func (cl *Class) leavePool() {
	if po := cl.pool; po != nil {
		po.classes--
		if po.classes == 0 {
			delete(cl.plan.pools, po.key)
		}
	}
}

// separate moves the class to a pool of its own, because it can no longer use every slot that its equals can.
func (cl *Class) separate() {
	if cl.pool == nil || cl.pool.key.only != nil {
		return
	}
	var tasks []*ready.Ticket
	for t := cl.pooled.Head(); t != nil; t = cl.pooled.Head() {
		cl.dequeue(t)
		tasks = append(tasks, t)
	}
	cl.leavePool()
	cl.joinPool(true)
	for _, t := range tasks {
		cl.enqueue(t, false)
	}
}

// siteAt returns the site of the class's pool at a peer, and makes it if need be.
func (cl *Class) siteAt(p *peer) *site {
	st := cl.pool.sites[p]
	if st == nil {
		st = &site{pool: cl.pool, peer: p, slots: p.parallelism(&cl.opts)}
		cl.pool.sites[p] = st
	}
	return st
}

// isPooled reports whether a task waits in a pool.
func isPooled(t *ready.Ticket) bool {
	n := nodeOf(t)
	return n != nil && n.queue != nil
}

// belongsInPool reports whether it matters where or when a ready task runs.
func (cl *Class) belongsInPool(t *ready.Ticket) bool {
	switch {
	case cl.pool == nil:
		return false
	case cl.readsMuch(t):
		return true
	case cl.isTrivial():
		return false
	}
	return t.Node != nil || cl.plan.hasConsumer(t)
}

// isTrivial reports whether the class's tasks are known to be very short, and to store nothing.
func (cl *Class) isTrivial() bool {
	return cl.mean > 0 && cl.mean < trivialRun && cl.expectedSize() == 0
}

// readsMuch reports whether a task's stored inputs are worth placing it for. Widely shared ones are not,
// if they are small or the result is much larger.
func (cl *Class) readsMuch(t *ready.Ticket) bool {
	if !t.Reads {
		return false
	}
	in := cl.inputs(t)
	for i := range in {
		if cl.owner.Readers(in[i].Object) <= manyReaders {
			return true
		}
	}
	return in.size() > max(largeInputs, cl.expectedSize()/2)
}

// enqueue has a ready task wait among the retries, in the pool, or among the class's independent calls.
func (cl *Class) enqueue(t *ready.Ticket, front bool) {
	if t.Failures != nil {
		cl.enqueueRetry(t)
		return
	}
	if !cl.belongsInPool(t) {
		cl.queue.Push(t, front)
		return
	}
	cl.pooled.Push(t, front)
	n := cl.plan.node(t)
	n.reads, n.run = cl.readsMuch(t), cl.expectedRun()
	n.awaited = n.awaited || cl.opts.Generator && !t.Unawaited && cl.opts.HasDefaultBackpressure()
	n.setWork(n.run)
	n.file(cl.bestSite(n))
}

// dequeue undoes enqueue.
func (cl *Class) dequeue(t *ready.Ticket) {
	if t.Failures != nil {
		cl.retryQueueOf(t).Remove(t)
		return
	}
	if !isPooled(t) {
		cl.queue.Remove(t)
		return
	}
	cl.pooled.Remove(t)
	nodeOf(t).unfile()
}

// refile moves a pooled task to where it would now run best.
func (cl *Class) refile(n *node) {
	if st := cl.bestSite(n); st != n.site {
		n.unfile()
		n.file(st)
	}
}

// bestSite is the site where the fewest bytes would have to move for a task, or nil if all are equal. Of
// sites that are about equal it keeps the present one, or else takes that with the shortest wait.
// It also notes the task's partner.
func (cl *Class) bestSite(n *node) *site {
	if !cl.Shared() {
		return nil
	}
	n.partner, n.meets = nil, cl.expectedSize()
	switch {
	case n.stretchAt != nil && !n.reads:
		n.partner = n.stretchAt
	case n.meets > 0 && n.order != unsurveyed:
		partner, size := cl.plan.findPartner(n.ticket)
		n.partner, n.meets = partner, min(n.meets, size)
	}

	candidates := cl.weighHolders(n)
	most := 0.0
	for _, p := range candidates {
		most = max(most, p.weight)
	}
	// Where much has to move in any case, as in a shuffle, a few more bytes matter less than a free link.
	least := most * holderTie
	if n.reads && len(candidates) > 1 {
		least = min(least, most-lackingTie*(float64(n.shareToFetch(nil))-most))
	}
	var chosen *site
	stays := false
	for _, p := range candidates {
		if !stays && p.weight >= least {
			st := cl.siteAt(p)
			stays = st == n.site
			if stays || chosen == nil || st.backlog() < chosen.backlog() {
				chosen = st
			}
		}
		p.weight = 0
	}
	return chosen
}

// weighHolders returns the peers that would save a task some transfer, and leaves the saved bytes in
// their weight. The caller sets that back to 0.
func (cl *Class) weighHolders(n *node) (candidates []*peer) {
	pl := cl.pl
	add := func(p *peer, bytes float64) {
		if p == nil || p.weight == 0 && !cl.mayWaitAt(p, n) {
			return
		}
		if p.weight == 0 {
			candidates = append(candidates, p)
		}
		p.weight += max(bytes, 1)
	}
	add(n.partner, float64(n.meets)/2) // It counts for less than an input, which is certain to move.
	if !n.reads {
		return candidates
	}
	peers := float64(len(cl.feasible()) + 1)
	for _, in := range cl.inputs(n.ticket) {
		// A copy serves all readers that run at its peer, so each bears a part of the cost.
		bytes := float64(in.Size)
		if readers := cl.owner.Readers(in.Object); readers > manyReaders {
			bytes /= max(1, float64(readers)/peers)
		}
		transfers := pl.transfers[in.Object]
		if len(in.Holders)+len(transfers) > maxHolders {
			continue // It is spreading to all peers.
		}
		for _, id := range in.Holders {
			add(pl.peerOrSelf(id), bytes)
		}
		for _, tr := range transfers {
			add(tr.to, bytes)
		}
	}
	return candidates
}

// mayWaitAt reports whether a peer can run a task, and is near enough for the size of its inputs.
func (cl *Class) mayWaitAt(p *peer, n *node) bool {
	if !cl.runsAt(p) {
		return false
	}
	return p.rtt <= cl.near().limit || cl.pl.transferTime(cl.inputs(n.ticket), &cl.pl.self) > farHolder*p.rtt
}

// runsAt reports whether a peer, which may be this one, can run the class.
func (cl *Class) runsAt(p *peer) bool {
	if p == &cl.pl.self {
		return cl.atHome()
	}
	peers := cl.feasible()
	i, found := slices.BinarySearchFunc(peers, p, byID)
	return found && peers[i] == p
}

// file puts a task into a queue of a site, or among those for any peer if st is nil.
func (n *node) file(st *site) {
	po := n.class.pool
	po.count(n, 1)
	n.site, n.stolen = st, false
	if st == nil {
		po.anywhere.insert(n)
		return
	}
	if st.len() == 0 {
		st.loadedIndex, po.loaded = len(po.loaded), append(po.loaded, st)
		st.lastStart = po.plan.pl.step.Now
	}
	startsAtOnce := float64(st.given+st.len()) < st.slots && n.class.OnlyPeer() != ""
	if !startsAtOnce && n.lacksInputsAt(st.peer) {
		n.fetch = n.shareToFetch(st.peer)
		st.lacking.insert(n)
	} else {
		st.local.insert(n)
	}
	st.noteChange()
}

// unfile undoes file.
func (n *node) unfile() {
	po, st := n.class.pool, n.site
	po.count(n, -1)
	n.queue.remove(n)
	n.site, n.arrival, n.isPaused = nil, nil, false
	if st == nil {
		return
	}
	st.noteChange()
	if st.len() == 0 {
		last := len(po.loaded) - 1
		po.loaded[st.loadedIndex], po.loaded[last].loadedIndex = po.loaded[last], st.loadedIndex
		po.loaded = slices.Delete(po.loaded, last, last+1)
	}
}

func (po *pool) count(n *node, sign int) {
	po.waiting += sign
	if n.reads {
		po.readers += sign
	}
}

func (st *site) noteChange() {
	if !st.isChanged {
		st.isChanged = true
		st.pool.changed = append(st.pool.changed, st)
	}
}

// enterSite notes that a peer was given a task that is in no queue any more.
func (n *node) enterSite(st *site) {
	n.site, n.run = st, n.class.expectedRun()
	st.countGiven(n, 1)
	st.lastStart = n.class.pl.step.Now
	st.pool.plan.surveys.started++
}

// leaveSite notes that no peer has the task any more.
func (n *node) leaveSite() {
	if n.site != nil && n.queue == nil {
		n.site.countGiven(n, -1)
		n.site = nil
	}
}

func (st *site) countGiven(n *node, sign int) {
	st.given += sign
	st.pool.given += sign
	st.givenRun += time.Duration(sign) * n.run
	st.pool.givenRun += time.Duration(sign) * n.run
	st.nothingToStealUntil = time.Time{}
	st.noteChange()
}

// reviewSites moves the tasks away from peers that can no longer run them.
func (cl *Class) reviewSites() {
	cl.pool.placesChanged = false
	for _, st := range slices.Clone(cl.pool.loaded) {
		if cl.runsAt(st.peer) {
			continue
		}
		for _, q := range st.queues() {
			for _, n := range slices.Collect(q.forward) {
				n.class.refile(n)
			}
		}
	}
}
