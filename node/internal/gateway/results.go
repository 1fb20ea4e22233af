package gateway

import (
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// results is the state of a call's results, or of a generator's items, on their way back from the
// host. They are brought home one at a time, in the order of their indexes.
type results struct {
	// count is how many results the host is known to have.
	count uint32
	// complete says that count is final.
	complete bool
	// failure is the failure with which a generator's stream has ended, if it has.
	failure ipc.Value
	// values has the values that the host has sent and that are not home yet, by index.
	values map[uint32]value
	// next is the index of the result that is being brought home. The next three flags are about
	// that result.
	next uint32
	// wanted says that the host has been asked for its value.
	wanted bool
	// copying says that it waits for room in the store at home, or for the copies of the refs
	// inside it.
	copying bool
	// holds keep the copies of those refs alive at home, until the Result or Yield that contains
	// them is sent.
	holds []model.ObjectID
	// nested says that the inward copier has been given the refs inside it, so that this is done
	// only once.
	nested bool
	// outcomes collects the results before next for the call's Result. A generator's items are
	// yielded at once instead.
	outcomes []ipc.Outcome

	// credit is how many items the caller has taken.
	credit uint32
	// taken is how many items the host has been told are taken. It is never above credit or next.
	taken uint32
}

// ready takes a Ready of the host, and reports whether it was for a call.
func (p *proxy) ready(id model.ObjectID, v *value) bool {
	c, index := p.sent[id.Task()], id.Index()
	if c == nil || index < c.next || index == c.next && c.copying {
		return false
	}
	if v.Kind != ipc.ValueElsewhere {
		if c.values == nil {
			c.values = map[uint32]value{}
		}
		c.values[index] = *v
	}
	if index == 0 && !c.options.Generator {
		c.count, c.complete = 1+v.Parts, true
	}
	p.bring(c)
	return true
}

// streamGrew handles the host's report of how many items a generator has produced, and whether it has ended.
func (p *proxy) streamGrew(s *ipc.StreamState) {
	if c := p.sent[s.Task]; c != nil {
		c.count, c.complete, c.failure = s.Produced, s.Ended, s.Failure
		p.bring(c)
	}
}

// bring copies a call's results from the host to home until it has to wait. It ends the call after
// the last one.
func (p *proxy) bring(c *call) {
	for c.next < c.count && !c.copying {
		v, known := c.values[c.next]
		switch {
		case !known && c.wanted:
			return
		case !known:
			c.wanted = true
			p.host.want(ipc.WantValue, c.atHost.Object(c.next))
		case v.Kind == ipc.ValueFailed:
			p.fail(c, v.Value)
			return
		case v.Kind == ipc.ValueComposite: // its parts come by themselves
			p.brought(c, v.Value, nil)
		case len(v.nested) > 0 && !c.nested:
			c.nested, c.copying, c.holds = true, true, append(c.holds, p.inward.begin(v.nested)...)
			p.waiting = append(p.waiting, c)
		case v.Kind == ipc.ValueStored:
			c.copying, c.allocating = true, true
			p.home.send(func(b []byte) []byte { return ipc.AppendAlloc(b, c.Task.Object(c.next), v.Size) })
		default:
			newRenaming(p.host, p.home, v.nested).apply(v.Bytes)
			p.brought(c, v.Value, v.nested)
		}
	}
	switch {
	case c.copying || !c.complete:
	case c.failure.Kind == ipc.ValueFailed:
		p.fail(c, c.failure)
	default:
		p.end(c, ipc.StatusOK, c.outcomes)
	}
}

// bringWaiting continues the calls in waiting, once the inward copier has copied every object that
// has a value.
func (p *proxy) bringWaiting() {
	if len(p.waiting) == 0 || !p.inward.idle() {
		return
	}
	waiting := p.waiting
	p.waiting = nil
	for _, c := range waiting {
		c.copying = false
		p.bring(c)
	}
}

// roomForResult takes the answer to an Alloc at home.
func (p *proxy) roomForResult(room *ipc.Resolved) {
	c := p.calls[room.ID.Task()]
	if c != nil {
		c.allocating = false
	}
	if c == nil || !c.copying { // the call has failed meanwhile, or is to be sent again
		p.home.sendIDs(ipc.TypeAbandon, room.ID)
		return
	}
	atHost := c.values[c.next]
	v := p.home.copyIn(room.Value, p.host, &atHost)
	p.host.sendIDs(ipc.TypeUnpin, atHost.ID)
	c.copying = false
	if v.Kind == ipc.ValueFailed {
		p.fail(c, v)
		return
	}
	p.brought(c, v, atHost.nested)
	p.bring(c)
}

// brought records that the next result has arrived at home with the value v. An item is yielded at
// once.
func (p *proxy) brought(c *call, v ipc.Value, nested []model.ObjectID) {
	out := ipc.Outcome{Index: c.next, Value: v, Nested: p.inward.copiesOf(nested)}
	delete(c.values, c.next)
	c.next, c.wanted, c.nested = c.next+1, false, false
	if !c.options.Generator {
		c.outcomes = append(c.outcomes, out)
		return
	}
	item := ipc.Yield{Task: c.Task, Award: c.Award, Outcome: out}
	p.home.send(func(b []byte) []byte { return ipc.AppendYield(b, &item) })
	p.releaseHolds(c)
	p.passCredit(c)
}

func (p *proxy) releaseHolds(c *call) {
	p.home.sendIDs(ipc.TypeRelease, c.holds...)
	c.holds = nil
}

// credited records how many items of a generator the caller has taken.
func (p *proxy) credited(taken credit) {
	if c := p.calls[taken.task]; c == nil {
		p.early = taken
	} else {
		c.credit = taken.n
		p.passCredit(c)
	}
}

// passCredit lets the generator go on as far as the caller has read. The host frees the items that are
// taken, so those must be home.
func (p *proxy) passCredit(c *call) {
	if n := min(c.credit, c.next); n > c.taken {
		c.taken = n
		p.host.send(func(b []byte) []byte { return ipc.AppendStreamMark(b, ipc.TypeStreamTaken, c.atHost, n) })
	}
}

// fail ends a call with a failure.
func (p *proxy) fail(c *call, why ipc.Value) {
	p.abandonResults(c)
	p.end(c, ipc.StatusFailed, []ipc.Outcome{{Value: why}})
}

// abandonResults gives back what a call's results have taken at home so far.
func (p *proxy) abandonResults(c *call) {
	for _, out := range c.outcomes {
		if out.Value.Kind == ipc.ValueStored {
			p.home.sendIDs(ipc.TypeAbandon, out.Value.ID)
		}
	}
	p.releaseHolds(c)
}

// end reports the end of a call, and lets go of it at the host.
func (p *proxy) end(c *call, status ipc.Status, outcomes []ipc.Outcome) {
	r := ipc.Result{Task: c.Task, Award: c.Award, Status: status, Outcomes: outcomes}
	if c.options.Generator {
		r.Items = c.next
	}
	p.home.send(func(b []byte) []byte { return ipc.AppendResult(b, &r) })
	p.releaseHolds(c)
	delete(p.calls, c.Task)
	delete(p.sent, c.atHost)
	switch {
	case c.atHost.IsZero():
		p.queue = slices.DeleteFunc(p.queue, func(other *call) bool { return other == c })
		p.releaseCopies(c)
	case c.options.Generator:
		p.host.sendIDs(ipc.TypeRelease, c.atHost.Object(model.StreamIndex))
	default:
		p.host.sendIDs(ipc.TypeRelease, c.atHost.Object(0))
	}
}
