package owner

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
)

// Workers call actors on routes that do not pass the owner: see sched/internal/private. The owner grants each route
// behind the calls that it has. When a direct call could overtake one of those, it fences the actor's routes, whose
// callers then need new grants. None of this is logged: the callers' peers tell the next owner again.

// maxDrops bounds routes.drops. The actor's peer asks again about those that were left out.
const maxDrops = 1 << 16

// routes is what an owner knows of the routes to one actor. A process has one at a time, so the limits on a job's
// processes bound the routes and the requests.
type routes struct {
	// granted has each caller's latest route, which may be open. Those of ended processes go when it has pruneAt.
	granted map[model.ProcID]msg.Route
	pruneAt int

	// requests wait for their grant, at most one for each process. drops wait to be sent.
	requests []*routeRequest
	drops    []msg.Route

	// claims are the published calls that the actor's peer has yet to be told of. They have their awards already.
	claims []claim

	// isLagging is true while the actor is in Owner.lagging.
	isLagging bool
}

type routeRequest struct {
	msg.RouteRequest
	// isDeferred says that its peer was told to wait no longer.
	isDeferred bool
}

type claim struct {
	task  *task
	award uint32
}

// RouteRequest takes a peer's request about a route. A peer is believed only about its own processes and actors.
func (o *Owner) RouteRequest(peer string, m *msg.RouteRequest) {
	caller, state := o.State.Proc(m.Route.Proc), o.State.Actor(m.Route.Actor)
	isAlive := state != nil && state.Alive()
	isCallers := caller != nil && caller.Peer == peer
	isActors := isAlive && state.Creation().At == peer
	switch {
	case m.Kind == msg.RouteOpen && isCallers && o.backups.holdsBack(caller.ID):
		// The calls that wait there are in no mailbox yet, so the grant would overtake them.
		request := *m
		o.backups.addBarrier(caller.ID, func() { o.openRoute(o.State.Actor(request.Route.Actor), &request) })
	case m.Kind == msg.RouteOpen && isCallers:
		o.openRoute(state, m)
	case m.Kind == msg.RouteInUse && isCallers:
		if !isAlive || state.Creation().Award != m.Incarnation {
			o.orderCaller(msg.RouteEnded, m.Route, 0)
		} else if a := o.actor(state); a.hasCallsOfEndedTasks() { // Its fence may have been lost.
			o.orderCaller(msg.RouteFence, m.Route, 0)
		} else {
			a.note(m.Route)
		}
	case m.Kind == msg.RouteFlush && isCallers && isAlive:
		o.g.host.Order(state.Creation().At, &msg.RouteOrder{Kind: msg.RoutePing, Route: m.Route, Ticket: m.Ticket})
	case m.Kind == msg.RouteFlush && isCallers, m.Kind == msg.RoutePong && isActors:
		o.orderCaller(msg.RouteFlushed, m.Route, m.Ticket)
	case m.Kind == msg.RouteNoLink && isActors:
		o.orderCaller(msg.RouteLater, m.Route, m.Ticket)
	case m.Kind == msg.RouteLeftovers && isActors && caller != nil:
		o.orderCaller(msg.RouteQuery, m.Route, 0)
	case m.Kind == msg.RouteLeftovers && isActors, m.Kind == msg.RouteUnused && isCallers && isAlive:
		if a := o.actor(state); !slices.Contains(a.routes.drops, m.Route) && len(a.routes.drops) < maxDrops {
			a.routes.drops = append(a.routes.drops, m.Route)
			a.touch()
		}
	}
}

// orderCaller sends an order to the peer of a route's caller, if that process is still there.
func (o *Owner) orderCaller(kind msg.RouteOrderKind, route msg.Route, ticket uint32) {
	if p := o.State.Proc(route.Proc); p != nil {
		o.g.host.Order(p.Peer, &msg.RouteOrder{Kind: kind, Route: route, Ticket: ticket})
	}
}

// openRoute has a request wait for the actor's next delivery, or refuses it. state may be nil.
func (o *Owner) openRoute(state *job.Actor, m *msg.RouteRequest) {
	if state == nil || state.Death != nil || !executor.TakesDirectCalls(&state.Class().Options) {
		o.orderCaller(msg.RouteRefused, m.Route, m.Ticket)
		return
	}
	a := o.actor(state)
	r := &a.routes
	r.requests = slices.DeleteFunc(r.requests, func(old *routeRequest) bool {
		return old.Route.Proc == m.Route.Proc || o.State.Proc(old.Route.Proc) == nil
	})
	r.requests = append(r.requests, &routeRequest{RouteRequest: *m})
	a.touch()
}

// note remembers a route that may be open.
func (a *actor) note(route msg.Route) {
	r := &a.routes
	if r.granted == nil {
		r.granted = map[model.ProcID]msg.Route{}
	}
	if len(r.granted) >= r.pruneAt {
		maps.DeleteFunc(r.granted, func(caller model.ProcID, _ msg.Route) bool { return a.o.State.Proc(caller) == nil })
		r.pruneAt = max(2*len(r.granted), 64)
	}
	r.granted[route.Proc] = route
	a.o.hasRoutes = true
}

// takeOrders returns the orders that may follow the calls which the actor's mailboxes have just let go.
func (a *actor) takeOrders() (orders []*msg.RouteOrder) {
	o, r, creation := a.o, &a.routes, a.state.Creation()
	for _, route := range r.drops {
		orders = append(orders, &msg.RouteOrder{Kind: msg.RouteDrop, Route: route})
	}
	r.drops = nil
	if len(r.requests) == 0 || a.isBacklogged() {
		return orders
	}
	r.requests = slices.DeleteFunc(r.requests, func(m *routeRequest) bool {
		caller := o.State.Proc(m.Route.Proc)
		holdsBack := func(g concurrencyGroup) bool { return g.box.HoldsBack(m.Route.Proc) }
		switch {
		case caller == nil:
		case slices.ContainsFunc(a.groups, holdsBack):
			return false
		default:
			a.note(m.Route)
			orders = append(orders, &msg.RouteOrder{
				Kind: msg.RouteGrant, Route: m.Route, Ticket: m.Ticket, Peer: caller.Peer, Incarnation: creation.Award,
			})
		}
		return true
	})
	return orders
}

// deferRequests tells the callers whose requests have to wait.
func (a *actor) deferRequests() {
	for _, m := range a.routes.requests {
		if !m.isDeferred {
			m.isDeferred = true
			a.o.orderCaller(msg.RouteLater, m.Route, m.Ticket)
		}
	}
}

func (a *actor) isBacklogged() bool {
	return slices.ContainsFunc(a.groups, func(g concurrencyGroup) bool { return g.box.IsBacklogged() })
}

// claim has the actor's peer told that the owner takes a call over, which that peer may have got on a route.
func (a *actor) claim(t *task) {
	t.wasPrivate, t.unsent = true, t.state.Award
	a.routes.claims = append(a.routes.claims, claim{t, t.state.Award})
	a.touch()
}

// forgetClaims drops the claims that wait for a peer's Inventory. That says which are needed, and a second claim of a
// call would run it again.
func (o *Owner) forgetClaims(peer string) {
	for _, a := range o.State.Actors() {
		if creation := a.Creation(); creation != nil && creation.At == peer {
			o.actor(a).routes.claims = nil
		}
	}
}

// endRoutes tells the callers of an incarnation that it has ended. Requests wait for the next one, if there is any.
func (a *actor) endRoutes() {
	a.orderAll(msg.RouteEnded, nil)
	if a.state.Death != nil {
		for _, m := range a.routes.requests {
			a.o.orderCaller(msg.RouteRefused, m.Route, m.Ticket)
		}
		a.routes.requests = nil
	}
	a.routes.claims, a.routes.drops = nil, nil
}

// orderAll sends an order about each granted route, and forgets the route. It spares those of the process that has made
// the task except, which may be nil.
func (a *actor) orderAll(kind msg.RouteOrderKind, except *job.Task) {
	granted := a.routes.granted
	for _, caller := range slices.Sorted(maps.Keys(granted)) {
		if route := granted[caller]; except == nil || caller != a.o.State.Giver(except.ID) {
			delete(granted, caller)
			a.o.orderCaller(kind, route, 0)
		}
	}
}

// fenceCallsOf comes before anybody hears that a task has returned. Whoever does must not overtake its calls.
func (o *Owner) fenceCallsOf(parent *job.Task) {
	if !o.hasRoutes || parent == nil {
		return
	}
	fence := func(call *job.Task) {
		if call.Class().Options.Method != nil && call.Actor() != nil && call.Awaits() == 0 {
			o.actor(call.Actor()).orderAll(msg.RouteFence, call)
		}
	}
	for call := range parent.Children {
		fence(call)
	}
	for _, call := range o.fosteredBy(parent.ID) {
		fence(call.state)
	}
}

// hasCallsOfEndedTasks reports whether fenceCallsOf may have been called for an unfinished call of the actor.
func (a *actor) hasCallsOfEndedTasks() bool {
	return slices.ContainsFunc(a.state.Calls(), func(t *job.Task) bool {
		return !t.Parent.IsZero() && a.o.State.Task(t.Parent) == nil
	})
}

// mayLag notes that a call of the actor is ready, and may have to wait for the log or for room.
func (a *actor) mayLag() {
	if r := &a.routes; len(r.granted) > 0 && !r.isLagging {
		r.isLagging = true
		a.o.lagging = append(a.o.lagging, a)
	}
}

// fenceLagging comes before a task leaves. It fences the actors whose earlier calls are still here, so that the task's
// direct calls stay behind those, as a driver expects that has made both. Calls of actors all wait for the log alike.
func (t *task) fenceLagging() {
	o := t.class.o
	o.lagging = slices.DeleteFunc(o.lagging, func(a *actor) bool {
		awaitsLog := a.held > 0 || (a.dirty && o.Mode().HasLog())
		isBacklogged := !a.dirty && a.isBacklogged()
		if a.state != t.state.Actor() && (isBacklogged || (awaitsLog && t.call == nil)) {
			a.orderAll(msg.RouteFence, nil)
		}
		a.routes.isLagging = len(a.routes.granted) > 0 && (a.dirty || a.held > 0 || isBacklogged)
		return !a.routes.isLagging
	})
}
