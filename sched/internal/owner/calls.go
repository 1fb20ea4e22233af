package owner

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/place"
	"github.com/raygo/raygo/sched/internal/ready"
)

// A call of an actor runs at most once, and in its caller's order. Two rules keep that across a change of
// owner and a broken link:
//
//   - If the actor can outlive this owner, a call leaves only when its Give is committed. So the next owner
//     knows of every call that may have run.
//   - Calls leave for a peer that has rejoined only after its Inventory on the present link. So those that
//     were lost on the way are back in their mailbox before a later one leaves.

// toActors is the Dispatcher of a method. The order of calls is not a matter of one class, so it only
// passes them on to the mailboxes of their actors.
type toActors struct {
	// here is the class at this peer's executor.
	here *executor.Class
	// waiting has the calls that are ready and not sent. It serves only to count them.
	waiting ready.Queue
}

// ToActors has the tasks of a class sent to the actors that they call. here is the class at this
// peer's executor.
func ToActors(here *executor.Class) NewDispatcher {
	return func(place.Owner) Dispatcher { return &toActors{here: here} }
}

func (d *toActors) Push(tk *ready.Ticket, _ bool) {
	t := taskOf(tk)
	d.waiting.Push(tk, false)
	t.call.box.Ready(&t.call.Call, tk.Reads, t.weigh())
	t.call.actor.touch()
	t.call.actor.mayLag()
}

// Remove is called when an attempt is over, also for a call that does not wait.
func (d *toActors) Remove(tk *ready.Ticket) {
	d.waiting.Remove(tk)
	if t := taskOf(tk); t.call != nil && t.state.Settled {
		t.call.box.End(&t.call.Call)
		t.call.actor.touch()
		t.countCall(-1)
		t.call = nil
	}
}

func (d *toActors) Left(tk *ready.Ticket, _ model.TaskID, _ string, _ *msg.TaskResult) {
	if t := taskOf(tk); t.call != nil && !t.state.Settled {
		t.call.box.Return(&t.call.Call)
		t.call.actor.touch()
	}
}

func (d *toActors) Len() int                    { return d.waiting.Len() }
func (*toActors) Why() string                   { return "it waits for its actor" }
func (*toActors) Unschedulable() *model.Failure { return nil }
func (*toActors) Adopt(string)                  {}
func (*toActors) Close()                        {}

// WhyTask says why a call that has its arguments has not been sent.
func (*toActors) WhyTask(tk *ready.Ticket) string {
	a := taskOf(tk).call.actor
	v := a.o.ActorView(a.state)
	if v.State != msg.ActorAlive {
		return "its actor is " + v.State + ": " + v.Reason
	}
	if !a.o.reaches(a.state.Creation().At) {
		return "its actor is at peer " + a.state.Creation().At + ", which is unreachable"
	}
	return "it waits behind earlier calls of its actor, which has " + msg.Many(v.Calls, "unfinished call")
}

// Fetched handles a peer's report that a call has its stored arguments. Later calls cannot overtake it
// any more, so they may be sent.
func (o *Owner) Fetched(peer string, m *msg.Fetched) {
	if t := o.State.Awarded(m.Task, m.Award); t != nil && t.At == peer && o.task(t).call != nil {
		c := o.task(t).call
		c.box.Fetched(&c.Call)
		c.actor.touch()
	}
}

// weigh returns about what a call takes of its actor's window: its message, and its medium arguments. It notes
// whether the call has no other stored ones.
func (t *task) weigh() (bytes int) {
	bytes = len(t.state.Args)
	t.call.Medium = true
	for obj := range t.state.Arguments {
		switch v := &obj.Value; {
		case v.Kind != msg.Stored:
			bytes += len(v.Bytes)
		case msg.IsMedium(v.Size):
			bytes += int(v.Size)
		default:
			t.call.Medium = false
		}
	}
	return bytes
}

// delivery is a batch of calls that were awarded to one incarnation of an actor, and are not sent
// yet.
type delivery struct {
	o *Owner

	// to names the incarnation, by the actor's creation task and its award. peer is where it runs.
	to   msg.Mark
	peer string

	// link is the peer's number in Owner.links when the calls were awarded. If that has changed,
	// they are not sent.
	link uint64

	// tasks are the calls, and awards has the award of each. A call whose award has changed
	// meanwhile is left out.
	tasks  []*task
	awards []uint32

	// orders are about routes, and follow the calls.
	orders []*msg.RouteOrder

	// actor is set only in a delivery that waits for the log, and so counts in actor.held.
	actor *actor
}

// Deliver sends the calls that may leave, lets held tasks start, and asks for urgent copies. It reports whether
// it did anything, which may have made other tasks ready.
func (g *Owners) Deliver() (did bool) {
	did = len(g.dirty)+len(g.committed)+len(g.backupQueues)+len(g.logged) > 0
	g.proceed()
	for i := 0; i < len(g.dirty); i++ { // it may grow
		a := g.dirty[i]
		g.dirty[i], a.dirty = nil, false
		a.give()
		a.deferRequests()
	}
	g.dirty = g.dirty[:0]
	for i, d := range g.committed {
		g.committed[i] = nil
		d.actor.held--
		d.send()
	}
	g.committed = g.committed[:0]
	queues := g.backupQueues
	g.backupQueues = nil
	for _, q := range queues {
		q.advance()
	}
	for _, d := range g.writing {
		d.flush()
	}
	g.writing = nil
	return did
}

// reaches reports whether calls of actors may be sent to a peer now: it is this one, or it has a link
// and, if the job has a log, has sent its Inventory on that link.
func (o *Owner) reaches(peer string) bool {
	return peer == o.g.cfg.Self ||
		o.g.peers[peer] != nil && !o.absent[peer] && (!o.Mode().HasLog() || o.links[peer] != 0)
}

// inventoried notes that a peer has said what it has, on its present link.
func (o *Owner) inventoried(peer string) {
	delete(o.absent, peer)
	o.g.linkCount++
	o.links[peer] = o.g.linkCount
	for _, a := range o.State.Actors() {
		switch creation := a.Creation(); {
		case creation == nil || creation.At != peer:
		case a.Dying: // The order to stop it may have been lost.
			o.stop(&job.Stop{Peer: peer, StopTask: msg.StopTask{Task: creation.ID, Award: creation.Award, Force: true}})
		default:
			o.actor(a).touch()
			o.actor(a).resumeUpgrade()
		}
	}
	o.inquireAgain(peer)
}

// give awards to the actor's incarnation all the calls that its mailboxes let go.
func (a *actor) give() {
	o, g := a.o, a.o.g
	if o.ended || !a.state.Alive() || !o.reaches(a.state.Creation().At) {
		return
	}
	creation, d := a.state.Creation(), &g.delivery
	*d = delivery{
		o: o, to: msg.Mark{Task: creation.ID, Award: creation.Award}, peer: creation.At, link: o.links[creation.At],
		tasks: d.tasks[:0], awards: d.awards[:0],
	}
	for _, c := range a.routes.claims {
		d.tasks, d.awards = append(d.tasks, c.task), append(d.awards, c.award)
	}
	a.routes.claims = nil
	for _, group := range a.groups {
		for c := group.box.Next(); c != nil; c = group.box.Next() {
			t, _ := c.Task.(*task)
			t.class.dispatcher.Remove(&t.Ticket)
			if (tickets{o}).Lost(&t.Ticket) {
				group.box.Return(c)
				tickets{o}.Rebuild(&t.Ticket)
				continue
			}
			o.giveTo(t, d.peer)
			d.tasks, d.awards = append(d.tasks, t), append(d.awards, t.state.Award)
		}
	}
	d.orders = a.takeOrders()
	switch {
	case len(d.tasks)+len(d.orders) == 0:
	case !o.Mode().HasLog(), o.Mode().EndsWithOwner() && (!creation.Lasts || a.state.Options().IsProxy()),
		a.held == 0 && d.endsWithOwner():
		d.send()
	default:
		for _, t := range d.tasks {
			t.unsent = t.state.Award
		}
		held := *d
		held.tasks, held.awards = slices.Clone(d.tasks), slices.Clone(d.awards)
		a.held++
		held.actor = a
		o.log.Later(func() { g.committed = append(g.committed, &held) })
	}
	clear(d.tasks)
}

// endsWithOwner reports whether the actor and all callers are beside the owner, and the calls were submitted in
// this step. The next owner then knows both of a call and of its award, or of neither.
func (d *delivery) endsWithOwner() bool {
	o := d.o
	needsLog := func(t *task) bool {
		return t.call == nil || t.state.Lasts || t.state.Created != o.g.step.Now.UnixNano() ||
			o.peerOf(t.call.caller.proc) != d.peer
	}
	return o.endsWithOwner(d.peer) && len(d.orders) == 0 && !slices.ContainsFunc(d.tasks, needsLog)
}

// send hands the calls to the executor, in one message for each run of one class.
func (d *delivery) send() {
	o := d.o
	if o.ended || !o.reaches(d.peer) || o.links[d.peer] != d.link {
		return // the peer's next Inventory, or its loss, brings them back
	}
	var run *msg.Assign
	var stopped []*task
	isWhole := true
	for i, t := range d.tasks {
		s := t.state
		isStopped := s.Settled || s.Cancel != nil // while it waited for the log
		if s.At == d.peer && s.Award == d.awards[i] && isStopped && t.mayHaveBegun() {
			stopped, isStopped = append(stopped, t), false
		}
		switch {
		case s.At != d.peer || s.Award != d.awards[i]:
		case isStopped, o.Mode().HasLog() && s.LacksArgs(), t.call != nil && t.call.WouldOvertake():
			isWhole = false
			o.Report(d.peer, &msg.TaskResult{Task: s.ID, Award: s.Award, Status: model.StatusNotStarted})
		case d.peer == o.g.cfg.Self:
			var call msg.Assigned
			t.assignment(&call)
			dispatcher, _ := t.class.dispatcher.(*toActors)
			t.unsent = 0
			dispatcher.here.Call(d.to, &call)
		default:
			if run == nil || run.Class != t.class.id {
				d.flush(run)
				run = &msg.Assign{Class: t.class.id, Actor: []msg.Mark{d.to}}
			}
			run.Tasks = append(run.Tasks, msg.Assigned{})
			t.assignment(&run.Tasks[len(run.Tasks)-1])
			t.unsent, t.Sent = 0, o.g.step.Now.UnixNano()
		}
	}
	d.flush(run)
	for _, t := range stopped { // Only its peer knows whether it has begun. The first order may have come too early.
		o.stop(&job.Stop{Peer: d.peer, StopTask: msg.StopTask{Task: t.state.ID, Award: t.state.Award}})
	}
	for _, m := range d.orders {
		if m.Kind == msg.RouteGrant && !isWhole { // Direct calls would overtake one that has come back.
			o.orderCaller(msg.RouteFence, m.Route, 0)
		} else {
			o.g.host.Order(d.peer, m)
		}
	}
}

// mayHaveBegun reports whether the current attempt of a call was sent on a route before it was published.
func (t *task) mayHaveBegun() bool { return t.wasPrivate && t.state.Attempt == 0 }

// flush sends a batch of calls of one class, if it is not nil.
func (d *delivery) flush(run *msg.Assign) {
	if run != nil {
		d.o.g.host.Introduce(d.peer, run.Class)
		d.o.g.send(d.peer, run)
	}
}

// nowhere is the Dispatcher of a class whose tasks never wait for a place.
type nowhere struct{}

// Nowhere is the NewDispatcher for a class of requests.
func Nowhere(place.Owner) Dispatcher { return nowhere{} }

func (nowhere) Unschedulable() *model.Failure                             { return nil }
func (nowhere) Push(*ready.Ticket, bool)                                  {}
func (nowhere) Remove(*ready.Ticket)                                      {}
func (nowhere) Len() int                                                  { return 0 }
func (nowhere) Why() string                                               { return "it runs nowhere" }
func (nowhere) Adopt(string)                                              {}
func (nowhere) Left(*ready.Ticket, model.TaskID, string, *msg.TaskResult) {}
func (nowhere) Close()                                                    {}
