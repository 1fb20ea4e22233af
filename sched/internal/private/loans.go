package private

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A direct call may carry the handles of actors to another peer. The callee's holds then reach the owner in another
// session than the caller's releases, and could come too late. So the caller keeps a hold on each such handle, a loan,
// until a message has gone round through the owner and the callee's session: see msg.RouteFlush.

// maxLoans bounds the loans of one process. At the bound, calls with other handles go through the owner.
const maxLoans = 4096

// loanKey names a handle that was passed to an actor.
type loanKey struct {
	to     model.TaskID
	handle model.ObjectID
}

type loan struct {
	// calls counts the unfinished calls that have the handle. wasUsed says that there has been one since the last tick.
	calls   int
	wasUsed bool
	// ticket is that of the first flush after the last call, or 0.
	ticket uint32
}

// mayLend reports whether the refs inside a call's arguments may go to an actor at another peer. Each must be the
// handle of an actor that the owner surely knows, which one of this peer's making need not be yet.
func (t *Table) mayLend(p *process, refs []model.ObjectID) bool {
	isKnownActor := func(id model.ObjectID) bool {
		actor := id.Task()
		hasRoute := p.routes[actor] != nil && p.routes[actor].peer != ""
		isOthers := model.PeerTag(actor.Proc()) != model.PeerTag(p.id)
		return id.Index() == model.HandleIndex && id.Job() == t.id && (isOthers || hasRoute || t.run.IsActor(actor))
	}
	return len(p.loans)+len(refs) <= maxLoans &&
		!slices.ContainsFunc(refs, func(id model.ObjectID) bool { return !isKnownActor(id) })
}

// pin holds the refs inside a new call's arguments at the owner.
func (c *call) pin() {
	t, p, refs := c.class.t, c.process, c.pins()
	c.lends = len(refs) > 0 && c.route != nil && c.route.peer != t.self && t.mayLend(p, refs)
	if c.lends {
		refs = nil
		for _, id := range c.pins() {
			key := loanKey{c.route.name.Actor, id}
			if p.loans[key] == nil {
				p.loans[key], refs = &loan{}, append(refs, id)
			}
			l := p.loans[key]
			l.calls, l.wasUsed, l.ticket = l.calls+1, true, 0
		}
		t.lenders[p.id] = p
	}
	if len(refs) > 0 {
		t.request(&msg.Borrow{Proc: p.id, Objects: refs})
	}
}

// unpin undoes pin for a call that is over here.
func (c *call) unpin() {
	t, refs := c.class.t, c.pins()
	if !c.lends {
		if len(refs) > 0 {
			t.request(&msg.Release{Proc: c.process.id, Objects: refs})
		}
		return
	}
	for _, id := range refs {
		c.process.loans[loanKey{c.route.name.Actor, id}].calls--
	}
	t.tickLater()
}

func (p *process) sortedLoans() []loanKey {
	return slices.SortedFunc(maps.Keys(p.loans), func(a, b loanKey) int {
		if a.to != b.to {
			return slices.Compare(a.to[:], b.to[:])
		}
		return model.ByObjectID(a.handle, b.handle)
	})
}

// flushLoans asks for the end of the loans that were not used since the last tick. It asks again at each tick.
func (t *Table) flushLoans() {
	for _, id := range slices.Sorted(maps.Keys(t.lenders)) {
		p := t.lenders[id]
		p.flushes++
		var last model.TaskID
		for _, key := range p.sortedLoans() {
			l := p.loans[key]
			isIdle := l.calls == 0 && (!l.wasUsed || p.isLeaving)
			l.wasUsed = false
			if !isIdle || !t.host.ReachesOwner() {
				continue
			}
			if l.ticket == 0 {
				l.ticket = p.flushes
			}
			if key.to != last {
				last = key.to
				route := msg.Route{Proc: id, Actor: key.to}
				t.host.Say(&msg.RouteRequest{Kind: msg.RouteFlush, Route: route, Ticket: p.flushes})
			}
		}
		t.tickLater()
	}
}

// endLoans releases the handles whose holds at an actor the owner has heard of.
func (t *Table) endLoans(m *msg.RouteOrder) {
	p := t.lenders[m.Route.Proc]
	if p == nil {
		return
	}
	var released []model.ObjectID
	for _, key := range p.sortedLoans() {
		if l := p.loans[key]; key.to == m.Route.Actor && l.ticket != 0 && l.ticket <= m.Ticket {
			delete(p.loans, key)
			released = append(released, key.handle)
		}
	}
	if len(released) == 0 {
		return
	}
	if len(p.loans) == 0 {
		delete(t.lenders, p.id)
	}
	t.request(&msg.Release{Proc: p.id, Objects: released})
	if p.isLeaving && len(p.loans) == 0 {
		t.host.RetryLeave(p.id)
	}
}
