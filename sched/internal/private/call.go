package private

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/ready"
)

// phase is where a call stands: see the package's comment.
type phase uint8

const (
	awaitsArgs phase = iota
	isReady
	isSent
	isOver
)

// call is an unfinished private task, or call of an actor.
type call struct {
	// submit is the call as its process has made it.
	submit  msg.Submit
	class   *class
	process *process
	phase   phase

	// order numbers the table's calls, so a call comes after its parent and its arguments.
	order   uint64
	created time.Time
	// pid and ran are from its result.
	pid int
	ran time.Duration

	// ticket is in the class's queue exactly while a task is ready. Its Depth is set for any call.
	ticket ready.Ticket

	// isPassedOn says that its result is an argument for an actor at another peer.
	isPassedOn bool

	// route is nil for a task. The rest is set only with it.
	route *route
	// position counts the route's calls up to this one, once it is sent.
	position uint64
	// isListed is true while the call is in a lane of its route.
	isListed bool
	// isReturned says that the actor's peer has given the call back unbegun.
	isReturned bool
	// isAwaited says that a report of its process waits until the actor has it.
	isAwaited bool
	// isCarrying says that the actor's peer was asked to carry its medium results.
	isCarrying bool
	// lends says that the refs inside its arguments are held by loans.
	lends bool
	// ack is the index of its element in the route's next message, plus one, or 0.
	ack int
}

// add makes a call private. way is nil for a task.
func (t *Table) add(p *process, cl *class, r *msg.Submit, way *route) {
	t.busy++
	defer t.done()
	t.lastCall++
	c := &call{submit: *r, class: cl, process: p, order: t.lastCall, created: t.step.Now, route: way}
	c.ticket = ready.Ticket{Task: c, Depth: t.run.DepthBelow(r.Parent)}
	t.calls[r.Task] = c
	if t.children[r.Parent] == nil {
		t.children[r.Parent] = map[*call]bool{}
	}
	t.children[r.Parent][c] = true
	cl.unfinished++
	c.pin()
	if way != nil {
		way.add(c)
	}
	t.tickLater()
	t.apply(&job.Submit{
		Submit:  msg.Submit{Task: r.Task, Class: msg.ClassID(cl.number), Proc: r.Proc, Args: r.Args, Deps: r.Deps},
		Created: t.step.Now.UnixNano(),
	})
	if way != nil && !t.run.IsActor(way.name.Actor) {
		t.notePassedOn(r.Deps)
	}
}

// pins are the refs inside the call's arguments. Its route holds the handle of the actor that it calls.
func (c *call) pins() []model.ObjectID {
	if c.route != nil {
		return c.submit.Nested[1:]
	}
	return c.submit.Nested
}

func (c *call) id() model.TaskID { return c.submit.Task }

func (c *call) hasRetries() bool { return c.class.spec.Options.MaxRetries != 0 }

// ready takes a call whose arguments have their values, or a task that the executor has given back.
func (c *call) ready() {
	c.phase = isReady
	if c.route != nil {
		c.route.ready(c)
	} else {
		c.class.enqueue(c)
	}
}

// give awards the call in the table's state, and fills in what its executor needs.
func (c *call) give(a *msg.Assigned) {
	t := c.class.t
	c.phase = isSent
	t.apply(&job.Give{Task: c.id(), Peer: t.self})
	t.state.Task(c.id()).Assignment(a)
	a.Award, a.Parent, a.Depth = msg.FirstAward, c.submit.Parent, c.ticket.Depth
}

// takeItem and takeResult give the table's state what the first attempt has sent.
func (c *call) takeItem(item *msg.Yielded) {
	t := c.class.t
	e := job.NewYield(t.self, item)
	e.Award = t.state.Task(c.id()).Award
	t.apply(e)
}

func (c *call) takeResult(r *msg.TaskResult) {
	t := c.class.t
	c.pid, c.ran = r.PID, r.Run
	e := &job.End{Peer: t.self, TaskResult: *r}
	e.Award = t.state.Task(c.id()).Award
	t.apply(e)
	c.noteCarried(r.Outcomes...)
}

// credit lets a generator go on.
func (c *call) credit(taken uint32) {
	if c.route != nil {
		c.route.acknowledge(c).Taken = taken
		c.route.touch()
		return
	}
	c.class.t.run.Credit(&msg.CreditTask{Task: c.id(), N: taken})
}

// streamClosed stops a generator whose items nobody wants. For a task that is left to the owner.
func (c *call) streamClosed() {
	t := c.class.t
	if c.route != nil {
		c.route.acknowledge(c).Stop = true
		c.route.touch()
		return
	}
	t.closedStreams = append(t.closedStreams, c)
	t.host.Touch()
}

// ended counts a call that the table's state has settled. An executor records those that it has had.
func (c *call) ended(record *msg.Ended) {
	t := c.class.t
	t.count(record.State == model.Finished)
	t.sampler.add(c, record)
	if c.phase != isSent {
		own := *record
		own.Parent, own.Depth, own.Class = c.submit.Parent, int(c.ticket.Depth), c.class.spec.Class
		own.Function, own.Ended = c.class.spec.Function, t.step.Now
		if c.route != nil {
			own.Actor = c.route.name.Actor
		}
		t.step.Emit(&own)
	}
	c.class.trust.hit()
	c.class.publishedBytes = 0
	c.remove()
}

// remove takes a call that has ended or was published out of the table's own records.
func (c *call) remove() {
	t, parent := c.class.t, c.submit.Parent
	c.class.dequeue(c)
	c.phase = isOver
	c.class.unfinished--
	delete(t.calls, c.id())
	delete(t.children[parent], c)
	if len(t.children[parent]) == 0 {
		delete(t.children, parent)
	}
	t.tickLater()
	if len(t.calls) == 0 && t.backlog.Calls > 0 { // The job may be about to end, and must not count them as stopped.
		t.countBacklog()
		t.host.Touch()
	}
	c.unpin()
	if c.route != nil {
		c.route.remove(c)
	}
}
