package world

import (
	"math/rand/v2"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A pattern is a program in which some tasks or actors each make rounds of calls. Unlike a chatter script it does the
// same work under any schedule, so the costs of two runs can be compared.
type pattern struct {
	peers, cpus int
	detached    bool

	callers, rounds, width int
	callersAreActors       bool
	// servers counts the actors that get the calls. With 0 the calls are nested tasks.
	servers int
	retries int
	run     time.Duration

	argumentSize, resultSize int
	repeatsArgument          bool
	use                      resultUse

	// losesMachine has a machine die as soon as all callers have returned.
	losesMachine bool
}

// resultUse says what a caller does with the results of a round.
type resultUse string

const (
	reads    resultUse = "reads them"
	passesOn resultUse = "passes each to another call"
	keeps    resultUse = "keeps them unread"
	ignores  resultUse = "does not wait for them"
)

const (
	smallSize  = 8
	mediumSize = 64<<10 - 8 // World.parse takes that length.
	largeSize  = 1 << 20

	// firstResults is how much of a class's medium results a real worker sends in messages in any case.
	firstResults = 128 << 10
)

func anyOf[T any](d *plan, choices ...T) T { return choices[d.n(0, len(choices)-1)] }

func drawPattern(seed uint64) pattern {
	d := &plan{rng: rand.New(rand.NewPCG(seed, 0x636f7374))}
	p := pattern{
		peers: d.n(3, 5), cpus: d.n(1, 2), detached: d.one(4),
		callers: anyOf(d, 1, 1, 3, 150), servers: d.n(0, 2), retries: anyOf(d, 0, 3),
		run:          anyOf(d, 200*time.Microsecond, 5*time.Millisecond, 200*time.Millisecond),
		argumentSize: anyOf(d, smallSize, smallSize, mediumSize, largeSize), repeatsArgument: d.one(2),
		resultSize: anyOf(d, smallSize, mediumSize, mediumSize, largeSize),
		use:        anyOf(d, reads, passesOn, keeps, ignores),
	}
	calls := 600
	if p.argumentSize == mediumSize || p.resultSize == mediumSize { // Enough to show a cost that grows with them.
		calls = 1500
	}
	p.callersAreActors = p.callers <= 3 && d.one(2)
	p.width = min(anyOf(d, 1, 20, calls), calls/p.callers)
	p.rounds = calls / p.callers / p.width
	p.losesMachine = p.use == ignores && p.retries > 0 && p.argumentSize != largeSize
	return p
}

// patternRun is a pattern in a chatter world.
type patternRun struct {
	pattern
	*chatter

	// These are classes: of the callers, of their calls, and of the calls that get those results.
	callerClass, firstClass, secondClass int

	// carried counts each process's firstResults.
	carried map[*chatProc]int

	// served counts the callers' calls that have run to their end.
	served      map[*chat]bool
	lastEnd     time.Duration
	mostWorkers int
}

// patternBegins is when the callers are called. All actors have started by then.
const patternBegins = 3 * time.Second

func newPatternRun(seed uint64, p pattern, publishing msg.Publishing) *patternRun {
	cfg := Config{Seed: seed, CheckEvery: 200, Share: true, Publishing: publishing, TellStoreUse: true}
	cfg.Peers = []Machine{{}}
	for range p.peers - 1 {
		cpus := msg.Resources{CPU: model.Quantity(p.cpus) * model.Unit}
		cfg.Peers = append(cfg.Peers, Machine{Resources: cpus, Store: 300 << 20, MaxWorkers: 80})
	}
	w := New(cfg)
	r := &patternRun{pattern: p, carried: map[*chatProc]int{}, served: map[*chat]bool{}}
	r.chatter = &chatter{w: w, harmless: !p.losesMachine, procs: map[*worker]*chatProc{}}
	w.intercept, w.invariants.unswept = r.intercept, true
	g := &Program{}
	define := func(isMethod bool) int {
		o := model.Options{CPU: model.Unit, MaxRetries: p.retries, NumReturns: 1}
		if isMethod {
			o.CPU, o.Method = 0, &model.MethodOptions{}
		}
		g.Classes = append(g.Classes, Class{Options: o})
		return len(g.Classes) - 1
	}
	r.callerClass = define(p.callersAreActors)
	r.firstClass, r.secondClass = define(p.servers > 0), define(p.servers > 0)
	r.j = w.Start(0, time.Second, g)
	r.j.detached = p.detached
	r.j.open++
	w.At(1100*time.Millisecond, r.drive)
	return r
}

// drive is the program. It creates the servers and then the callers, on one machine after the other.
func (r *patternRun) drive() {
	w, driver, actors := r.w, &script{proc: r.attach(), x: &msg.Execute{}}, r.servers
	if r.callersAreActors {
		actors += r.callers
	}
	for i := range actors {
		restarts := model.Options{MaxRetries: -1, Actor: &model.ActorOptions{}}
		r.createActor(driver.proc, w.peers[1+i%(r.peers-1)], restarts)
	}
	r.roots = 1
	w.At(patternBegins, func() {
		var results []model.ObjectID
		for i := range r.callers {
			c := &chat{actor: -1, body: func(s *script) { (&patternCaller{patternRun: r, s: s}).round(0) }}
			if r.callersAreActors {
				c.actor = r.servers + i
			}
			results = append(results, r.submit(driver, c, r.callerClass, 0))
		}
		r.await(driver, results, model.WantValue, func() {
			driver.release(results...)
			r.roots, r.lastEnd = 0, w.now
			if r.losesMachine {
				w.Crash(w.peers[1], true)
				w.after(time.Second, func() { w.Restart(w.peers[1]) })
				// Whether the machine has a call just then is chance, so the wait for it counts in every run.
				r.lastEnd += time.Second + redialHigh
			}
		})
	})
}

// submit makes a call with so many further bytes in its arguments, and returns its result.
func (r *patternRun) submit(s *script, c *chat, class, padding int, deps ...model.ObjectID) model.ObjectID {
	x := s.proc
	c.id, c.number = x.nextID(), len(r.chats)
	r.chats = append(r.chats, c)
	e := &msg.Submit{
		Task: c.id, Class: x.p.classID(r.j, class), Proc: x.proc, Parent: s.x.Task, Deps: deps,
		Args: append(args(c.number), make([]byte, padding)...),
	}
	if c.actor >= 0 {
		e.Nested = []model.ObjectID{r.actors[c.actor].Object(model.HandleIndex)}
	}
	s.step(e)
	return c.id.Object(0)
}

// await waits for objects, and with WantValue for their bytes.
func (r *patternRun) await(s *script, ids []model.ObjectID, mode model.WantMode, then func()) {
	x, left, done := s.proc, len(ids), s.wait(then)
	arrived := func(content, bool) {
		left--
		if left == 0 {
			done()
		}
	}
	for _, id := range ids {
		x.values[id] = append(x.values[id], func(n *msg.Notify) {
			switch {
			case n.Value.Kind == msg.Failed:
				r.w.Fail("%s has failed: %s", show(id), show(&n.Value))
			case n.Value.Kind == msg.Stored && mode == model.WantValue:
				x.p.value(n, x.proc, arrived)
			default:
				arrived(content{}, false)
			}
		})
	}
	s.step(&msg.Want{Proc: x.proc, Mode: mode, Objects: ids})
}

// serve returns a call of a server, or a nested task, with a result of some size.
func (r *patternRun) serve(server, size int) *chat {
	c := &chat{actor: -1}
	if r.servers > 0 {
		c.actor = server % r.servers
	}
	c.body = func(s *script) {
		s.proc.later(r.pattern.run, func() {
			workers := 0
			for _, p := range r.w.peers {
				workers += len(p.workers)
			}
			r.served[c], r.lastEnd, r.mostWorkers = true, max(r.lastEnd, r.w.now), max(r.mostWorkers, workers)
			s.report(model.StatusOK, msg.Outcome{Value: r.result(s, size)})
		})
	}
	return c
}

// result makes a task's value. It asks the core about a medium one, as a real peer does.
func (r *patternRun) result(s *script, size int) msg.Value {
	x := s.proc
	_, stores := x.p.core.StoresResults(s.x.Task)
	if size == mediumSize && stores && r.carried[x] < firstResults {
		r.carried[x] += size
		stores = false
	}
	if size == largeSize || (size == mediumSize && stores) {
		return x.p.keep(s.x.Task.Object(0), uint64(size), content{})
	}
	return msg.Value{Kind: msg.Inline, Bytes: make([]byte, size)}
}

// patternCaller is one execution of a caller.
type patternCaller struct {
	*patternRun
	s *script

	calls int
	// original is the stored copy of a repeated argument. It is among kept, which are released at the end.
	original model.ObjectID
	kept     []model.ObjectID
}

func (c *patternCaller) round(n int) {
	if n == c.rounds {
		c.s.report(model.StatusOK, msg.Outcome{Value: inline(content{})})
		c.s.release(c.kept...)
		return
	}
	var results []model.ObjectID
	for range c.width {
		result := c.call()
		if c.use == passesOn {
			first := result
			result = c.submit(c.s, c.serve(1, smallSize), c.secondClass, 0, first)
			c.s.release(first)
		}
		results = append(results, result)
	}
	next := func() {
		c.s.release(results...)
		c.s.proc.later(100*time.Microsecond, func() { c.round(n + 1) })
	}
	switch c.use {
	case reads, passesOn:
		c.await(c.s, results, model.WantValue, next)
	case keeps:
		c.kept = append(c.kept, results...)
		c.await(c.s, results, model.WantExists, func() { c.round(n + 1) })
	case ignores:
		next()
	}
}

// call makes a call with the pattern's argument. It asks the core about a medium one, as a real peer does.
func (c *patternCaller) call() model.ObjectID {
	x, call := c.s.proc, c.serve(0, c.resultSize)
	class := x.p.classID(c.j, c.firstClass)
	stores := x.p.core.StoresArguments(x.proc, false, class)
	if c.repeatsArgument && c.calls > 0 {
		stores = x.p.core.StoresRepeatedArguments(x.proc, false, class)
	}
	c.calls++
	if c.argumentSize == smallSize || (c.argumentSize == mediumSize && !stores) {
		return c.submit(c.s, call, c.firstClass, c.argumentSize)
	}
	if !c.original.IsZero() {
		return c.submit(c.s, call, c.firstClass, 0, c.original)
	}
	id := model.NewTaskID(c.j.ID, x.proc, model.SeqLimit+x.seq).Object(0)
	c.s.step(&msg.Put{Object: id, Proc: x.proc, Value: x.p.keep(id, uint64(c.argumentSize), content{})})
	if c.repeatsArgument {
		c.original, c.kept = id, append(c.kept, id)
	} else {
		defer c.s.release(id)
	}
	return c.submit(c.s, call, c.firstClass, 0, id)
}
