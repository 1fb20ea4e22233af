package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// These tests are about the requests and orders by which a route opens and closes.

// routeLog has the messages about routes that were sent to and by the owner.
type routeLog struct {
	requests map[msg.RouteRequestKind][]*msg.RouteRequest
	orders   map[msg.RouteOrderKind][]*msg.RouteOrder
}

func (k *talk) watchRoutes() routeLog {
	log := routeLog{map[msg.RouteRequestKind][]*msg.RouteRequest{}, map[msg.RouteOrderKind][]*msg.RouteOrder{}}
	k.onSend = func(_ string, m msg.Message) {
		switch m := m.(type) {
		case *msg.RouteRequest:
			log.requests[m.Kind] = append(log.requests[m.Kind], m)
		case *msg.RouteOrder:
			log.orders[m.Kind] = append(log.orders[m.Kind], m)
		}
	}
	return log
}

// route makes a call of the callee, and returns the route that it has taken.
func (k *talk) route() msg.Route {
	last := lastSent[*msg.DirectCalls](k.cluster)
	k.wantValue(k.call(k.echo))
	return msg.Route{ID: (*last).Route, Proc: k.caller.proc, Actor: k.callee}
}

// order gives a peer an order in the owner's name.
func (k *talk) order(s *site, m *msg.RouteOrder) { s.step(&msg.Received{From: k.owner.id, Msg: m}) }

func (k *talk) unplacedActor() model.TaskID {
	return k.actorAt(k.far, func(o *model.Options) { o.CPU, o.Strategy = q(2), model.Strategy{} })
}

func TestTheOwnerForgetsTheBrokenRoutesOfACaller(t *testing.T) {
	k := newTalk(t)
	for range 20 {
		k.unlink(k.near, k.far, time.Millisecond)
		k.run(time.Second)
		k.wantValue(k.call(k.echo))
	}
	present := k.route()
	log := k.watchRoutes()
	k.endCallee()
	k.run(10 * time.Second)
	if ended := log.orders[msg.RouteEnded]; len(ended) != 1 || ended[0].Route != present {
		t.Errorf("the owner has ended %d routes, and should have ended only the present one", len(ended))
	}
}

func TestNoRouteIsGrantedToACallerThatHasEnded(t *testing.T) {
	k := newTalk(t)
	id, log := k.caller.callOf(k.unplacedActor(), echoing), k.watchRoutes()
	k.run(10 * time.Millisecond)
	k.endCaller()
	k.run(10 * time.Millisecond)
	k.add("large", 2, nil, onNeed)
	k.run(5 * time.Second)
	if runs, grants := k.runs[id.Task()], len(log.orders[msg.RouteGrant]); runs != 1 || grants > 0 {
		t.Errorf("its call has run %d times, and there were %d grants", runs, grants)
	}
}

func TestARouteToADeadActorIsNotAskedForAgain(t *testing.T) {
	k := newTalk(t)
	actor, log := k.unplacedActor(), k.watchRoutes()
	k.caller.callOf(actor, echoing)
	k.run(10 * time.Millisecond)
	k.owner.step(&msg.Cancel{Request: 1, Proc: k.driver.proc, Task: actor, Force: true})
	k.run(10 * time.Second)
	k.wantFailure(k.caller.callOf(actor, echoing), model.CodeActorDied)
	if n := len(log.requests[msg.RouteOpen]); n != 1 {
		t.Errorf("it was asked for %d times", n)
	}
}

func TestAGrantStaysBehindAFullMailbox(t *testing.T) {
	k := newTalk(t)
	k.quick = true
	late := k.speakerAt(k.near)
	e := k.begun(k.driver.callOf(k.callee, hanging))
	instant := k.owner.define("instant", &kind{}, methodOpts(0))
	var last model.ObjectID
	for range 2000 {
		last = k.driver.submit(instant, on(k.callee))
	}
	wantOrder := k.watchOrder()
	next := late.callOf(k.callee, echoing)
	k.run(10 * time.Millisecond)
	k.far.finish(e, inline(""))
	wantOrder(last, next)
}

func TestAGrantIsRenewedIfACallBeforeItComesBackFromTheLog(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	beside := k.speakerAt(k.owner)
	k.unlink(k.far, k.owner, 50*time.Millisecond) // So the call and the grant leave together.
	cancelled, next := k.driver.callOf(k.callee, echoing), beside.callOf(k.callee, echoing)
	log := k.watchRoutes()
	for k.owner.c.ownerOf(k.owner.job).State.Task(cancelled.Task()).At == "" {
		k.run(k.lag / 2)
	}
	k.owner.step(&msg.Cancel{Request: 1, Proc: k.driver.proc, Task: cancelled.Task()})
	k.run(time.Second)
	k.owner.all([]model.ObjectID{next})
	if runs, grants := k.runs[cancelled.Task()], log.orders[msg.RouteGrant]; runs > 0 || len(grants) > 0 {
		t.Errorf("the cancelled call has run %d times, and %d grants have followed it", runs, len(grants))
	}
}

func TestAGrantForAPastIncarnationOpensNothing(t *testing.T) {
	k := newTalk(t, restarting)
	route, past := k.route(), k.far.execs[k.callee].Award
	k.endCallee()
	k.run(5 * time.Second)
	k.order(k.far, &msg.RouteOrder{Kind: msg.RouteGrant, Route: route, Peer: k.near.id, Incarnation: past})
	if n := k.far.c.Counts().Inlets; n > 0 {
		t.Errorf("the actor's peer has %d inlets", n)
	}
}

func TestLateOrdersLeaveAnOpenRouteAlone(t *testing.T) {
	k := newTalk(t)
	route := k.route()
	for _, kind := range []msg.RouteOrderKind{msg.RouteLater, msg.RouteRefused, msg.RouteFlushed} {
		k.order(k.near, &msg.RouteOrder{Kind: kind, Route: route, Ticket: 1})
	}
	route.ID++
	k.order(k.far, &msg.RouteOrder{Kind: msg.RouteDrop, Route: route})
	k.owner.mute = true
	k.wantValue(k.call(k.echo))
}

func TestAFencedRouteInUseReopensBeforeItsNextCall(t *testing.T) {
	k := newTalk(t)
	k.order(k.near, &msg.RouteOrder{Kind: msg.RouteFence, Route: k.route()})
	k.run(10 * time.Millisecond)
	k.owner.mute = true
	k.wantValue(k.call(k.echo))
}

func TestAWaitingCallGoesThroughTheOwnerIfTheNextGrantIsLost(t *testing.T) {
	k := newTalk(t)
	route := k.route()
	slow := k.caller.submit(k.near.define("slow", &kind{run: 100 * time.Millisecond}, opts()))
	id := k.call(k.echo, deps(slow.Task()))
	k.far.mute = true
	k.order(k.near, &msg.RouteOrder{Kind: msg.RouteFence, Route: route})
	k.run(10 * time.Millisecond)
	k.far.mute = false
	k.run(time.Second)
	k.wantValue(id)
}

// Only the actor's peer has noticed that the link is broken.
func TestARouteIsPublishedBeforeItsResultsAreDropped(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.hang)
	e := k.begun(id)
	k.far.step(&msg.PeerDown{Peer: k.near.id})
	k.far.finish(e, inline(""))
	k.run(10 * time.Second)
	k.wantValue(id)
}

func TestAClaimedCallOutlivesTheLeftoversOfItsRoute(t *testing.T) {
	k := newTalk(t)
	k.call(k.echo) // Its ack is lost.
	id := k.call(k.hang)
	e := k.begun(id)
	k.unlink(k.near, k.far, time.Hour)
	k.run(10 * time.Second)
	k.far.finish(e, inline(""))
	k.wantValue(id)
}

func TestAPeerAsksAboutLeftoversOnceInAPeriod(t *testing.T) {
	k := newTalk(t)
	for range 5 {
		k.wantValue(k.caller.callOf(k.actorAt(k.far), echoing))
	}
	k.run(3 * time.Second)
	k.wantValue(k.call(k.echo))
	log := k.watchRoutes()
	k.owner.mute = true
	k.unlink(k.near, k.far, time.Hour)
	k.run(10 * time.Second)
	if n := len(log.requests[msg.RouteLeftovers]); n != 2 {
		t.Errorf("it has asked %d times", n)
	}
}

func TestARetryDoesNotGetTheResultThatWasKeptOfTheFirstAttempt(t *testing.T) {
	k := newTalk(t)
	id := k.call(k.hang)
	e := k.begun(id)
	k.onSend = func(_ string, m msg.Message) {
		if claim, ok := m.(*msg.Assign); ok {
			claim.Tasks[0].Attempt = 1
		}
	}
	k.far.finish(e, storedAt(k.far, id))
	k.run(100 * time.Millisecond)
	if runs := k.runs[id.Task()]; runs != 2 || k.far.store[id] {
		t.Errorf("the call has run %d times; its first result is stored: %t", runs, k.far.store[id])
	}
}

func TestARouteIsLeftClosedWhileAllCallsPassTheOwner(t *testing.T) {
	k := newTalk(t)
	k.quick, k.owner.far = true, 5*time.Millisecond
	withRef, log := inside(k.driver.put(inline("x"))), k.watchRoutes()
	k.call(k.echo, withRef)
	k.call(k.echo) // It asks for a grant, which the next call makes stale.
	for range 200 {
		k.call(k.echo, withRef)
		k.run(5 * time.Millisecond)
	}
	if n := len(log.requests[msg.RouteOpen]); n > 10 {
		t.Errorf("it was asked for %d times", n)
	}
}

// Both calls get their arguments in one step. The second is then too large for the route, and is published with the
// first, which has just left.
func TestTheClaimOfACallDoesNotBreakItsRoute(t *testing.T) {
	k := newTalk(t)
	actor := k.actorAt(k.owner)
	k.wantValue(k.caller.callOf(actor, echoing))
	argument := deps(k.call(k.echo).Task())
	k.onSend = func(_ string, m msg.Message) {
		if m, ok := m.(*msg.DirectAnswers); ok && m.Closed {
			t.Error("the claim has come first, and has closed the route")
		}
	}
	first := k.caller.callOf(actor, echoing, argument)
	k.wantValue(first, k.caller.callOf(actor, echoing, argument, withArgs(make([]byte, 1<<20))))
	k.wantDetours(msg.DetourArguments, 2)
}

func TestARouteWhoseCallsAllWaitSendsNothing(t *testing.T) {
	k := newTalk(t)
	clear(k.sent)
	k.call(k.echo, deps(k.caller.submit(k.near.define("slow", hanging, opts())).Task()))
	k.call(k.echo)
	if n := k.sent["*msg.DirectCalls"]; n > 0 {
		t.Errorf("it has sent %d messages", n)
	}
}
