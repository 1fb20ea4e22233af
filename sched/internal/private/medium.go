package private

import (
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/executor"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
)

// A medium result (msg.IsMedium) is carried to its caller in a message, which is best if the caller reads and drops it.
// If results pile up or are passed on, the next ones stay in their store instead. Their calls are then published, as
// for a large result, so the owner learns only where they are. The same goes for medium arguments.
const (
	// maxCarried is how many bytes of values a table may have while further ones are carried, and so for arguments.
	maxCarried = 8 << 20
	// maxUnacknowledged bounds what an actor's peer carries on one route before it has heard from the caller's.
	maxUnacknowledged = 4 << 20
	// sharingMemory is how long a class's values stay in their stores after they have travelled twice.
	sharingMemory = time.Minute
)

func isCarried(v *msg.Value) bool { return v.Kind == msg.Inline && len(v.Bytes) > msg.SmallLimit }

// carries reports whether the medium results of the class are to come to this table.
func (cl *class) carries() bool {
	t := cl.t
	if t.state.Load.Values < maxCarried && !t.step.Now.Before(cl.sharedUntil) {
		return true
	}
	return !t.host.ReachesOwner() && !t.isFull(1)
}

// Carries reports whether a task that runs here is private, and is to send its medium results in a message.
func (t *Table) Carries(task raygo.TaskID) bool {
	if s := t.served[task]; s != nil {
		return s.carries && s.state == toCaller && !s.inlet.isClosed && s.inlet.keptBytes < maxUnacknowledged
	}
	return t.calls[task] != nil && t.calls[task].class.carries()
}

// noteSharing learns from a result that goes on to the owner or to another peer. It may still lack its value.
func (t *Table) noteSharing(o *job.Object) {
	known := t.state.Class(o.Maker)
	if known == nil || (o.Value.Kind != msg.None && !isCarried(&o.Value)) {
		return
	}
	if cl, ok := known.Soft.(*class); ok {
		cl.sharedUntil = t.step.Now.Add(sharingMemory)
		cl.reviewCarrying()
	}
}

// reviewCarrying tells the actors that have calls of the class if their results are to be carried no more.
func (cl *class) reviewCarrying() {
	if cl.carrying == 0 || cl.carries() {
		return
	}
	for _, c := range cl.t.sortedCalls() {
		if c.class == cl {
			c.stopCarrying()
		}
	}
}

// stopCarrying has an actor's peer store the further medium results of a call.
func (c *call) stopCarrying() {
	if c.isCarrying {
		c.isCarrying = false
		c.class.carrying--
		c.route.acknowledge(c).Store = true
		c.route.touch()
	}
}

// notePublished learns from a call that goes to the owner, and takes its medium arguments there.
func (cl *class) notePublished(r *msg.Submit) {
	if len(r.Args) > msg.SmallLimit {
		cl.publishedBytes += len(r.Args)
	}
	if cl.publishedBytes > maxCallBytes {
		cl.publishedBytes, cl.storesArgumentsUntil = 0, cl.t.step.Now.Add(sharingMemory)
	}
}

// InlinesArguments reports whether the medium arguments of a call should stay in the call, because it is likely to go
// straight to its actor. One that isRepeated stays only if it crosses no network, or if there is no other way.
func (t *Table) InlinesArguments(proc raygo.ProcID, spec *msg.ClassOf, isRepeated bool) bool {
	kind := t.run.Caller(proc)
	_, off := t.host.Off()
	if spec.Options.Method == nil || off || (kind != executor.PoolWorker && kind != executor.ServingActor) {
		return false
	}
	cl := t.classes[spec.Class]
	switch {
	case cl == nil:
		return true
	case cl.isRefused:
		return false
	case !t.host.ReachesOwner():
		return true
	case t.state.Load.Args >= maxCarried, t.step.Now.Before(cl.storesArgumentsUntil):
		return false
	}
	return !cl.trust.rests() && (!isRepeated || t.step.Now.After(cl.remoteUntil))
}
