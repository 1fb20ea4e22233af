package sched

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// talk is a cluster for scripted tests of private calls. The job's owner has no workers. The test speaks for an actor
// at the near peer, whose route to the callee at the far peer is open.
type talk struct {
	*cluster
	owner, near, far *site
	driver, caller   *speaker
	callee           model.TaskID
	// echo answers at once with its arguments, and hang when the test says so.
	echo, hang msg.ClassID
}

// speaker is a process whose requests a test makes. They belong to the task parent.
type speaker struct {
	*site
	actor, parent model.TaskID
	proc          model.ProcID
	count         uint32
}

var (
	echoing = &kind{run: time.Millisecond}
	hanging = &kind{do: func(*site, *msg.Execute) {}}
)

func newTalk(t *testing.T, change ...func(*model.Options)) *talk {
	t.Helper()
	return newTalkOf(t, (*site).start, change...)
}

func newTalkOf(t *testing.T, start func(*site) *site, change ...func(*model.Options)) *talk {
	t.Helper()
	k := &talk{cluster: newCluster(t, 0, 0)}
	k.owner, k.near, k.far = k.add("owner", 0, nil, onNeed), k.add("near", 1, nil, onNeed), k.add("far", 1, nil, onNeed)
	start(k.owner)
	k.run(time.Second)
	k.driver = &speaker{site: k.owner, proc: k.owner.driver, count: 1 << 20}
	k.near.job, k.far.job = k.owner.job, k.owner.job
	k.caller, k.callee = k.speakerAt(k.near), k.actorAt(k.far, change...)
	k.echo, k.hang = k.near.define("echo", echoing, methodOpts(0)), k.near.define("hang", hanging, methodOpts(0))
	k.wantValue(k.call(k.echo))
	k.run(5 * time.Second)
	if paths := k.paths(); paths.Direct != 1 {
		t.Fatalf("the first call was not direct: %+v", paths)
	}
	return k
}

// actorAt starts an actor that needs no CPU.
func (k *talk) actorAt(s *site, change ...func(*model.Options)) model.TaskID {
	o := actorOpts(0, model.ActorOptions{})
	o.CPU, o.Strategy = 0, onPeer(s).Strategy
	for _, f := range change {
		f(&o)
	}
	id := k.owner.submit(k.owner.define(k.owner.newName(), idleActor, o)).Task()
	k.run(time.Second)
	k.driver.release(id.Object(0))
	return id
}

func (s *site) newName() string { return fmt.Sprint(s.id, s.nextC) }

func (k *talk) speakerAt(s *site) *speaker {
	return s.speakerOf(k.actorAt(s))
}

// speakerOf returns the process that runs a task or an actor.
func (s *site) speakerOf(id model.TaskID) *speaker {
	return &speaker{site: s, actor: id, parent: id, proc: s.procs[s.execs[id].Worker]}
}

// within returns the speaker's process while it runs a call.
func (p *speaker) within(e *msg.Execute) *speaker {
	p.count += 1000
	return &speaker{site: p.site, actor: p.actor, parent: e.Task, proc: p.proc, count: p.count - 500}
}

// callOf calls an actor's method of some kind.
func (p *speaker) callOf(actor model.TaskID, k *kind, set ...func(*msg.Submit)) model.ObjectID {
	return p.submit(p.define(p.newName(), k, methodOpts(0)), append([]func(*msg.Submit){on(actor)}, set...)...)
}

// occupy has one speaker make a call of another that lasts until the test ends it.
func (k *talk) occupy(p, by *speaker) *msg.Execute {
	id := by.callOf(p.actor, hanging)
	k.run(200 * time.Millisecond)
	return p.execs[id.Task()]
}

// oversized makes a call too large for a route.
var oversized = withArgs(make([]byte, 1<<20+1))

// watchOrder returns a function that checks in which order some calls have run since.
func (k *talk) watchOrder() (want func(...model.ObjectID)) {
	var order []model.ObjectID
	k.ranAt = func(id model.TaskID) { order = append(order, id.Object(0)) }
	return func(want ...model.ObjectID) {
		k.t.Helper()
		k.run(3 * time.Second)
		got := slices.DeleteFunc(order, func(id model.ObjectID) bool { return !slices.Contains(want, id) })
		if !slices.Equal(got, want) {
			k.t.Errorf("the calls have run in the order %v, want %v", got, want)
		}
	}
}

// isAlive reports whether an actor runs, and has not been asked to end.
func (k *talk) isAlive(actor model.TaskID) bool {
	a := k.owner.c.ownerOf(k.owner.job).State.Actor(actor)
	return a != nil && a.Alive() && !a.Dying
}

// fail ends an execution with an error of its function.
func (s *site) fail(e *msg.Execute, status model.Status) {
	s.over(&msg.Result{
		Worker: e.Worker, Task: e.Task, Award: e.Award, Status: status, Run: time.Millisecond,
		Outcomes: []msg.Outcome{{Value: failure("as planned")}},
	})
}

func onNeed(c *Config)            { c.Publishing = msg.PublishOnNeed }
func restarting(o *model.Options) { o.MaxRetries = -1 }
func unordered(o *model.Options)  { o.Actor.Unordered, o.Actor.Concurrency = true, 100 }

// twoParts are the options of a method with two results.
func twoParts() model.Options {
	o := methodOpts(0)
	o.NumReturns = 2
	return o
}

// inside puts refs into the arguments of a call.
func inside(ids ...model.ObjectID) func(*msg.Submit) {
	return func(e *msg.Submit) { e.Nested = append(e.Nested, ids...) }
}

func (p *speaker) nextID() model.TaskID {
	p.count++
	return model.NewTaskID(p.job, p.proc, p.count)
}

// submit makes a call, and returns its result.
func (p *speaker) submit(cl msg.ClassID, set ...func(*msg.Submit)) model.ObjectID {
	e := &msg.Submit{Task: p.nextID(), Class: cl, Proc: p.proc, Parent: p.parent, Args: []byte("x")}
	for _, f := range set {
		f(e)
	}
	p.step(e)
	return e.Task.Object(0)
}

func (p *speaker) put(v msg.Value) model.ObjectID {
	id := p.nextID().Object(0)
	if v.Kind == msg.Stored {
		v.Store, p.store[id] = id, true
	}
	p.step(&msg.Put{Object: id, Proc: p.proc, Value: v})
	return id
}

func (p *speaker) release(ids ...model.ObjectID) { p.step(&msg.Release{Proc: p.proc, Objects: ids}) }

// call has the caller call the callee.
func (k *talk) call(cl msg.ClassID, set ...func(*msg.Submit)) model.ObjectID {
	return k.caller.submit(cl, append([]func(*msg.Submit){on(k.callee)}, set...)...)
}

func withArgs(b []byte) func(*msg.Submit) { return func(e *msg.Submit) { e.Args = b } }

// begun returns the execution of a call of the callee, once that has it.
func (k *talk) begun(id model.ObjectID) *msg.Execute {
	k.t.Helper()
	k.run(10 * time.Millisecond)
	e := k.far.execs[id.Task()]
	if e == nil {
		k.t.Fatalf("call %d has not begun", id.Task().Seq())
	}
	return e
}

// endCallee has the callee's process end.
func (k *talk) endCallee() {
	worker := k.far.execs[k.callee].Worker
	delete(k.far.queues, worker)
	k.far.step(&msg.WorkerGone{Worker: worker, Reason: "signal: killed"})
}

func (k *talk) endCaller() {
	k.near.step(&msg.WorkerGone{Worker: k.near.execs[k.caller.actor].Worker, Reason: "signal: killed"})
}

// storedAt makes a large value of an object at a site.
func storedAt(s *site, id model.ObjectID) msg.Value {
	s.store[id] = true
	return msg.Value{Kind: msg.Stored, Size: 1 << 20, Store: id}
}

// wantValue gives the caller a moment to get results.
func (k *talk) wantValue(ids ...model.ObjectID) {
	k.t.Helper()
	k.run(100 * time.Millisecond)
	k.near.all(ids)
}

func (k *talk) wantFailure(id model.ObjectID, code model.Code) {
	k.t.Helper()
	k.run(100 * time.Millisecond)
	if v := k.near.values[id]; v.Kind != msg.Failed || v.Code != code {
		k.t.Fatalf("call %d has the value %+v (%v), want %s", id.Task().Seq(), v, v.Failure, code)
	}
}

func (k *talk) paths() msg.Paths { return k.owner.c.Jobs()[0].Paths }

func (k *talk) wantDetours(why msg.Detour, want int) {
	k.t.Helper()
	k.run(100 * time.Millisecond)
	if got := k.paths().Detours[why]; got != want {
		k.t.Fatalf("%d calls have passed the owner because %s, want %d: %+v", got, why, want, k.paths())
	}
}

// lastSent returns where the last message of a type that any peer sends from now on is kept.
func lastSent[M msg.Message](tw *cluster) *M {
	var last M
	tw.onSend = func(_ string, m msg.Message) {
		if m, ok := m.(M); ok {
			last = m
		}
	}
	return &last
}
