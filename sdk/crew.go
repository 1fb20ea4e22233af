package raygo

import (
	"cmp"
	"container/list"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// crew has the actors of a [Pool] in one job, and knows which of them can take a call.
type crew struct {
	job     model.JobID
	members []*member
	// open ends when the crew takes no more calls. Its cause is the error of later calls. It carries the session.
	open context.Context
	shut context.CancelCauseFunc
	// routines has a goroutine for each unfinished call, and for each member that is starting.
	routines sync.WaitGroup

	// mu guards the rest and the members' states, and orders the start of a goroutine before the wait in close.
	mu sync.Mutex
	// waiting has a chan *member for each goroutine in acquire, the oldest first. It is empty while a member is free.
	waiting list.List
	// callsPerActor is 1 until the members have started: see raiseLimit.
	callsPerActor int
	// next is the index of the member that goes first among equally busy ones, so that they take turns.
	next int
}

type memberState uint8

const (
	memberStarting memberState = iota // it waits for a place, or runs its constructor
	memberReady
	memberDead
)

type member struct {
	actor Actor[any]
	state memberState
	// calls counts the calls between acquire and release. sent has the *handle of those in watch, the oldest first.
	calls int
	sent  list.List
}

// unfinished leaves out the calls that have just ended. A caller that has their results may be quicker with its next
// call than watch is with their release.
func (m *member) unfinished() int {
	n := m.calls
	for call := m.sent.Front(); call != nil; call = call.Next() {
		if h := call.Value.(*handle); h != nil && h.e.out.Load() == nil {
			break
		}
		n--
	}
	return n
}

func newCrew(ctx context.Context, job model.JobID, actors []*handle, callsPerActor int) *crew {
	c := &crew{job: job, callsPerActor: 1}
	c.open, c.shut = context.WithCancelCause(inBackground(ctx))
	for _, h := range actors {
		c.members = append(c.members, &member{actor: Actor[any]{h: h}})
	}
	started := make(chan struct{}, len(actors))
	for _, m := range c.members {
		c.spawn(func() {
			c.awaitStart(m)
			started <- struct{}{}
		})
	}
	c.spawn(func() { c.raiseLimit(callsPerActor, started) })
	return c
}

// startSpread is how long a pool waits for its other actors after the first has started.
const startSpread = 2 * time.Second

// raiseLimit lets members take several calls once all have started, so that the first does not get the calls of the
// others. It does not wait long, since an actor may never find a place.
func (c *crew) raiseLimit(callsPerActor int, started <-chan struct{}) {
	var late <-chan time.Time
	for starting := len(c.members); starting > 0; {
		select {
		case <-started:
			starting--
			if late == nil {
				late = time.After(startSpread)
			}
		case <-late:
			starting = 0
		case <-c.open.Done():
			return
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.callsPerActor = callsPerActor
	c.serveWaiting()
}

// spawn starts a goroutine, unless the crew is shut.
func (c *crew) spawn(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open.Err() == nil {
		c.routines.Go(f)
	}
}

func (c *crew) close(cause error) {
	c.mu.Lock()
	c.shut(cause)
	c.mu.Unlock()
	c.routines.Wait()
	for _, m := range c.members {
		Release(m.actor)
	}
}

// acquire waits for a member that is ready and free, and takes the least busy one. The caller gives it back with
// release.
func (c *crew) acquire(ctx context.Context) (*member, error) {
	if c.open.Err() != nil {
		return nil, context.Cause(c.open)
	}
	c.mu.Lock()
	m := c.takeLeastBusy()
	if m != nil {
		c.mu.Unlock()
		return m, nil
	}
	given := make(chan *member, 1)
	place := c.waiting.PushBack(given)
	c.mu.Unlock()

	awaitBackground(ctx, func() {
		select {
		case m = <-given:
		case <-ctx.Done():
		case <-c.open.Done():
		}
	})
	if m != nil {
		return m, nil
	}
	c.mu.Lock()
	c.waiting.Remove(place)
	c.mu.Unlock()
	if len(given) > 0 {
		c.release(<-given)
	}
	if ctx.Err() != nil {
		return nil, overError(ctx, "the pool")
	}
	return nil, cmp.Or(context.Cause(c.open), ErrPeerDied) // A task's wait also ends with its session.
}

func (c *crew) isFree(m *member) bool { return m.state == memberReady && m.calls < c.callsPerActor }

// takeLeastBusy counts a call for the free member with the fewest, and returns it or nil. c.mu is held.
func (c *crew) takeLeastBusy() (best *member) {
	first := c.next
	for i := range c.members {
		at := (first + i) % len(c.members)
		if m := c.members[at]; c.isFree(m) && (best == nil || m.unfinished() < best.unfinished()) {
			best, c.next = m, at+1
		}
	}
	if best != nil {
		best.calls++
	}
	return best
}

func (c *crew) release(m *member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.releaseLocked(m)
}

func (c *crew) releaseLocked(m *member) {
	m.calls--
	c.serveWaiting()
}

// serveWaiting gives the free members to the goroutines that wait. c.mu is held.
func (c *crew) serveWaiting() {
	for c.waiting.Len() > 0 {
		m := c.takeLeastBusy()
		if m == nil {
			return
		}
		c.waiting.Remove(c.waiting.Front()).(chan *member) <- m
	}
}

// watch releases a member when its call has ended, which may be after the caller's context has.
func (c *crew) watch(m *member, call *handle) {
	ref := Ref[any]{h: call}
	kept := takeMovable(call, m.actor.h)
	c.mu.Lock()
	sent := m.sent.PushBack(call)
	c.mu.Unlock()
	c.spawn(func() {
		defer func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			m.sent.Remove(sent)
			c.releaseLocked(m)
		}()
		if kept != nil {
			defer c.moveIfStuck(kept, m)()
		}
		_, _, _ = Wait(c.open, []Ref[any]{ref}, 1, FetchLocal(false)) // The caller's Get reports the error.
		switch failure := failureOf(ref); {
		case failure.Actor != m.actor.ID(): // An argument may have failed with another actor.
		case failure.Code == model.CodeActorDied:
			c.remove(m, errorOf(&failure))
		case failure.Code == model.CodeActorUnavailable:
			c.suspend(m)
		}
	})
}

// suspend gives no calls to a member that is restarting, until it is ready again.
func (c *crew) suspend(m *member) {
	c.mu.Lock()
	wasReady := m.state == memberReady
	if wasReady {
		m.state = memberStarting
	}
	c.mu.Unlock()
	if wasReady {
		c.spawn(func() { c.awaitStart(m) })
	}
}

// awaitStart makes a member ready once its actor answers. After any failure but the actor's death it is ready too,
// so that its calls report what is wrong.
func (c *crew) awaitStart(m *member) {
	if failure := probe(c.open, patientProbe, m.actor); failure.Code == model.CodeActorDied {
		if isLast := c.remove(m, errorOf(&failure)); !isLast {
			say("a pool goes on without one of its actors: %v", errorOf(&failure))
		}
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if m.state != memberStarting {
		return
	}
	m.state = memberReady
	c.serveWaiting()
}

// remove takes a dead member out, and shuts the crew after the last one.
func (c *crew) remove(m *member, cause error) (isLast bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m.state = memberDead
	isLast = !slices.ContainsFunc(c.members, func(m *member) bool { return m.state != memberDead })
	if isLast {
		c.shut(fmt.Errorf("all actors of the pool are dead; the last: %w", cause))
	}
	return isLast
}

// readyMethod is a method of every actor that does nothing. It is not in the registry, which must be equal in
// programs that attach to each other's jobs. A worker of a release without it answers too, with an error.
var readyMethod = &function{name: "raygo.ready", sig: "ready", role: roleMethod, result: codecOf[bool]()}

func init() {
	readyMethod.prepare = func(*inbound) (body, error) {
		return func(_ context.Context, out *outbound) error { return result(out, true) }, nil
	}
}

// A patientProbe waits for any number of restarts. A quickProbe fails if it meets one, or has waited for one for a
// few seconds.
var patientProbe, quickProbe = probeOptions(-1), probeOptions(0)

func probeOptions(retries int) *callOptions {
	return &callOptions{f: readyMethod, wire: model.Options{
		NumReturns: 1, NoEvents: true, MaxRetries: retries, Method: &model.MethodOptions{ReadOnly: true},
	}}
}

// probe calls readyMethod, and returns the failure that the peer reports, or the zero value.
func probe(ctx context.Context, kind *callOptions, actor Actor[any]) model.Failure {
	ref := Ref[bool]{h: kind.method(ctx, actor.h).submit()}
	if _, err := Get(ctx, ref); ctx.Err() == nil || err == nil { // Otherwise the end of ctx cancels the call.
		defer Release(ref)
	}
	return failureOf(ref)
}

// failureOf returns the failure that the peer has reported for ref, or the zero value. Unlike Get,
// it fetches no value.
func failureOf(ref AnyRef) (failure model.Failure) {
	h := ref.link().h.latest()
	if h == nil {
		return failure
	}
	if o := h.e.out.Load(); o != nil && o.kind == ipc.ValueFailed {
		_ = ipc.Unmarshal(o.bytes, &failure) // A failure that arose in this process has no bytes.
	}
	return failure
}
