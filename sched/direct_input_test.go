package sched

import (
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Invariant 10: a peer is believed only about its own calls, and a route takes no value that the owner must know.
func TestRoutesRefuseWhatNoPeerWouldSend(t *testing.T) {
	t.Run("a call of another process", func(t *testing.T) {
		k := newTalk(t)
		last := lastSent[*msg.DirectCalls](k.cluster)
		k.wantValue(k.call(k.echo))
		forged := **last
		forged.Calls = slices.Clone(forged.Calls)
		forged.Calls[0].Call.Task = model.NewTaskID(k.owner.job, k.owner.driver, 1000)
		k.far.step(&msg.Received{From: k.near.id, Msg: &forged})
		k.wantValue(k.call(k.echo))
		if k.runs[forged.Calls[0].Call.Task] > 0 {
			t.Error("it has run")
		}
	})
	t.Run("a stored result", func(t *testing.T) {
		k := newTalk(t)
		last := lastSent[*msg.DirectCalls](k.cluster)
		id := k.call(k.hang)
		k.near.step(&msg.Received{From: k.far.id, Msg: &msg.DirectAnswers{
			Job: k.owner.job, Route: (*last).Route, Received: 2, Results: []msg.TaskResult{
				{Task: id.Task(), Award: msg.FirstAward, Outcomes: []msg.Outcome{{Value: storedAt(k.far, id)}}},
			},
		}})
		k.wantDetours(msg.DetourFailure, 1)
	})
	t.Run("a grant of another peer", func(t *testing.T) {
		k := newTalk(t)
		last := lastSent[*msg.DirectCalls](k.cluster)
		k.wantValue(k.call(k.echo))
		route := msg.Route{ID: (*last).Route, Proc: k.caller.proc, Actor: k.callee}
		k.near.step(&msg.Received{From: k.owner.id, Msg: &msg.RouteOpened{Route: route, Ticket: 1}})
		k.wantValue(k.call(k.echo))
	})
	t.Run("a class that is no method", func(t *testing.T) {
		k := newTalk(t)
		last := lastSent[*msg.RouteClass](k.cluster)
		k.wantValue(k.call(k.near.define("other", echoing, methodOpts(0))))
		forged := **last
		forged.Class.Options.Method = nil
		k.far.step(&msg.Received{From: k.near.id, Msg: &forged})
		k.run(10 * time.Second)
		k.wantFreeCallee()
	})
	t.Run("a call of an unknown class", func(t *testing.T) {
		k := newTalk(t)
		k.call(9999)
		k.wantValue(k.call(k.echo))
	})
	t.Run("the bytes of another object", func(t *testing.T) {
		k := newTalk(t)
		id := k.caller.nextID().Object(0)
		k.near.step(&msg.Put{
			Object: id, Proc: k.caller.proc, Value: storedAt(k.near, k.driver.nextID().Object(0)), WasPrivate: true,
		})
		k.near.step(&msg.Want{Proc: k.caller.proc, Objects: []model.ObjectID{id}})
		k.wantFailure(id, model.CodeRefused)
	})
	t.Run("a call without a handle", func(t *testing.T) {
		k := newTalk(t)
		k.wantFailure(k.caller.submit(k.echo), model.CodeRefused)
	})
}

func TestCallsOnAnUnknownRouteAreTurnedAway(t *testing.T) {
	k := newTalk(t)
	last := lastSent[*msg.DirectAnswers](k.cluster)
	for _, job := range []model.JobID{k.owner.job, {99}} {
		k.far.step(&msg.Received{From: k.near.id, Msg: &msg.DirectCalls{Job: job, Route: 7}})
		if m := *last; m == nil || m.Job != job || !m.Closed || m.Received != msg.UnknownCount {
			t.Errorf("the answer is %+v", m)
		}
	}
}
