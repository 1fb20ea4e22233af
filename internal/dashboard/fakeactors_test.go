package dashboard_test

import (
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// hostile is text of a user that must stay text.
const hostile = `<img src=x onerror="document.title='owned'">`

// memberID is the ID of an actor or a group of the first job.
func (f *fake) memberID(n uint32) string { return model.NewTaskID(f.jobs[0].id, 1<<40, n).String() }

func (f *fake) actorRows(q *ipc.Query) *ipc.Rows[ipc.ActorRow] {
	rows := &ipc.Rows[ipc.ActorRow]{Rows: []ipc.ActorRow{}, Peers: f.asked()}
	if len(f.jobs) == 0 {
		return rows
	}
	for i, r := range []ipc.ActorRow{
		{State: "ALIVE", Name: "model", PID: 41, PeerID: f.peers[0].PeerID, Calls: 3, GroupID: f.memberID(9)},
		{State: "PENDING_CREATION", Reason: "infeasible: needs 1 GPU, and no peer has one"},
		{State: "DEAD", Name: hostile, DeathCause: hostile, Restarts: 2, Ended: f.origin},
	} {
		r.ActorID, r.JobID, r.ClassName, r.Created = f.memberID(uint32(i)), f.jobs[0].id.String(), "Model", f.origin
		if len(q.Filters) == 0 || slices.ContainsFunc(q.Filters, func(filter string) bool {
			return slices.Contains([]string{
				"actor_id=" + r.ActorID, "job_id=" + r.JobID, "state=" + r.State, "placement_group_id=" + r.GroupID,
			}, filter)
		}) {
			rows.Rows = append(rows.Rows, r)
		}
	}
	rows.Total = len(rows.Rows)
	return rows
}

func (f *fake) groupRows() *ipc.Rows[ipc.GroupRow] {
	rows := &ipc.Rows[ipc.GroupRow]{Rows: []ipc.GroupRow{}, Peers: f.asked()}
	if len(f.jobs) > 0 {
		cpu := map[string]float64{"CPU": 1}
		rows.Total, rows.Rows = 1, []ipc.GroupRow{{
			GroupID: f.memberID(9), JobID: f.jobs[0].id.String(), Name: hostile, State: "RESCHEDULING",
			Strategy: "SPREAD", Bundles: []ipc.BundleRow{
				{Resources: cpu, PeerID: f.peers[0].PeerID}, {Resources: cpu, Selector: "zone=eu"},
			},
			Reason: "no peer has the labels of bundle 1", Created: f.origin,
		}}
	}
	return rows
}
