package autoscaler

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

func TestARequestCountsAllThatMachinesHave(t *testing.T) {
	peers := []ipc.NodeRow{{PeerID: "there", Alive: true, Total: Resources{"CPU": 8}}}
	for cpus, want := range map[int]int{8: 0, 9: 1, 24: 2} {
		for _, free := range []float64{0, 8} {
			request := &ipc.Capacity{Bundles: []ipc.Demand{{Shape: Resources{"CPU": 1}, Count: cpus}}}
			c := &Cluster{
				Max: 9, Pools: []Pool{{Size: 9, Offer: Resources{"CPU": 8}}},
				Machines: []*Machine{{Peer: "there", Present: true, Free: Resources{"CPU": free}}},
				Demands:  Shortfall(request, peers),
			}
			if plan := Decide(c.Since.Add(time.Minute), c); len(plan.Add) != want {
				t.Errorf("for %d CPUs, with %v free, it adds %d machines; want %d", cpus, free, len(plan.Add), want)
			}
		}
	}
}
