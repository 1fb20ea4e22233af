package raygo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	shared "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// Pool is a set of interchangeable actors. Each call goes to an actor that is free:
//
//	pool, err := raygo.NewPool(ctx, 4, NewModel.Remote)
//	…
//	defer pool.Close()
//	for r, err := range raygo.Each(ctx, Predict.On(pool), images) { … }
//
// An actor that is dead for good gets no further calls, and once all are dead, calls fail with
// ErrActorDied. The pool repeats no call: use [MaxRestarts] and [MaxRetries] for that.
//
// Any goroutine may use a Pool. It cannot be sent to another process, but its [Pool.Actors] can.
type Pool[S any] struct {
	actors []Actor[S]
	// free has an actor once for each further call that it may take, and has room for all of them.
	free chan Actor[S]
	// open ends when the pool takes no more calls. Its cause is the error of later calls.
	open context.Context
	shut context.CancelCauseFunc
	// watchers has a goroutine for each unfinished call.
	watchers sync.WaitGroup

	// mu guards dead, and orders the start of a watcher before the wait in Close.
	mu   sync.Mutex
	dead map[Actor[S]]bool
}

// PoolOption is an option of [NewPool].
type PoolOption func(*poolSettings)

type poolSettings struct{ callsPerActor int }

// CallsPerActor sets how many unfinished calls a pool gives to one actor. The default is 1. Raise it
// for actors with [MaxConcurrency], or to hide the network's latency between short calls.
func CallsPerActor(n int) PoolOption { return func(s *poolSettings) { s.callsPerActor = n } }

// ErrPoolClosed is the error of a call that is made after [Pool.Close].
var ErrPoolClosed = errors.New("the pool is closed")

// restartPause is how long a pool passes over an actor that is restarting. Its calls may fail at
// once, so it would otherwise be free all the time, and attract most calls.
const restartPause = time.Second

// NewPool calls start size times, and returns a pool of those actors without waiting for their
// constructors. start is the method Remote of a constructor, or a closure that gives it arguments.
func NewPool[S any](
	ctx context.Context, size int, start func(context.Context) Actor[S], opts ...PoolOption,
) (*Pool[S], error) {
	conf := poolSettings{callsPerActor: 1}
	for _, o := range opts {
		if o != nil {
			o(&conf)
		}
	}
	if size < 1 || conf.callsPerActor < 1 || conf.callsPerActor > shared.MaxConcurrency/size {
		return nil, fmt.Errorf("a pool of %d actors with %d calls each: want at least 1 of both, and at most %d calls",
			size, conf.callsPerActor, shared.MaxConcurrency)
	}
	p := &Pool[S]{free: make(chan Actor[S], size*conf.callsPerActor), dead: map[Actor[S]]bool{}}
	p.open, p.shut = context.WithCancelCause(context.Background())
	for i := range size {
		actor := start(ctx)
		if err := actor.Err(); err != nil {
			p.Close()
			return nil, fmt.Errorf("start actor %d of the pool: %w", i+1, err)
		}
		p.actors = append(p.actors, actor)
	}
	for i := range cap(p.free) {
		p.free <- p.actors[i%size]
	}
	return p, nil
}

// Actors returns all actors of the pool, for example to send each of them new weights.
func (p *Pool[S]) Actors() []Actor[S] { return slices.Clone(p.actors) }

// Close releases the actors, which end once they have finished the calls that they have.
func (p *Pool[S]) Close() {
	p.mu.Lock()
	p.shut(ErrPoolClosed)
	p.mu.Unlock()
	p.watchers.Wait()
	for _, actor := range p.actors {
		Release(actor)
	}
}

// CallPool waits until an actor of the pool is free, passes it to call, and returns the ref that
// call returns. The actor counts as busy until that ref is ready or released. Use CallPool for
// arguments that are refs; [ActorMethod1.On] is shorter for plain values.
func CallPool[S, R any](ctx context.Context, pool *Pool[S], call func(Actor[S]) Ref[R]) (ref Ref[R]) {
	actor, err := pool.acquire(ctx)
	if err != nil {
		return Ref[R]{h: failedHandle(nil, err)}
	}
	defer func() { pool.watch(ctx, actor, ref) }() // also if call panics, which a web server survives
	return call(actor)
}

// acquire waits for a living actor that is free.
func (p *Pool[S]) acquire(ctx context.Context) (Actor[S], error) {
	for p.open.Err() == nil {
		var actor Actor[S]
		select {
		case actor = <-p.free:
		default:
			awaitBackground(ctx, func() {
				select {
				case actor = <-p.free:
				case <-ctx.Done():
				case <-p.open.Done():
				}
			})
		}
		p.mu.Lock()
		dead := p.dead[actor]
		p.mu.Unlock()
		switch {
		case actor.h != nil && !dead:
			return actor, nil
		case ctx.Err() != nil:
			return Actor[S]{}, overError(ctx, "the pool")
		}
	}
	return Actor[S]{}, context.Cause(p.open)
}

// watch frees the actor when its call has ended, which may be after the caller's context has.
func (p *Pool[S]) watch(ctx context.Context, actor Actor[S], call AnyRef) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open.Err() != nil {
		return
	}
	p.watchers.Go(func() {
		ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		defer cancel()
		defer context.AfterFunc(p.open, cancel)()
		_, _, _ = Wait(inBackground(ctx), []AnyRef{call}, 1, FetchLocal(false)) // The caller's Get has the error.
		switch failure := failureOf(call); {
		case failure.Actor != actor.ID(): // An argument may have failed with another actor.
		case failure.Code == shared.CodeActorDied:
			p.remove(actor, errorOf(&failure))
		case failure.Code == shared.CodeActorUnavailable:
			select {
			case <-time.After(restartPause):
			case <-ctx.Done():
			}
		}
		p.free <- actor
	})
}

// remove takes a dead actor out of the pool, and shuts the pool after the last one.
func (p *Pool[S]) remove(actor Actor[S], cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dead[actor] = true
	if !slices.ContainsFunc(p.actors, func(a Actor[S]) bool { return !p.dead[a] }) {
		p.shut(fmt.Errorf("all actors of the pool are dead; the last: %w", cause))
	}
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
