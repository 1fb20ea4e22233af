package gateway

import (
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// results is how far the results of a call, or its items, have come back. They are brought one at a time.
type results struct {
	count    uint32               // that the host is known to have
	complete bool                 // there will be no more
	failure  ipc.Value            // with which a stream has ended
	values   map[uint32]ipc.Value // by index, as the host has told them
	next     uint32               // the index that is being brought
	wanted   bool                 // its value was asked for
	copying  bool                 // room for it was asked for at home
	outcomes []ipc.Outcome        // those before it, unless they are items

	credit uint32 // items that the caller has taken
	taken  uint32 // as the host was told
}

// ready takes the host's word about an object.
func (p *proxy) ready(r *ipc.Resolved) {
	c, index := p.sent[r.ID.Task()], r.ID.Index()
	if c == nil || index < c.next || index == c.next && c.copying {
		if r.Value.Kind == ipc.ValueStored {
			p.host.sendIDs(ipc.TypeUnpin, r.Value.ID)
		}
		return
	}
	if r.Value.Kind != ipc.ValueElsewhere {
		if c.values == nil {
			c.values = map[uint32]ipc.Value{}
		}
		c.values[index] = r.Value
	}
	if index == 0 && !c.options.Generator {
		c.count, c.complete = 1+r.Value.Parts, true
	}
	p.bring(c)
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
			ids := []raygo.ObjectID{c.atHost.Object(c.next)}
			p.host.send(func(b []byte) []byte { return ipc.AppendWant(b, ipc.WantValue, ids) })
		case v.Kind == ipc.ValueFailed:
			p.fail(c, v)
			return
		case v.Kind == ipc.ValueStored:
			c.copying = true
			p.home.send(func(b []byte) []byte { return ipc.AppendAlloc(b, c.Task.Object(c.next), v.Size) })
		default:
			p.brought(c, v)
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
	p.brought(c, v)
	p.bring(c)
}

// brought takes the next result or item, as it is at home.
func (p *proxy) brought(c *call, v ipc.Value) {
	out := ipc.Outcome{Index: c.next, Value: v}
	delete(c.values, c.next)
	c.next, c.wanted = c.next+1, false
	if !c.options.Generator {
		c.outcomes = append(c.outcomes, out)
		return
	}
	item := ipc.Yield{Task: c.Task, Award: c.Award, Outcome: out}
	p.home.send(func(b []byte) []byte { return ipc.AppendYield(b, &item) })
	p.passCredit(c)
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
