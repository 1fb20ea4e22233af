package world

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Call is one call of a counter, the actor of the worlds made by [Actors], with what its caller
// saw.
type Call struct {
	// Actor is the index of the counter.
	Actor int

	// From is the moment of the call, and To that of its answer or failure. To is 0 until then.
	From, To time.Duration

	// Answered is true once the caller has a value. It stays false if the call fails or the caller
	// goes.
	Answered bool

	// Failed is the code that the call failed with, or 0.
	Failed model.Code

	// Incarnation and Count are the answer. Incarnation numbers the process that ran the call, from
	// 1 in the order of all counters' starts. Count is how many calls that process had begun, this
	// one included.
	Incarnation, Count uint32

	id model.TaskID
	by *actorCaller

	// retries is true if the call may be run again after a failure.
	retries bool

	// large is true if the result goes into the store.
	large bool

	// deps are the objects that the call takes as arguments.
	deps []model.ObjectID

	// runs counts how often a counter has begun the call.
	runs int
}

// actorCaller is a process that calls counters: a program, or a counter.
type actorCaller struct {
	s    *service
	p    *Peer
	proc model.ProcID

	// seq is the sequence number in the latest task ID that this process has made.
	seq uint32

	// open maps the result of each unanswered call to the function that takes its notification.
	open map[model.ObjectID]func(*msg.Notify)
}

func (s *service) newCaller(p *Peer, proc model.ProcID) *actorCaller {
	return &actorCaller{s: s, p: p, proc: proc, open: map[model.ObjectID]func(*msg.Notify){}}
}

// attached reports whether the caller's process is there, and has its job.
func (c *actorCaller) attached() bool { return c != nil && c.p.up && c.p.attached[c.proc] != nil }

// attachAll starts a program at each peer that has none.
func (s *service) attachAll() {
	for _, p := range s.w.peers {
		if s.callers[p].attached() || !s.j.owner.answers() {
			continue
		}
		s.j.owner.step(&msg.JobShown{Job: s.j.ID, Peer: p.Name})
		p.at(200*time.Millisecond, func() {
			if !s.callers[p].attached() && p.hasJob(s.j.ID) && (p == s.j.owner || s.w.linked(p, s.j.owner)) {
				c := s.newCaller(p, p.proc())
				s.callers[p], p.attached[c.proc] = c, c
				p.step(&msg.JobAttached{Job: s.j.ID, Driver: c.proc})
			}
		})
	}
}

// jobDone detaches the program at a peer that no longer has the job.
func (s *service) jobDone(p *Peer) {
	if s != nil && s.callers[p] != nil {
		delete(p.attached, s.callers[p].proc)
	}
}

// someCaller draws a program that can act now; nil if the drawn peer has none.
func (s *service) someCaller() *actorCaller {
	p := s.w.peers[s.w.rng.IntN(len(s.w.peers))]
	if c := s.callers[p]; c.attached() && p.answers() {
		return c
	}
	return nil
}

// calls schedules n random moments between now and within from now. At each, one program makes one
// to three calls of one counter.
func (s *service) calls(n int, within time.Duration) {
	w := s.w
	for range n {
		w.after(w.between(0, within), func() {
			c, actor := s.someCaller(), w.rng.IntN(len(s.counters))
			for i := w.rng.IntN(3); c != nil && i >= 0; i-- {
				c.call(actor, model.TaskID{}, func() {})
			}
		})
	}
}

// endSome has a program kill the last counter and remove the last group.
func (s *service) endSome() {
	c := s.someCaller()
	if c == nil {
		return
	}
	a, g := s.counters[len(s.counters)-1], s.groups[len(s.groups)-1]
	a.killed, g.removed = true, true
	c.submit(s.kill, &msg.Submit{Nested: []model.ObjectID{a.id.Object(model.HandleIndex)}})
	c.submit(s.remove, &msg.Submit{Args: g.id[:]})
}

func (c *actorCaller) nextID() model.TaskID {
	c.seq++
	return model.NewTaskID(c.s.j.ID, c.proc, c.seq)
}

func (c *actorCaller) submit(class int, e *msg.Submit) model.TaskID {
	e.Task, e.Class, e.Proc = c.nextID(), c.p.classID(c.s.j, class), c.proc
	c.p.step(e)
	return e.Task
}

// someArguments draws none, a stored value, or the result of a task that is yet to run.
func (c *actorCaller) someArguments() []model.ObjectID {
	switch c.s.w.rng.IntN(10) {
	case 0:
		id := c.nextID().Object(0)
		c.p.step(&msg.Put{Object: id, Proc: c.proc, Value: c.p.keep(id, c.s.w.storedSize(large), content{})})
		return []model.ObjectID{id}
	case 1:
		return []model.ObjectID{c.submit(0, &msg.Submit{Args: args(c.s.argument)}).Object(0)}
	}
	return nil
}

// call calls a counter, and runs then when the result or a failure has come. parent is the call
// that a counter is serving while it makes this one, and zero for a program.
func (c *actorCaller) call(actor int, parent model.TaskID, then func()) {
	s, w := c.s, c.s.w
	retries := w.rng.IntN(4) / 3
	call := &Call{Actor: actor, From: w.now, by: c, retries: retries > 0, large: w.chance(0.1)}
	e := &msg.Submit{
		Parent: parent, Args: args(len(w.Calls)), Deps: c.someArguments(),
		Nested: []model.ObjectID{s.counters[actor].id.Object(model.HandleIndex)},
	}
	w.Calls = append(w.Calls, call)
	call.deps = e.Deps
	call.id = c.submit(s.methods[retries], e)
	result := call.id.Object(0)
	c.open[result] = func(n *msg.Notify) {
		c.p.value(n, c.proc, func(v content, failed bool) {
			if c.open[result] == nil || !c.attached() {
				return
			}
			delete(c.open, result)
			call.To, call.Answered, call.Incarnation, call.Count = w.now, !failed, uint32(v.sum>>32), uint32(v.sum)
			if failed {
				s.failed(call, &n.Value)
			}
			c.p.step(&msg.Release{Proc: c.proc, Objects: []model.ObjectID{result}})
			then()
		})
	}
	c.p.step(&msg.Want{Proc: c.proc, Objects: []model.ObjectID{result}})
	if len(e.Deps) > 0 {
		c.p.step(&msg.Release{Proc: c.proc, Objects: e.Deps})
	}
}

func (c *actorCaller) notify(n *msg.Notify) {
	if take := c.open[n.Object]; take != nil && n.Wanted {
		take(n)
	}
}

func (c *actorCaller) stream(*msg.StreamState)  {}
func (c *actorCaller) cancelled(*msg.Cancelled) {}

// incarnation is one life of a counter: a worker that has run its constructor. It can call other
// counters.
type incarnation struct {
	*actorCaller
	k *worker

	// creation is the constructor's task, which lasts as long as the incarnation.
	creation *msg.Execute

	// actor is the counter's index in service.counters.
	actor int

	// number identifies the incarnation among those of all counters, counting from 1.
	number uint32

	// count is how many calls it has begun.
	count uint32

	// queue holds the calls that it has not answered. The first one is running.
	queue []*msg.Execute

	// last has, for each caller, the sequence number of the latest call that was begun for the
	// first time.
	last map[model.ProcID]uint32
}

// execute handles a task if it is a counter's constructor or a call of a counter, and reports
// whether it was.
func (s *service) execute(k *worker, e *msg.Execute) bool {
	if s == nil {
		return false
	}
	if a := k.actor; a != nil {
		a.queue = append(a.queue, e)
		if len(a.queue) == 1 {
			a.begin()
		}
		return true
	}
	actor := slices.IndexFunc(s.counters, func(c *counter) bool { return c.id == e.Task })
	if actor < 0 {
		return false
	}
	k.actor = &incarnation{
		actorCaller: s.newCaller(k.p, k.proc), k: k, creation: e, actor: actor, number: uint32(len(s.incarnations) + 1),
		last: map[model.ProcID]uint32{},
	}
	s.incarnations = append(s.incarnations, k.actor)
	k.p.attached[k.proc] = k.actor
	k.actor.later(5*time.Millisecond, func() {
		k.p.step(&msg.Yield{Worker: k.id, Task: e.Task, Award: e.Award, Outcome: msg.Outcome{Value: inline(content{})}})
	})
	return true
}

// later runs f after d, unless the worker has died by then.
func (a *incarnation) later(d time.Duration, f func()) {
	a.p.at(d, func() {
		if a.k.alive {
			f()
		}
	})
}

// begin runs the first call of the queue. Some call the next counter before they answer.
func (a *incarnation) begin() {
	w, e := a.s.w, a.queue[0]
	a.s.begins(a, e)
	a.count++
	finish := func() { a.later(w.between(0, 5*time.Millisecond), a.finish) }
	if next := a.actor + 1; next < len(a.s.counters) && w.chance(0.2) {
		a.call(next, e.Task, finish)
	} else {
		finish()
	}
}

// finish answers the running call with the incarnation's number and count, and begins the next.
func (a *incarnation) finish() {
	e, answer := a.queue[0], content{sum: uint64(a.number)<<32 | uint64(a.count)}
	v := inline(answer)
	if a.s.w.Calls[number(e.Args)].large {
		v = a.p.keep(e.Task.Object(0), a.s.w.storedSize(large), answer)
	}
	a.queue = a.queue[1:]
	a.p.step(&msg.Result{Worker: a.k.id, Task: e.Task, Award: e.Award, Outcomes: []msg.Outcome{{Value: v}}})
	if len(a.queue) > 0 {
		a.begin()
	}
}

// stop ends the counter in order, if its creation task is stopped. Its calls run on.
func (a *incarnation) stop(e *msg.Stop) {
	if e.Task == a.creation.Task {
		a.later(time.Second, func() { a.k.end("stopped") })
	}
}
