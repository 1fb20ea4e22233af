package private

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A route joins one process to one incarnation of an actor. This file has the caller's side.
//
// To open it, the caller's peer asks the owner, whose grant reaches the actor's peer behind all calls that the owner
// has. That peer answers the caller's. So one exchange keeps the order, authorizes the caller, and proves the link.
//
//	idle ── a call ──▶ asking ── RouteOpened ──▶ open ── a call through the owner, or RouteFence ──▶ idle
//	                     └── RouteLater, or no answer ──▶ deferred ── RouteOpened ──▶ open, or asking again
type routeState uint8

const (
	// idle: the next call asks for a grant.
	idle routeState = iota
	// asking: calls wait here for the grant.
	asking
	// deferred: the grant may take long, so calls go through the owner. None waits here.
	deferred
	// open: calls are sent as soon as they are ready.
	open
)

const (
	// maxRoutes bounds the routes of one process, and the other two what one route has unfinished. At a bound, calls go
	// through the owner, whose mailboxes hold the caller back.
	maxRoutes     = 4096
	maxRouteCalls = 4096
	maxRouteBytes = 16 << 20

	// answerWait is how long calls wait for a grant, and a report for a receipt.
	answerWait = time.Second
	// askAgainAfter is the time after which a deferred request is taken to be lost.
	askAgainAfter = 5 * time.Second
	// refusedFor is how long a route is not asked for again after RouteRefused.
	refusedFor = 30 * time.Second

	// Acks travel with the next call or tick, unless there are so many or they stand for so many bytes.
	maxAcks     = 64
	maxAckBytes = 1 << 20
	// maxMessageBytes is the size at which a message of a route is sent, whatever else its step would add.
	maxMessageBytes = 1 << 20
)

type route struct {
	t       *Table
	name    msg.Route
	process *process

	state routeState
	// ticket is that of the latest request, which was made at askedAt. isStale says that a call has gone through the
	// owner since, so its grant opens nothing.
	ticket  uint32
	askedAt time.Time
	isStale bool
	// isTimed is true while the timer for the calls that wait for this ticket is set.
	isTimed bool

	// trust judges whether grants are used. sentAtAsk is sent at the latest request.
	trust        trust
	sentAtAsk    uint64
	refusedUntil time.Time

	// These are set by the first grant. Until then the actor counts as ordered.
	peer        string
	incarnation uint32
	isUnordered bool
	// isActorBusy is from the last answer.
	isActorBusy bool

	// calls are the unfinished calls, and bytes is the size of their arguments.
	calls map[*call]bool
	bytes int
	// lanes has the calls that are not sent, in their order, for each concurrency group.
	lanes []*lane
	// awaited has the sent calls for whose receipt a report waits.
	awaited []*call

	// sent counts the calls that were sent, and received those of them that the actor is known to have.
	sent, received uint64
	// classes has those that the actor's peer was told of.
	classes map[*class]bool

	// out is the next message. newClasses go before it, acked has the call of each of its acks, and outBytes and
	// ackBytes are the sizes of its calls and of what its acks release.
	out                msg.DirectCalls
	newClasses         []*class
	acked              []*call
	outBytes, ackBytes int
	isDirty            bool

	// holdsHandle says that the route has a hold on the actor's handle at the owner. It has one while it has calls, and
	// keeps it for a tick so that the next need none. wasUsed says that it has had a call since the last tick, and
	// isReleased that the process has released the handle since its last call.
	holdsHandle, wasUsed, isReleased bool
}

// lane has the unsent calls of one concurrency group. Calls that are over leave it when they are first.
type lane struct {
	group string
	calls []*call
}

// tryRoute makes a call of an actor private, or reports why it cannot be.
func (t *Table) tryRoute(call *msg.Submit, cl *class) (why msg.Detour, refused bool) {
	if len(call.Nested) == 0 || call.Nested[0].Index() != model.HandleIndex || call.Nested[0].Job() != t.id {
		return msg.DetourCheckpoints, true
	}
	if !t.run.IsActor(call.Nested[0].Task()) {
		cl.remoteUntil = t.step.Now.Add(argumentMemory)
	}
	p := t.join(call.Proc)
	r := t.routeOf(p, call.Nested[0].Task())
	switch {
	case r == nil || len(r.calls) >= maxRouteCalls || r.bytes >= maxRouteBytes:
		t.step.Reached[msg.BoundRoutes]++
		return msg.DetourFull, true
	case len(call.Nested) > 1 && r.peer != t.self && r.peer != "" && !t.mayLend(p, call.Nested[1:]):
		return msg.DetourArguments, true
	case !t.host.HasLease():
		return msg.DetourNoRoute, true
	}
	if why, rests := cl.rests(); rests {
		return why, true
	}
	why, refused = r.admit()
	cl.isRefused = refused
	if refused {
		return why, true
	}
	t.Expose(call.Nested[1:]...)
	if !t.hasArguments(call, &cl.spec.Options) || !r.takesCalls() { // More may have been published with those.
		return msg.DetourArguments, true
	}
	t.add(p, cl, call, r)
	return 0, false
}

// routeOf returns a process's route to an actor, and makes it if need be. It is nil at the bound.
func (t *Table) routeOf(p *process, actor model.TaskID) *route {
	if r := p.routes[actor]; r != nil || len(p.routes) >= maxRoutes {
		return r
	}
	r := &route{
		t: t, name: msg.Route{ID: t.step.Rand.Uint64(), Proc: p.id, Actor: actor}, process: p,
		calls: map[*call]bool{}, classes: map[*class]bool{},
	}
	p.routes[actor], t.routes[r.name.ID] = r, r
	return r
}

func (r *route) takesCalls() bool { return r.state == open || (r.state == asking && !r.isStale) }

// admit asks for a grant if the next call needs one, and reports whether that call has to go through the owner.
func (r *route) admit() (why msg.Detour, refused bool) {
	now := r.t.step.Now
	switch {
	case r.takesCalls():
	case now.Before(r.refusedUntil):
		return msg.DetourCheckpoints, true
	case r.state != idle && now.Sub(r.askedAt) < askAgainAfter, r.trust.skip():
		return msg.DetourNoRoute, true
	case r.state == deferred: // The next grant is unlikely to come sooner.
		r.askWithoutWaiting()
		return msg.DetourNoRoute, true
	default:
		r.ask()
	}
	return 0, false
}

// ask sends the owner a request for a grant.
func (r *route) ask() {
	const worthAGrant = 2
	if r.sent-r.sentAtAsk >= worthAGrant {
		r.trust.hit()
	} else if r.ticket > 0 {
		r.trust.miss()
	}
	r.ticket++
	r.state, r.askedAt, r.sentAtAsk, r.isStale, r.isTimed = asking, r.t.step.Now, r.sent, false, false
	r.t.host.Say(&msg.RouteRequest{Kind: msg.RouteOpen, Route: r.name, Ticket: r.ticket})
	if len(r.calls) > 0 {
		r.limitWait()
	}
}

// askWithoutWaiting sends calls through the owner until the actor's peer has answered a new grant.
func (r *route) askWithoutWaiting() {
	r.ask()
	r.putOff()
}

// limitWait sends the calls through the owner if the grant does not come soon.
func (r *route) limitWait() {
	if r.isTimed {
		return
	}
	r.isTimed = true
	ticket := r.ticket
	r.t.after(answerWait, func() bool { return r.state == asking && r.ticket == ticket }, r.putOff)
}

// putOff stops waiting for the grant.
func (r *route) putOff() {
	r.state = deferred
	r.t.publish(msg.DetourNoRoute, r.unsent()...)
}

// unsent returns the calls that wait here.
func (r *route) unsent() (calls []*call) {
	for c := range r.calls {
		if c.phase != isSent {
			calls = append(calls, c)
		}
	}
	return calls
}

// opened takes the answer of an actor's peer to a grant.
func (t *Table) opened(from string, m *msg.RouteOpened) {
	r := t.routes[m.Route.ID]
	if r != nil && r.peer != "" && (r.peer != from || r.incarnation != m.Incarnation) {
		r.end()
		r = nil
	}
	if r == nil {
		t.send(from, &msg.DirectCalls{Job: t.id, Route: m.Route.ID, Closed: true})
		return
	}
	r.peer, r.incarnation, r.isUnordered = from, m.Incarnation, m.Unordered
	switch {
	case m.Ticket != r.ticket || r.state == idle || r.state == open:
	case !r.isStale:
		r.state = open
		r.touch()
	case r.trust.rests():
		r.state = idle
		r.touch()
	default:
		r.ask()
	}
}

// Order takes what the job's owner says about a route.
func (t *Table) Order(m *msg.RouteOrder) {
	r := t.routes[m.Route.ID]
	switch {
	case m.Kind == msg.RouteGrant:
		t.grant(m)
	case m.Kind == msg.RouteDrop:
		t.drop(m.Route.ID)
	case m.Kind == msg.RoutePing:
		t.host.Say(&msg.RouteRequest{Kind: msg.RoutePong, Route: m.Route, Ticket: m.Ticket})
	case m.Kind == msg.RouteFlushed:
		t.endLoans(m)
	case m.Kind == msg.RouteQuery:
		if r != nil {
			r.end()
		}
		t.host.Say(&msg.RouteRequest{Kind: msg.RouteUnused, Route: m.Route})
	case r == nil:
	case m.Kind == msg.RouteEnded:
		r.end()
	case m.Kind == msg.RouteFence:
		r.fence()
	case m.Ticket != r.ticket || r.state == open:
	case m.Kind == msg.RouteLater:
		r.putOff()
	case m.Kind == msg.RouteRefused:
		r.refusedUntil = t.step.Now.Add(refusedFor)
		t.publish(msg.DetourCheckpoints, r.unsent()...)
		r.state = idle
	}
}

// fence has later calls wait for a new grant. A route in use asks at once, so that it is open if the owner fails.
func (r *route) fence() {
	isInUse := r.sent > r.sentAtAsk || len(r.calls) > 0
	if r.state == asking || (r.state == open && isInUse) {
		r.ask()
		return
	}
	r.unsync()
}

// OwnerChanged repeats to the owner what it may have lost, after an election or a broken link.
func (t *Table) OwnerChanged() {
	t.RepeatBacklog()
	for _, r := range sortedRoutes(t.routes) {
		switch r.state {
		case open:
			t.host.Say(&msg.RouteRequest{Kind: msg.RouteInUse, Route: r.name, Incarnation: r.incarnation})
		case asking, deferred:
			r.ask()
		case idle:
		}
	}
}

// unsync notes that a call goes through the owner, which later ones must not overtake.
func (r *route) unsync() {
	if r.state == open {
		r.state = idle
	}
	r.isStale = true
}

// beforeDetour prepares for a new call that goes through the owner. A call of an unordered actor that has to wait for
// its arguments may be overtaken anyway.
func (r *route) beforeDetour(call *msg.Submit) {
	isAtHand := func(id model.ObjectID) bool {
		o := r.t.state.Object(id)
		return o != nil && o.Value.Kind == msg.Inline
	}
	if !r.isUnordered || !slices.ContainsFunc(call.Deps, func(id model.ObjectID) bool { return !isAtHand(id) }) {
		r.detour()
	}
}

// detour publishes the calls that one through the owner could overtake.
func (r *route) detour() {
	r.unsync()
	r.t.publish(msg.DetourNoRoute, slices.DeleteFunc(slices.Collect(maps.Keys(r.calls)), r.keepsNoOrder)...)
}

// keepsNoOrder reports whether a call has no place in the order of the route's other calls any more, or not yet.
func (r *route) keepsNoOrder(c *call) bool {
	return r.isUnordered && (c.phase == awaitsArgs || (c.phase == isSent && c.position <= r.received && !c.isReturned))
}

// orderedWith calls add for the calls that must be published with c to keep their order. covered says up to which
// call that has been done for each route.
func (r *route) orderedWith(c *call, covered map[*route]uint64, add func(*call)) {
	upTo := c.order
	if r.keepsNoOrder(c) {
		return
	}
	if c.phase != isSent || c.isReturned { // The owner will send it.
		r.unsync()
		upTo = math.MaxUint64
	}
	if upTo <= covered[r] {
		return
	}
	covered[r] = upTo
	for other := range r.calls {
		if other.order <= upTo && !r.keepsNoOrder(other) {
			add(other)
		}
	}
}

// end breaks the route for good, and publishes its calls. The process's next call makes another.
func (r *route) end() {
	t := r.t
	if t.routes[r.name.ID] != r {
		return
	}
	t.publish(msg.DetourNoRoute, slices.Collect(maps.Keys(r.calls))...)
	r.state = idle
	r.releaseHandle()
	delete(t.routes, r.name.ID)
	delete(r.process.routes, r.name.Actor)
	if r.peer != "" {
		r.out.Closed = true
		r.touch()
	}
}

func handleOf(r *msg.Route) []model.ObjectID {
	return []model.ObjectID{r.Actor.Object(model.HandleIndex)}
}

// add takes a new call.
func (r *route) add(c *call) {
	r.calls[c] = true
	r.bytes += len(c.submit.Args)
	r.wasUsed, r.isReleased = true, false
	if !r.holdsHandle {
		r.holdsHandle = true
		r.t.request(&msg.Borrow{Proc: r.name.Proc, Objects: handleOf(&r.name)})
	}
	r.list(c)
	if r.state == asking {
		r.limitWait()
	}
	if limit := c.class.spec.Options.Timeout; limit > 0 {
		r.t.after(limit, func() bool { return c.phase != isOver }, func() { r.t.publish(msg.DetourCancel, c) })
	}
}

// list puts a call at the end of its lane.
func (r *route) list(c *call) {
	group := c.class.spec.Options.Method.Group
	i := slices.IndexFunc(r.lanes, func(l *lane) bool { return l.group == group })
	if i < 0 {
		i, r.lanes = len(r.lanes), append(r.lanes, &lane{group: group})
	}
	r.lanes[i].calls = append(r.lanes[i].calls, c)
	c.isListed = true
}

// ready takes a call whose arguments have their values.
func (r *route) ready(c *call) {
	if !c.isListed {
		r.list(c)
	}
	r.touch()
}

// remove forgets a call that is over here.
func (r *route) remove(c *call) {
	delete(r.calls, c)
	r.bytes -= len(c.submit.Args)
	r.settle(c)
	if c.isListed {
		r.touch()
	}
	if r.isReleased && len(r.calls) == 0 {
		r.releaseHandle()
	}
}

// handleReleased lets the actor end without delay, if the route's hold is the last.
func (r *route) handleReleased() {
	r.isReleased = true
	if len(r.calls) == 0 {
		r.releaseHandle()
	}
}

func (r *route) releaseHandle() {
	if r.holdsHandle {
		r.holdsHandle = false
		r.t.request(&msg.Release{Proc: r.name.Proc, Objects: handleOf(&r.name)})
	}
}

// tick sends the acks that have waited, and releases the handle of an idle route.
func (r *route) tick() {
	if len(r.acked) > 0 {
		r.touch()
	}
	if len(r.calls) == 0 && !r.wasUsed {
		r.releaseHandle()
	}
	if r.wasUsed {
		r.t.tickLater()
	}
	r.wasUsed = false
}
