package raygo

import (
	"context"
	"fmt"
	"slices"
	"sync"

	shared "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// crew has the actors of a [Pool] in one job, and knows which of them can take a call.
type crew struct {
	job     shared.JobID
	members []*member
	// free has a member once for each further call that it may take, and has room for all of them. One that is not
	// ready any more may still be in it.
	free chan *member
	// open ends when the crew takes no more calls. Its cause is the error of later calls. It carries the session.
	open context.Context
	shut context.CancelCauseFunc
	// routines has a goroutine for each unfinished call, and for each member that is starting.
	routines sync.WaitGroup

	// mu guards the members' states, and orders the start of a goroutine before the wait in close.
	mu sync.Mutex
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
	// withheld counts the member's turns that are kept out of crew.free, and is 0 while it is ready.
	withheld int
}

func newCrew(ctx context.Context, job shared.JobID, actors []*handle, callsPerActor int) *crew {
	c := &crew{job: job, free: make(chan *member, len(actors)*callsPerActor)}
	c.open, c.shut = context.WithCancelCause(inBackground(ctx))
	for _, h := range actors {
		c.members = append(c.members, &member{actor: Actor[any]{h: h}, withheld: callsPerActor})
	}
	for _, m := range c.members {
		c.spawn(func() { c.awaitStart(m) })
	}
	return c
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

// acquire waits for a member that is ready and free. The caller gives it back with release.
func (c *crew) acquire(ctx context.Context) (*member, error) {
	for c.open.Err() == nil {
		var m *member
		select {
		case m = <-c.free:
		default:
			awaitBackground(ctx, func() {
				select {
				case m = <-c.free:
				case <-ctx.Done():
				case <-c.open.Done():
				}
			})
		}
		switch {
		case m != nil && !c.withholds(m):
			return m, nil
		case ctx.Err() != nil:
			return nil, overError(ctx, "the pool")
		}
	}
	return nil, context.Cause(c.open)
}

// withholds keeps a turn of a member that is not ready, and reports whether it has.
func (c *crew) withholds(m *member) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m.state == memberReady {
		return false
	}
	m.withheld++
	return true
}

func (c *crew) release(m *member) { c.free <- m }

// watch releases a member when its call has ended, which may be after the caller's context has.
func (c *crew) watch(m *member, call *handle) {
	ref := Ref[any]{h: call}
	kept := takeMovable(call, m.actor.h)
	c.spawn(func() {
		defer c.release(m)
		if kept != nil {
			defer c.moveIfStuck(kept, m)()
		}
		_, _, _ = Wait(c.open, []Ref[any]{ref}, 1, FetchLocal(false)) // The caller's Get reports the error.
		switch failure := failureOf(ref); {
		case failure.Actor != m.actor.ID(): // An argument may have failed with another actor.
		case failure.Code == shared.CodeActorDied:
			c.remove(m, errorOf(&failure))
		case failure.Code == shared.CodeActorUnavailable:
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
	if failure := probe(c.open, patientProbe, m.actor); failure.Code == shared.CodeActorDied {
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
	for ; m.withheld > 0; m.withheld-- {
		c.release(m)
	}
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
	return &callOptions{f: readyMethod, wire: shared.Options{
		NumReturns: 1, NoEvents: true, MaxRetries: retries, Method: &shared.MethodOptions{ReadOnly: true},
	}}
}

// probe calls readyMethod, and returns the failure that the peer reports, or the zero value.
func probe(ctx context.Context, kind *callOptions, actor Actor[any]) shared.Failure {
	ref := Ref[bool]{h: kind.method(ctx, actor.h).submit()}
	if _, err := Get(ctx, ref); ctx.Err() == nil || err == nil { // Otherwise the end of ctx cancels the call.
		defer Release(ref)
	}
	return failureOf(ref)
}

// failureOf returns the failure that the peer has reported for ref, or the zero value. Unlike Get,
// it fetches no value.
func failureOf(ref AnyRef) (failure shared.Failure) {
	h := ref.link().h.latest()
	if h == nil {
		return failure
	}
	if o := h.e.out.Load(); o != nil && o.kind == ipc.ValueFailed {
		_ = ipc.Unmarshal(o.bytes, &failure) // A failure that arose in this process has no bytes.
	}
	return failure
}
