package private

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
)

// A medium result (msg.IsMedium) is carried to its caller in a message, which is best if the caller reads and drops it.
// It stays in its store instead if its ref has been passed on, or if its caller holds many. The call is then published,
// as for a large result, so the owner learns only where the value is. Medium arguments are treated alike.
const (
	// maxCarried is how many bytes of one class's results a process may hold while further ones are carried. It also
	// bounds what is under way on one route.
	maxCarried = 28 << 20
	// maxArguments bounds the medium arguments in a table's calls.
	maxArguments = 8 << 20
	// Beyond maxRepeated of them a repeated one is stored. If the calls were published, each would take its own copy to
	// the owner and its log, where one object would have done.
	maxRepeated = 1 << 20
	// maxCarriedToTable leaves room for small values. A table that stays half full gives its values to the owner.
	maxCarriedToTable = maxBytes / 4 * 3
	// sharingMemory is how long it counts against a class that one of its medium results was published.
	sharingMemory = 10 * time.Second
	// argumentMemory is how long a class remembers where its medium arguments have gone.
	argumentMemory = time.Minute
)

func isCarried(v *msg.Value) bool { return v.Kind == msg.Inline && len(v.Bytes) > msg.SmallLimit }

// holding has the medium results of one class that were carried to one process. Some may be freed by now.
type holding struct {
	results []model.ObjectID
	bytes   int
	// lastResult is that of the process's latest call of the class, or its last part.
	lastResult model.ObjectID
}

// noteCarried counts the medium ones among a call's outcomes against its process.
func (c *call) noteCarried(made ...msg.Outcome) {
	holdings, id := c.process.holdings, c.class.spec.Class
	for i := range made {
		if !isCarried(&made[i].Value) {
			continue
		}
		if holdings[id] == nil {
			holdings[id] = &holding{}
		}
		h := holdings[id]
		h.results, h.bytes = append(h.results, c.id().Object(made[i].Index)), h.bytes+len(made[i].Value.Bytes)
		c.class.t.isAtBound(h) // That keeps the list short.
	}
}

// isAtBound reports whether a holding, which may be nil, is full. It drops the freed results first.
func (t *Table) isAtBound(h *holding) bool {
	if h == nil || h.bytes < maxCarried {
		return false
	}
	h.results = slices.DeleteFunc(h.results, func(id model.ObjectID) bool { return t.state.Object(id) == nil })
	h.bytes = 0
	for _, id := range h.results {
		h.bytes += len(t.state.Object(id).Value.Bytes)
	}
	return h.bytes >= maxCarried
}

// noteCall comes before each call of the process, private or not.
func (p *process) noteCall(r *msg.Submit, opts *model.Options) {
	if h := p.holdings[r.Class]; h != nil {
		h.lastResult = r.Task.Object(uint32(opts.Parts()))
	}
}

// noteRelease empties a holding if its process drops its latest result. It has then stopped collecting them.
func (p *process) noteRelease(id model.ObjectID) {
	if len(p.holdings) == 0 {
		return
	}
	for _, class := range slices.Sorted(maps.Keys(p.holdings)) {
		h := p.holdings[class]
		if id == h.lastResult {
			h.results, h.bytes = nil, 0
		}
	}
}

// carries reports whether the medium results of the call are to come to this table.
func (c *call) carries() bool {
	t := c.class.t
	hasRoom := t.state.Load.Values < maxCarriedToTable && !t.isAtBound(c.process.holdings[c.class.spec.Class])
	// A stream has its backpressure, and one stored item would send all the rest through the owner.
	if (hasRoom || c.class.spec.Options.Generator) && !c.isPassedOn {
		return true
	}
	return !t.host.ReachesOwner() && !t.isFull(1)
}

// Carries reports whether a task that runs here is private, and is to send its medium results in a message.
func (t *Table) Carries(task model.TaskID) bool {
	if s := t.served[task]; s != nil {
		hasRoom := s.class.spec.Options.Generator || s.inlet.keptBytes < maxCarried
		return hasRoom && s.carries && s.state == toCaller && !s.inlet.isClosed
	}
	return t.calls[task] != nil && t.calls[task].carries()
}

// noteSharing learns from a result that is passed on. A medium one would have gone from store to store, had the owner
// placed its call.
func (t *Table) noteSharing(o *job.Object) {
	known := t.state.Class(o.Maker)
	if known == nil || o.Published() || len(o.Value.Bytes) <= msg.SmallLimit {
		return
	}
	if cl, ok := known.Soft.(*class); ok {
		if t.step.Now.Sub(cl.lastShared) > sharingMemory {
			cl.sharing.hit()
		}
		cl.lastShared = t.step.Now
		cl.sharing.miss()
	}
}

// notePassedOn has the results of unfinished calls stored, if they are arguments for an actor at another peer.
func (t *Table) notePassedOn(ids []model.ObjectID) {
	for _, id := range ids {
		if c := t.calls[id.Task()]; c != nil && !c.class.spec.Options.Generator {
			c.isPassedOn = true
			c.stopCarrying()
		}
	}
}

// reviewCarrying tells the actors that have the route's calls if results like that of c are to be carried no more.
func (r *route) reviewCarrying(c *call) {
	if !c.isCarrying || c.carries() {
		return
	}
	for _, other := range slices.SortedFunc(maps.Keys(r.calls), byOrder) {
		if other.class == c.class {
			other.stopCarrying()
		}
	}
}

// stopCarrying has an actor's peer store the further medium results of a call.
func (c *call) stopCarrying() {
	if c.isCarrying {
		c.isCarrying = false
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
		cl.publishedBytes, cl.storesArgumentsUntil = 0, cl.t.step.Now.Add(argumentMemory)
	}
}

// InlinesArguments reports whether the medium arguments of a call should stay in the call, because it is likely to go
// straight to its actor. One that isRepeated stays only if it crosses no network and few calls wait, or if there is no
// other way. It also stays in the call of a generator, such as a request of Serve, all of whose items would else pass
// the owner.
func (t *Table) InlinesArguments(proc model.ProcID, spec *msg.ClassOf, isRepeated bool) bool {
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
	case cl.sharing.rests(), t.state.Load.Args >= maxArguments, t.step.Now.Before(cl.storesArgumentsUntil):
		return false
	}
	mayRepeat := t.step.Now.After(cl.remoteUntil) && t.state.Load.Args < maxRepeated
	return !cl.trust.rests() && (!isRepeated || spec.Options.Generator || mayRepeat)
}
