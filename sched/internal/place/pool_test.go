package place

import (
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// pushReader adds a task with a large input of its own at some peers.
func (r *rig) pushReader(holders ...string) *task {
	id := model.NewTaskID(model.JobID{1}, 2, uint32(len(r.tasks))).Object(0)
	r.push(1, msg.Source{Object: id, Size: 64 << 20, Holders: holders})
	return r.tasks[len(r.tasks)-1]
}

// endStep is expect for a test that does not care about the messages.
func (r *rig) endStep() {
	r.step.Fire()
	r.pl.ranking.Run()
	r.pl.Flush()
	r.step.Out = nil
}

func TestAReaderMovesToAnotherHolderWhenItsPeerIsLost(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	n := nodeOf(&r.pushReader("a", "b").Ticket)
	r.endStep()
	lost := n.site.peer
	r.pl.PeerDown(lost.id)
	r.endStep()
	if n.site == nil || n.site.peer == lost {
		t.Error("the task does not wait at the remaining holder")
	}
}

func TestAStolenTaskStaysWithItsThiefWhenAPeerJoins(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	n := nodeOf(&r.pushReader("a").Ticket)
	thief := r.cl.siteAt(r.pl.peers["b"])
	n.unfile()
	n.file(thief)
	r.cl.reviewSites()
	if n.site != thief {
		t.Error("the task has left a peer that can still run it")
	}
}

func TestAReaderWithALostInputIsRebuiltAndNotSent(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.pushReader("a")
	behind := r.pushReader("b")
	r.endStep()
	behind.lost = true
	r.bid("b", 1, 0)
	r.endStep()
	if behind.fate != "rebuilt" {
		t.Errorf("its fate is %q", behind.fate)
	}
}

func TestATaskIsNotStolenBeforeItsHolderCouldBid(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	n := nodeOf(&r.pushReader("a").Ticket)
	thief := r.cl.siteAt(r.pl.peers["b"])
	if thief.weighTheft(n, 0).task != nil {
		t.Error("a task that has not waited may be stolen")
	}
	r.step.Now = r.step.Now.Add(stealAfterMost)
	if thief.weighTheft(n, 0).task != n {
		t.Error("a task that has waited may not be stolen")
	}
}

func TestTheLastUnboundTasksAreNotQueuedBehindOthers(t *testing.T) {
	for waiting, wantSent := range map[int]bool{2: false, 40: true} {
		r := newRig(t, 4, model.Strategy{})
		for range waiting {
			r.pushReader("elsewhere")
		}
		r.cl.mean = time.Millisecond
		busy := r.cl.siteAt(r.pl.peers["a"])
		busy.given = 4
		r.cl.sendAheadTo(busy)
		if sent := r.cl.Len() < waiting; sent != wantSent {
			t.Errorf("%d of %d tasks still wait, with 12 slots in the cluster", r.cl.Len(), waiting)
		}
	}
}

func TestAReaderOnItsWayTakesTheSlotOfACrowdedPeer(t *testing.T) {
	for stored, wantsSlot := range map[float64]bool{0.1: false, 0.9: true} {
		r := newRig(t, 4, model.Strategy{})
		a := r.pl.peers["a"]
		a.stored = stored
		n := nodeOf(&r.pushReader("b").Ticket)
		r.cl.siteAt(a).steal(n)
		if next := r.cl.nextAt(a); (next == n) != wantsSlot {
			t.Errorf("in a store that is %g full, it takes a slot before its input has come: %t", stored, next == n)
		}
	}
}

func TestAnExplanationShowsTheHolderAmongManyPeers(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	for _, id := range []string{"c", "d", "e"} {
		r.pl.PeerUp(&msg.PeerUp{Peer: id, Totals: map[string]model.Quantity{model.CPU: 4 * model.Unit}})
	}
	rivals := r.cl.addRivals(nil, &r.pushReader("e").Ticket)
	if !slices.ContainsFunc(rivals, func(b Terms) bool { return b.Peer == "e" }) {
		t.Errorf("the rivals are %+v", rivals)
	}
}

// chain shows a rig's tasks as a graph in which each reads the result of the one before.
type chain struct{ *rig }

func (c chain) Arguments(t *ready.Ticket) int { return min(1, int(c.ID(t).Seq())) }
func (c chain) Readers(model.ObjectID) int    { return 1 }

func (c chain) Producer(t *ready.Ticket, _ int) *ready.Ticket {
	return &c.tasks[c.ID(t).Seq()-1].Ticket
}

func TestAnInputIsLocatedThroughTasksThatHaveNoPlaceYet(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.pushReader("b")
	r.push(2)
	r.cl.plan.owner = chain{r}
	if at, _ := r.cl.plan.locateInput(&r.tasks[2].Ticket, nil, partnerDepth); at != r.pl.peers["b"] {
		t.Error("the end of a chain is not expected at the peer with the chain's input")
	}
}

func TestAFunctionIsForgottenWithItsLastClass(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	r.pl.Define(&msg.ClassOf{Class: 2, Function: "passing"}, nil, false, r, r).Close()
	if n := len(r.cl.plan.functions); n != 1 {
		t.Errorf("a job with one class keeps %d functions", n)
	}
}

func TestAJobIsForgottenWithItsLastClass(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	reader := r.pushReader("a")
	other := r.pl.Define(&msg.ClassOf{Class: 2, Job: reader.id.Job()}, nil, false, r, r)
	r.pl.beginTransfers(reader.inputs, &r.pl.self, true, nil)
	other.Close()
	if len(r.pl.plans) != 1 || r.pl.Transfers() != 0 {
		t.Errorf("one of two jobs has ended, and %d plans and %d transfers are kept", len(r.pl.plans), r.pl.Transfers())
	}
}

func TestIdleTimeDoesNotLowerAMeasuredRate(t *testing.T) {
	var link traffic
	for hour := range int64(2) {
		began := time.Unix(3600*hour, 0)
		link.add(began, 8<<20)
		link.queued, link.done = 0, link.done+8<<20
		if rate := link.throughput(began.Add(time.Second)); rate != 8<<20 {
			t.Errorf("8 MiB in a second count as %g bytes a second", rate)
		}
	}
}

func TestASurveyNeedsNewsAndMustBePaidFor(t *testing.T) {
	for name, c := range map[string]struct {
		surveys
		want bool
	}{
		"no news":   {surveys{}, false},
		"new edges": {surveys{newEdges: 1}, true},
		"new times": {surveys{staleTimes: true}, true},
		"in debt":   {surveys{newEdges: 1, debt: 2 * surveyDebtMost}, false},

		"a part is used up": {surveys{partial: true, started: 1}, true},
		"the same, in debt": {surveys{partial: true, started: 1, debt: 2 * surveyDebtMost}, false},
	} {
		if due := c.isDue(time.Unix(1000, 0)); due != c.want {
			t.Errorf("%s: due is %t", name, due)
		}
	}
}

func TestALaterSurveyNumbersWaitingTasksAgain(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	for want := 1; want <= 2; want++ {
		r.pushReader("a")
		r.cl.plan.survey(r.cl.pool)
		if n := r.cl.plan.surveys.tasks; n != want {
			t.Errorf("survey %d numbers %d of %d tasks", want, n, want)
		}
	}
}
