package raygo

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/raygo/raygo/internal/model"
)

// Pool is a set of interchangeable actors. Each call goes to the ready actor with the fewest unfinished calls:
//
//	pool, err := raygo.NewPool(ctx, 4, NewModel.Remote)
//	…
//	defer pool.Close()
//	for r, err := range raygo.Each(ctx, Predict.On(pool), images) { … }
//
// An actor gets no calls while it waits for a place or runs its constructor. One that is dead for good
// gets no further calls, and once all are dead, calls fail with ErrActorDied. To survive crashes, use
// [MaxRestarts] and [MaxRetries]. A call with retries goes to another actor if a restart takes long.
//
// If the session loses its peer and goes on as a new job, the next call starts all actors again.
//
// Any goroutine may use a Pool. It cannot be sent to another process, but its [Pool.Actors] can.
type Pool[S any] struct {
	poolSettings
	size  int
	start func(context.Context) Actor[S]
	// base is the context that NewPool was given, without its end.
	base context.Context

	// mu guards the rest, and is held while a new crew is started.
	mu       sync.Mutex
	crew     *crew
	isClosed bool
}

// PoolOption is an option of [NewPool].
type PoolOption func(*poolSettings)

type poolSettings struct{ callsPerActor int }

// CallsPerActor sets how many unfinished calls a pool gives to one actor. The default is 1. Raise it
// for actors with [MaxConcurrency], or to hide the network's latency between short calls.
func CallsPerActor(n int) PoolOption { return func(s *poolSettings) { s.callsPerActor = n } }

// ErrPoolClosed is the error of a call that is made after [Pool.Close].
var ErrPoolClosed = errors.New("the pool is closed")

// NewPool calls start size times, and returns a pool of those actors without waiting for their
// constructors. start is the method Remote of a constructor, or a closure that gives it arguments.
// The pool calls it again in each new job of the session, where refs of the earlier job are useless.
func NewPool[S any](
	ctx context.Context, size int, start func(context.Context) Actor[S], opts ...PoolOption,
) (*Pool[S], error) {
	conf := poolSettings{callsPerActor: 1}
	for _, o := range opts {
		if o != nil {
			o(&conf)
		}
	}
	if size < 1 || conf.callsPerActor < 1 || conf.callsPerActor > model.MaxConcurrency/size {
		return nil, fmt.Errorf("a pool of %d actors with %d calls each: want at least 1 of both, and at most %d calls",
			size, conf.callsPerActor, model.MaxConcurrency)
	}
	if ctx == nil {
		return nil, ErrNoSession
	}
	p := &Pool[S]{poolSettings: conf, size: size, start: start, base: context.WithoutCancel(ctx)}
	var err error
	if p.crew, err = p.startCrew(ctx); err != nil {
		return nil, err
	}
	return p, nil
}

func (p *Pool[S]) startCrew(ctx context.Context) (*crew, error) {
	sc, err := scopeNow(ctx)
	if err != nil {
		return nil, fmt.Errorf("start the pool: %w", err)
	}
	var actors []*handle
	for i := range p.size {
		actor := p.start(ctx)
		if err := actor.Err(); err != nil {
			for _, h := range actors {
				Release(Actor[S]{h: h})
			}
			return nil, fmt.Errorf("start actor %d of the pool: %w", i+1, err)
		}
		actors = append(actors, actor.h)
	}
	return newCrew(p.base, sc.s.welcome.Job, actors, p.callsPerActor), nil
}

// currentCrew returns the crew of the session's job, and starts it if that job is new. With an error it returns
// the last crew.
func (p *Pool[S]) currentCrew() (*crew, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isClosed {
		return p.crew, ErrPoolClosed
	}
	if sc, err := scopeNow(p.base); err != nil || sc.s.welcome.Job == p.crew.job {
		return p.crew, err
	}
	next, err := p.startCrew(p.base)
	if err != nil {
		return p.crew, fmt.Errorf("the pool's job has ended with its peer: %w", err)
	}
	p.crew.close(fmt.Errorf("the pool's job has ended: %w", ErrPeerDied))
	p.crew = next
	return next, nil
}

// Actors returns all actors of the pool, for example to send each of them new weights. In a new job of the
// session they are other ones.
func (p *Pool[S]) Actors() []Actor[S] {
	c, _ := p.currentCrew() // After an error, calls of the old actors fail.
	actors := make([]Actor[S], len(c.members))
	for i, m := range c.members {
		actors[i].h = m.actor.h
	}
	return actors
}

// Close releases the actors, which end once they have finished the calls that they have.
func (p *Pool[S]) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isClosed = true
	p.crew.close(ErrPoolClosed)
}

// CallPool waits until an actor of the pool is ready and free, passes it to call, and returns the ref
// that call returns. The actor counts as busy until that ref is ready or released. Use CallPool for
// arguments that are refs; [ActorMethod1.On] is shorter for plain values.
func CallPool[S, R any](ctx context.Context, pool *Pool[S], call func(Actor[S]) Ref[R]) (ref Ref[R]) {
	c, err := pool.currentCrew()
	if err != nil {
		return Ref[R]{h: failedHandle(nil, err)}
	}
	m, err := c.acquire(ctx)
	if err != nil {
		return Ref[R]{h: failedHandle(nil, err)}
	}
	m.actor.h.poolCalls.Add(1)
	defer func() { // also if call panics, which a web server survives
		m.actor.h.poolCalls.Add(-1)
		c.watch(m, ref.h)
	}()
	return call(Actor[S]{h: m.actor.h})
}
