package executor

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func (r *rig) assignUnlogged(cl *Class) msg.Mark {
	r.seq++
	a := msg.Assigned{Task: model.NewTaskID(cl.job.id, 1, r.seq), Award: award, Unlogged: true}
	r.do(func() { cl.Assign(&msg.Assign{Class: cl.id, Tasks: []msg.Assigned{a}}) })
	return msg.Mark{Task: a.Task, Award: a.Award}
}

func (r *rig) proceed(cl *Class, marks ...msg.Mark) {
	r.do(func() { cl.job.Proceed(&msg.Proceed{Job: cl.job.id, Tasks: marks}) })
}

// shortClass is one whose tasks are sent ahead to a busy worker. One of them runs.
func (r *rig) shortClass() *Class {
	cl := r.class()
	for range 50 {
		r.assign(cl, 0)
		r.finish(r.last(), time.Microsecond)
	}
	r.execs, r.results = nil, nil
	r.assign(cl, 0)
	return cl
}

func TestOnlyItsOwnProceedStartsAHeldTask(t *testing.T) {
	r := newRig(t, 1)
	cl := r.class()
	held := r.assignUnlogged(cl)
	r.proceed(cl, msg.Mark{Task: held.Task, Award: award - 1}, msg.Mark{Award: award})
	r.expect("starts", len(r.execs), 0)
	r.proceed(cl, held)
	r.expect("starts", len(r.execs), 1)
}

func TestAHeldTaskFollowsOneThatRuns(t *testing.T) {
	r := newRig(t, 1)
	cl := r.shortClass()
	r.proceed(cl, r.assignUnlogged(cl))
	r.expect("tasks that the worker has got", len(r.execs), 2)
}

func TestTheTasksBehindAHeldOneGoOnWhenItIsCancelled(t *testing.T) {
	r := newRig(t, 1)
	cl := r.shortClass()
	held := r.assignUnlogged(cl)
	behind := r.assign(cl, 0)
	for range 10 { // A worker gets several tasks ahead only from a long queue.
		r.assign(cl, 0)
	}
	r.expect("the task behind is held", cl.job.attempts[behind].held, true)
	r.expect("tasks that the worker has got", len(r.execs), 1)
	r.do(func() { cl.job.Stop(&msg.StopTask{Task: held.Task, Award: award}) })
	r.expect("it is still held", cl.job.attempts[behind].held, false)
	r.expect("the worker's next task", r.execs[1].Task, behind)
}

func TestEachHeldTaskGoesBackInTime(t *testing.T) {
	r := newRig(t, 3)
	cl := r.class()
	r.assignUnlogged(cl)
	r.wait(time.Second)
	r.assignUnlogged(cl)
	r.wait(leastProceedWait - time.Second)
	r.expect("tasks that went back", len(r.results), 1)
	r.wait(2 * leastProceedWait)
	r.expect("tasks that went back", len(r.results), 2)
	r.assignUnlogged(cl)
	r.wait(4 * leastProceedWait)
	r.expect("tasks that went back", len(r.results), 3)
}

func TestManyHeldTasksDoubleTheWaitOnlyOnce(t *testing.T) {
	r := newRig(t, 4)
	cl := r.class()
	for range 4 {
		r.assignUnlogged(cl)
	}
	r.wait(time.Hour)
	r.assignUnlogged(cl)
	r.wait(2 * leastProceedWait)
	r.expect("tasks that went back", len(r.results), 5)
}

// The age of a call that is killed for memory says for how long its function is held back.
func TestAHeldTaskHasNoAge(t *testing.T) {
	r := newRig(t, 1)
	cl := r.class()
	held := r.assignUnlogged(cl)
	r.wait(time.Second)
	r.expect("its age", cl.job.attempts[held.Task].age(), time.Duration(0))
}
