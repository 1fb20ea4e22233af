package gateway

import (
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// results is how far the results of a call, or its items, have come back. They are brought one at a time.
type results struct {
	count    uint32           // that the host is known to have
	complete bool             // there will be no more
	failure  ipc.Value        // with which a stream has ended
	values   map[uint32]value // by index, as the host has told them
	next     uint32           // the index that is being brought
	wanted   bool             // its value was asked for
	copying  bool             // it waits for room at home, or for the copies of its refs
	holds    []raygo.ObjectID // keep the copies of the refs inside those, at home
	nested   bool             // the objects that those of the next name are being copied, or have been
	outcomes []ipc.Outcome    // those before it, unless they are items

	credit uint32 // items that the caller has taken
	taken  uint32 // as the host was told
}

// ready takes a Ready of the host, and reports whether it was for a call.
func (p *proxy) ready(id raygo.ObjectID, v *value) bool {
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

func (p *proxy) streamGrew(s *ipc.StreamState) {
	if c := p.sent[s.Task]; c != nil {
		c.count, c.complete, c.failure = s.Produced, s.Ended, s.Failure
		p.bring(c)
	}
}

// bring takes home what the host has of a call, until it has to wait.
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
			c.copying = true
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

// bringWaiting goes on with the calls that wait for the copies of refs, once all that can be made are.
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
	if c == nil || !c.copying { // the call has failed meanwhile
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

// brought takes the next result or item, as it is at home.
func (p *proxy) brought(c *call, v ipc.Value, nested []raygo.ObjectID) {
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

func (p *proxy) fail(c *call, why ipc.Value) {
	for _, out := range c.outcomes {
		if out.Value.Kind == ipc.ValueStored {
			p.home.sendIDs(ipc.TypeAbandon, out.Value.ID)
		}
	}
	p.end(c, ipc.StatusFailed, []ipc.Outcome{{Value: why}})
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
		p.host.sendIDs(ipc.TypeRelease, c.atHost.Object(raygo.StreamIndex))
	default:
		p.host.sendIDs(ipc.TypeRelease, c.atHost.Object(0))
	}
}
