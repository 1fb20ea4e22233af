package private

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/rank"
)

// The tests of package sched show what tables do together. These are about what one costs, and what its host may do.

var theJob = model.JobID{1}

const caller model.ProcID = 7

// rig is a table, and its host. It has one process, which calls one actor at another peer.
type rig struct {
	Host
	table   *Table
	step    msg.Step
	actor   model.TaskID
	count   uint32
	onTouch func()
}

func (*rig) Request(msg.Request)  {}
func (*rig) Say(msg.Message)      {}
func (*rig) ReachesOwner() bool   { return true }
func (*rig) HasLease() bool       { return true }
func (*rig) IsLinked(string) bool { return true }
func (r *rig) Touch()             { r.onTouch() }

func newRig() *rig {
	r := &rig{actor: model.NewTaskID(theJob, 1, 1), onTouch: func() {}}
	r.step = msg.Step{Now: time.Unix(1, 0), Rand: rand.New(rand.NewPCG(1, 1))}
	cfg := msg.Config{Self: "here"}
	run := executor.New(cfg, &r.step, rank.New(&r.step), nil).Open(theJob, "owner")
	r.table = New(theJob, &cfg, &r.step, run, r)
	return r
}

func (r *rig) call() *call {
	r.count++
	submit := &msg.Submit{
		Task: model.NewTaskID(theJob, caller, r.count), Proc: caller, Class: 1,
		Nested: []model.ObjectID{r.actor.Object(model.HandleIndex)},
	}
	method := model.Options{NumReturns: 1, Method: &model.MethodOptions{}}
	r.table.tryPrivately(submit, &msg.ClassOf{Class: 1, Job: theJob, Options: method})
	return r.table.calls[submit.Task]
}

func TestAJobWithoutPrivateCallsAllocatesNothingHere(t *testing.T) {
	table, task := newRig().table, model.NewTaskID(theJob, caller, 1)
	want := &msg.Want{Proc: caller, Objects: []model.ObjectID{task.Object(0)}}
	result := &msg.TaskResult{Task: task, Award: msg.FirstAward}
	for name, do := range map[string]func(){
		"a request": func() { table.Request(want) },
		"a report":  func() { table.BeforeReport(result, caller) },
		"a step":    func() { table.Run() },
	} {
		if n := testing.AllocsPerRun(10, do); n > 0 {
			t.Errorf("%s takes %g allocations", name, n)
		}
	}
}

func TestTheCallsThatWaitForAGrantShareOneTimer(t *testing.T) {
	r := newRig()
	r.call()
	before := r.step.Timers()
	for range 10 {
		r.call()
	}
	if added := r.step.Timers() - before; added != 0 {
		t.Errorf("ten more calls have set %d timers", added)
	}
}

func TestPublishingAllCallsOfARouteVisitsEachOnce(t *testing.T) {
	r := newRig()
	for range 100 {
		r.call()
	}
	visits, covered := 0, map[*route]uint64{}
	for _, c := range r.table.sortedCalls() {
		c.route.orderedWith(c, covered, func(*call) { visits++ })
	}
	if visits != 100 {
		t.Errorf("100 calls take %d visits", visits)
	}
}

func TestARouteThatEndsTwiceSparesItsSuccessor(t *testing.T) {
	r := newRig()
	ended := r.call().route
	ended.end()
	earlier := r.call()
	ended.end()
	if r.call().route != earlier.route {
		t.Error("a call has taken another route than the one before, and could overtake it")
	}
}

func TestAJobThatEndsSendsNoCallOfItsLastStep(t *testing.T) {
	r := newRig()
	way := r.call().route
	r.table.opened("there", &msg.RouteOpened{Route: way.name, Ticket: way.ticket})
	r.table.Close()
	if r.table.Run() || len(r.step.Out) > 0 {
		t.Errorf("the closed table has acted: %v", r.step.Out)
	}
}

func TestTheHostMayCallBackWhileTheTableActs(t *testing.T) {
	r := newRig()
	var inner *call
	r.onTouch = func() {
		r.onTouch = func() {}
		inner = r.call()
	}
	if outer := r.call(); outer.phase != isReady || inner.phase != isReady {
		t.Errorf("the calls are in the phases %d and %d", outer.phase, inner.phase)
	}
}
