package jobs

import (
	"cmp"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
)

// callPaths describes which calls of a job have passed through its owner. It is nil if none was counted.
func callPaths(counted *msg.Paths) *ipc.CallPaths {
	if *counted == (msg.Paths{}) {
		return nil
	}
	paths := &ipc.CallPaths{Direct: counted.Direct}
	for why, calls := range counted.Detours {
		if calls > 0 {
			detour := ipc.CallDetour{Reason: msg.Detour(why).String(), Calls: calls}
			paths.ThroughOwner = append(paths.ThroughOwner, detour)
		}
	}
	slices.SortStableFunc(paths.ThroughOwner, func(a, b ipc.CallDetour) int { return cmp.Compare(b.Calls, a.Calls) })
	return paths
}
