package autoscaler

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/provider"
)

// world plays providers and peers, second by second. Tasks never start, so demand stays as it is set.
type world struct {
	Cluster
	t      *testing.T
	now    time.Time
	offers []Resources    // by pool; machines of a pool without one end before they join
	state  provider.State // if set, machines stay in it and do not join
	added  []time.Duration
	unfit  []Demand
	labels map[int]Labels // by pool
}

var (
	epoch = time.Unix(1e9, 0)
	cpu   = Resources{"CPU": 1}
	gpu   = Resources{"CPU": 1, "GPU": 1}
	four  = Resources{"CPU": 4}
)

// newWorld has one pool of any size for one offer, and a host for each of several.
func newWorld(t *testing.T, least, most int, offers ...Resources) *world {
	w := &world{t: t, now: epoch, offers: offers}
	w.Cluster = Cluster{Min: least, Max: most, Idle: time.Minute, Pools: []Pool{{Size: most}}, Since: epoch}
	if len(offers) > 1 {
		w.Pools = slices.Repeat([]Pool{{Host: "host", Size: 1}}, len(offers))
	}
	return w
}

func (w *world) wait(demands ...Demand) { w.Demands, w.Since = demands, w.now }

func (w *world) run(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); w.now = w.now.Add(time.Second) {
		for _, m := range w.Machines {
			w.advance(m)
		}
		plan := Decide(w.now, &w.Cluster)
		for _, r := range plan.Remove {
			if r.Failure {
				w.Pools[r.Machine.Pool].Failed(w.now, r.Why)
			}
			w.Machines = slices.DeleteFunc(w.Machines, func(m *Machine) bool { return m == r.Machine })
		}
		for _, a := range plan.Add {
			w.Machines = append(w.Machines, &Machine{Pool: a.Pool, Kept: a.Kept, Seen: w.now})
			w.added = append(w.added, w.now.Sub(epoch))
		}
		w.unfit = plan.Unfit
		if len(w.Machines) > w.Max {
			w.t.Fatalf("%d machines, and the limit is %d", len(w.Machines), w.Max)
		}
	}
}

func (w *world) advance(m *Machine) {
	switch offer := w.offers[m.Pool]; {
	case m.Present:
		m.Seen = w.now
	case m.Peer != "":
	case w.state != provider.Unknown:
		m.State = w.state
	case w.now.Sub(m.Seen) < 5*time.Second:
	case offer == nil:
		m.State = provider.Ended
	default:
		m.Peer, m.Present, m.Free = "peer", true, maps.Clone(offer)
		m.Labels = w.labels[m.Pool]
		w.Pools[m.Pool].Joined(offer, m.Labels)
	}
}

func (w *world) expect(machines, added int) {
	w.t.Helper()
	if len(w.Machines) != machines || len(w.added) != added {
		w.t.Fatalf("%d machines, added at %v; want %d machines of %d added", len(w.Machines), w.added, machines, added)
	}
}

func TestWaitingTasksGetAsManyMachinesAsTheyFill(t *testing.T) {
	for name, c := range map[string]struct {
		demands []Demand
		want    int
	}{
		"none":          {nil, 0},
		"whole CPUs":    {[]Demand{{Shape: cpu, Count: 9}}, 3},
		"fractions":     {[]Demand{{Shape: Resources{"CPU": 0.1}, Count: 80}}, 2},
		"no splitting":  {[]Demand{{Shape: Resources{"CPU": 3}, Count: 4}}, 4},
		"shapes share":  {[]Demand{{Shape: Resources{"CPU": 3}, Count: 2}, {Shape: cpu, Count: 2}}, 2},
		"no resources":  {[]Demand{{Shape: Resources{"CPU": 0}, Count: 1000}}, 1},
		"up to the max": {[]Demand{{Shape: cpu, Count: 1e6}}, 10},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 0, 10, four)
			w.wait(c.demands...)
			w.run(time.Hour)
			w.expect(c.want, c.want)
		})
	}
}

func TestADrainedHostGetsNoPeerUntilThatIsUndone(t *testing.T) {
	w := newWorld(t, 2, 2, four, four)
	w.wait(Demand{Shape: cpu, Count: 100})
	w.run(time.Minute)
	w.Pools[0].Drained = true
	w.Machines[0].Present, w.Machines[0].Left = false, true
	w.run(time.Hour)
	w.expect(1, 2)
	w.Pools[0].Drained = false
	w.run(time.Minute)
	w.expect(2, 3)
}

func TestAShortWaitGetsNoMachine(t *testing.T) {
	w := newWorld(t, 0, 10, four)
	w.wait(Demand{Shape: cpu, Count: 100})
	w.run(ScaleUpDelay)
	w.wait()
	w.run(time.Hour)
	w.expect(0, 0)
}

func TestTasksThatFitNoMachineCostOneAndAreReported(t *testing.T) {
	w := newWorld(t, 0, 10, four)
	w.wait(Demand{Shape: gpu, Count: 100, Refused: true})
	w.run(time.Minute)
	w.Machines[0].Present, w.Machines[0].Left = false, true
	w.run(time.Hour)
	w.expect(0, 1)
	if len(w.unfit) != 1 {
		t.Errorf("reported as unfit: %v", w.unfit)
	}
}

func TestTasksThatPeersRefuseGetNoMoreOfTheSame(t *testing.T) {
	w := newWorld(t, 1, 10, four)
	w.wait(Demand{Shape: cpu, Count: 100, Refused: true})
	w.run(time.Hour)
	w.expect(1, 1)
}

func TestOnlyMachinesWithTheRightLabelsAreAdded(t *testing.T) {
	for selector, want := range map[string]int{
		"zone=eu":                3,
		"zone=us":                0,
		"zone=us;zone in (a,eu)": 3,
		"zone!=eu":               0,
		"ray.io/node-id=gone":    0,
		"ray.io/node-id!=gone":   3,
	} {
		t.Run(selector, func(t *testing.T) {
			w := newWorld(t, 0, 10, four)
			w.labels = map[int]Labels{0: {"zone": "eu"}}
			w.Pools[0].Joined(four, w.labels[0]) // and has left
			w.wait(Demand{Shape: cpu, Selector: selector, Count: 12, Refused: true})
			w.run(time.Hour)
			w.expect(want, want)
			if (len(w.unfit) > 0) != (want == 0) {
				t.Errorf("reported as unfit: %v", w.unfit)
			}
		})
	}
}

func TestTasksThatWaitForOnePeerGetNoMachine(t *testing.T) {
	for least := range 2 {
		w := newWorld(t, least, 10, four)
		w.wait(Demand{Shape: cpu, Selector: "ray.io/node-id=peer", Count: 100})
		w.run(time.Hour)
		w.expect(least, least)
	}
}

func TestRoomWithOtherLabelsDoesNotCount(t *testing.T) {
	w := newWorld(t, 1, 3, four, four, four)
	w.labels = map[int]Labels{2: {"disk": "ssd"}}
	for pool := range w.Pools {
		w.Pools[pool].Joined(four, w.labels[pool])
	}
	w.wait(Demand{Shape: cpu, Selector: "disk=ssd", Count: 1, Refused: true})
	w.run(time.Hour)
	w.expect(2, 2)
	if w.Machines[1].Pool != 2 {
		t.Errorf("host %d was added", w.Machines[1].Pool)
	}
}

func TestTheHostThatFitsIsFoundAndRemembered(t *testing.T) {
	w := newWorld(t, 0, 4, four, nil, gpu, four)
	w.wait(Demand{Shape: gpu, Count: 1, Refused: true})
	w.run(time.Minute)
	w.expect(2, 3)
	w.Machines = nil
	w.run(time.Minute)
	if len(w.Machines) != 1 || w.Machines[0].Pool != 2 {
		t.Errorf("%d machines, want only the host with a GPU", len(w.Machines))
	}
}

func TestFailuresSlowDownUntilAMachineJoins(t *testing.T) {
	w := newWorld(t, 3, 10, nil)
	w.run(2 * time.Hour)
	var pauses []time.Duration
	for i := 3; i < len(w.added); i++ {
		pauses = append(pauses, (w.added[i]-w.added[i-1])/time.Second-5)
	}
	if want := []time.Duration{10, 20, 40, 80, 160, 320, 600, 600}; !slices.Equal(pauses[:len(want)], want) {
		t.Errorf("pauses of %d seconds, want %d", pauses, want)
	}
	w.offers[0] = four
	w.run(longestPause + time.Minute)
	if len(w.Machines) != 3 || w.Pools[0].Failures != 0 {
		t.Errorf("%d machines and %d failures after the repair", len(w.Machines), w.Pools[0].Failures)
	}
}

func TestQueuedMachinesWaitAsLongAsTheyAreNeeded(t *testing.T) {
	w := newWorld(t, 1, 5, four)
	w.Pools[0].Joined(four, nil)
	w.state = provider.Queued
	w.wait(Demand{Shape: cpu, Count: 12})
	w.run(time.Hour)
	w.expect(3, 3)
	w.wait()
	w.run(w.Idle + time.Second)
	w.expect(1, 3)
	if !w.Machines[0].Kept || w.Pools[0].Failures > 0 {
		t.Errorf("left: %+v, with %d failures", w.Machines[0], w.Pools[0].Failures)
	}
}

func TestAMachineThatRunsAndDoesNotJoinIsAFailure(t *testing.T) {
	w := newWorld(t, 1, 1, four)
	w.state = provider.Running
	w.run(JoinTimeout + time.Second)
	w.expect(0, 1)
	if w.Pools[0].Failures != 1 {
		t.Errorf("%d failures", w.Pools[0].Failures)
	}
}

func TestASilentMachineIsReplacedUnlessItIsKnownToRun(t *testing.T) {
	for state, added := range map[provider.State]int{provider.Running: 2, provider.Ended: 3, provider.Unknown: 3} {
		w := newWorld(t, 2, 2, four)
		w.run(time.Minute)
		w.Machines[0].Present, w.Machines[0].State = false, state
		w.run(time.Hour)
		w.expect(2, added)
	}
}

func TestAAutoscalerThatIsCutOffRemovesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		machines, lost   int
		crashed, awaited bool
		replaced         int
	}{
		"all are silent":        {machines: 8, lost: 8},
		"most are":              {machines: 8, lost: 5},
		"the only one is":       {machines: 1, lost: 1},
		"all refuse":            {machines: 8, lost: 8, crashed: true},
		"the grace period runs": {machines: 8, lost: 1, awaited: true},
		"a few are silent":      {machines: 8, lost: 3, replaced: 3},
		"the only one crashed":  {machines: 1, lost: 1, crashed: true, replaced: 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, c.machines, c.machines, four)
			w.run(time.Minute)
			for _, m := range w.Machines[:c.lost] {
				m.Present, m.Crashed, m.Awaited = false, c.crashed, c.awaited
			}
			w.run(time.Hour)
			w.expect(c.machines, c.machines+c.replaced)
		})
	}
}
