package raygo

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"unsafe"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sdk/internal/govalue"
)

// Actor is a handle of an actor: a value of type S that lives in a worker of its own, and whose methods
// are called remotely. A handle is small and comparable. It can be an argument, a result or a part of one.
//
// The actor ends when no process has a handle and no call is unfinished. The garbage collector finds
// dropped handles; [Release] gives one up at once. If S is an io.Closer, it is closed at such an end
// and at the end of its job, but not by [Kill].
//
//   - MaxRetries on a method lets a call run more than once. A method's Timeout counts from the call.
//   - The order of a process's calls holds when a detached job's session reconnects. A program that
//     uses Attach is a new caller.
//   - An actor gets copies of its arguments. It may keep and change them.
//   - Calls of a dead actor fail with ErrActorDied, whose text has the cause. During a restart they
//     may fail with ErrActorUnavailable. Neither says whether the call ran.
type Actor[S any] struct {
	_ [0]*S
	h *handle
}

var errZeroActor = errors.New("this is the zero Actor: get one from a constructor's Remote, or from GetActor")

// ID returns the actor's ID in hexadecimal, as in lists. It is "" if Err is not nil.
func (a Actor[S]) ID() string {
	if a.h == nil || a.h.e.id.IsZero() {
		return ""
	}
	return a.h.e.id.Task().String()
}

// String returns a.ID().
func (a Actor[S]) String() string { return a.ID() }

// Err returns why Remote could not ask for the actor, such as a bad option or ErrNameTaken. Calls fail with
// the same error. It does not wait for the constructor, and says nothing of the actor's health.
func (a Actor[S]) Err() error {
	switch {
	case a.h == nil:
		return errZeroActor
	case a.h.e.id.IsZero():
		return a.h.localError()
	}
	return nil
}

// link returns the actor's handle without its type. The three methods after it make an Actor an
// [Arg].
func (a Actor[S]) link() link     { return link{h: a.h.adopted()} }
func (a Actor[S]) linkedType()    {}
func (a Actor[S]) argOf(Actor[S]) {}
func (a Actor[S]) add(c *call)    { c.value(unsafe.Pointer(&a)) }

// MarshalCBOR writes the handle as [Ref.MarshalCBOR] writes a ref. A handle that you encode yourself keeps
// its actor alive until Release, Kill or the end of the job.
func (a Actor[S]) MarshalCBOR() ([]byte, error) { return Ref[S](a).MarshalCBOR() }

// UnmarshalCBOR reads what MarshalCBOR wrote.
func (a *Actor[S]) UnmarshalCBOR(b []byte) error {
	var r Ref[S]
	if err := r.UnmarshalCBOR(b); err != nil {
		return err
	}
	if r.h != nil && !r.h.isActor() {
		return fmt.Errorf("decode an actor's handle: %s is the ref of a value", r.h.e.id)
	}
	a.h = r.h
	return nil
}

// isActor reports whether h stands for an actor, and not for a value.
func (h *handle) isActor() bool { return h.e.id.Index() == model.HandleIndex }

// GetActor returns the living actor that was made with Named(name) in the job's namespace. If there is
// none, the error is ErrNoActor. It is an error, too, if the actor's type is not S.
func GetActor[S any](ctx context.Context, name string) (Actor[S], error) {
	if err := checkName("GetActor", name); err != nil {
		return Actor[S]{}, err
	}
	sc, err := scopeOf(ctx)
	if err != nil {
		return Actor[S]{}, err
	}
	find := &model.Request{Op: model.OpFindActor, Name: name, Namespace: sc.s.namespace()}
	h, err := awaitActor(ctx, request("raygo.GetActor", find).call(ctx).submit(), reflect.TypeFor[S]())
	if errors.Is(err, ErrNoActor) && find.Namespace != "" {
		err = fmt.Errorf("%w in namespace %q, among those of this job's user", err, find.Namespace)
	}
	if err != nil {
		return Actor[S]{}, fmt.Errorf("get actor %q: %w", name, err)
	}
	return Actor[S]{h: h}, nil
}

// Kill ends an actor at once and for good, and frees its name. The actor is not closed. Its unfinished and
// later calls fail with ErrActorDied. It is no error to kill an actor that is dead.
func Kill[S any](ctx context.Context, a Actor[S]) error {
	c := killRequest.call(ctx)
	c.nestActor(a.h)
	answer := Ref[[]byte]{h: c.submit()}
	defer Release(answer)
	if _, err := Get(ctx, answer); err != nil {
		return fmt.Errorf("kill actor %s: %w", a.ID(), err)
	}
	return nil
}

var killRequest = request("raygo.Kill", &model.Request{Op: model.OpKillActor})

// request returns the options of a call that the job's owner answers itself.
func request(name string, r *model.Request) *callOptions {
	return &callOptions{
		f:    &function{name: name, result: codecOf[[]byte]()},
		wire: model.Options{NumReturns: 1, NoEvents: true, Request: r},
	}
}

// metaOf returns the tag that names a state's Go type in an actor's options. GetActor compares it,
// so that a handle of another type is never made.
func metaOf(state reflect.Type) []byte { return []byte("go:" + govalue.NameOf(state)) }

// awaitActor waits for the owner's answer about a name, and returns the handle in it.
func awaitActor(ctx context.Context, answer *handle, state reflect.Type) (*handle, error) {
	ref := Ref[[]byte]{h: answer}
	defer Release(ref) // after the Borrow of the handle, which the answer holds until then
	raw, err := Get(ctx, ref)
	if err != nil {
		return nil, err
	}
	found, err := ipc.ParseFoundActor(raw)
	if err != nil {
		return nil, err
	}
	if string(found.Meta) != string(metaOf(state)) {
		return nil, fmt.Errorf("the actor of that name is %s, not a %s", describeMeta(found.Meta), state)
	}
	return answer.latest().e.s.intern(found.Actor.Object(model.HandleIndex)), nil
}

// describeMeta turns a tag from metaOf into words for an error message.
func describeMeta(meta []byte) string {
	if len(meta) > 3 && string(meta[:3]) == "go:" {
		return "a " + string(meta[3:])
	}
	return "written in another language"
}

// create sends the call of a constructor, and returns the actor's handle.
func (c *call) create() *handle {
	defer c.free()
	frame, err := c.finish()
	if err != nil {
		return failedHandle(c.session(), err)
	}
	s, name := c.sc.s, c.co.wire.Actor.Name
	own := s.made(s.newEntry(c.task.Object(model.HandleIndex)))
	own.isReplaceable = name == "" && !c.co.wire.Actor.Checkpoint
	own.escape()
	var answer *handle
	if name != "" {
		e := s.newEntry(c.task.Object(0))
		e.pushed = true
		answer = s.made(e)
	}
	if err := c.send(frame); err != nil {
		return failedHandle(s, err)
	}
	if answer == nil {
		return own
	}
	found, err := awaitActor(c.ctx, answer, c.co.f.state)
	if err != nil || found.e.id != own.e.id {
		Release(Ref[any]{h: own})
	}
	runtime.KeepAlive(own)
	if err != nil {
		return failedHandle(s, fmt.Errorf("make actor %q: %w", name, err))
	}
	if found.e.id != own.e.id {
		s.tellOfOtherBuild(c.ctx, found.e.id.Task(), c.co.wire.Actor)
	}
	return found
}

// method begins a call of a method of the actor.
func (co *callOptions) method(ctx context.Context, actor *handle) *call {
	c := co.call(ctx)
	if id := c.nestActor(actor); c.err == nil {
		if id.Job() != c.task.Job() {
			c.enc.readers = anyBuild
		}
		if co.mayMove(actor) {
			c.movesFrom = actor
		}
		c.sc.s.hints.method.Store(c.task.Seq())
		c.err = c.sc.awaitMailbox(ctx, id)
	}
	return c
}

// nestActor makes a handle the first nested ref of the call, and returns its actor.
func (c *call) nestActor(h *handle) (actor model.TaskID) {
	if c.err != nil {
		return actor
	}
	h = c.sc.s.adopt(h)
	switch {
	case h == nil:
		c.fail(errZeroActor)
	case h.localError() != nil:
		c.fail(h.failureAsArgument())
	case h.e.s != c.sc.s:
		c.fail(fmt.Errorf("actor %s: %w", h.e.id.Task(), c.sc.s.refuse(h.e.s)))
	default:
		c.enc.keep = append(c.enc.keep, h)
		c.enc.nested = append(c.enc.nested, h.e.id)
		actor = h.e.id.Task()
	}
	return actor
}
