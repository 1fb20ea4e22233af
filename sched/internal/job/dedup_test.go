package job

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const visitor model.ProcID = 777

// visitedCounter plays a proxy of a savedCounter too.
type visitedCounter struct {
	*savedCounter
	guest model.ProcID
	award uint32
	// forgotten counts the calls whose results the proxy has let go.
	forgotten int
}

func newVisitedCounter(t *testing.T) *visitedCounter {
	c := &visitedCounter{savedCounter: newSavedCounter(t), guest: 1}
	c.attach()
	return c
}

// attach makes a new guest, which sends all calls again that are not forgotten.
func (c *visitedCounter) attach() {
	c.guest++
	visit := msg.ProxyAttach{Visitor: visitor, Actor: c.actor, Award: c.award, Begins: c.guest == 2}
	c.do(&Join{Proc: c.guest, Peer: "guest"}, &ProxyAttach{c.guest, visit})
	for _, id := range c.calls[c.forgotten:] {
		c.submit(id)
	}
}

func (c *visitedCounter) submit(id model.TaskID) {
	if !c.s.MayGive(c.guest, id) {
		c.t.Fatalf("guest %d may not call for its visitor", c.guest)
	}
	handle := c.actor.Object(model.HandleIndex)
	c.do(&Submit{Submit: msg.Submit{Task: id, Class: 2, Proc: c.guest, Nested: []model.ObjectID{handle}}})
}

func (c *visitedCounter) call() {
	c.calls = append(c.calls, model.NewTaskID(c.s.ID, visitor, uint32(len(c.calls))))
	c.submit(c.calls[len(c.calls)-1])
}

// forget checks the oldest result that is kept, if it has a value, and lets it go.
func (c *visitedCounter) forget() {
	if c.forgotten == len(c.calls) || c.s.Task(c.calls[c.forgotten]) != nil {
		return
	}
	result := []model.ObjectID{c.calls[c.forgotten].Object(0)}
	c.forgotten++
	if o := c.s.Object(result[0]); o == nil || !slices.Equal(o.Value.Bytes, []byte{byte(c.forgotten)}) {
		c.t.Fatalf("call %d gives %+v", c.forgotten, o)
	}
	c.do(&Release{Proc: c.guest, Objects: result}, &Release{Proc: c.guest, Objects: result, ForJob: true})
	if c.s.Object(result[0]) != nil {
		c.t.Fatalf("the result of call %d stays", c.forgotten)
	}
}

func TestACallFromAnotherJobCountsOnceHoweverOftenItIsSent(t *testing.T) {
	for seed := range uint64(100) {
		rng, c := rand.New(rand.NewPCG(seed, 18)), newVisitedCounter(t)
		work := func() { c.work(false) }
		loseGuest := func() {
			c.do(&PeerLost{Peer: "guest"})
			c.award += rng.Uint32N(2)
			c.attach()
		}
		loseActor := func() { c.do(&PeerLost{Peer: "worker"}) }
		steps := []func(){c.call, c.call, work, work, c.forget, loseGuest, loseActor, c.changeOwner}
		for range 100 {
			steps[rng.IntN(len(steps))]()
		}
		for range c.calls {
			work()
			c.forget()
		}
		if c.forgotten != len(c.calls) || c.s.Proc(visitor).Holds() != 0 || c.s.Visitors() != 1 {
			t.Fatalf("seed %d: %d of %d calls are over", seed, c.forgotten, len(c.calls))
		}
	}
}

func TestOnlyTheLatestIncarnationOfAProxyActsForItsVisitor(t *testing.T) {
	c := newVisitedCounter(t)
	c.call()
	earlier, result := c.guest, []model.ObjectID{c.calls[0].Object(0)}
	c.award++
	c.attach()
	const late = 99
	c.do(&Join{Proc: late, Peer: "guest"}, &ProxyAttach{late, msg.ProxyAttach{Visitor: visitor, Actor: c.actor}})
	for _, stale := range []model.ProcID{earlier, late} {
		c.do(&Release{Proc: stale, Objects: result, ForJob: true})
		again := model.NewTaskID(c.s.ID, visitor, 7)
		handle := []model.ObjectID{c.actor.Object(model.HandleIndex)}
		c.do(&Submit{Submit: msg.Submit{Task: again, Class: 2, Proc: stale, Nested: handle}})
		receipt, _ := c.s.receipt(c.s.Proc(stale), model.Receipt(c.s.ID, stale))
		isTold := slices.Equal(receipt.Bytes, []byte{byte(model.VisitSuperseded)})
		if !isTold || c.s.Task(again) != nil || c.s.Proc(visitor).Holds() != 1 {
			t.Errorf("process %d still acts for the visitor; its receipt is %+v", stale, receipt)
		}
	}
}

func TestAVisitorThatWasGivenUpDoesNotComeBack(t *testing.T) {
	c := newVisitedCounter(t)
	c.call()
	c.work(false)
	const next = 99
	c.do(&PeerLost{Peer: "guest"}, &Leave{Proc: visitor},
		&Join{Proc: next, Peer: "guest"}, &ProxyAttach{next, msg.ProxyAttach{Visitor: visitor, Actor: c.actor}})
	if c.s.Visitors() != 0 || c.s.Object(c.calls[0].Object(0)) != nil || c.s.MayGive(next, c.calls[0]) {
		t.Error("the job has the visitor or its result")
	}
}
