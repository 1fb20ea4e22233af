package main

import "text/template"

// Types of an actor's functions begin with its state, S.

var constructorText = template.Must(template.New("constructor").Parse(`
// Constructor{{.N}} makes actors whose state is an S, from {{.Count}}.
type Constructor{{.N}}[S{{.FuncTypes}} any] struct {
	options *callOptions
}

// Actor{{.N}} registers fn, a named package-level function, as the constructor of an actor. What fn
// returns is the actor's state, which stays in its worker. fn's context lasts until the actor ends. The
// rules of Func{{.N}} apply.
func Actor{{.N}}[S{{.FuncTypes}} any](
	fn func(context.Context{{.FuncTypes}}) (S, error), opts ...Option,
) *Constructor{{.N}}[S{{.FuncTypes}}] {
	f, co := registerConstructor(fn, reflect.TypeFor[S](), []reflect.Type{ {{- .Reflect -}} }, opts)
	f.prepare = func(in *inbound) (body, error) {
		{{.Decode}}
		return func(ctx context.Context, out *outbound) error {
			state, err := fn(ctx{{.Names}})
			if err == nil {
				keepState(out, state)
			}
			return err
		}, nil
	}
	return &Constructor{{.N}}[S{{.FuncTypes}}]{options: co}
}

// Remote starts an actor and returns its handle, without waiting for a place or for the constructor. With
// [Named] it waits to learn whether the name is free. The end of ctx does not end the actor.
//
// If the constructor fails, calls fail with ErrActorDied. Other errors are in [Actor.Err], and calls fail
// with those too.
func (t *Constructor{{.N}}[S{{.FuncTypes}}]) Remote(ctx context.Context{{.Params}}) Actor[S] {
	x := t.options.call(ctx)
	{{.AddValues}}
	return Actor[S]{h: x.create()}
}

// RemoteArgs is Remote with arguments that may be refs, whose values the constructor gets.
func (t *Constructor{{.N}}[S{{.FuncTypes}}]) RemoteArgs(
	ctx context.Context{{.Args}},
) Actor[S] {
	x := t.options.call(ctx)
	{{.AddArgs}}
	return Actor[S]{h: x.create()}
}

// Options returns a copy of the constructor with options overridden. A bad option is the error of the
// handles that the copy returns.
func (t *Constructor{{.N}}[S{{.FuncTypes}}]) Options(opts ...Option) *Constructor{{.N}}[S{{.FuncTypes}}] {
	return &Constructor{{.N}}[S{{.FuncTypes}}]{options: t.options.with(opts)}
}
`))

var methodText = template.Must(template.New("method").Parse(`
// ActorMethod{{.N}} is a method of {{.Count}}, of actors whose state is an S.
type ActorMethod{{.N}}[S, {{.Types}} any] struct {
	options *callOptions
}

// Method{{.N}} registers a method expression, such as (*Counter).Add, for calls of actors. fn may also be a
// named function whose first parameter is the state. The rules of Func{{.N}} apply.
func Method{{.N}}[S, {{.Types}} any](
	fn func(S, context.Context{{.FuncTypes}}) (R, error), opts ...Option,
) *ActorMethod{{.N}}[S, {{.Types}}] {
	params := []reflect.Type{ {{- .Reflect -}} }
	f, co := registerMethod(fn, false, reflect.TypeFor[S](), reflect.TypeFor[R](), params, opts)
	f.prepare = func(in *inbound) (body, error) {
		{{.Decode}}
		return func(ctx context.Context, out *outbound) error {
			state, err := stateOf[S](out)
			if err != nil {
				return err
			}
			r, err := fn(state, ctx{{.Names}})
			if err != nil {
				return err
			}
			return result(out, r)
		}, nil
	}
	return &ActorMethod{{.N}}[S, {{.Types}}]{options: co}
}

// Remote calls the method of an actor, and returns a ref to its result. It is like [Task{{.N}}.Remote], but
// the call runs at most once unless it has MaxRetries. An error or a panic of the method is a *TaskError,
// and the actor lives on. Remote blocks while the actor's mailbox is full.
func (t *ActorMethod{{.N}}[S, {{.Types}}]) Remote(
	ctx context.Context, actor Actor[S]{{.Params}},
) Ref[R] {
	x := t.options.method(ctx, actor.h)
	{{.AddValues}}
	return Ref[R]{h: x.submit()}
}

// RemoteArgs is Remote with arguments that may be refs, whose values the method gets. Until they are
// ready, this process's later calls of the actor wait too.
func (t *ActorMethod{{.N}}[S, {{.Types}}]) RemoteArgs(
	ctx context.Context, actor Actor[S]{{.Args}},
) Ref[R] {
	x := t.options.method(ctx, actor.h)
	{{.AddArgs}}
	return Ref[R]{h: x.submit()}
}

// On returns a function that calls the method of a free actor of pool. It blocks until an actor is
// free, as [CallPool] does.
func (t *ActorMethod{{.N}}[S, {{.Types}}]) On(pool *Pool[S]) func(context.Context{{.FuncTypes}}) Ref[R] {
	return func(ctx context.Context{{.Params}}) Ref[R] {
		return CallPool(ctx, pool, func(actor Actor[S]) Ref[R] { return t.Remote(ctx, actor{{.Names}}) })
	}
}

// Options returns a copy of the method with options overridden. A bad option is the error of the refs
// that the copy's calls return.
func (t *ActorMethod{{.N}}[S, {{.Types}}]) Options(opts ...Option) *ActorMethod{{.N}}[S, {{.Types}}] {
	return &ActorMethod{{.N}}[S, {{.Types}}]{options: t.options.with(opts)}
}
`))

var genMethodText = template.Must(template.New("generator method").Parse(`
// GeneratorMethod{{.N}} is a method of {{.Count}} that yields a stream.
type GeneratorMethod{{.N}}[S, {{.Types}} any] struct {
	options *callOptions
}

// GenMethod{{.N}} is Method{{.N}} for a method that yields. A call lasts until its last item, and it
// pauses while its consumer is behind. An actor that runs one call at a time runs no other meanwhile.
func GenMethod{{.N}}[S, {{.Types}} any](
	fn func(S, context.Context{{.FuncTypes}}) iter.Seq2[R, error], opts ...Option,
) *GeneratorMethod{{.N}}[S, {{.Types}}] {
	params := []reflect.Type{ {{- .Reflect -}} }
	f, co := registerMethod(fn, true, reflect.TypeFor[S](), reflect.TypeFor[R](), params, opts)
	f.prepare = func(in *inbound) (body, error) {
		{{.Decode}}
		return func(ctx context.Context, out *outbound) error {
			state, err := stateOf[S](out)
			if err != nil {
				return err
			}
			return produce(ctx, out, fn(state, ctx{{.Names}}))
		}, nil
	}
	return &GeneratorMethod{{.N}}[S, {{.Types}}]{options: co}
}

// Remote calls the method of an actor, and returns its stream. See [ActorMethod{{.N}}.Remote].
func (t *GeneratorMethod{{.N}}[S, {{.Types}}]) Remote(
	ctx context.Context, actor Actor[S]{{.Params}},
) *Stream[R] {
	x := t.options.method(ctx, actor.h)
	{{.AddValues}}
	return startStream[R](x)
}

// RemoteArgs is Remote with arguments that may be refs, whose values the method gets.
func (t *GeneratorMethod{{.N}}[S, {{.Types}}]) RemoteArgs(
	ctx context.Context, actor Actor[S]{{.Args}},
) *Stream[R] {
	x := t.options.method(ctx, actor.h)
	{{.AddArgs}}
	return startStream[R](x)
}

// Options returns a copy of the method with options overridden. A bad option is the error of the streams
// that the copy's calls return.
func (t *GeneratorMethod{{.N}}[S, {{.Types}}]) Options(opts ...Option) *GeneratorMethod{{.N}}[S, {{.Types}}] {
	return &GeneratorMethod{{.N}}[S, {{.Types}}]{options: t.options.with(opts)}
}
`))
