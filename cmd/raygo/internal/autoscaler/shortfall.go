package autoscaler

import (
	"maps"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
)

// Shortfall returns the part of a program's request for capacity that the live peers could not hold
// even if they were idle. request may be nil.
func Shortfall(request *ipc.Capacity, peers []ipc.NodeRow) []Demand {
	if request == nil {
		return nil
	}
	var machines []capacity
	for i := range peers {
		if p := &peers[i]; p.Alive && p.Total != nil {
			machines = append(machines, capacity{free: maps.Clone(p.Total), labels: msg.LabelsOf(p.PeerID, p.Labels)})
		}
	}
	var lacking []Demand
	for _, b := range request.Bundles {
		left := max(b.Count, 0)
		for _, r := range machines {
			if matches(b.Selector, r.labels) {
				left -= take(r.free, b.Shape, left)
			}
		}
		if left > 0 {
			lacking = append(lacking, Demand{Shape: b.Shape, Selector: b.Selector, Count: left, Beyond: true})
		}
	}
	return lacking
}
