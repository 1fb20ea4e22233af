package owner

import (
	"cmp"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sched/internal/job"
)

// keepProxy keeps a driver's calls of another job's actor in order when the driver attaches again. Its peer makes a new
// proxy for each connection, and two proxies would race each other. So if the earlier proxy still has calls of that
// driver, the later calls are redirected to it.
func (o *Owner) keepProxy(e *job.Submit, method *model.MethodOptions) {
	isFirstAttachment := method.Caller == 0 && e.Proc.Gave(e.Task)
	if isFirstAttachment || len(e.Nested) == 0 {
		return
	}
	called := o.State.Actor(e.Nested[0].Task())
	if called == nil || !called.Options().IsProxy() {
		return
	}
	proxy := o.actor(called)
	if proxy.route == nil {
		proxy.route = o.proxyInUse(called, cmp.Or(method.Caller, o.State.Giver(e.Task)))
		if proxy.route != called { // It would otherwise end with its last call.
			o.Apply(&job.Borrow{Proc: e.Proc, Objects: []model.ObjectID{proxy.route.ID.Object(model.HandleIndex)}})
		}
	}
	if proxy.route != called && proxy.route.Death == nil {
		e.Nested = slices.Clone(e.Nested)
		e.Nested[0] = proxy.route.ID.Object(model.HandleIndex)
	}
}

// proxyInUse returns the proxy of the same actor that has unfinished calls of a caller, or else the given proxy.
func (o *Owner) proxyInUse(proxy *job.Actor, caller model.ProcID) *job.Actor {
	isCallers := func(t *job.Task) bool {
		return t.Class().Options.Method.Caller == caller || caller.Gave(t.ID)
	}
	for _, other := range o.State.Actors() {
		isSibling := other.Options().IsProxy() && *other.Options().ProxyOf == *proxy.Options().ProxyOf
		if isSibling && slices.ContainsFunc(other.Calls(), isCallers) {
			return other
		}
	}
	return proxy
}
