package world

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// In a chatter world, tasks and actors run random scripts of calls, puts, gets and streams. Every call carries the
// value that it must return, so a world that passes gives the same results under any setting and any schedule.

var (
	chatters   = flag.Int("chatters", 6, "seeds that TestChatter runs")
	shownWords = flag.String("words", "", "steps that name one of these, separated by commas, are shown on failure")
)

// shape is what a call returns, and outcome how.
type (
	shape   int
	outcome int
)

const (
	single shape = iota
	twoParts
	streamed
	nothing
	shapes
)

const (
	smallValue outcome = iota
	largeValue
	valueWithRef
	appError
	retriedError
)

// chat is one call of a script.
type chat struct {
	number int
	id     model.TaskID
	seed   uint64

	// actor is the index of its actor, or -1 for a task. It may call the actors from level on.
	actor, level, depth int
	shape               shape
	outcome             outcome
	items               int

	deps []*chatRef
	// inside is a ref in its arguments. With asText, no peer knows of that.
	inside *chatRef
	asText bool
	// hasHandle says that the handle of some actor is in its arguments too.
	hasHandle bool

	// after are calls that must reach the same actor first, and left those that this one has made and not waited for.
	after, left []*chat

	// mayFail says that it is planned to fail, or that its stream is closed early.
	mayFail bool
	parent  *chat
	runs    int

	// body, if set, runs instead of a random script.
	body func(*script)
}

// isAbandoned reports whether the call may be cancelled with itself or an ancestor.
func (c *chat) isAbandoned() bool { return c != nil && (c.mayFail || c.parent.isAbandoned()) }

// canFail reports whether a call, which may be nil, can fail without a fault.
func (c *chat) canFail() bool {
	return c != nil && (c.isAbandoned() || slices.ContainsFunc(c.deps, func(r *chatRef) bool { return r.of.canFail() }))
}

func (c *chat) sum(index uint32) uint64 { return mix(c.seed, uint64(index)) }

// chatRef is a ref with the value that it must have.
type chatRef struct {
	id  model.ObjectID
	sum uint64
	of  *chat

	isReady bool
}

type chatter struct {
	w        *World
	j        *Job
	harmless bool

	actors    []model.TaskID
	unordered []bool
	// classes has the class for each shape: of tasks and of methods, without and with retries.
	classes [2][2][shapes]int

	chats []*chat
	procs map[*worker]*chatProc
	roots int
}

// chatProc is a process that runs scripts.
type chatProc struct {
	ch   *chatter
	p    *Peer
	k    *worker // nil for the program
	proc model.ProcID
	seq  uint32

	// actor is its index among the actors, or -1. last has the latest call that it has got from each caller.
	actor int
	last  map[model.ProcID]uint32

	queue   []*script
	blocked bool

	values  map[model.ObjectID][]func(*msg.Notify)
	streams map[model.TaskID]func(*msg.StreamState)
}

func (ch *chatter) newProc(p *Peer, k *worker, proc model.ProcID) *chatProc {
	x := &chatProc{
		ch: ch, p: p, k: k, proc: proc, actor: -1, last: map[model.ProcID]uint32{},
		values: map[model.ObjectID][]func(*msg.Notify){}, streams: map[model.TaskID]func(*msg.StreamState){},
	}
	p.attached[proc] = x
	return x
}

func (x *chatProc) isAlive() bool { return x.p.up && x.p.attached[x.proc] == process(x) }

func (x *chatProc) later(d time.Duration, f func()) {
	x.p.at(d, func() {
		if x.isAlive() {
			f()
		}
	})
}

func (x *chatProc) nextID() model.TaskID {
	x.seq++
	return model.NewTaskID(x.ch.j.ID, x.proc, x.seq)
}

func (x *chatProc) notify(n *msg.Notify) {
	if n.Wanted {
		waiting := x.values[n.Object]
		delete(x.values, n.Object)
		for _, take := range waiting {
			take(n)
		}
	}
}

func (x *chatProc) stream(s *msg.StreamState) {
	if take := x.streams[s.Task]; take != nil {
		take(s)
	}
}

func (x *chatProc) cancelled(*msg.Cancelled) {}

// intercept gives the effects for workers to their scripts.
func (ch *chatter) intercept(p *Peer, effect msg.Effect) bool {
	to := func(id msg.WorkerID, f func(*chatProc)) {
		p.toWorker(id, func(k *worker) {
			if ch.procs[k] == nil {
				ch.procs[k] = ch.newProc(p, k, k.proc)
			}
			f(ch.procs[k])
		})
	}
	toScript := func(id msg.WorkerID, task model.TaskID, f func(*script)) {
		to(id, func(x *chatProc) {
			if i := slices.IndexFunc(x.queue, func(s *script) bool { return s.x.Task == task }); i >= 0 {
				f(x.queue[i])
			}
		})
	}
	switch e := effect.(type) {
	case *msg.Execute:
		to(e.Worker, func(x *chatProc) { x.execute(e) })
	case *msg.Resume:
		toScript(e.Worker, e.Task, (*script).resume)
	case *msg.Credit:
		toScript(e.Worker, e.Task, func(s *script) { s.credit(e.N) })
	case *msg.Stop:
		toScript(e.Worker, e.Task, (*script).stop)
	case *msg.Recall:
		to(e.Worker, (*chatProc).recall)
	default:
		return false
	}
	return true
}

func (x *chatProc) execute(e *msg.Execute) {
	ch := x.ch
	if i := slices.Index(ch.actors, e.Task); i >= 0 {
		x.actor = i
		x.later(20*time.Millisecond, func() {
			created := msg.Outcome{Value: inline(content{})}
			x.p.step(&msg.Yield{Worker: x.k.id, Task: e.Task, Award: e.Award, Outcome: created})
		})
		return
	}
	if x.blocked {
		return
	}
	c := ch.chats[number(e.Args)]
	if c.actor >= 0 {
		x.checkArrival(c, e)
	}
	s := &script{proc: x, chat: c, x: e, rng: rand.New(rand.NewPCG(c.seed, 1)), taken: e.Taken}
	x.queue = append(x.queue, s)
	if len(x.queue) == 1 || (x.actor >= 0 && ch.unordered[x.actor]) {
		s.begin()
	}
}

// checkArrival checks the order in which calls reach an actor.
func (x *chatProc) checkArrival(c *chat, e *msg.Execute) {
	w, caller := x.ch.w, c.id.Proc()
	if c.actor != x.actor {
		w.Fail("call %s of actor %d reaches actor %d", show(c.id), c.actor, x.actor)
	}
	c.runs++
	if e.Attempt > 0 {
		return
	}
	// An unordered actor gets calls without refs among their arguments in order too, and programs rely on that.
	if !x.ch.unordered[x.actor] || len(c.deps) == 0 {
		if c.id.Seq() < x.last[caller] {
			w.Fail("invariant 14: call %s arrives after number %d of its caller", show(c.id), x.last[caller])
		}
		x.last[caller] = c.id.Seq()
	}
	for _, first := range c.after {
		if first.runs == 0 && x.ch.harmless {
			w.Fail("call %s overtakes %s, whose caller had returned", show(c.id), show(first.id))
		}
	}
}

func (x *chatProc) recall() {
	e := &msg.Returned{Worker: x.k.id}
	for len(x.queue) > 1 {
		e.Tasks = append(e.Tasks, msg.Mark{Task: x.queue[1].x.Task, Award: x.queue[1].x.Award})
		x.queue = slices.Delete(x.queue, 1, 2)
	}
	x.p.step(e)
}

// newChatter draws the world of a seed. Its faults are harmless unless the seed is 2 modulo 3.
func newChatter(seed uint64, publishing msg.Publishing) *chatter {
	d := &plan{rng: rand.New(rand.NewPCG(seed, 0x63686174))}
	d.cfg = Config{Seed: seed, CheckEvery: 3, MaxSteps: 1_000_000, Publishing: publishing, Medium: d.one(3)}
	d.cfg.Net = Net{Latency: d.time(100*time.Microsecond, 5*time.Millisecond), Jitter: d.time(1, 20*time.Millisecond)}
	if *shownWords != "" {
		d.cfg.KeepTrace = 1 << 18
	}
	for range d.n(3, 5) {
		cpus := model.Quantity(d.n(1, 3)) * model.Unit
		d.cfg.Peers = append(d.cfg.Peers, Machine{Resources: msg.Resources{CPU: cpus}})
	}
	w := New(d.cfg)
	ch := &chatter{w: w, harmless: seed%3 != 2, procs: map[*worker]*chatProc{}}
	w.intercept, w.invariants.unswept = ch.intercept, true
	ch.j = w.Start(0, time.Second, ch.program())
	ch.j.detached = seed%2 == 1
	ch.j.open++
	w.At(1100*time.Millisecond, func() { ch.start(d) })
	for at, n := 2*time.Second, d.n(0, 4); seed%3 != 0 && n > 0; n-- {
		lasts := d.time(50*time.Millisecond, 12*time.Second)
		at += d.time(0, 2*time.Second)
		w.At(at, func() { ch.befall(d, lasts) })
		at += lasts + 3*time.Second
	}
	return ch
}

func (ch *chatter) program() *Program {
	g := &Program{}
	for isMethod := range 2 {
		for retries := range 2 {
			for s := range shapes {
				o := model.Options{CPU: model.Unit, MaxRetries: 20 * retries, NumReturns: [...]int{1, 2, 1, 0}[s]}
				o.Generator = s == streamed
				if isMethod == 1 {
					o.CPU, o.Method = 0, &model.MethodOptions{}
				}
				ch.classes[isMethod][retries][s] = len(g.Classes)
				g.Classes = append(g.Classes, Class{Options: o})
			}
		}
	}
	return g
}

// start has a program create the actors, and make the first calls at random moments.
func (ch *chatter) start(d *plan) {
	w, x := ch.w, ch.attach()
	for range d.n(3, 6) {
		o := model.Options{MaxRetries: -d.n(0, 1), Actor: &model.ActorOptions{}}
		if d.one(3) {
			o.Actor.Unordered, o.Actor.Concurrency = true, 1000
		}
		ch.createActor(x, w.peers[d.n(0, len(w.peers)-1)], o)
	}
	for ch.roots = 0; ch.roots < 12; ch.roots++ {
		root := &chat{actor: -1, seed: d.rng.Uint64(), depth: -1}
		x.later(d.time(0, 20*time.Second), func() {
			(&script{proc: x, chat: root, x: &msg.Execute{}, rng: rand.New(rand.NewPCG(root.seed, 1))}).begin()
		})
	}
}

// attach returns a new program of the job, at its owner.
func (ch *chatter) attach() *chatProc {
	p := ch.j.owner
	x := ch.newProc(p, nil, p.proc())
	p.step(&msg.JobAttached{Job: ch.j.ID, Driver: x.proc})
	return x
}

func (ch *chatter) createActor(x *chatProc, at *Peer, o model.Options) {
	g, id := ch.j.Program, x.nextID()
	o.Strategy = model.Strategy{Kind: model.StrategyAffinity, Peer: at.Name, Soft: true}
	g.Classes = append(g.Classes, Class{Options: o})
	ch.actors, ch.unordered = append(ch.actors, id), append(ch.unordered, o.Actor.Unordered)
	x.p.step(&msg.Submit{Task: id, Class: x.p.classID(ch.j, len(g.Classes)-1), Proc: x.proc})
}

func (ch *chatter) befall(d *plan, lasts time.Duration) {
	w := ch.w
	i := d.n(0, len(w.peers)-1)
	victim, other := w.peers[i], w.peers[(i+d.n(1, len(w.peers)-1))%len(w.peers)]
	kinds := freezes
	if !ch.harmless {
		kinds = killsMachine
	}
	switch kind := d.n(resetsLink, kinds); {
	case kind == resetsLink:
		w.Reset(victim, other)
	case kind == cutsLink:
		w.Cut(victim, other, lasts)
	case kind == splits:
		w.Partition([]*Peer{victim}, lasts)
	case kind == freezes:
		w.Pause(victim, lasts)
	case kind == killsWorker || i == 0: // The program runs at the first peer.
		w.KillWorker(victim)
	default:
		w.Crash(victim, kind == killsMachine)
		w.after(lasts, func() { w.Restart(victim) })
	}
}

// isDone reports whether all scripts have ended, and no peer has an unfinished task.
func (ch *chatter) isDone() bool {
	return ch.w.now > 2*time.Second && ch.roots == 0 && !slices.ContainsFunc(ch.w.peers, func(p *Peer) bool {
		n := p.core.Counts()
		return p.up && (n.PrivateCalls > 0 || (p == ch.j.owner && n.Unfinished > 0))
	})
}

// run runs the world to its end, and checks that nothing is left.
func (ch *chatter) run() error {
	w := ch.w
	for quiet := 0; quiet < 15 && w.err == nil; quiet++ {
		_ = w.Run(w.now+time.Second, nil)
		if !ch.isDone() || w.now < w.lastFault {
			quiet = 0
		}
		if w.now > w.lastFault+20*time.Minute {
			w.Fail("invariant 5: %d scripts of the program have not ended: %s", ch.roots, ch.left())
		}
	}
	if w.err == nil {
		ch.checkRest()
	}
	return w.err
}

func (ch *chatter) left() (text string) {
	for _, p := range ch.w.peers {
		for _, c := range ch.chats {
			if v, ok := p.core.Task(c.id); ok {
				text += fmt.Sprintf("\n%s: %s of actor %d, by %s: %s",
					p.Name, show(c.id), c.actor, show(v.Parent), v.Reason)
			}
		}
	}
	return text
}

func (ch *chatter) checkRest() {
	w := ch.w
	for _, c := range ch.chats {
		if c.runs == 0 && !c.canFail() && ch.harmless {
			w.Fail("invariant 5: call %s has never run", show(c.id))
		}
	}
	for _, p := range w.peers {
		if n := p.core.Counts(); n.PrivateObjects+n.Reporting+n.Ready > 0 || len(p.store) > 0 {
			w.Fail("invariant 6: %s is left with %d stored objects and %+v", p.Name, len(p.store), n)
		}
	}
	owner := ch.j.owner.core
	for v := range owner.Objects {
		if !slices.Contains(ch.actors, v.ID.Task()) {
			w.Fail("invariant 6: the owner is left with object %s: %+v", show(v.ID), *v)
		}
	}
	if v := owner.Jobs()[0]; !w.faulty && v.Finished+v.Failed != len(ch.chats)+len(ch.actors) {
		w.Fail("the job counts %d+%d tasks, and has had %d", v.Finished, v.Failed, len(ch.chats)+len(ch.actors))
	}
}

// Invariants 1, 5, 6, 14 and 16 for the calls of workers, whenever their peers publish them.
func TestChatter(t *testing.T) {
	for name, setting := range settings {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			calls, direct := 0, 0
			for seed := *firstWorkload; seed < *firstWorkload+uint64(*chatters); seed++ {
				ch := newChatter(seed, setting)
				if err := ch.run(); err != nil {
					t.Error(err)
					if *shownWords != "" {
						t.Log(ch.w.Transcript(strings.Split(*shownWords, ",")...))
					}
					continue
				}
				calls, direct = calls+len(ch.chats), direct+ch.j.owner.core.Jobs()[0].Paths.Direct
			}
			t.Logf("%d of %d calls have passed no owner", direct, calls)
			if (direct > 0) != (setting != msg.PublishAlways) {
				t.Error("that is not what the setting says")
			}
		})
	}
}
