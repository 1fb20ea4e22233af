package sched

import (
	"fmt"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// The figures in this file are those in the comment of package private.

func (k *talk) wantReached(s *site, bound msg.Bound) {
	k.t.Helper()
	if s.c.Counts().Reached[bound] == 0 {
		k.t.Errorf("%s has not counted that it has reached its bound of %s", s.id, bound)
	}
}

func TestCallsBeyondAFullRouteGoThroughTheOwner(t *testing.T) {
	k := newTalk(t)
	args := make([]byte, 1<<20)
	var ids []model.ObjectID
	for range 17 {
		ids = append(ids, k.call(k.echo, withArgs(args)))
	}
	k.wantValue(ids...)
	k.wantDetours(msg.DetourFull, 1)
	k.wantReached(k.near, msg.BoundRoutes)
}

func TestCallsBeyondWhatAPeerServesGoThroughTheOwner(t *testing.T) {
	k := newTalk(t)
	k.quick = true
	args := make([]byte, 1<<20)
	e := k.begun(k.call(k.hang))
	results := map[*site][]model.ObjectID{}
	for i := range 17 {
		s := k.add(fmt.Sprint("caller", i), 1, nil, onNeed)
		s.job = k.owner.job
		p := k.speakerAt(s)
		echo := s.define("echo", echoing, methodOpts(0))
		for range 16 {
			results[s] = append(results[s], p.submit(echo, on(k.callee), withArgs(args)))
		}
		k.run(10 * time.Millisecond)
	}
	k.wantReached(k.far, msg.BoundRoutes)
	k.far.finish(e, inline(""))
	k.run(time.Second)
	for s, ids := range results {
		s.all(ids)
	}
}

func TestAPeerHasABoundedNumberOfInlets(t *testing.T) {
	k := newTalk(t)
	k.quick, k.far.mute = true, true
	for id := range uint64(1<<16 + 1) {
		k.far.step(&msg.Received{From: k.owner.id, Msg: &msg.RouteOrder{
			Kind: msg.RouteGrant, Route: msg.Route{ID: id, Proc: k.caller.proc, Actor: k.callee}, Peer: k.near.id,
			Incarnation: k.far.execs[k.callee].Award,
		}})
	}
	k.wantReached(k.far, msg.BoundRoutes)
	if n := k.far.c.Counts().Inlets; n != 1<<16 {
		t.Errorf("the peer has %d inlets", n)
	}
}

func TestAFullTableSendsCallsThroughTheOwnerAndMakesRoom(t *testing.T) {
	k := newTalk(t)
	k.quick = true
	stream := k.stream(true)
	value := msg.Value{Kind: msg.Inline, Bytes: make([]byte, 64<<10)}
	var puts []model.ObjectID
	for range 1024 {
		puts = append(puts, k.caller.put(value))
	}
	k.run(100 * time.Millisecond)
	k.wantDetours(msg.DetourFull, 1)
	if st := k.near.streams[stream]; st == nil || st.Produced != 3 {
		t.Errorf("the stream is at %+v", st)
	}
	k.wantValue(k.call(k.echo))
	k.wantDetours(msg.DetourFull, 2)
	k.wantReached(k.near, msg.BoundPrivate)

	k.run(5 * time.Second)
	k.wantValue(k.call(k.echo))
	k.wantDetours(msg.DetourFull, 2)
	k.caller.step(&msg.Want{Proc: k.caller.proc, Objects: puts})
	k.wantValue(puts...)
}

func TestMessagesOfARouteStaySmall(t *testing.T) {
	k := newTalk(t)
	mostCalls, mostResults := 0, 0
	k.onSend = func(_ string, m msg.Message) {
		switch m := m.(type) {
		case *msg.DirectCalls:
			mostCalls = max(mostCalls, len(m.Calls))
		case *msg.DirectAnswers:
			mostResults = max(mostResults, len(m.Results))
		}
	}
	k.far.unread = map[msg.WorkerID][]msg.Result{}
	instant := k.near.define("instant", &kind{}, methodOpts(0))
	ids := []model.ObjectID{k.call(instant, deps(k.call(k.echo).Task()))} // The others wait behind it.
	for range 10 {
		ids = append(ids, k.call(instant, withArgs(make([]byte, 600<<10))))
	}
	k.wantValue(ids...)
	if mostCalls > 3 || mostResults > 3 {
		t.Errorf("one message has had %d calls, and one %d results", mostCalls, mostResults)
	}
}

func TestALargeAnswerIsAcknowledgedAtOnce(t *testing.T) {
	k := newTalk(t)
	args := withArgs(make([]byte, 600<<10))
	k.wantValue(k.call(k.echo, args), k.call(k.echo, args))
	if k.far.c.Needs(k.near.id) {
		t.Error("the actor's peer still keeps the results")
	}
}

func TestTheOwnerGetsAllCountsAndASampleOfPrivateCalls(t *testing.T) {
	k := newTalk(t)
	k.quick = true
	sampled := map[string]int{}
	k.onSend = func(_ string, m msg.Message) {
		if tally, ok := m.(*msg.Tally); ok {
			for _, sample := range tally.Samples {
				sampled[sample.Function] += len(sample.Calls)
			}
		}
	}
	unrecorded := methodOpts(0)
	unrecorded.NoEvents = true
	k.wantValue(k.call(k.near.define("unrecorded", echoing, unrecorded)))
	instant := k.near.define("instant", &kind{}, methodOpts(0))
	for range 2000 {
		k.caller.release(k.call(instant))
	}
	k.run(100 * time.Millisecond)
	e := k.begun(k.call(k.hang))
	k.far.fail(e, model.StatusFailed)
	k.run(10 * time.Second)
	if got := fmt.Sprint(sampled); got != "map[hang:1 instant:1000]" {
		t.Errorf("the samples have %s", got)
	}
	k.wantReached(k.near, msg.BoundSamples)
	if n := k.paths().Direct; n != 2003 {
		t.Errorf("the owner counts %d direct calls", n)
	}

	for range 2 { // Tokens return with a tally.
		k.wantValue(k.call(k.echo))
		k.run(2 * time.Second)
	}
	if sampled["echo"] == 0 {
		t.Error("sampling has not resumed")
	}
}

func TestClassesOfPrivateTasksGoWhenTheyAreUnused(t *testing.T) {
	k := newTalk(t)
	k.quick = true
	awaited := k.call(k.hang)
	waiting := k.near.define("waiting", echoing, opts())
	last := k.caller.submit(waiting, deps(awaited.Task()))
	k.near.step(&msg.ClassesReleased{Classes: []msg.ClassID{waiting}})
	for i := range 3 * sweepAfter {
		cl := k.near.define(fmt.Sprint("f", i), echoing, opts())
		id := k.caller.submit(cl)
		k.near.step(&msg.ClassesReleased{Classes: []msg.ClassID{cl}})
		k.run(5 * time.Millisecond)
		k.caller.release(id)
	}
	k.far.finish(k.begun(awaited), inline(""))
	k.wantValue(last)
	if n, err := k.near.c.Counts().Classes, k.near.c.Check(); n > 2*sweepAfter || err != nil {
		t.Errorf("the peer has %d classes: %v", n, err)
	}
}

func TestADirectCallTakesOneMessageEachWayAndAnAck(t *testing.T) {
	k := newTalk(t)
	clear(k.sent)
	k.wantValue(k.caller.callOf(k.actorAt(k.far), echoing))
	k.run(10 * time.Second)
	if calls, answers := k.sent["*msg.DirectCalls"], k.sent["*msg.DirectAnswers"]; calls != 2 || answers != 1 {
		t.Errorf("the caller's peer has sent %d messages, and the actor's %d", calls, answers)
	}
}

func TestTheCountOfADirectCallsOwnCallsTravelsWithItsResult(t *testing.T) {
	k := newTalk(t)
	relay, before := k.speakerAt(k.far), k.paths().Direct
	outer := k.occupy(k.caller, k.driver)
	inner := k.occupy(relay, k.caller.within(outer))
	relay.within(inner).callOf(k.callee, echoing)
	k.run(10 * time.Millisecond)
	k.far.finish(inner, inline(""))
	k.run(10 * time.Millisecond)
	k.near.finish(outer, inline(""))
	k.run(10 * time.Millisecond)
	if n := k.paths().Direct - before; n != 2 {
		t.Errorf("with the driver's result, the owner has counted %d of 2 direct calls", n)
	}
}

func TestLongErrorsMakeTheSampleSmaller(t *testing.T) {
	k := newTalk(t)
	tally := lastSent[*msg.Tally](k.cluster)
	failed := k.caller.put(msg.Fail(model.Fail(model.CodeApp, "%030000d", 0)))
	for range 100 {
		k.call(k.echo, deps(failed.Task()))
	}
	k.run(time.Second)
	if m := *tally; m.Failed != 100 || len(m.Samples[0].Calls) > 20 {
		t.Errorf("the tally counts %d calls, and has the errors of %d", m.Failed, len(m.Samples[0].Calls))
	}
}
