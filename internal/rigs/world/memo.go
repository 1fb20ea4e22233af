package world

import (
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// memo is a memoized result.
type memo struct {
	value  msg.Value
	task   model.TaskID     // that made it
	nested []model.ObjectID // objects that it refers to, which must stay available
}

// memoKey identifies a call by its job, function and argument contents. It is "" if some argument
// is not here.
func (p *Peer) memoKey(e *msg.Memo) string {
	key := fmt.Sprintf("%s %d %x", e.Task.Job(), p.classes[e.Class].class, e.Args)
	for i := range e.Values {
		switch v := &e.Values[i].Value; v.Kind {
		case msg.Inline:
			key += fmt.Sprintf(" %x", v.Bytes)
		case msg.Stored:
			o := p.has(v.Store)
			if o == nil {
				return ""
			}
			key += fmt.Sprintf(" %x", o.content.sum)
		default:
			return ""
		}
	}
	return key
}

// memoLookup answers whether the result of a call is known, after as long as it
// takes to hash its arguments.
func (p *Peer) memoLookup(e *msg.Memo) {
	p.at(p.w.between(0, 3*time.Millisecond), func() {
		a := &msg.MemoAnswer{Task: e.Task, Award: e.Award}
		if key := p.memoKey(e); key != "" {
			if m := p.memos[key]; m != nil && p.good(m) {
				p.w.invariants.lacks(p, m)
				a.Value = m.value
			} else {
				p.asked[e.Task] = key
			}
		}
		_, waits := p.core.Task(e.Task)
		p.step(a)
		if a.Value.Kind == msg.None || !waits {
			return
		}
		if _, still := p.core.Task(e.Task); still {
			p.w.Fail("the result of task %s is known, and %s does not settle it", show(e.Task), p.Name)
		}
		p.w.invariants.known[e.Task] = true
		p.w.Stats.Known++
	})
}

// memoKeep memoizes the result of a call, under the key that its lookup missed. Failures are not
// kept.
func (p *Peer) memoKeep(e *msg.MemoKeep) {
	if key, ok := p.asked[e.Task]; ok && (e.Value.Kind == msg.Inline || e.Value.Kind == msg.Stored) {
		m := &memo{value: e.Value, task: e.Task}
		if e.Value.Kind == msg.Inline {
			m.nested = p.w.parse(&e.Value).nested
		} else if o := p.has(e.Value.Store); o != nil {
			m.nested = o.content.nested
		}
		p.memos[key] = m
		if len(m.nested) > 0 {
			p.nesting = append(p.nesting, m)
		}
	}
	delete(p.asked, e.Task)
}

// good reports whether a memoized result still has its bytes.
func (p *Peer) good(m *memo) bool {
	if m.value.Kind != msg.Stored {
		return true
	}
	o, ok := p.core.Object(m.value.Store)
	return ok && o.Value.Kind == msg.Stored
}

// parting records the release of a value that a memoized call put.
type parting struct {
	peer *Peer
	proc model.ProcID
	at   time.Duration
}

// letGo records releases of values that memoized calls put, for error messages.
func (l *invariants) letGo(p *Peer, e *msg.Release) {
	for _, id := range e.Objects {
		if old, ok := l.inMemos[id]; ok {
			l.inMemos[id] = append(old, parting{p, e.Proc, l.w.now})
		}
	}
}

// memos checks that the objects nested in a memoized result exist as long as the result is served.
func (l *invariants) memos() {
	for _, p := range l.w.peers {
		if !p.answers() {
			continue
		}
		for _, m := range p.nesting {
			if j := l.w.byJob[m.task.Job()]; !j.over && p.good(m) {
				l.lacks(p, m)
			}
		}
	}
}

// lacks fails the world if an object nested in a memoized result is gone.
func (l *invariants) lacks(p *Peer, m *memo) {
	for _, id := range m.nested {
		if _, ok := p.core.Object(id); ok {
			continue
		}
		text := "nobody let it go"
		for i, by := range l.inMemos[id] {
			if i == 0 {
				text = "let go by"
			}
			text += fmt.Sprintf(" process %x of %s at %s", uint64(by.proc), by.peer.Name, by.at)
		}
		l.w.Fail("invariant 6: %s gives calls the result of memoized task %s, and object %s nested in it is there no "+
			"more: %s", p.Name, show(m.task), show(id), text)
		return
	}
}
