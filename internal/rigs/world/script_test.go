package world

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// maxChatDepth bounds how deeply the calls of a chatter world are nested, and ahead how far a generator runs ahead.
const (
	maxChatDepth = 3
	ahead        = 2
)

// script is one execution of a chat. Each of its steps goes on with a function, since the world has one goroutine.
type script struct {
	proc *chatProc
	chat *chat
	x    *msg.Execute
	rng  *rand.Rand

	// refs are those that it holds, and seen the unawaited calls of those whose results it has got.
	refs []*chatRef
	seen []*chat

	hasBegun, isStopped bool
	// began is set only for a chat with a body. Others report a fixed time.
	began time.Duration
	// onResume and onCredit go on after a wait for the CPU, and for the consumer.
	onResume, onCredit func()
	taken              uint32
}

func (s *script) step(e msg.Event) { s.proc.p.step(e) }
func (s *script) one(in int) bool  { return s.rng.IntN(in) == 0 }

func (s *script) release(ids ...model.ObjectID) {
	s.step(&msg.Release{Proc: s.proc.proc, Objects: ids})
}

func (s *script) borrow(id model.ObjectID) {
	s.step(&msg.Borrow{Proc: s.proc.proc, Objects: []model.ObjectID{id}})
}

func (s *script) begin() {
	c, ch := s.chat, s.proc.ch
	s.hasBegun = true
	if c.actor < 0 {
		c.runs++
	}
	if c.body != nil {
		s.began = ch.w.now
		c.body(s)
		return
	}
	if c.runs > 1 && c.outcome != retriedError {
		ch.w.Fail("invariant 14: call %s has no retries, and runs twice", show(c.id))
	}
	for _, dep := range c.deps {
		i := slices.IndexFunc(s.x.Values, func(v msg.Resolved) bool { return v.ID == dep.id })
		if v := &s.x.Values[i].Value; v.Kind == msg.Inline && ch.w.parse(v).sum != dep.sum {
			ch.w.Fail("call %s gets a wrong value for %s", show(c.id), show(dep.id))
		}
	}
	steps := s.rng.IntN(3 * (maxChatDepth - c.depth + 1))
	if c.outcome == retriedError || c.depth == maxChatDepth {
		steps = 0
	}
	if c.inside == nil {
		s.act(steps)
		return
	}
	s.borrow(c.inside.id)
	s.get(c.inside, func() {
		s.release(c.inside.id)
		s.act(steps)
	})
}

// act takes so many random steps, and then returns.
func (s *script) act(steps int) {
	next := func() {
		s.proc.later(time.Duration(s.rng.IntN(300))*time.Microsecond, func() { s.act(steps - 1) })
	}
	switch n := s.rng.IntN(20); {
	case steps == 0 || s.isStopped:
		s.finish()
	case n < 11:
		s.call(next)
	case n < 13:
		s.refs = append(s.refs, s.put(s.rng.Uint64()))
		next()
	case n < 18 && len(s.refs) > 0:
		s.get(s.refs[s.rng.IntN(len(s.refs))], next)
	case n < 19 && len(s.refs) > 0:
		s.release(s.refs[0].id)
		s.refs = s.refs[1:]
		next()
	case s.one(20):
		s.proc.later(2500*time.Millisecond, next)
	default:
		next()
	}
}

func (s *script) put(sum uint64) *chatRef {
	x := s.proc
	r := &chatRef{id: x.nextID().Object(0), sum: sum}
	v := inline(content{sum: sum})
	if s.one(5) && x.ch.harmless {
		v = x.p.keep(r.id, x.ch.w.storedSize(large), content{sum: sum})
	}
	s.step(&msg.Put{Object: r.id, Proc: x.proc, Value: v})
	return r
}

// draw makes up a call.
func (s *script) draw() *chat {
	ch, parent := s.proc.ch, s.chat
	c := &chat{seed: s.rng.Uint64(), actor: -1, level: parent.level, depth: parent.depth + 1}
	if others := len(ch.actors) - parent.level; others > 0 && !s.one(3) {
		c.actor = parent.level + s.rng.IntN(others)
		c.level = c.actor + 1
	}
	if s.one(3) {
		c.shape, c.items = shape(s.rng.IntN(int(shapes))), s.rng.IntN(6)
	}
	if s.one(5) {
		c.outcome = outcome(s.rng.IntN(int(retriedError) + 1))
	}
	if !ch.harmless && c.outcome == largeValue { // Its loss would only test lineage.
		c.outcome = smallValue
	}
	c.parent, c.mayFail = parent, c.outcome == appError
	c.hasHandle = s.one(8)
	for len(s.refs) > 0 && s.one(4) {
		c.deps = append(c.deps, s.refs[s.rng.IntN(len(s.refs))])
	}
	if c.actor >= 0 && parent.actor < 0 && s.proc.k != nil {
		// The task that makes the argument could run in this process later, and its calls would wait behind this one.
		c.deps = slices.DeleteFunc(c.deps, func(r *chatRef) bool { return r.of != nil && !r.isReady })
	}
	if len(s.refs) > 0 && s.one(8) {
		c.inside = s.refs[s.rng.IntN(len(s.refs))]
		c.asText = s.one(2) && c.shape == single
	}
	if c.inside != nil && c.actor >= 0 && c.inside.of != nil && !c.inside.isReady { // It may need that very actor.
		c.inside, c.asText = nil, false
	}
	c.after = slices.DeleteFunc(slices.Clone(s.seen), func(first *chat) bool { return first.actor != c.actor })
	return c
}

// call makes a random call. It reads a stream at once, since the generator may keep its actor busy.
func (s *script) call(then func()) { s.submit(s.draw(), then) }

func (s *script) submit(c *chat, then func()) {
	x, ch := s.proc, s.proc.ch
	c.id, c.number = x.nextID(), len(ch.chats)
	ch.chats = append(ch.chats, c)
	e := &msg.Submit{Task: c.id, Proc: x.proc, Parent: s.x.Task, Args: args(c.number)}
	isMethod, retries := 0, 0
	if c.actor >= 0 {
		isMethod, e.Nested = 1, []model.ObjectID{ch.actors[c.actor].Object(model.HandleIndex)}
	}
	if c.outcome == retriedError {
		retries = 1
	}
	e.Class = x.p.classID(ch.j, ch.classes[isMethod][retries][c.shape])
	for _, dep := range c.deps {
		e.Deps = append(e.Deps, dep.id)
	}
	if c.inside != nil && !c.asText {
		e.Nested = append(e.Nested, c.inside.id)
	}
	if c.hasHandle {
		e.Nested = append(e.Nested, ch.actors[s.rng.IntN(len(ch.actors))].Object(model.HandleIndex))
	}
	s.step(e)
	result := &chatRef{id: c.id.Object(0), sum: c.sum(0), of: c}
	switch c.shape {
	case streamed:
		s.read(c, then)
		return
	case twoParts:
		s.borrow(c.id.Object(2))
		s.release(result.id)
		s.refs = append(s.refs, &chatRef{id: c.id.Object(2), sum: c.sum(2), of: c})
	case single:
		s.refs = append(s.refs, result)
	case nothing, shapes:
	}
	s.chat.left = append(s.chat.left, c)
	if c.asText { // Only the caller's hold keeps the ref until then.
		s.get(result, then)
		return
	}
	then()
}

// wait has a task lend its CPU until the returned function is called, and then go on.
func (s *script) wait(then func()) (done func()) {
	x := s.proc
	if x.k == nil || x.actor >= 0 {
		return then
	}
	x.blocked, x.queue, s.onResume = true, x.queue[:1], then
	s.step(&msg.Blocked{Worker: x.k.id, Task: s.x.Task, Award: s.x.Award})
	return func() { s.step(&msg.Unblocked{Worker: x.k.id, Task: s.x.Task, Award: s.x.Award}) }
}

func (s *script) resume() {
	then := s.onResume
	s.proc.blocked, s.onResume = false, nil
	then()
}

// get waits for a value, and checks it and the value of a ref inside.
func (s *script) get(r *chatRef, then func()) { s.fetch(r, s.wait(then)) }

func (s *script) fetch(r *chatRef, then func()) {
	x, w := s.proc, s.proc.ch.w
	isOver := false
	var take func(n *msg.Notify)
	take = func(n *msg.Notify) {
		if isOver {
			return
		}
		x.values[r.id] = append(x.values[r.id], take) // A failed fetch is followed by another notice.
		x.p.value(n, x.proc, func(v content, failed bool) {
			if isOver || !x.isAlive() {
				return
			}
			isOver, r.isReady = true, true
			switch {
			case failed:
				s.failed(r.of, r.id, &n.Value)
			case v.sum != r.sum:
				w.Fail("invariant 1: %s has a wrong value at %s", show(r.id), x.p.Name)
			case r.of != nil && r.of.shape != streamed:
				s.noteReturn(r.of)
			}
			if len(v.nested) == 0 {
				then()
				return
			}
			inner := &chatRef{id: v.nested[0], sum: mix(v.sum, 1)}
			s.borrow(inner.id)
			s.fetch(inner, func() {
				s.release(inner.id)
				then()
			})
		})
	}
	x.values[r.id] = append(x.values[r.id], take)
	s.step(&msg.Want{Proc: x.proc, Objects: []model.ObjectID{r.id}})
}

// noteReturn has later calls stay behind those that a task has made before it returned. A call that waits for an
// argument may be overtaken, and so may those behind it.
func (s *script) noteReturn(of *chat) {
	for _, c := range of.left {
		waits := func(other *chat) bool {
			return other.id.Proc() == c.id.Proc() && other.actor == c.actor && len(other.deps) > 0
		}
		if c.actor >= 0 && !c.canFail() && !slices.ContainsFunc(s.proc.ch.chats[:c.number+1], waits) {
			s.seen = append(s.seen, c)
		}
	}
}

func (s *script) failed(of *chat, id model.ObjectID, why *msg.Value) {
	ch := s.proc.ch
	if ch.harmless && !of.canFail() && !s.chat.isAbandoned() && !s.isStopped {
		ch.w.Fail("invariant 16: %s has failed: %s", show(id), show(why))
	}
}

// read takes the items of a stream. It keeps some, and may close the stream early.
func (s *script) read(c *chat, then func()) {
	x, w := s.proc, s.proc.ch.w
	done, completed := s.wait(then), c.id.Object(model.CompletedIndex)
	holdsList, stopAt := s.one(3), uint32(c.items+1)
	if s.one(4) {
		stopAt, c.mayFail = uint32(s.rng.IntN(c.items+1)), true
	}
	if holdsList {
		s.borrow(completed)
	}
	var state msg.StreamState
	var taken uint32
	isBusy := false
	var goOn func()
	goOn = func() {
		switch {
		case isBusy:
		case taken < min(state.Produced, stopAt):
			item := &chatRef{id: c.id.Object(taken), sum: c.sum(taken), of: c}
			isBusy, taken = true, taken+1
			s.borrow(item.id)
			s.step(&msg.StreamTaken{Proc: x.proc, Task: c.id, N: taken})
			s.refs = append(s.refs, item)
			s.fetch(item, func() {
				isBusy = false
				goOn()
			})
		case state.Ended || taken == stopAt:
			if state.Ended && state.Failure.Kind != msg.None {
				s.failed(c, completed, &state.Failure)
			} else if state.Ended && int(state.Produced) != c.items {
				w.Fail("stream %s has %d items, and should have %d", show(c.id), state.Produced, c.items)
			}
			isBusy = true
			delete(x.streams, c.id)
			s.step(&msg.StreamClose{Proc: x.proc, Task: c.id})
			if holdsList {
				s.release(completed)
			}
			done()
		}
	}
	x.streams[c.id] = func(news *msg.StreamState) {
		state = *news
		goOn()
	}
	goOn()
}

// stop takes a cancel. A running script ends at its next step.
func (s *script) stop() {
	s.isStopped = true
	if !s.hasBegun {
		s.report(model.StatusNotStarted)
		return
	}
	s.credit(s.taken)
}

func (s *script) credit(n uint32) {
	s.taken = max(s.taken, n)
	if then := s.onCredit; then != nil {
		s.onCredit = nil
		then()
	}
}

// value makes result number index.
func (s *script) value(index uint32) msg.Outcome {
	x, c := s.proc, s.chat
	v := content{sum: c.sum(index)}
	switch c.outcome {
	case largeValue:
		return msg.Outcome{Index: index, Value: x.p.keep(c.id.Object(index), x.ch.w.storedSize(large), v)}
	case valueWithRef:
		inner := s.put(mix(v.sum, 1))
		s.refs, v.nested = append(s.refs, inner), []model.ObjectID{inner.id}
	case smallValue, appError, retriedError:
	}
	return msg.Outcome{Index: index, Value: inline(v), Nested: v.nested}
}

// finish returns what the call is planned to.
func (s *script) finish() {
	c := s.chat
	failure := msg.Outcome{Value: msg.Fail(model.Fail(model.CodeApp, "as planned"))}
	switch {
	case s.proc.k == nil:
		s.letGo()
		s.proc.ch.roots--
	case s.isStopped:
		s.report(model.StatusCancelled, failure)
	case c.shape == streamed:
		s.yield(s.x.From)
	case c.outcome == appError:
		s.report(model.StatusFailed, failure)
	case c.outcome == retriedError && s.x.Attempt == 0:
		s.report(model.StatusRetry, failure)
	case c.shape == twoParts:
		s.report(model.StatusOK, msg.Outcome{Value: msg.Value{Kind: msg.Composite, Parts: 2}}, s.value(1), s.value(2))
	case c.shape == nothing:
		s.report(model.StatusOK)
	default:
		s.report(model.StatusOK, s.value(0))
	}
}

// yield sends the items from an index on. A first attempt that is to be retried fails halfway.
func (s *script) yield(index uint32) {
	c := s.chat
	failure := msg.Outcome{Value: msg.Fail(model.Fail(model.CodeApp, "as planned"))}
	switch {
	case s.isStopped:
		s.report(model.StatusCancelled, failure)
	case c.outcome == retriedError && s.x.Attempt == 0 && int(index) >= c.items/2:
		s.report(model.StatusRetry, failure)
	case int(index) == c.items && c.outcome == appError:
		s.report(model.StatusFailed, failure)
	case int(index) == c.items:
		s.report(model.StatusOK)
	case index >= ahead && index-ahead >= s.taken:
		s.onCredit = func() { s.yield(index) }
	default:
		s.step(&msg.Yield{Worker: s.proc.k.id, Task: s.x.Task, Award: s.x.Award, Outcome: s.value(index)})
		s.proc.later(time.Duration(s.rng.IntN(2000))*time.Microsecond, func() { s.yield(index + 1) })
	}
}

func (s *script) letGo() {
	for _, r := range s.refs {
		s.release(r.id)
	}
}

// report ends the script, and begins the next.
func (s *script) report(status model.Status, outcomes ...msg.Outcome) {
	x := s.proc
	x.queue = slices.DeleteFunc(x.queue, func(other *script) bool { return other == s })
	ran := 100 * time.Microsecond
	if s.began > 0 {
		ran = x.ch.w.now - s.began
	}
	s.step(&msg.Result{
		Worker: x.k.id, Task: s.x.Task, Award: s.x.Award, Status: status, Outcomes: outcomes, Run: ran,
	})
	s.letGo()
	if len(x.queue) > 0 && !x.queue[0].hasBegun {
		x.queue[0].begin()
	}
}
