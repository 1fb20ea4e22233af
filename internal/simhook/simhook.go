// Package simhook lets a simulated cluster watch the workers that run inside its process.
package simhook

import "context"

// Started is called before a worker runs a function. If it reports that the worker's peer is being killed, the worker
// waits for that, so that the function's result cannot get out first.
type Started func(function string) (isKilled bool)

type key struct{}

// With returns a context whose worker calls started.
func With(ctx context.Context, started Started) context.Context {
	return context.WithValue(ctx, key{}, started)
}

// Of returns the hook of a worker's context, or nil.
func Of(ctx context.Context) Started {
	started, _ := ctx.Value(key{}).(Started)
	return started
}
