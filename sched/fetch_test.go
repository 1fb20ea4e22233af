package sched

import (
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// ask looks for an object at its holders, and says who denies to have it.
func (s *site) ask(id model.ObjectID, holders []string) (found bool, denied []string) {
	for _, h := range holders {
		switch o := s.tw.site(h); {
		case o != nil && o.silent[id] > 0:
			o.silent[id]--
		case o != nil && o.store[id] && !o.denies:
			return true, nil
		default:
			denied = append(denied, h)
		}
	}
	return false, denied
}

func (s *site) fetch(e *msg.Fetch) {
	ev := &msg.ArgsFailed{Task: e.Task, Award: e.Award}
	for _, id := range e.Objects {
		if s.store[id] {
			continue
		}
		var holders []string
		if i := slices.IndexFunc(e.Sources, func(src msg.Source) bool { return src.Object == id }); i >= 0 {
			holders = e.Sources[i].Holders
		}
		found, denied := s.ask(id, holders)
		if !found && len(denied) == 0 {
			denied = []string{""}
		}
		for _, h := range denied {
			ev.Missing, ev.Denied = append(ev.Missing, id), append(ev.Denied, h)
		}
	}
	s.tw.after(time.Millisecond, func() {
		if len(ev.Missing) > 0 {
			s.step(ev)
			return
		}
		for _, id := range e.Objects {
			if !s.store[id] {
				s.store[id] = true
				s.fetched++
				s.step(&msg.Copied{Object: id})
			}
		}
		s.step(&msg.ArgsReady{Task: e.Task, Award: e.Award})
	})
}

// made has a peer make an object that only it has.
func (s *site) made(at *site, change ...func(*model.Options)) model.ObjectID {
	s.tw.t.Helper()
	soft := strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: at.id, Soft: true})
	id := s.submit(s.define("make", &kind{run: time.Millisecond, big: 1 << 20}, opts(append(change, soft)...)))
	s.tw.run(100 * time.Millisecond)
	if !at.store[id] {
		s.tw.t.Fatalf("%s did not make it", at.id)
	}
	return id
}

func once(o *model.Options) { o.MaxRetries = 0 }

// A holder that does not answer may have an object still: it is asked again, by a getter
// and for a task. Only when that goes on is the object made again.
func TestHoldersThatAreOutOfReach(t *testing.T) {
	for _, tt := range []struct {
		silent, ran int
	}{{job.FetchesBeforeRemake, 1}, {job.FetchesBeforeRemake + 1, 2}} {
		for _, get := range []bool{true, false} {
			tw := newCluster(t, 3, 2)
			a, b, c := tw.sites[0].start(), tw.sites[1], tw.sites[2]
			x := a.made(b)
			b.silent = map[model.ObjectID]int{x: tt.silent}
			ids := []model.ObjectID{x}
			if get {
				delete(a.values, x)
				a.want(x)
			} else {
				ids[0] = a.submit(a.define("use", &kind{run: time.Millisecond}, onPeer(c)), x)
			}
			tw.run(10 * time.Second)
			a.all(ids)
			if b.ran != tt.ran {
				t.Errorf("silent %d times, get %v: it was made %d times, want %d", tt.silent, get, b.ran, tt.ran)
			}
		}
	}
}

// What one holder denies says nothing of what another has.
func TestWhatOneHolderDenies(t *testing.T) {
	tw := newCluster(t, 4, 2)
	a, b, c := tw.sites[0].start(), tw.sites[1], tw.sites[2]
	x, y := a.made(b), a.made(c, once)
	copied := a.submit(a.define("use", &kind{run: time.Millisecond}, onPeer(c)), x)
	tw.run(100 * time.Millisecond)
	delete(b.store, x) // they say so when they are asked
	delete(c.store, x)
	c.silent = map[model.ObjectID]int{y: 1}
	use := a.submit(a.define("both", &kind{run: time.Millisecond}, onPeer(tw.sites[3])), x, y)
	tw.run(10 * time.Second)
	a.all([]model.ObjectID{copied, use})
	if b.ran != 2 || c.ran != 2 {
		t.Errorf("made %d and %d times, want 2, and 1 beside the task that took a copy", b.ran, c.ran)
	}
}

// A store drops copies before the core hears of it. The task looks elsewhere then.
func TestACopyThatWentUnheard(t *testing.T) {
	tw := newCluster(t, 2, 2)
	a, b := tw.sites[0].start(), tw.sites[1]
	x := a.made(b, once)
	use := a.define("use", &kind{run: time.Millisecond}, onPeer(a))
	first := a.submit(use, x)
	tw.run(100 * time.Millisecond)
	if !a.store[x] {
		t.Fatal("there is no copy where the task ran")
	}
	delete(a.store, x)
	second := a.submit(use, x)
	tw.run(time.Second)
	a.all([]model.ObjectID{first, second})
}

// A getter that could not bring an object, while it was made here, is told where it is.
func TestWhatCameWhileItWasLookedFor(t *testing.T) {
	tw := newCluster(t, 2, 2)
	a := tw.sites[0].start()
	x := a.made(a, once)
	delete(a.values, x)
	a.step(&msg.FetchLost{Proc: a.driver, Object: x})
	tw.run(time.Second)
	a.all([]model.ObjectID{x})
}

// When who made an object is gone, somebody that has a copy is asked to keep it.
func TestTheLastCopyIsKept(t *testing.T) {
	tw := newCluster(t, 3, 2)
	a, b, c := tw.sites[0].start(), tw.sites[1], tw.sites[2]
	x := a.made(b, once)
	var asked []*site
	for _, s := range []*site{a, c} {
		s.copying = func(model.ObjectID) { asked = append(asked, s); s.step(&msg.Copied{Object: x}) }
	}
	use := a.submit(a.define("use", &kind{run: time.Millisecond}, onPeer(c)), x)
	tw.run(100 * time.Millisecond)
	a.all([]model.ObjectID{use})
	tw.kill(b)
	tw.run(time.Minute)
	if len(asked) != 1 || asked[0] != c {
		t.Errorf("%d were asked to keep it", len(asked))
	}
}

func TestACopyThatArrivesAfterItsObjectWasFreedIsDeleted(t *testing.T) {
	tw := newCluster(t, 2, 1)
	owner := tw.sites[0].start()
	input := owner.made(tw.sites[1])
	owner.submit(owner.define("read", &kind{big: 1 << 20}, opts()), input) // Its lineage keeps the input's record.
	owner.step(&msg.Release{Proc: owner.driver, Objects: []model.ObjectID{input}})
	tw.run(time.Second)
	for _, s := range tw.sites {
		s.store[input] = true
		s.step(&msg.Copied{Object: input})
		tw.run(time.Second)
		if s.store[input] {
			t.Errorf("%s keeps a copy that nothing needs", s.id)
		}
	}
}
