package rank

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// machine gives each turn one of its free slots, and notes who got it.
type machine struct {
	step   msg.Step
	q      *Queue
	free   int
	turns  int
	served []string
}

type class struct {
	Entry
	m         *machine
	name      string
	need      Need
	suspended int
}

func newMachine() *machine {
	m := &machine{step: msg.Step{Now: time.Unix(1000, 0)}}
	m.q = New(&m.step)
	return m
}

func (m *machine) add(name string, share *Share, priority int, need Need) *class {
	need.Wanted, need.Uses = true, 1
	c := &class{m: m, name: name, need: need}
	c.Entry = Entry{Demand: c, Share: share, Priority: priority}
	m.q.Update(&c.Entry, need)
	return c
}

func (c *class) Turn() bool {
	m := c.m
	m.turns++
	if m.free == 0 {
		return false
	}
	m.free--
	m.served = append(m.served, c.name)
	c.Share.Slots++
	c.need.Tasks--
	c.need.Wanted = c.need.Tasks > 0
	m.q.Update(&c.Entry, c.need)
	return true
}

func (c *class) SendAhead() {}
func (c *class) Suspend()   { c.suspended++ }

// serve gives out n slots.
func (m *machine) serve(n int) string {
	m.free, m.served = n, nil
	m.q.Run()
	return strings.Join(m.served, " ")
}

func deep(tasks int, depth int32) Need {
	return Need{Tasks: tasks, NextTask: msg.NextTask{Depth: depth}}
}

func TestTheRule(t *testing.T) {
	for want, add := range map[string]func(m *machine, a, b *Share){
		"urgent urgent other other": func(m *machine, a, _ *Share) {
			m.add("other", a, 0, deep(9, 1))
			m.add("urgent", a, 1, deep(2, 0))
		},
		"other urgent other urgent": func(m *machine, a, b *Share) { // a priority counts within its job
			m.add("other", a, 0, deep(9, 0))
			m.add("urgent", b, 1, deep(9, 0))
		},
		"poor poor rich poor": func(m *machine, a, b *Share) {
			a.Slots = 2
			m.add("rich", a, 0, deep(9, 1))
			m.add("poor", b, 0, deep(9, 0))
		},
		"child child parent parent": func(m *machine, a, _ *Share) {
			m.add("parent", a, 0, deep(9, 0))
			m.add("child", a, 0, deep(2, 1))
		},
		"f g f g": func(m *machine, a, _ *Share) {
			m.add("f", a, 0, deep(9, 0))
			m.add("g", a, 0, deep(9, 0))
		},
		"f alone g alone": func(m *machine, a, b *Share) { // a job gains nothing by having more classes
			m.add("f", a, 0, deep(9, 0))
			m.add("g", a, 0, deep(9, 0))
			m.add("alone", b, 0, deep(9, 0))
		},
	} {
		m := newMachine()
		add(m, new(Share), new(Share))
		if got := m.serve(4); got != want {
			t.Errorf("served %q, want %q", got, want)
		}
	}
}

func TestManyClassesAreServedInOrderAndCostNoMoreTurns(t *testing.T) {
	m, share := newMachine(), new(Share)
	const classes = 1000
	for i := range classes {
		m.add(fmt.Sprint(i), share, 0, Need{Tasks: 1})
	}
	for i := range classes {
		if share.Waiting() != classes-i {
			t.Fatalf("%d tasks wait after %d were served", share.Waiting(), i)
		}
		m.turns = 0
		if got := m.serve(1); got != fmt.Sprint(i) || m.turns > MaxActive+1 {
			t.Fatalf("slot %d went to %s, in %d turns", i, got, m.turns)
		}
	}
	if m.q.Len() != 0 {
		t.Errorf("%d entries are left", m.q.Len())
	}
}

func TestAFullBucketHoldsUpOnlyItsLikes(t *testing.T) {
	m, share := newMachine(), new(Share)
	var all []*class
	for range MaxActive {
		all = append(all, m.add("first", share, 0, Need{Tasks: 1}))
	}
	for name, c := range map[string]*class{
		"deeper":       m.add("", share, 0, deep(1, 1)),
		"reading":      m.add("", share, 0, Need{Tasks: 1, NextTask: msg.NextTask{Reads: true}}),
		"another kind": m.add("", share, 0, Need{Tasks: 1, Kind: 1}),
		"another job":  m.add("", new(Share), 0, Need{Tasks: 1}),
		"urgent":       m.add("", share, 1, Need{Tasks: 1}),
	} {
		if !c.Active() {
			t.Errorf("%s: it is suspended", name)
		}
	}
	if last := all[MaxActive-1]; last.Active() || last.suspended != 1 {
		t.Error("the last one has not given way to the urgent one")
	}
	like := m.add("like", share, 0, Need{Tasks: 1})
	if like.Active() {
		t.Error("one more is active than may be")
	}
	m.q.Update(&like.Entry, Need{})
	if got := m.serve(99); strings.Contains(got, "like") || strings.Count(got, "first") != MaxActive {
		t.Errorf("served %q", got)
	}
}

func TestClassesWithLongQueuesTakeTurnsAtBeingActive(t *testing.T) {
	m, share := newMachine(), new(Share)
	for range MaxActive {
		m.add("early", share, 0, Need{Tasks: 1000})
	}
	m.add("humble", share, -1, Need{Tasks: 1})
	m.add("late", share, 0, Need{Tasks: 1})
	if got := m.serve(2 * MaxActive); strings.Contains(got, "late") {
		t.Errorf("within the time slice: %q", got)
	}
	m.step.Now = m.step.Now.Add(timeSlice)
	if got := m.serve(4 * MaxActive); !strings.Contains(got, "late") || strings.Contains(got, "humble") {
		t.Errorf("after the time slice: %q", got)
	}
}

func TestRival(t *testing.T) {
	m, share := newMachine(), new(Share)
	me := m.add("me", share, 0, deep(1, 1))
	var got []Rival
	look := func(uses uint64) { got = append(got, m.q.Rival(&me.Entry, uses)) }
	look(1)
	m.add("parent", share, 0, deep(1, 0))
	look(1)
	m.add("another job's child", new(Share), 0, deep(1, 2))
	look(1)
	m.add("child", share, 0, deep(1, 2))
	look(1)
	look(2)
	if want := []Rival{NoRival, Lower, Equal, Higher, NoRival}; !slices.Equal(got, want) {
		t.Errorf("rivals are %v, want %v", got, want)
	}
}

func TestSize(t *testing.T) {
	sizes := map[uint64]bool{}
	for _, o := range []model.Options{
		{CPU: model.Unit, Memory: 1 << 20}, {CPU: model.Unit, Memory: 1<<21 - 1}, // one size
		{CPU: model.Unit, Memory: 1 << 21}, {GPU: model.Unit, Memory: 1 << 20}, {CPU: 2 * model.Unit, Memory: 1 << 20},
		{Custom: map[string]model.Quantity{"a": 1}}, {Custom: map[string]model.Quantity{"b": 1}},
		{Custom: map[string]model.Quantity{"b": 2}},
	} {
		sizes[Size(&o)] = true
	}
	if len(sizes) != 7 {
		t.Errorf("%d sizes, want 7", len(sizes))
	}
}
