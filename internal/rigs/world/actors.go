package world

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Actors makes a world about one job with counters and placement groups, beside ordinary tasks. A program at
// each peer calls the counters, and counters call each other. The job is detached for odd seeds.
//
// In half of the worlds only links break and peers freeze, for up to 40 s, and that must cost no actor, no
// call and no bundle. In the others peers and workers also die, and outages may last for longer.
func Actors(seed uint64, o Options) *World {
	d := &plan{rng: rand.New(rand.NewPCG(seed, 0x6163746f))}
	d.cfg = Config{Seed: seed, CheckEvery: 20, MaxSteps: 500_000, KeepTrace: o.Trace, Record: o.Record}
	d.cfg.Neighbours = o.Neighbours
	d.cfg.Medium, d.cfg.Publishing = o.Medium, o.Publishing
	d.cfg.Net = Net{Latency: d.time(100*time.Microsecond, 10*time.Millisecond), Jitter: d.time(1, 5*time.Millisecond)}
	d.cfg.StarveAfter = time.Minute // an owner without a majority rightly waits
	for range d.n(3, 5) {
		d.cfg.Peers = append(d.cfg.Peers, Machine{Resources: msg.Resources{CPU: 4 * model.Unit}})
	}
	w := New(d.cfg)
	s := &service{w: w, harmless: seed%4 < 2, callers: map[*Peer]*actorCaller{}}
	w.service = s

	faults := d.outages(s)
	quiet := faults[len(faults)-1].until() + 20*time.Second
	detached := seed%2 == 1
	g := departing(d.rng)
	for i := 0; i < len(g.Tasks) && !detached; i++ {
		g.Tasks[i].At = quiet * time.Duration(i) / time.Duration(2*len(g.Tasks))
	}
	s.argument = len(g.Tasks)
	g.Tasks = append(g.Tasks, Task{Child: true, Run: 30 * time.Millisecond, Size: large})
	s.j = w.Start(0, time.Second, g)
	s.j.detached, s.j.lastAt = detached, quiet
	s.j.open++ // the driver stays until it is told to leave

	w.At(1100*time.Millisecond, func() { d.create(s) })
	w.At(2*time.Second, s.attachAll)
	for _, f := range faults {
		d.schedule(s, f)
	}
	w.At(quiet-15*time.Second, s.attachAll)
	w.At(quiet-10*time.Second, func() { s.calls(10, time.Second) })
	w.At(quiet, s.checkQuiet)
	if detached {
		s.j.leaves(1500 * time.Millisecond)
		s.j.readAt = quiet + time.Second
	} else {
		w.At(quiet+time.Second, func() { d.endDuringFault(s) })
	}
	return w
}

// large is a size in bytes at which a value goes into the store and not into a message.
const large = 2 * model.InlineLimit

// service holds the actors and placement groups of a world made by [Actors], and the programs that
// call them. All belong to the one job j.
type service struct {
	w *World
	j *Job

	// harmless is true while only faults happen that must not cost an actor, a call or a bundle.
	harmless bool

	// argument is the index, in the program's Tasks, of the task that makes arguments for calls.
	argument int

	// seq is the sequence number of the driver's latest request for a counter or a group.
	seq uint32

	counters []*counter
	groups   []*placementGroup

	// methods are the classes of a counter's method, as indexes into the program's Classes. The
	// first has no retries, and the second has unlimited ones.
	methods [2]int

	// kill and remove are the classes of the requests that kill an actor and remove a group.
	kill, remove int

	// callers has the latest calling program of each peer. It may have been detached since.
	callers map[*Peer]*actorCaller

	// incarnations are all processes that have been a counter, dead ones too, in the order of their
	// starts.
	incarnations []*incarnation
}

// counter is an actor that answers each call with the number of calls that it has run.
type counter struct {
	id model.TaskID

	// killed is set once a program has asked to kill the counter.
	killed bool
}

// placementGroup is what the world has observed of a placement group.
type placementGroup struct {
	id model.TaskID

	// at names the peer of each bundle when all were first seen placed. It is nil until then.
	at []string

	// removed is set once a program has asked to remove the group.
	removed bool
}

// define adds a class to the program and returns its index.
func (s *service) define(o model.Options) int {
	g := s.j.Program
	g.Classes = append(g.Classes, Class{Options: o})
	return len(g.Classes) - 1
}

// create has the driver make two groups and some counters. The last of each is ended later.
func (d *plan) create(s *service) {
	j, w := s.j, s.w
	s.seq = uint32(len(j.nodes))
	submit := func(o model.Options) model.TaskID {
		s.seq++
		id := model.NewTaskID(j.ID, j.proc, s.seq)
		j.owner.step(&msg.Submit{Task: id, Class: j.owner.classID(j, s.define(o)), Proc: j.proc})
		return id
	}
	for range 2 {
		bundles := slices.Repeat([]model.Bundle{{CPU: model.Unit}}, d.n(1, 2))
		o := &model.GroupOptions{Bundles: bundles, Strategy: model.GroupStrategy(d.n(0, int(model.GroupStrictSpread)))}
		id := submit(model.Options{Request: &model.Request{Op: model.OpCreateGroup, Group: o}})
		s.groups = append(s.groups, &placementGroup{id: id})
	}
	for i := range d.n(3, 5) {
		o := model.Options{MaxRetries: -d.n(0, 1), Actor: &model.ActorOptions{Class: "Counter"}}
		if i == 0 {
			o.CPU, o.Group = model.Unit, &model.Membership{ID: s.groups[0].id}
		} else {
			at := w.peers[d.n(0, len(w.peers)-1)]
			o.CPU, o.Strategy = model.Unit/4, model.Strategy{Kind: model.StrategyAffinity, Peer: at.Name, Soft: true}
		}
		s.counters = append(s.counters, &counter{id: submit(o)})
	}
	for retries := range s.methods {
		o := model.Options{MaxRetries: -retries, NumReturns: 1, Method: &model.MethodOptions{}}
		s.methods[retries] = s.define(o)
	}
	s.kill = s.define(model.Options{Request: &model.Request{Op: model.OpKillActor}})
	s.remove = s.define(model.Options{Request: &model.Request{Op: model.OpRemoveGroup}})
}

// outage is a planned fault that begins at the moment at. Its kind is one of the constants below.
type outage struct {
	at, lasts time.Duration
	kind      int
}

func (f outage) until() time.Duration { return f.at + f.lasts }

// The kinds of outages. Those from killsWorker on may do harm.
const (
	resetsLink = iota
	cutsLink
	splits
	freezes
	killsWorker
	killsPeer
	killsMachine
)

// outages draws the faults of a world. Harmless ones follow each other with time to rejoin, others overlap.
func (d *plan) outages(s *service) (all []outage) {
	at := 4 * time.Second
	for range d.n(3, 6) {
		f := outage{at: at, kind: d.n(resetsLink, freezes), lasts: d.time(50*time.Millisecond, 5*time.Second)}
		if d.one(2) {
			f.lasts = d.time(5*time.Second, 40*time.Second)
		}
		at = f.until() + d.time(2*time.Second, 4*time.Second)
		if !s.harmless {
			f.kind = d.n(resetsLink, killsMachine)
			if d.one(5) {
				f.lasts = d.time(55*time.Second, 70*time.Second)
			}
			at = f.at + d.time(10*time.Millisecond, f.lasts+3*time.Second)
		}
		all = append(all, f)
	}
	slices.SortStableFunc(all, func(a, b outage) int { return cmp.Compare(a.until(), b.until()) })
	return all
}

// schedule has an outage happen, with calls in flight at its beginning and its end.
func (d *plan) schedule(s *service, f outage) {
	w := s.w
	w.At(f.at-30*time.Millisecond, func() { s.calls(12, 50*time.Millisecond) })
	w.At(f.at, func() {
		d.befallService(s, f)
		s.calls(6, f.lasts)
	})
	w.At(f.until(), func() { s.calls(12, time.Second) })
	w.At(f.until()+time.Second, s.attachAll)
	if d.one(3) {
		w.At(f.at+d.time(-10*time.Millisecond, f.lasts), s.endSome)
	}
}

// befallService makes an outage happen now, to peers that it draws.
func (d *plan) befallService(s *service, f outage) {
	w, owner := s.w, s.j.owner
	victim := w.peers[d.n(0, len(w.peers)-1)]
	other := w.peers[(owner.index+d.n(1, len(w.peers)-1))%len(w.peers)]
	switch f.kind {
	case resetsLink:
		w.Reset(owner, other)
	case cutsLink:
		if victim == other {
			victim = owner
		}
		w.Cut(victim, other, f.lasts)
	case splits:
		w.Partition([]*Peer{victim}, f.lasts)
	case freezes:
		w.Pause(victim, f.lasts)
	case killsWorker:
		w.KillWorker(victim)
	default:
		if !s.j.detached { // spare the owner: the job would end with it, which endDuringFault tests
			victim = other
		}
		w.Crash(victim, f.kind == killsMachine)
		w.after(f.lasts, func() { w.Restart(victim) })
	}
}

// endDuringFault ends a job that is not detached while some peer cannot hear of it, or with its owner.
func (d *plan) endDuringFault(s *service) {
	w, j := s.w, s.j
	s.harmless = false
	switch lasts := d.time(time.Second, 20*time.Second); d.n(0, 3) {
	case 0:
		w.Partition([]*Peer{j.owner}, lasts)
		w.lastFault = w.now + lasts
	case 1:
		w.Crash(j.owner, true)
		w.lastFault = w.now + msg.DeadAfter(msg.DefaultGrace)
	case 2:
		w.Crash(j.owner, false)
	}
	j.open--
	j.owner.at(d.time(0, 500*time.Millisecond), j.end)
}
