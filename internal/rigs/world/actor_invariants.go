package world

import (
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// begins checks invariant 14 when a counter (the actor of these worlds) begins a call: a call runs at
// most once, and in its caller's order. It also checks that the call's stored arguments are in the
// peer's store.
func (s *service) begins(a *incarnation, e *msg.Execute) {
	w, call := s.w, s.w.Calls[number(e.Args)]
	call.runs++
	switch last := a.last[e.Task.Proc()]; {
	case call.Actor != a.actor:
		w.Fail("call %s of counter %d runs at counter %d", show(e.Task), call.Actor, a.actor)
	case call.runs > 1 && (!call.retries || s.harmless):
		w.Fail("invariant 14: call %s runs twice", show(e.Task))
	case call.runs > 1: // its result may have been lost after later calls ran
	case e.Task.Seq() < last:
		w.Fail("invariant 14: call %s runs after number %d of its caller", show(e.Task), last)
	default:
		a.last[e.Task.Proc()] = e.Task.Seq()
	}
	for i := range e.Values {
		if v := &e.Values[i].Value; v.Kind == msg.Stored && a.p.store[v.Store] == nil {
			w.Fail("invariant 6: %s runs %s, and %s is not in its store", a.p.Name, show(e.Task), show(v.Store))
		}
	}
}

// failed records that a call has failed, and checks invariant 16: no call may fail while only links have
// broken, unless its counter was killed on purpose.
func (s *service) failed(call *Call, v *msg.Value) {
	call.Failed = v.Code
	if s.keepsCalls() && !s.counters[call.Actor].killed {
		s.w.Fail("invariant 16: only links have broken, and call %s has failed: %s", show(call.id), show(v))
	}
}

// keepsCalls reports whether every call must succeed. That ends when another peer takes the job
// over, because the programs at the old owner and their values are lost with it.
func (s *service) keepsCalls() bool { return s.harmless && s.w.Stats.Taken == 0 }

// mayStall reports whether the owner of a detached job may be cut off from the majority of its
// log's replicas. It frees no objects then. The result is false in a world without actors, where s
// is nil.
func (s *service) mayStall() bool {
	return s != nil && s.j.detached &&
		slices.ContainsFunc(s.w.peers, func(p *Peer) bool { return p != s.j.owner && !s.w.linked(p, s.j.owner) })
}

// retains reports whether the owner keeps an argument in order to make a result again that is still awaited.
func (s *service) retains(id model.ObjectID) bool {
	return s != nil && slices.ContainsFunc(s.w.Calls, func(c *Call) bool {
		if !c.retries || !c.large || !slices.Contains(c.deps, id) {
			return false
		}
		_, awaited := s.j.owner.core.Object(c.id.Object(0))
		return awaited
	})
}

// isAwaitedApart reports whether a caller that is cut off from the owner waits for an object. The owner may not have
// heard of its call.
func (s *service) isAwaitedApart(id model.ObjectID) bool {
	return s != nil && slices.ContainsFunc(s.w.Calls, func(c *Call) bool {
		return c.by.attached() && c.by.open[id] != nil && c.by.p != s.j.owner && !s.w.linked(c.by.p, s.j.owner)
	})
}

// checkGroups checks invariant 15 at the owner, and that no bundle moves while only links break.
func (s *service) checkGroups() {
	if s == nil || !s.j.owner.up {
		return
	}
	for _, v := range s.j.owner.core.Groups() {
		g := s.groups[slices.IndexFunc(s.groups, func(g *placementGroup) bool { return g.id == v.ID })]
		whole, absent := !slices.Contains(v.At, ""), slices.Max(v.At) == ""
		if g.at == nil && whole {
			g.at = v.At
		}
		switch {
		case (v.State == "PENDING" || v.State == "REMOVED") && !absent:
			s.w.Fail("invariant 15: a part of a group is placed: %+v", v)
		case s.harmless && g.at != nil && !g.removed && !slices.Equal(g.at, v.At):
			s.w.Fail("invariant 16: only links have broken, and a group that was at %v is %+v", g.at, v)
		}
	}
}

// checkQuiet checks what must hold some time after the last fault, while the job goes on.
func (s *service) checkQuiet() {
	w := s.w
	for _, call := range w.Calls {
		if !call.Answered && call.Failed == 0 && (call.by.attached() || s.keepsCalls() && !s.killed(call.by)) {
			v, _ := s.j.owner.core.Task(call.id)
			w.Fail("invariant 5: call %s at %s, made at %s, has no answer: %s",
				show(call.id), call.by.p.Name, call.From, v.Reason)
		}
	}
	held := map[*Peer]float64{}
	s.checkCounters(held)
	s.checkBundles(held)
	for _, p := range w.peers {
		if total, free := p.core.Capacity(); total[model.CPU]-free[model.CPU] != held[p] {
			w.Fail("invariant 3: %s has %v of %v free, and its counters and bundles hold %v",
				p.Name, free, total, held[p])
		}
	}
}

// killed reports whether a caller is a counter that was killed on purpose.
func (s *service) killed(c *actorCaller) bool {
	return slices.ContainsFunc(s.incarnations, func(a *incarnation) bool {
		return a.actorCaller == c && s.counters[a.actor].killed
	})
}

// checkCounters checks that each living counter has exactly one process, at the peer that the owner
// names, and that dead ones have none. It adds the CPUs of the living counters outside groups to
// held.
func (s *service) checkCounters(held map[*Peer]float64) {
	for i, c := range s.counters {
		v, _ := s.j.owner.core.Actor(c.id)
		var at, want []string
		for _, a := range s.incarnations {
			if a.actor == i && a.k.alive {
				at = append(at, a.p.Name)
			}
		}
		switch {
		case s.harmless && (v.Restarts > 0 || (v.State == msg.ActorDead) != c.killed):
			s.w.Fail("invariant 16: only links have broken, and counter %d is %+v", i, v)
		case v.State == msg.ActorAlive:
			want = []string{v.Peer}
			if v.Options.Group == nil {
				held[s.w.byName[v.Peer]] += v.Options.CPU.Float()
			}
		case v.State != msg.ActorDead:
			s.w.Fail("invariant 5: counter %d has not come back: %+v", i, v)
		}
		if !slices.Equal(at, want) {
			s.w.Fail("invariant 14: counter %d has processes at %v, want %v", i, at, want)
		}
	}
}

// checkBundles checks that the peers hold exactly the bundles that the owner has placed with them.
// It adds the CPUs of those bundles to held.
func (s *service) checkBundles(held map[*Peer]float64) {
	var have, want []string
	for _, p := range s.w.peers {
		for _, b := range p.core.Bundles() {
			have = append(have, fmt.Sprintf("%s/%d at %s", show(b.Group), b.Index, p.Name))
			held[p] += b.Total[model.CPU]
		}
	}
	for _, v := range s.j.owner.core.Groups() {
		for i, peer := range v.At {
			if v.State != "REMOVED" {
				want = append(want, fmt.Sprintf("%s/%d at %s", show(v.ID), i, peer))
			}
		}
	}
	slices.Sort(have)
	slices.Sort(want)
	if !slices.Equal(have, want) {
		s.w.Fail("invariant 15: the peers hold the bundles %q, want %q", have, want)
	}
}
