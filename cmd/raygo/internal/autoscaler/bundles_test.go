package autoscaler

import (
	"testing"
	"time"
)

func TestBundlesThatMustBeApartGetANewMachineEach(t *testing.T) {
	c := &Cluster{
		Max: 9, Pools: []Pool{{Size: 9, Offer: Resources{"CPU": 8}}},
		Machines: []*Machine{{Peer: "there", Present: true, Free: Resources{"CPU": 8}}},
		Demands:  []Demand{{Shape: Resources{"CPU": 1}, Count: 2, Apart: true}},
	}
	if plan := Decide(c.Since.Add(time.Minute), c); len(plan.Add) != 2 {
		t.Errorf("it adds %v", plan.Add)
	}
}
