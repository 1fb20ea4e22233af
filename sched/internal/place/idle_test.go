package place

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// feeding shows all of a rig's tasks as loads for a reader of another class.
type feeding struct {
	*rig
	reader *Class
	ticket *ready.Ticket
}

func (f feeding) Consumers(t *ready.Ticket, buf []*ready.Ticket, _ int) []*ready.Ticket {
	if t == f.ticket {
		return buf
	}
	return append(buf, f.ticket)
}

func (f feeding) Describe(t *ready.Ticket) (*Class, int64) {
	if t == f.ticket {
		return f.reader, 0
	}
	return f.rig.Describe(t)
}

// newLoadingRig has eight loads, and four free CPUs here. One of their readers runs on a GPU, and so many wait.
func newLoadingRig(t *testing.T, readers int, stored float64) *rig {
	r := newRig(t, 0, model.Strategy{})
	r.pl.PeerDown("a")
	r.pl.PeerDown("b")
	reader := r.pl.Define(&msg.ClassOf{Class: 2, Function: "infer", Options: model.Options{GPU: model.Unit}},
		nil, false, r, r)
	reader.pool.given, reader.pool.readers = 1, readers
	graph := feeding{r, reader, &ready.Ticket{Task: &task{}}}
	r.cl.owner, r.cl.plan.owner = graph, graph
	r.cl.timing.mean, r.cl.timing.size, r.pl.self.stored = time.Second, 1<<20, stored
	r.push(8)
	r.endStep()
	return r
}

// idleFor ends a step every 100 ms.
func (r *rig) idleFor(d time.Duration) {
	for range d / (100 * ms) {
		r.pass(100 * ms)
		r.endStep()
	}
}

func TestHowLongPausedLoadsLeaveCPUsIdle(t *testing.T) {
	for _, c := range []struct {
		name    string
		readers int
		stored  float64
		after   time.Duration
		started int
	}{
		{"few readers wait", 1, 0.1, 0, 4},
		{"plenty wait", 1000, 0.1, time.Second, 0},
		{"plenty have waited for seconds", 1000, 0.1, 2 * time.Second, 4},
		{"few wait at a crowded store", 1, 0.9, crowdedMost - time.Second, 0},
		{"the store has been crowded for long", 1, 0.9, crowdedMost + 5*time.Second, 1},
	} {
		r := newLoadingRig(t, c.readers, c.stored)
		r.idleFor(c.after)
		if r.used != c.started {
			t.Errorf("%s: %d loads have started, want %d", c.name, r.used, c.started)
		}
	}
}

func TestAPausedLoadStartsWhenAProgramWaitsForIt(t *testing.T) {
	r := newLoadingRig(t, 1000, 0.1)
	last := r.tasks[len(r.tasks)-1]
	n := nodeOf(&last.Ticket)
	n.update(func() { n.awaited = true })
	r.endStep()
	if last.fate != "self" || r.used != 1 {
		t.Errorf("it is at %q, and %d loads have started", last.fate, r.used)
	}
}

func TestAFarPeerMayStayIdleForTheTripOfAResult(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.push(1)
	r.distance("a", 50*ms, 1e6)
	r.cl.resultSize = 10e6
	if wait, _ := r.cl.patience(&r.tasks[0].Ticket, r.pl.peers["a"]); wait.Round(time.Second) != 10*time.Second {
		t.Errorf("for a result that takes 10 s to return, it may stay idle for %s", wait)
	}
}

func TestAPeerThatWasFullMeanwhileHasNotStoodIdle(t *testing.T) {
	r := newLoadingRig(t, 1000, 0.1)
	r.idleFor(time.Second)
	r.used = 4
	r.idleFor(200 * ms)
	r.used = 0
	r.idleFor(time.Second)
	if r.used > 0 {
		t.Errorf("%d loads have started", r.used)
	}
}

func TestAPausedLoadSaysSo(t *testing.T) {
	r := newLoadingRig(t, 1000, 0.1)
	if why := r.cl.WhyTask(&r.tasks[0].Ticket); !strings.Contains(why, "paused") {
		t.Errorf("it says %q", why)
	}
}

func TestAPeerMayStayIdleForOneTransferOfTheInputs(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.push(1, msg.Source{Size: 10 << 30, Holders: []string{"a"}})
	task, b := &r.tasks[0].Ticket, r.pl.peers["b"]
	want := r.pl.transferTime(r.cl.inputs(task), b)
	if wait, _ := r.cl.patience(task, b); wait != want {
		t.Errorf("it may stay idle for %s, and the transfer takes %s", wait, want)
	}
}

func TestALargeClusterIsSearchedForIdlePeersAPartAtATime(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	isFull := map[string]bool{}
	for i := range 10 * askAtMost {
		id := fmt.Sprint("p", i)
		r.pl.PeerUp(&msg.PeerUp{Peer: id, Totals: map[string]model.Quantity{model.CPU: model.Unit}})
		if i%2 == 0 {
			isFull[id], r.pl.peers[id].free = true, map[string]model.Quantity{}
		}
	}
	r.pushReader("a")
	r.pass(lookEvery)
	r.cl.lookForIdlePeers()
	calls := 0
	for p, to := range r.cl.targets {
		if to.callStands() {
			calls++
		}
		if to.callStands() && isFull[p.id] {
			t.Errorf("peer %s is called, although gossip says that it is full", p.id)
		}
	}
	if calls != askAtMost {
		t.Errorf("%d peers are called", calls)
	}
}

func TestAnIdlePeerGetsNoTaskWhileBidsAreOpen(t *testing.T) {
	r := newRig(t, 3, model.Strategy{})
	r.push(1)
	r.expect("-", "Call:a Call:b")
	longAgo := r.step.Now.Add(-2 * idleMost)
	r.tasks[0].Since, r.cl.here.idle = longAgo.UnixNano(), idleness{since: longAgo, until: r.step.Now}
	r.bid("a", 1, 0)
	r.expect("-", "")
}

// watched counts how often the inputs of a rig's tasks are looked at. Each input has very many readers.
type watched struct {
	*rig
	looks *int
}

func (watched) Readers(model.ObjectID) int { return manyReaders + 1 }

func (w watched) Inputs(t *ready.Ticket, buf []msg.Source) []msg.Source {
	*w.looks++
	return w.rig.Inputs(t, buf)
}

func TestASearchForAnIdleSlotThatFoundNothingIsNotRepeatedAtOnce(t *testing.T) {
	r, looks := newRig(t, 0, model.Strategy{}), 0
	r.cl.owner = watched{r, &looks}
	r.push(8, msg.Source{Size: 1 << 40, Holders: []string{"a"}})
	for range 3 {
		r.step.Now = r.step.Now.Add(lookEvery)
		looks = 0
		r.cl.placeAtIdlePeer(true)
	}
	first := looks
	r.cl.placeAtIdlePeer(true)
	if first == 0 || looks != first {
		t.Errorf("the first search has looked at %d tasks, and the next at %d", first, looks-first)
	}
}

func TestASmallValueThatAllTasksReadIsNotPrefetched(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.cl.owner = watched{r, new(int)}
	r.push(1, msg.Source{Size: largeInputs, Holders: []string{"a"}})
	r.pl.PeerStats(&msg.PeerStats{Peer: "a", RTT: 10 * ms})
	ticket := &r.tasks[0].Ticket
	n := &node{class: r.cl, ticket: ticket, reads: r.cl.readsMuch(ticket)}
	if n.lacksInputsAt(&r.pl.self) {
		t.Error("the task would be bound to this peer for the sake of that value")
	}
}
