package private

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
)

// An inlet is the actor's side of a route. It passes calls to the executor, and keeps what they make until the caller's
// peer has acknowledged it or the owner has claimed the call.

const (
	// These bound one job's inlets at one peer, and what they keep. At a bound, calls go through the owner.
	maxInlets       = 1 << 16
	maxServed       = 1 << 16
	maxServedBytes  = 256 << 20
	maxInletClasses = 1024

	// watchEvery is the period of watchInlets. A peer whose timer is later than that by frozenAfter has been frozen.
	watchEvery  = 5 * time.Second
	frozenAfter = 5 * time.Second

	// endWait bounds how long the end of an actor waits for its last results to be acknowledged or claimed.
	endWait = 5 * time.Second
)

type inlet struct {
	t    *Table
	name msg.Route
	// peer is the caller's. to is the incarnation, and proc its process.
	peer string
	to   msg.Mark
	proc model.ProcID

	// classes has the classes of the route, by the numbers of the caller's peer.
	classes map[msg.ClassID]*class
	// received counts the calls that were passed to the actor. calls has those that are still kept.
	received uint64
	calls    map[*served]bool
	// keptBytes is the size of what those have made, and running counts those that have not ended.
	keptBytes, running int
	// group is the concurrency group of the last call.
	group string
	// holdsHandle says that the actor's process holds its own handle for the running calls: see keepActor.
	holdsHandle bool

	// An inlet that isEnding or isClosed takes no more calls. The caller's peer has been told of the latter.
	isEnding, isClosed bool

	// out is the next message, and outBytes its size. It is sent if mustAnswer is set.
	out                 msg.DirectAnswers
	outBytes            int
	mustAnswer, isDirty bool
}

// grant opens an inlet, and tells the caller's peer.
func (t *Table) grant(m *msg.RouteOrder) {
	to := msg.Mark{Task: m.Route.Actor, Award: m.Incarnation}
	proc, opts := t.run.Incarnation(to)
	in := t.inlets[m.Route.ID]
	if in == nil && len(t.inlets) >= maxInlets {
		t.step.Reached[msg.BoundRoutes]++
		opts = nil
	}
	isLinked := m.Peer == t.self || t.host.IsLinked(m.Peer)
	isOther := in != nil && (in.isClosed || in.isEnding || in.to != to || in.peer != m.Peer)
	if opts == nil || !executor.TakesDirectCalls(opts) || !isLinked || isOther || t.isDraining() {
		t.host.Say(&msg.RouteRequest{Kind: msg.RouteNoLink, Route: m.Route, Ticket: m.Ticket})
		return
	}
	if in == nil {
		t.inlets[m.Route.ID] = &inlet{
			t: t, name: m.Route, peer: m.Peer, to: to, proc: proc, classes: map[msg.ClassID]*class{},
			calls: map[*served]bool{},
		}
		t.watchLater()
	}
	t.send(m.Peer, &msg.RouteOpened{
		Route: m.Route, Ticket: m.Ticket, Incarnation: m.Incarnation, Unordered: opts.Actor.Unordered,
	})
}

func (t *Table) isDraining() bool { return t.step.Drains.Has(t.self) }

// define learns a class of the caller's peer.
func (in *inlet) define(spec *msg.ClassOf) {
	isSound := spec.Job == in.t.id && spec.Options.Method != nil && spec.Options.InRange()
	if !isSound || len(in.classes) >= maxInletClasses || in.isClosed {
		in.close()
		return
	}
	in.classes[spec.Class] = in.t.classOf(in.t.host.Learn(spec))
}

// take handles a message of the caller's peer.
func (in *inlet) take(m *msg.DirectCalls) {
	if len(m.Calls) > 0 && !in.t.host.HasLease() {
		in.close()
	}
	for i := range m.Calls {
		in.call(&m.Calls[i])
	}
	for i := range m.Acks {
		if s := in.t.served[m.Acks[i].Task]; s != nil && s.inlet == in && s.state <= awaitsClaim {
			s.acknowledged(&m.Acks[i])
		}
	}
	if m.WantsReceipt {
		in.answer()
	}
	if m.Closed {
		in.isClosed = true
		in.mayGo()
	}
}

// call passes a call to the actor. If it cannot, the inlet closes, so that the call and all later ones go through the
// owner.
func (in *inlet) call(m *msg.DirectCall) {
	t, a, cl := in.t, &m.Call, in.classes[m.Class]
	if in.isClosed || in.isEnding {
		return
	}
	if len(t.served) >= maxServed || t.servedBytes >= maxServedBytes {
		t.step.Reached[msg.BoundRoutes]++
		in.close()
		return
	}
	_, exists := t.run.Attempt(a.Task)
	isOwn := a.Task.Job() == t.id && in.name.Proc.Gave(a.Task) && !exists && t.served[a.Task] == nil
	isStored := func(v msg.Resolved) bool { return v.Value.Kind == msg.Stored }
	_, opts := t.run.Incarnation(in.to)
	if opts == nil || cl == nil || !isOwn || slices.ContainsFunc(a.Values, isStored) {
		in.close()
		return
	}
	s := &served{inlet: in, task: a.Task, class: cl, carries: a.Carry, isRunning: true}
	t.served[a.Task], in.calls[s] = s, true
	s.weigh(len(a.Args))
	in.received++
	in.running++
	in.group = cl.spec.Options.Method.Group
	cl.run.Call(in.to, &msg.Assigned{
		Task: a.Task, Parent: a.Parent, Award: msg.FirstAward, Depth: a.Depth, Args: a.Args, Values: a.Values,
		Taken: a.Taken, Stream: a.Stream, Created: a.Created,
	})
}

// answer has a message sent to the caller's peer before the step ends.
func (in *inlet) answer() {
	in.mustAnswer = true
	if !in.isDirty {
		in.isDirty = true
		in.t.dirtyInlets = append(in.t.dirtyInlets, in)
		in.t.host.Touch()
	}
}

// grow counts what was added to the next message. That is sent if it is large, unless it stays at this peer.
func (in *inlet) grow(bytes int) {
	in.answer()
	in.outBytes += bytes
	if in.outBytes >= maxMessageBytes && in.peer != in.t.self {
		in.sendAnswers()
	}
}

func (in *inlet) flush() {
	in.isDirty = false
	if in.mustAnswer {
		in.sendAnswers()
	}
}

func (in *inlet) sendAnswers() {
	t, m := in.t, in.out
	in.out, in.outBytes, in.mustAnswer = msg.DirectAnswers{}, 0, false
	m.Job, m.Route, m.Received = t.id, in.name.ID, in.received
	m.Busy = t.run.IsBusy(in.name.Actor, in.group)
	// Counts would be lost with the message, so only those of an actor that makes calls itself go with its results.
	if len(m.Results) > 0 && in.peer != t.self && !in.isClosed && t.processes[in.proc] != nil {
		m.Finished, m.Failed, t.untold = t.untold.Finished, t.untold.Failed, msg.Tally{}
	}
	t.send(in.peer, &m)
}

// close refuses further calls for good, and tells the caller's peer.
func (in *inlet) close() {
	if !in.isClosed {
		in.isClosed, in.out.Closed = true, true
		in.answer()
		in.keepActor()
		in.mayGo()
	}
}

// keepActor has the actor live until the inlet's calls have ended, even if their caller is lost with the last handle.
func (in *inlet) keepActor() {
	if in.running > 0 && !in.holdsHandle {
		in.holdsHandle = true
		in.t.request(&msg.Borrow{Proc: in.proc, Objects: handleOf(&in.name)})
	}
}

// mayGo drops a closed inlet that keeps nothing.
func (in *inlet) mayGo() {
	if in.isClosed && len(in.calls) == 0 && in.t.inlets[in.name.ID] == in {
		delete(in.t.inlets, in.name.ID)
	}
}

func (in *inlet) sortedCalls() []*served {
	byTask := func(a, b *served) int { return slices.Compare(a.task[:], b.task[:]) }
	return slices.SortedFunc(maps.Keys(in.calls), byTask)
}

// Claim takes a call from the owner, and reports whether it has come on a route before. Then the owner gets what was
// kept, and all that follows. Otherwise the call must not be taken from its route any more.
func (t *Table) Claim(to msg.Mark, call *msg.Assigned) bool {
	s := t.served[call.Task]
	if s != nil && (call.Attempt > 0 || s.inlet.to != to) {
		s.discard()
		s.forget()
		return false
	}
	if s == nil {
		for _, in := range t.inletsOf(call, to) {
			in.close()
		}
		return false
	}
	items, result := s.items, s.result
	s.state = toOwner
	for _, item := range items {
		if item.Outcome.Index >= call.From {
			t.host.Yield(s.inlet.proc, item)
		}
	}
	if result != nil {
		t.host.Report(s.inlet.proc, result)
		s.forget()
		return true
	}
	s.letGo()
	if call.Stream {
		t.run.Credit(&msg.CreditTask{Task: s.task, N: call.Taken})
	}
	return true
}

// inletsOf returns the inlets on which a claimed call may yet come.
func (t *Table) inletsOf(call *msg.Assigned, to msg.Mark) []*inlet {
	if !call.Claim || len(t.inlets) == 0 {
		return nil
	}
	return slices.DeleteFunc(t.sortedInlets(), func(in *inlet) bool {
		return in.to != to || !in.name.Proc.Gave(call.Task)
	})
}

// drop ends the wait for claims on an inlet. Calls run on for their effects, but a generator would wait for ever.
func (t *Table) drop(route uint64) {
	in := t.inlets[route]
	if in == nil {
		return
	}
	in.close()
	for _, s := range in.sortedCalls() {
		if s.state > awaitsClaim {
			continue
		}
		s.discard()
		s.state = toNobody
		if s.isUnheard {
			t.count(s.result.Status == model.StatusOK)
		}
		if s.result != nil {
			s.forget()
			continue
		}
		s.letGo()
		if s.class.spec.Options.Generator {
			t.run.Stop(&msg.StopTask{Task: s.task, Award: msg.FirstAward})
		}
	}
}

func (t *Table) watchLater() {
	if t.watches {
		return
	}
	t.watches = true
	due := t.step.Now.Add(watchEvery)
	t.after(watchEvery, always, func() { t.watchInlets(t.step.Now.Sub(due) > frozenAfter) })
}

// watchInlets asks the owner about calls that nobody has claimed. After a freeze it closes all inlets, since this peer
// has yet to learn whether it was given up meanwhile.
func (t *Table) watchInlets(wasFrozen bool) {
	t.watches = false
	for _, in := range t.sortedInlets() {
		isUnclaimed := func(s *served) bool { return s.state <= awaitsClaim }
		if in.isClosed && t.host.ReachesOwner() && slices.ContainsFunc(in.sortedCalls(), isUnclaimed) {
			t.host.Say(&msg.RouteRequest{Kind: msg.RouteLeftovers, Route: in.name})
		}
		in.keepActor() // The owner may lose the caller's peer before this one does.
		if wasFrozen {
			in.close()
		}
	}
	if len(t.inlets) > 0 {
		t.watchLater()
	}
}
