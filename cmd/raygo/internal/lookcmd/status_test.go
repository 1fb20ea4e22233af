package lookcmd

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raygo/raygo/internal/ipc"
)

func TestStatusSaysWhoWaitsForRoom(t *testing.T) {
	st := ipc.ClusterStatus{Demands: []ipc.Demand{
		{FuncName: "fill", Count: 7, Shape: map[string]float64{"CPU": 1}, Waits: "room in the object store"},
		{FuncName: "small", Count: 2, Shape: map[string]float64{"CPU": 1}},
	}}
	st.Nodes.Rows = []ipc.NodeRow{
		{PeerID: "filled", Alive: true, Store: ipc.StoreUsage{Waiting: 3, MostJob: "greedy", MostBytes: 56 << 20}},
		{PeerID: "busy", Alive: true, Store: ipc.StoreUsage{Waiting: 2}},
		{PeerID: "idle", Alive: true},
		{PeerID: "dead", Store: ipc.StoreUsage{Waiting: 5}},
	}
	var out strings.Builder
	printStatus(&out, &st)
	_, got, _ := strings.Cut(out.String(), " object store\n")
	want := ` 3 wait for free space in the store of peer filled: job greedy has 56 MiB pinned there
 2 wait for free space in the store of peer busy

Demands (tasks waiting for resources):
 7 × fill {CPU=1}: waits for room in the object store
 2 × small {CPU=1}
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the end of the status (-want +got):\n%s", diff)
	}
}
