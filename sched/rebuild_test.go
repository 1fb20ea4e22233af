package sched

import (
	"runtime/debug"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// simWithLineage is a core that has seen another peer, so it remembers how objects were made.
func simWithLineage(t *testing.T) *sim {
	s := newSim(t, 4)
	s.one(&msg.PeerUp{Peer: "other", Tag: 9})
	return s
}

func bytesOf(task model.TaskID) msg.Value {
	return msg.Value{Kind: msg.Stored, Size: 9, Store: task.Object(0)}
}

// rebuild loses a task's first result and asks for it.
func (s *sim) rebuild(task model.TaskID) {
	s.one(&msg.ObjectLost{Object: task.Object(0)})
	s.want(task.Object(0))
}

// invariant 1: neither Cancel nor the end of the call's context takes a result back.
func TestCancelLeavesARebuildAlone(t *testing.T) {
	s := simWithLineage(t)
	task := s.submit(s.define(opts()))
	s.result(task, model.StatusOK, bytesOf(task))
	s.rebuild(task)
	why := model.Fail(model.CodeCancelled, "over")
	over := &msg.Cancel{Proc: s.driver, Calls: []msg.Span{{From: 1, To: 2}}, Why: why}
	s.expect("tasks that the context stops", len(find[*msg.Stop](s.one(over))), 0)
	answers := find[*msg.Cancelled](s.one(&msg.Cancel{Proc: s.driver, Request: 1, Task: task, Force: true}))
	if len(answers) != 1 || answers[0].Outcome != model.CancelAlreadyDone {
		t.Fatalf("Cancel answers %+v", answers)
	}
	s.result(task, model.StatusOK, bytesOf(task))
	s.expect("the result", s.values[task.Object(0)].Kind, msg.Stored)
}

func TestALongChainIsRebuiltWithoutRecursion(t *testing.T) {
	s := simWithLineage(t)
	s.nocheck = true // it would take quadratic time
	class := s.define(opts())
	first := s.submit(class)
	s.result(first, model.StatusOK, bytesOf(first))
	last := first
	for range 10_000 {
		next := s.submit(class, deps(last))
		s.one(&msg.ArgsReady{Task: next, Award: 1})
		s.result(next, model.StatusOK, bytesOf(next))
		s.release(last.Object(0))
		last = next
	}
	defer debug.SetMaxStack(debug.SetMaxStack(4 << 20))
	s.rebuild(last)
	s.expect("the first of the chain", s.state(first), model.Running)
}

func TestAStreamStaysCompleteWhileAnItemIsRebuilt(t *testing.T) {
	s := simWithLineage(t)
	task := s.submit(s.define(opts(func(o *model.Options) { o.Generator = true })))
	e := s.exec(task)
	s.one(&msg.Yield{Worker: e.Worker, Task: task, Award: e.Award, Outcome: msg.Outcome{Value: bytesOf(task)}})
	s.result(task, model.StatusOK)
	s.rebuild(task)
	completed := task.Object(model.CompletedIndex)
	s.borrow(completed)
	s.want(completed)
	s.expect("the stream's end", s.values[completed].Kind, msg.Inline)
}

// A task that needed such a value would be stalled and made ready for ever, within one step.
func TestAResultCannotNameAnothersBytes(t *testing.T) {
	s := newSim(t, 4)
	class := s.define(opts())
	other, forged := s.submit(class), s.submit(class)
	s.result(forged, model.StatusOK, bytesOf(other))
	s.failed(forged.Object(0), model.CodeRefused)
}
