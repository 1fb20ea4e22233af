package gateway

import (
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// WorkerMark is the variable that a worker is started with if it is to be a proxy, and no process.
const WorkerMark = "RAYGO_ACTOR_PROXY"

// How many calls of each concurrency group a proxy has under way. Calls of an unordered actor may wait for
// each other, so all of them have to reach it.
const (
	orderedCalls   = 1 << 10
	unorderedCalls = model.MaxConcurrency
)

// ProxyClass is the class of the proxies of an actor. A proxy has no state of the user's, so it always restarts.
func ProxyClass(actor model.TaskID, unordered bool) *ipc.Class {
	o := &model.ActorOptions{
		Class: "proxy of " + actor.String(), ProxyOf: &actor, Unordered: unordered, Concurrency: orderedCalls,
	}
	if unordered {
		o.Concurrency = unorderedCalls
	}
	return &ipc.Class{
		Function: "raygo.proxy",
		Options:  model.Options{MaxRetries: -1, NoEvents: true, Env: map[string]string{WorkerMark: "1"}, Actor: o},
	}
}

// requestClass returns the class of a call that runs no task, and that the job's owner answers itself.
func requestClass(r model.Request) *ipc.Class {
	return &ipc.Class{Function: "request", Options: model.Options{NumReturns: 1, Request: &r}}
}
