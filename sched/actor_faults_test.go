package sched

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/testmode"
)

// count is the answer of a counter: which incarnation it is, and how many calls that has run.
type count struct{ incarnation, n int }

// counters is a cluster with one counter actor, which restarts without end.
type counters struct {
	*cluster
	actor   model.TaskID
	add     *kind
	state   map[process]*count
	last    map[model.ProcID]uint32 // of each caller, the last call that has run
	history []porcupine.Operation
	open    map[model.ObjectID]*site // calls without an answer
}

type process struct {
	at     *site
	worker msg.WorkerID
}

func newCounters(t *testing.T, owner func(*site) *site) *counters {
	return newCountersWith(t, model.ActorOptions{}, owner)
}

func newCountersWith(t *testing.T, options model.ActorOptions, owner func(*site) *site) *counters {
	c := &counters{
		cluster: newCluster(t, 5, 2), state: map[process]*count{}, last: map[model.ProcID]uint32{},
		open: map[model.ObjectID]*site{},
	}
	first := owner(c.sites[0])
	c.run(time.Second)
	creation := actorOpts(-1, options)
	creation.Strategy = model.Strategy{Kind: model.StrategyAffinity, Peer: c.sites[1].id, Soft: true}
	c.actor = first.submit(first.define("new", &kind{do: func(s *site, e *msg.Execute) {
		delete(s.queues, e.Worker) // its calls do not wait for it
		c.state[process{s, e.Worker}] = &count{incarnation: int(e.Attempt)}
		s.step(&msg.Yield{Worker: e.Worker, Task: e.Task, Award: e.Award, Outcome: msg.Outcome{Value: inline("")}})
	}}, creation)).Task()
	c.add = &kind{do: func(s *site, e *msg.Execute) {
		if c.runs[e.Task] > 1 {
			t.Fatalf("call %s runs twice", e.Task)
		}
		if last := c.last[e.Task.Proc()]; e.Task.Seq() < last {
			t.Fatalf("call %s runs after number %d of its caller", e.Task, last)
		}
		c.last[e.Task.Proc()] = e.Task.Seq()
		state := c.state[process{s, e.Worker}]
		state.n++
		answer := inline(fmt.Sprint(state.incarnation, state.n))
		c.after(time.Millisecond, func() { s.finish(e, answer) })
	}}
	c.run(time.Second)
	return c
}

// caller makes a program at a site that calls the counter, now and then with an unready argument.
func (c *counters) caller(s *site, rng *rand.Rand) func() {
	add := s.define("add", c.add, methodOpts(0))
	slow := s.define("slow", &kind{run: 20 * time.Millisecond}, opts(func(o *model.Options) { o.MaxRetries = -1 }))
	return func() {
		if s.dead || !s.attachedTo(c.actor.Job()) {
			return
		}
		e := &msg.Submit{Class: add, Proc: s.driver, Nested: []model.ObjectID{handleOf(c.actor)}}
		if rng.IntN(10) == 0 {
			e.Deps = []model.ObjectID{s.submit(slow)}
		}
		s.seq++
		e.Task = model.NewTaskID(s.job, s.driver, s.seq)
		result, from := e.Task.Object(0), c.now
		c.open[result] = s
		s.waits[result] = func(v msg.Value) {
			delete(c.open, result)
			var answer count
			if _, err := fmt.Sscan(string(v.Bytes), &answer.incarnation, &answer.n); err == nil {
				op := porcupine.Operation{Call: from.UnixNano(), Output: answer, Return: c.now.UnixNano()}
				c.history = append(c.history, op)
			} else if v.Code != model.CodeActorUnavailable {
				c.t.Fatalf("call %s has failed: %v", e.Task, v.Failure)
			}
		}
		s.step(e)
		s.want(result)
	}
}

// killWorker ends the process of the counter, if it has one.
func (c *counters) killWorker() {
	for _, s := range c.sites {
		for _, w := range s.c.Workers() {
			if w.Actor == c.actor {
				delete(s.queues, w.ID)
				s.step(&msg.WorkerGone{Worker: w.ID, Reason: "signal: killed"})
			}
		}
	}
}

// check wants an answer to every call whose caller is still there, and a history of one counter: once an
// incarnation has answered, no earlier one does. Calls that failed may have run, so counts may be skipped.
func (c *counters) check() {
	c.run(time.Minute)
	for id, s := range c.open {
		if !s.dead && s.attachedTo(id.Job()) {
			c.t.Fatalf("call %s at %s has no answer", id, s.id)
		}
	}
	model := porcupine.Model{
		Init: func() any { return count{} },
		Step: func(state, _, output any) (bool, any) {
			was, is := state.(count), output.(count)
			return is.incarnation > was.incarnation || is.incarnation == was.incarnation && is.n > was.n, is
		},
	}
	if !porcupine.CheckOperations(model, c.history) {
		c.t.Fatalf("the answers are not those of one counter: %+v", c.history)
	}
	if len(c.history) == 0 {
		c.t.Fatal("no call was answered")
	}
}

// around has the callers call shortly before and after the present moment plus a lead.
func (c *counters) around(lead time.Duration, rng *rand.Rand, callers []func()) {
	for range 6 {
		offset := time.Duration(rng.IntN(4000)-3000) * time.Microsecond
		c.after(lead+offset, callers[rng.IntN(len(callers))])
	}
}

// The invariants of actors: one incarnation answers, each caller's order holds, and a call runs at most once.
func TestACounterOfADetachedJobUnderFaults(t *testing.T) {
	for seed := range testmode.Seeds(30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 5))
			c := newCounters(t, (*site).startDetached)
			var callers []func()
			for _, s := range c.sites[2:] {
				s.attach(c.actor.Job())
				callers = append(callers, c.caller(s, rng))
			}
			owner := func() *site { return c.ownerOf(c.actor.Job()) }
			cut := func() {
				if a, b := owner(), c.sites[rng.IntN(len(c.sites))]; a != b && !b.dead {
					c.cut(a, b, time.Duration(rng.IntN(3000))*time.Millisecond)
				}
			}
			crash := func() { c.crash(owner()) }
			faults := []func(){crash, crash, cut, cut, cut, c.killWorker, func() {}}
			for _, i := range rng.Perm(len(faults)) {
				c.around(10*time.Millisecond, rng, callers)
				c.run(10 * time.Millisecond)
				faults[i]()
				c.around(time.Duration(5+rng.IntN(3000))*time.Millisecond, rng, callers)
				c.run(15 * time.Second)
			}
			c.check()
		})
	}
}

func TestAnActorKeepsItsStateWhileTheOwnerChanges(t *testing.T) {
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 6))
		c := newCounters(t, (*site).startDetached)
		c.sites[1].far = time.Duration(seed%4) * time.Millisecond // calls then come before its Inventory does
		c.sites[2].attach(c.actor.Job())
		call := []func(){c.caller(c.sites[2], rng)}
		c.around(10*time.Millisecond, rng, call)
		c.run(10 * time.Millisecond)
		c.cut(c.sites[0], c.sites[1], 100*time.Millisecond)
		c.around(100*time.Millisecond, rng, call)
		c.run(100*time.Millisecond + time.Duration(rng.IntN(12000))*time.Microsecond)
		c.crash(c.sites[0])
		c.around(time.Second, rng, call)
		c.check()
		if last := c.history[len(c.history)-1].Output; len(c.history) != 18 || last != (count{n: 18}) {
			t.Fatalf("seed %d: %d answers of 18, and the last is %+v", seed, len(c.history), last)
		}
	}
}

func TestACounterOutlivesItsMachine(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 7))
	c := newCounters(t, (*site).start)
	call := []func(){c.caller(c.sites[0], rng)}
	c.around(10*time.Millisecond, rng, call)
	c.run(10 * time.Millisecond)
	c.crash(c.sites[1])
	c.around(2*time.Second, rng, call)
	c.check()
	if last := c.history[len(c.history)-1].Output; last != (count{incarnation: 1, n: 6}) {
		t.Fatalf("the last answer is %+v", last)
	}
	held := []model.ObjectID{c.actor.Object(0), handleOf(c.actor)}
	c.sites[0].step(&msg.Release{Proc: c.sites[0].driver, Objects: held})
	c.run(time.Minute)
	for _, s := range c.sites {
		if !s.dead && !allFree(s.c) {
			t.Fatalf("%s has not got its resources back", s.id)
		}
	}
}
