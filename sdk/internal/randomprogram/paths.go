package main

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	raygo "github.com/raygo/raygo/sdk"
)

// path takes one batch of values from a source through some hops to a reader.
type path[T any] struct {
	calls[T]
	draw
	// taken names the choices so far, for an error.
	taken []string
}

func (c calls[T]) check(ctx context.Context, d draw, specs []spec) error {
	p := &path[T]{calls: c, draw: d}
	want := valuesOf[T](specs)
	got, err := p.travel(ctx, specs, want)
	if err == nil && !reflect.DeepEqual(got, want) {
		err = errors.New("they have changed")
	}
	if err != nil {
		return fmt.Errorf("%d values of type %s, from %v on, by %q: %w", len(specs), reflect.TypeFor[T](), specs[0],
			p.taken, err)
	}
	return nil
}

func (p *path[T]) travel(ctx context.Context, specs []spec, values []T) ([]T, error) {
	if p.IntN(8) == 0 {
		p.choose("values of a stream")
		return collect(p.items.Options(p.place()).Remote(ctx, specs, p.crashes()).Values(ctx))
	}
	refs, err := p.source(ctx, specs, values)
	if err != nil {
		return nil, err
	}
	for range p.IntN(3) {
		refs = p.hop(ctx, refs)
	}
	if len(refs) > 100 { // Together they exceed a frame, which only matters to a call that has them all.
		p.choose("gather")
		refs = p.gather(ctx, refs)
	}
	return p.read(ctx, refs)
}

func (p *path[T]) choose(names ...string) string {
	name := oneOf(p.draw, names...)
	p.taken = append(p.taken, name)
	return name
}

func (p *path[T]) crashes() bool { return p.IntN(5) == 0 && p.choose("a crash") != "" }

func (p *path[T]) place() raygo.Option {
	return raygo.Strategy(oneOf(p.draw, raygo.Default(), raygo.Spread()))
}

func (p *path[T]) source(ctx context.Context, specs []spec, values []T) (refs []raygo.Ref[T], _ error) {
	switch p.choose("puts", "arguments", "one argument", "results", "stream") {
	case "puts":
		for _, v := range values {
			ref, err := raygo.Put(ctx, v)
			if err != nil {
				return nil, err
			}
			refs = append(refs, ref)
		}
	case "arguments":
		for _, v := range values {
			refs = append(refs, p.echo.Options(p.place()).Remote(ctx, v, false))
		}
	case "one argument":
		refs = raygo.Unpack(p.echoAll.Options(p.place(), raygo.NumReturns(len(values))).Remote(ctx, values))
	case "results":
		refs = raygo.Unpack(p.produce.Options(p.place(), raygo.NumReturns(len(specs))).Remote(ctx, specs, p.crashes()))
	default:
		return collect(p.items.Options(p.place()).Remote(ctx, specs, p.crashes()).Refs(ctx))
	}
	return refs, nil
}

func (p *path[T]) hop(ctx context.Context, refs []raygo.Ref[T]) (next []raygo.Ref[T]) {
	switch p.choose("ref arguments", "shared", "gather", "nested refs", "actor") {
	case "ref arguments":
		for i, ref := range refs {
			next = append(next, p.echo.Options(p.place()).RemoteArgs(ctx, ref, raygo.Val(i == 0 && p.crashes())))
		}
	case "shared":
		for _, ref := range refs {
			p.peek.RemoteArgs(ctx, raygo.AsShared(ref)) // The second call may find the value decoded.
			next = append(next, p.peek.RemoteArgs(ctx, raygo.AsShared(ref)))
		}
	case "gather":
		next = p.gather(ctx, refs)
	case "nested refs":
		next = raygo.Unpack(p.fetch.Options(p.place(), raygo.NumReturns(len(refs))).Remote(ctx, refs))
	default:
		actor := p.newBox.Options(p.place()).RemoteArgs(ctx, refs[0])
		for i := range refs {
			next = append(next, p.swap.RemoteArgs(ctx, actor, refs[(i+1)%len(refs)]))
		}
	}
	return next
}

func (p *path[T]) gather(ctx context.Context, refs []raygo.Ref[T]) []raygo.Ref[T] {
	return raygo.Unpack(p.echoAll.Options(p.place(), raygo.NumReturns(len(refs))).RemoteArgs(ctx, raygo.All(refs)))
}

func (p *path[T]) read(ctx context.Context, refs []raygo.Ref[T]) ([]T, error) {
	order := slices.Values(refs)
	switch p.choose("Get", "GetAll", "Wait", "AsCompleted", "Each", "one result") {
	case "GetAll":
		return raygo.GetAll(ctx, refs)
	case "one result":
		return raygo.Get(ctx, p.echoAll.RemoteArgs(ctx, raygo.All(refs)))
	case "Each":
		itself := func(_ context.Context, ref raygo.Ref[T]) raygo.Ref[T] { return ref }
		results, err := collect(raygo.Each(ctx, itself, refs, raygo.Unordered()))
		values := make([]T, len(refs))
		for _, r := range results {
			values[r.Index] = r.Value
		}
		return values, err
	case "Wait":
		if _, _, err := raygo.Wait(ctx, refs, len(refs)); err != nil {
			return nil, err
		}
	case "AsCompleted":
		order = raygo.AsCompleted(ctx, refs)
	}
	values := make([]T, len(refs))
	for ref := range order {
		v, err := raygo.Get(ctx, ref)
		if err != nil {
			return nil, err
		}
		values[slices.Index(refs, ref)] = v
	}
	return values, nil
}

func collect[T any](all func(yield func(T, error) bool)) (list []T, _ error) {
	for v, err := range all {
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return list, nil
}
