package world

import (
	"cmp"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// This file models how packages node and swarm fetch objects.

// flight is the transfer of one object to peer p. All who need the object there share one flight.
type flight struct {
	p    *Peer
	id   model.ObjectID
	size uint64

	// named is true if the object's content hash (CID) is known, so that any holder's bytes can be
	// verified.
	named bool

	// maker is the only holder that is trusted if the hash is not known.
	maker string

	// holders are the peers that may have the object, from the sources of all callers.
	holders []string

	// lacks are the holders that have answered that they do not have it.
	lacks []string

	callers []caller
}

// caller waits for the end of a flight.
type caller struct {
	// pin asks that the object be pinned for this caller when it arrives.
	pin bool

	// wanted reports whether the caller still needs the object. If it is nil, the caller always
	// does.
	wanted func() bool

	// done is told whether the object arrived, and which peers said that they lack it.
	done func(ok bool, lacks []string)
}

// bring gets an object into the store from whoever has it.
func (p *Peer) bring(src *msg.Source, c caller) {
	f := p.flights[src.Object]
	if f != nil {
		f.join(src, c)
		return
	}
	f = &flight{p: p, id: src.Object, size: src.Size, named: src.CID != ""}
	if i := slices.IndexFunc(src.Holders, func(name string) bool {
		h := p.w.byName[name]
		return h != nil && h != p && p.sees(h)
	}); i >= 0 {
		f.maker = src.Holders[i]
	} else if len(src.Holders) > 0 {
		f.maker = src.Holders[0]
	}
	f.join(src, c)
	if o := cmp.Or(p.store[src.Object], p.saved[src.Object]); o != nil {
		f.show(o.content)
		return
	}
	p.flights[f.id] = f
	p.room(int64(f.size))
	f.look()
}

// join adds a caller to the flight, and the holders that its source names.
func (f *flight) join(src *msg.Source, c caller) {
	for _, name := range src.Holders {
		if !slices.Contains(f.holders, name) {
			f.holders = append(f.holders, name)
		}
	}
	f.callers = append(f.callers, c)
}

// wanted reports whether the flight still has a caller and its job still exists here.
func (f *flight) wanted() bool {
	return f.p.flights[f.id] == f && f.p.knows(f.id.Job()) &&
		slices.ContainsFunc(f.callers, func(c caller) bool { return c.wanted == nil || c.wanted() })
}

// look picks a random holder that is trusted and has not denied the object, and asks it. The flight
// fails if there is none, or if nobody wants the object any more.
func (f *flight) look() {
	p, w := f.p, f.p.w
	if !f.wanted() {
		f.end(false)
		return
	}
	var could []*Peer
	for _, name := range f.holders {
		h := w.byName[name]
		if h != nil && h != p && p.sees(h) && !slices.Contains(f.lacks, name) && (f.named || name == f.maker) {
			could = append(could, h)
		}
	}
	if len(could) == 0 {
		f.end(false)
		return
	}
	h := could[w.rng.IntN(len(could))]
	if w.blocked(p.index, h.index) { // wait until it answers or its link goes down
		p.at(w.between(50*time.Millisecond, 500*time.Millisecond), f.look)
		return
	}
	p.at(2*w.latency(p, h), func() { f.ask(h) })
}

// ask simulates the request to holder h and the transfer, which waits its turn on h's uplink. If
// either fails, the flight looks for a holder again.
func (f *flight) ask(h *Peer) {
	p, w := f.p, f.p.w
	if w.blocked(p.index, h.index) {
		f.look()
		return
	}
	o := h.serves(f.id)
	if o == nil || w.chance(h.m.Lie.Hide) {
		f.lacks = append(f.lacks, h.Name)
		f.look()
		return
	}
	inc := h.inc
	arrive := func() {
		if h.inc != inc || h.serves(f.id) != o || w.blocked(p.index, h.index) || !f.wanted() {
			f.look()
			return
		}
		w.Stats.Fetched += int(o.size)
		f.show(o.content)
	}
	if w.cfg.Net.Switched {
		h.sendSwitched(p, f.id, o.size, arrive)
		return
	}
	h.uplink = max(h.uplink, w.now) + time.Duration(float64(o.size)/w.cfg.Net.Bandwidth*float64(time.Second))
	takes := h.uplink - w.now + w.latency(p, h)
	w.strikeAt(h, p, takes)
	p.at(takes, arrive)
}

// show seals the fetched object, pins it for the callers that asked, and tells the core.
func (f *flight) show(c content) {
	p, pins := f.p, 0
	for _, c := range f.callers {
		if c.pin {
			pins++
		}
	}
	f.land()
	p.seal(f.id, f.size, c, true, pins)
	p.at(p.lag(), func() {
		p.tell(f.id)
		f.end(true)
	})
}

// land removes the flight, so that later callers start a new one.
func (f *flight) land() {
	if f.p.flights[f.id] == f {
		delete(f.p.flights, f.id)
		f.p.room(-int64(f.size))
	}
}

// end tells all callers the outcome.
func (f *flight) end(ok bool) {
	f.land()
	lacks := f.lacks
	if !ok && f.p.has(f.id) == nil { // it may have been made here meanwhile
		lacks = append(lacks, f.p.Name)
	}
	for _, c := range f.callers {
		c.done(ok, lacks)
	}
}

// sees reports whether a peer believes that it has a link to another. Peers that a sparse world
// does not tell of each other fetch from each other all the same.
func (p *Peer) sees(q *Peer) bool {
	if !p.w.mayLink(p, q) {
		return q.up
	}
	s := p.w.sessions[pairOf(p.index, q.index)]
	return s != nil && s.up[s.side(p)] && !s.down[s.side(p)]
}

// knows reports whether the peer believes that a job is still running.
func (p *Peer) knows(job model.JobID) bool {
	j := p.w.byJob[job]
	return p.programs[job] != nil || j != nil && j.owner == p && !j.over
}

// fetching is the state of a msg.Fetch, the core's request for the stored arguments of a task.
// After a success it stays until the core has the arguments unpinned.
type fetching struct {
	// pinned are the arguments that have arrived. Each holds one pin for this fetch.
	pinned []model.ObjectID

	// left counts the arguments that have neither arrived nor failed.
	left int

	// failed is the answer for the core if an argument is missing. It also names the task and
	// award.
	failed msg.ArgsFailed
}

// fetch pins a task's arguments, and brings what is not here.
func (p *Peer) fetch(e *msg.Fetch) {
	key := execution{e.Task, e.Award}
	f := &fetching{left: len(e.Objects), failed: msg.ArgsFailed{Task: e.Task, Award: e.Award}}
	p.fetches[key] = f
	wanted := func() bool { return p.fetches[key] == f }
	if !p.fits(e) {
		p.at(ipcDelay, func() {
			if wanted() {
				delete(p.fetches, key)
				f.failed.Failure = model.Fail(model.CodeStoreFull, "its arguments are larger than the store")
				p.step(&f.failed)
			}
		})
		return
	}
	for _, id := range e.Objects {
		var src *msg.Source
		if i := slices.IndexFunc(e.Sources, func(s msg.Source) bool { return s.Object == id }); i >= 0 {
			src = &e.Sources[i]
		}
		p.at(ipcDelay, func() {
			p.pinHere(id, src, wanted, func(ok bool, lacks []string) {
				switch {
				case !ok:
					f.missing(id, lacks)
				case wanted():
					f.pinned = append(f.pinned, id)
				default:
					p.unpin(id)
				}
				f.left--
				if f.left == 0 && wanted() {
					p.fetched(f)
				}
			})
		})
	}
}

// prefetch brings copies that the store may drop, as long as they take only a part of it.
func (p *Peer) prefetch(e *msg.Prefetch) {
	for i := range e.Sources {
		src := &e.Sources[i]
		answer := func(brought bool, _ []string) {
			if !brought && e.Awaited {
				p.tell(src.Object)
			}
		}
		if p.has(src.Object) != nil || p.m.Store > 0 && p.drafts+src.Size > p.m.Store/2 {
			answer(false, nil)
		} else {
			p.bring(src, caller{done: answer})
		}
	}
}

// fits reports whether what a Fetch brings is no larger than the store.
func (p *Peer) fits(e *msg.Fetch) bool {
	need := uint64(0)
	for i := range e.Sources {
		need += e.Sources[i].Size
	}
	return p.m.Store == 0 || need <= p.m.Store
}

// missing notes an object that cannot be had, once for each peer that says it does not
// have it.
func (f *fetching) missing(id model.ObjectID, lacks []string) {
	if len(lacks) == 0 {
		lacks = []string{""}
	}
	for _, who := range lacks {
		f.failed.Missing = append(f.failed.Missing, id)
		f.failed.Denied = append(f.failed.Denied, who)
	}
}

// fetched answers the core once every argument has arrived or failed. If one is missing, it unpins
// the others.
func (p *Peer) fetched(f *fetching) {
	e := &f.failed
	if len(e.Missing) == 0 {
		p.step(&msg.ArgsReady{Task: e.Task, Award: e.Award})
		return
	}
	delete(p.fetches, execution{e.Task, e.Award})
	p.unpin(f.pinned...)
	for i, id := range e.Missing {
		// It may have come since, for another caller. A real peer too looks at its store only now.
		if e.Denied[i] == p.Name && p.has(id) != nil {
			e.Denied[i] = ""
		}
	}
	p.w.invariants.notFound(p, e.Missing)
	e.Failure = model.Fail(model.CodeObjectLost, "%d argument(s) were not to be had", len(e.Missing))
	p.step(e)
}

// unpinArgs undoes a Fetch.
func (p *Peer) unpinArgs(e *msg.Unpin) {
	key := execution{e.Task, e.Award}
	if f := p.fetches[key]; f != nil {
		delete(p.fetches, key)
		p.unpin(f.pinned...)
	}
}

// view is the longest that a process keeps a value pinned.
const view = 100 * time.Millisecond

// pinHere pins an object, bringing it if it is not here. src is nil if nobody else has it.
func (p *Peer) pinHere(id model.ObjectID, src *msg.Source, wanted func() bool, done func(ok bool, lacks []string)) {
	if took, ok := p.pin(id); ok {
		p.at(took, func() { done(true, nil) })
	} else if src != nil {
		p.bring(src, caller{pin: true, wanted: wanted, done: done})
	} else {
		p.at(0, func() { done(false, []string{p.Name}) })
	}
}

// A copy is tried copyTries times. The pause starts at copyRetry and doubles.
const (
	copyTries = 6
	copyRetry = 250 * time.Millisecond
)

// copyHere fetches a copy that is kept even when memory is short. try counts the attempts from 1,
// and wait is the pause before the next one.
func (p *Peer) copyHere(src *msg.Source, try int, wait time.Duration) {
	if o := p.has(src.Object); o != nil {
		o.cached = false
		p.step(&msg.Copied{Object: src.Object})
		return
	}
	p.bring(src, caller{pin: true, done: func(ok bool, _ []string) {
		switch o := p.store[src.Object]; {
		case ok && o != nil: // its job may have ended
			o.cached = false
			p.unpin(src.Object)
		case ok:
		case try == copyTries:
			p.tell(src.Object)
		default:
			p.at(wait, func() { p.copyHere(src, try+1, 2*wait) })
		}
	}})
}
