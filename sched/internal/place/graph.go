package place

import (
	"cmp"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// Graph shows how the unfinished tasks of a job depend on each other.
type Graph interface {
	// Describe returns a task's class, and when the task was submitted, in Unix nanoseconds.
	Describe(t *ready.Ticket) (cl *Class, submitted int64)
	// Arguments counts the refs among a task's arguments.
	Arguments(t *ready.Ticket) int
	// Producer is the unfinished task that makes argument i. It is nil if there is none, or if bids do
	// not place that task.
	Producer(t *ready.Ticket, i int) *ready.Ticket
	// Consumers appends tasks that wait for a task's results to buf, until that has limit elements.
	Consumers(t *ready.Ticket, buf []*ready.Ticket, limit int) []*ready.Ticket
	// Readers counts the unfinished tasks that have an object among their arguments.
	Readers(id model.ObjectID) int
	// Sources says how to fetch a task's stored arguments.
	Sources(t *ready.Ticket) []msg.Source
	// Running yields the tasks that executors have, and RunsAt is the executor of a task, or "".
	Running(yield func(*ready.Ticket) bool)
	RunsAt(t *ready.Ticket) string
	// Unfinished counts the job's unfinished tasks.
	Unfinished() int
}

const (
	// manyReaders is the number of readers above which a value counts as widely shared. Such a value
	// ends up at many peers anyway, so it does not tie its readers to each other.
	manyReaders = 8
	// maxAwaited bounds the tasks that one wait of a program moves to the front.
	maxAwaited = 256
	// partnerDepth is how many steps back from a consumer the search for a partner goes.
	partnerDepth = 3
	// partnerArguments is the most arguments of a consumer whose producers count as partners.
	partnerArguments = 4
)

// plan is what the placer knows of one job beyond its classes. It lives while the job has a class.
type plan struct {
	pl      *Placer
	owner   Owner
	classes int

	pools     map[poolKey]*pool
	functions map[string]*function
	limits    map[string]*callLimit

	// These are moving averages over all functions, and the guess for one that has not run yet.
	typicalRun  time.Duration
	typicalSize uint64

	// work is the sum of node.work.
	work time.Duration

	surveys surveys
}

// joinPlan gives a new class what it shares with others of its job.
func (cl *Class) joinPlan() {
	pn := cl.pl.plans[cl.job]
	if pn == nil {
		pn = &plan{
			pl: cl.pl, owner: cl.owner, pools: map[poolKey]*pool{}, functions: map[string]*function{},
		}
		pn.limits = map[string]*callLimit{}
		cl.pl.plans[cl.job] = pn
	}
	name := msg.Family(cl.function, &cl.opts)
	if pn.functions[name] == nil {
		pn.functions[name] = &function{
			running: map[runningAt]int{}, logRuns: map[*peer]float64{}, records: map[*peer]record{},
		}
	}
	cl.plan, cl.timing = pn, pn.functions[name]
	pn.classes++
	cl.timing.classes++
	cl.joinLimit()
	cl.joinPool(false)
}

func (cl *Class) leavePlan() {
	cl.leavePool()
	cl.leaveLimit()
	cl.timing.classes--
	if cl.timing.classes == 0 {
		delete(cl.plan.functions, msg.Family(cl.function, &cl.opts))
	}
	cl.plan.classes--
	if cl.plan.classes == 0 {
		delete(cl.pl.plans, cl.job)
		cl.pl.forgetTransfers(func(tr *transfer) bool { return tr.object.Job() == cl.job })
	}
}

// node is the placer's record of a task that has stored inputs or a place in a graph. An independent
// call has none, and so costs nothing here. A node is dropped when its task's attempt ends.
type node struct {
	// ticket is nil once the node has been dropped.
	ticket *ready.Ticket
	class  *Class

	// submitted and sequence give the order of submission, and serial is unique.
	submitted int64
	sequence  uint32
	serial    uint64

	// The fields from here to queue must not change while the node is in a queue, which sorts by them
	// or sums them up.

	// reads says that the task's stored inputs are worth placing it for. A task without is a source.
	reads bool
	// awaited says that a program is blocked until the task has run.
	awaited bool
	// order is the task's position in the last survey that reached it, or unsurveyed.
	order uint64
	// path is the expected time of the longest chain of tasks that begins with this one.
	path time.Duration
	// fetch is the task's part of the bytes that its site has to fetch.
	fetch uint64
	// run is the task's own expected time.
	run time.Duration

	// queue has the node while the task waits in a pool. site is the peer at which it waits or to which
	// it was given; nil if any peer may take it.
	queue *taskQueue
	site  *site
	links treeLinks

	// work is what the task adds to plan.work until it is given to a peer.
	work time.Duration

	// stretchAt is the peer that has taken this source together with its neighbours, or nil.
	stretchAt *peer

	// partner is the peer where the task's result will probably be needed, or nil. meets is how many
	// bytes have to move if the result is made elsewhere.
	partner *peer
	meets   uint64

	// isPaused says that queue is one of pool.paused.
	isPaused bool

	// stolen says that site has taken the task over from another peer, at stolenAt.
	stolen   bool
	stolenAt time.Time
	// reviewed says that the site was chosen a second time, just before the prefetch.
	reviewed bool
	// arrival is set while the task's inputs are being prefetched. arrivedAt is when the last prefetch ended.
	arrival   *arrival
	arrivedAt time.Time

	visit surveyVisit
}

// nodeOf returns the node of a task, or nil if it has none.
func nodeOf(t *ready.Ticket) *node {
	n, _ := t.Node.(*node)
	return n
}

// node returns the node of a task, and makes it if need be.
func (pn *plan) node(t *ready.Ticket) *node {
	if n := nodeOf(t); n != nil {
		return n
	}
	pn.pl.nodes++
	n := &node{ticket: t, order: unsurveyed, sequence: pn.owner.ID(t).Seq(), serial: pn.pl.nodes}
	n.class, n.submitted = pn.owner.Describe(t)
	n.run = n.class.expectedRun()
	n.path = n.run
	t.Node = n
	return n
}

// drop forgets a node that is in no queue.
func (n *node) drop() {
	n.leaveSite()
	n.setWork(0)
	n.ticket.Node, n.ticket = nil, nil
}

func (n *node) setWork(d time.Duration) {
	n.class.plan.work += d - n.work
	n.work = d
}

func bySubmission(a, b *node) int {
	if a.submitted != b.submitted {
		return cmp.Compare(a.submitted, b.submitted)
	}
	return cmp.Or(cmp.Compare(a.sequence, b.sequence), cmp.Compare(a.serial, b.serial))
}

// hasConsumer reports whether some task waits for a result of t.
func (pn *plan) hasConsumer(t *ready.Ticket) bool {
	found := pn.owner.Consumers(t, pn.pl.oneTicket[:0], 1)
	pn.pl.oneTicket[0] = nil
	return len(found) > 0
}

// GotConsumer says that a task which waits for a result of t has been submitted.
func (cl *Class) GotConsumer(t *ready.Ticket) {
	cl.plan.surveys.newEdges++
	if t.Queued() && t.Failures == nil && !isPooled(t) && cl.belongsInPool(t) {
		cl.dequeue(t)
		cl.enqueue(t, false)
		cl.rerank()
	}
}

// Awaited says that a program is blocked until these tasks of the class's job have run. They go first,
// with the tasks that they need. A wait for much of the job says nothing about the order, and is ignored.
func (cl *Class) Awaited(tasks []*ready.Ticket) {
	pn := cl.plan
	limit := min(maxAwaited, pn.owner.Unfinished()/2)
	seen := map[*ready.Ticket]bool{}
	for i := 0; i < len(tasks); i++ {
		arguments := pn.owner.Arguments(tasks[i])
		if len(tasks) > limit || arguments > maxAwaited {
			return
		}
		for k := range arguments {
			if p := pn.owner.Producer(tasks[i], k); p != nil && !seen[p] {
				seen[p] = true
				tasks = append(tasks, p)
			}
		}
	}
	for _, t := range tasks {
		isIndependent := nodeOf(t) == nil && pn.owner.Arguments(t) == 0
		if !isIndependent {
			n := pn.node(t)
			n.update(func() { n.awaited = true })
		}
	}
}

// update makes a change that may move the node within its queue.
func (n *node) update(change func()) {
	q := n.queue
	if q != nil {
		q.remove(n)
	}
	change()
	if q != nil {
		q.insert(n)
	}
}

// findPartner looks for a consumer in which a result of t meets another value, and returns where
// that value is or is being made, and its size.
func (pn *plan) findPartner(t *ready.Ticket) (*peer, uint64) {
	consumers := pn.owner.Consumers(t, nil, manyReaders+1)
	if len(consumers) > manyReaders {
		return nil, 0
	}
	for _, c := range consumers {
		if p, size := pn.locateInput(c, t, partnerDepth); p != nil {
			return p, size
		}
	}
	return nil, 0
}

// locateInput returns the peer and the size of the largest input of t whose place is known. It leaves
// out widely shared values, and the results of the task except.
func (pn *plan) locateInput(t, except *ready.Ticket, depth int) (at *peer, size uint64) {
	arguments := pn.owner.Arguments(t)
	if arguments > partnerArguments {
		return nil, 0
	}
	for _, in := range pn.owner.Inputs(t, nil) {
		if in.Size > size && len(in.Holders) > 0 && pn.owner.Readers(in.Object) <= manyReaders {
			at, size = pn.pl.peerOrSelf(in.Holders[0]), in.Size
		}
	}
	for i := range arguments {
		producer := pn.owner.Producer(t, i)
		if producer == nil || producer == except {
			continue
		}
		n := pn.node(producer)
		if n.class.expectedSize() <= size || n.visit.widelyShared {
			continue
		}
		p := pn.pl.peerOrSelf(pn.owner.RunsAt(producer))
		if p == nil && n.queue != nil && n.site != nil && (n.reads || n.stretchAt != nil) {
			p = n.site.peer
		}
		if p == nil && depth > 1 {
			p, _ = pn.locateInput(producer, nil, depth-1)
		}
		if p != nil {
			at, size = p, n.class.expectedSize()
		}
	}
	return at, size
}
