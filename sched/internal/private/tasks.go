package private

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/ready"
)

// A nested task stays at its caller's peer if it can start there soon. The others are published, and placed by bids.
// Tasks are short if sending them elsewhere would cost about as much as running them. While the owner is out of reach,
// all tasks that fit this machine wait here.
const (
	shortTask = time.Millisecond
	// leastCost is what the shortest task takes of a slot, with the way to its worker and back.
	leastCost = 50 * time.Microsecond

	// soon bounds the expected wait of a short task, and the wait of a long one for the CPU of its parent.
	soon = 20 * time.Millisecond
	// stallTime is how long short tasks wait while none of them starts. A busy machine makes shorter pauses.
	stallTime = 100 * time.Millisecond
	// retryAfter is the period of both checks while the owner is out of reach.
	retryAfter = time.Second

	// One run moves the mean by 1/meanWeight of the difference, and counts as at most longestRun. So a short task that
	// was preempted once does not send the next ones away.
	meanWeight = 32
	longestRun = 4 * shortTask
)

// class is what a table has of a function with its options.
type class struct {
	t    *Table
	spec *msg.ClassOf
	// number is the class's number in the table's state.
	number uint32
	// run is its private class at the executor.
	run *executor.Class

	// unfinished counts its private calls.
	unfinished int

	// trust judges how the class's calls end, and lastMiss says why the last one was published.
	trust    trust
	lastMiss msg.Detour

	// sharing judges its medium results, which are best left in stores if they get published. lastShared is when one
	// last was.
	sharing    trust
	lastShared time.Time
	// publishedBytes counts the medium arguments that have gone to the owner since a call last ended here.
	publishedBytes       int
	storesArgumentsUntil time.Time
	// Until remoteUntil it counts as a method whose actors are at other peers.
	remoteUntil time.Time
	// stores says that one of its tasks has left a result in this peer's store.
	stores bool

	// isRefused says that the last call of a method has found no route.
	isRefused bool

	// queue has the tasks that are ready. progress is when one last started, or the queue last became non-empty.
	queue    ready.Queue
	progress time.Time
	// mean is about how long its tasks run, or 0 if that is not known.
	mean time.Duration
	// isTimed is true while the timer for checkStall is set.
	isTimed bool
}

// classOf returns the table's record of a class, and makes it if need be.
func (t *Table) classOf(spec *msg.ClassOf) *class {
	if cl := t.classes[spec.Class]; cl != nil {
		return cl
	}
	cl := &class{t: t, spec: spec, number: t.state.NextClass()}
	cl.run = t.run.DefinePrivate(spec, cl)
	o := &spec.Options
	t.apply(&job.Define{Function: spec.Function, Options: model.Options{
		NumReturns: o.NumReturns, OnePart: o.OnePart, Generator: o.Generator,
	}})
	t.state.Class(cl.number).Soft = cl
	t.classes[spec.Class] = cl
	return cl
}

// MarkUsed adds the classes that the table needs.
func (t *Table) MarkUsed(used map[msg.ClassID]bool) {
	for id, cl := range t.classes {
		if cl.unfinished > 0 {
			used[id] = true
		}
	}
	for _, in := range t.inlets {
		for _, cl := range in.classes {
			used[cl.spec.Class] = true
		}
	}
}

// Undefine forgets classes that MarkUsed has not named.
func (t *Table) Undefine(ids []msg.ClassID) {
	var numbers []uint32
	for _, id := range ids {
		if cl := t.classes[id]; cl != nil {
			delete(t.classes, id)
			cl.run.Close()
			numbers = append(numbers, cl.number)
			for _, p := range t.processes {
				delete(p.holdings, id)
			}
			for _, r := range t.routes {
				delete(r.classes, cl)
			}
		}
	}
	if len(numbers) > 0 {
		t.apply(&job.Undefine{Numbers: numbers})
	}
}

// rests reports whether a call is to go through the owner at once because of its forerunners, and counts it if so.
func (cl *class) rests() (why msg.Detour, rests bool) {
	switch {
	case !cl.t.host.ReachesOwner():
		return 0, false
	case cl.trust.skip():
		return cl.lastMiss, true
	}
	return msg.DetourPassedOn, cl.sharing.skip()
}

// miss notes that a call had to be published for a reason that is likely to hold for the next.
func (cl *class) miss(why msg.Detour) {
	cl.lastMiss = why
	cl.trust.miss()
}

// mayRunHere reports whether the class's tasks fit this machine, and leave the choice of a peer open. Tasks without
// CPUs would all fit one machine, so only the owner can spread them.
func (cl *class) mayRunHere() bool {
	o := &cl.spec.Options
	s := &o.Strategy
	isFree := s.Kind == model.StrategyDefault && s.Prefer == ""
	isBoundHere := s.Kind == model.StrategyAffinity && s.Peer == cl.t.self
	switch {
	case o.Group != nil || o.Memoize || msg.IsScript(o) || cl.run.Slots() == 0:
		return false
	case o.CPU == 0 && isFree:
		return !cl.t.host.ReachesOwner()
	}
	return isFree || isBoundHere
}

// isBetterElsewhere reports whether the owner should weigh this machine against others, although it has room.
func (cl *class) isBetterElsewhere() bool {
	o, host := &cl.spec.Options, cl.t.host
	return o.Strategy.Kind == model.StrategyDefault && host.HasPenalty(o, cl.stores) && host.ReachesOwner()
}

func callOf(tk *ready.Ticket) *call {
	c, _ := tk.Task.(*call)
	return c
}

// Len, Next, MayGoAhead and Take make the class a [msg.Backlog].
func (cl *class) Len() int { return cl.queue.Len() }

func (cl *class) Next() msg.NextTask {
	if head := cl.queue.Head(); head != nil {
		return msg.NextTask{Depth: head.Depth, Reads: head.Reads}
	}
	return msg.NextTask{}
}

func (cl *class) MayGoAhead() bool {
	head := cl.queue.Head()
	if !head.Reads {
		return true
	}
	for o := range cl.t.state.Task(callOf(head).id()).Arguments {
		if o.Value.Kind == msg.Stored && !o.IsAt(cl.t.self) {
			return false
		}
	}
	return true
}

func (cl *class) Take(a *msg.Assigned) {
	c := callOf(cl.queue.Head())
	cl.dequeue(c)
	cl.progress = cl.t.step.Now
	c.give(a)
}

// enqueue has a task wait for room at this peer's executor.
func (cl *class) enqueue(c *call) {
	t := cl.t
	for o := range t.state.Task(c.id()).Arguments {
		c.ticket.Reads = c.ticket.Reads || o.Value.Kind == msg.Stored
	}
	if cl.queue.Len() == 0 {
		cl.progress = t.step.Now
	}
	wasGivenBack := c.ticket.Since != 0
	c.ticket.Since = t.step.Now.UnixNano()
	cl.queue.Push(&c.ticket, wasGivenBack)
	cl.run.Rerank()
	t.newTasks = append(t.newTasks, c)
	t.host.Touch()
}

func (cl *class) dequeue(c *call) {
	if c.ticket.Queued() {
		cl.queue.Remove(&c.ticket)
		cl.run.Rerank()
	}
}

// measure learns from a task that has ended here.
func (cl *class) measure(ran time.Duration) {
	ran = min(max(ran, leastCost), longestRun)
	if cl.mean == 0 {
		cl.mean = ran
	}
	cl.mean += (ran - cl.mean) / meanWeight
}

func (cl *class) isShort() bool { return cl.mean > 0 && cl.mean < shortTask }

// spillNewTasks publishes those tasks of this step that have found no room, and will find none soon.
func (t *Table) spillNewTasks() {
	tasks := slices.DeleteFunc(t.newTasks, func(c *call) bool { return !c.ticket.Queued() })
	t.newTasks = nil
	for _, c := range tasks {
		c.class.watchQueue()
		if p := c.process; (p.next == nil || !p.next.ticket.Queued()) && t.run.Caller(p.id) == executor.PoolWorker {
			p.next = c
		}
	}
	if len(tasks) == 0 || !t.host.ReachesOwner() {
		return
	}
	var overflow []*call
	for _, c := range slices.Backward(tasks) {
		cl := c.class
		isSoon := cl.isShort() && time.Duration(cl.queue.Len())*cl.mean <= soon*time.Duration(cl.run.Slots())
		if !isSoon && c != c.process.next {
			cl.dequeue(c)
			overflow = append(overflow, c)
		}
	}
	t.publish(msg.DetourOverflow, overflow...)
}

// patience is how long the class's tasks wait here while none of them starts.
func (cl *class) patience() time.Duration {
	if cl.isShort() {
		return stallTime
	}
	return soon
}

func (cl *class) watchQueue() {
	if !cl.isTimed {
		cl.checkStallIn(cl.patience())
	}
}

func (cl *class) checkStallIn(d time.Duration) {
	cl.isTimed = true
	cl.t.after(d, always, cl.checkStall)
}

// checkStall publishes the tasks that wait for longer than was expected.
func (cl *class) checkStall() {
	t := cl.t
	cl.isTimed = false
	if cl.queue.Len() == 0 {
		return
	}
	if !t.host.ReachesOwner() {
		cl.checkStallIn(retryAfter)
		return
	}
	since := cl.progress
	if !cl.isShort() { // Many long tasks wait only after an outage, or if they have been short.
		since = msg.When(min(cl.queue.Head().Since, cl.queue.Tail().Since))
	}
	if left := cl.patience() - t.step.Now.Sub(since); left > 0 {
		cl.checkStallIn(left)
		return
	}
	var stalled []*call
	for cl.queue.Len() > 0 {
		stalled = append(stalled, callOf(cl.queue.Pop()))
	}
	cl.mean = 0
	cl.run.Rerank()
	t.publish(msg.DetourOverflow, stalled...)
}
