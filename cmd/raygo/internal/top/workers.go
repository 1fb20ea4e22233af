package top

import (
	"cmp"
	"slices"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/internal/ipc"
)

// workersShare says that one in so many lines of a terminal show workers.
const workersShare = 5

var workerColumns = []show.Column[ipc.WorkerRow]{
	{Head: "task or actor", Cell: func(r ipc.WorkerRow) string { return cmp.Or(r.FuncName, r.ActorClass) }},
	{Head: "host", Cell: func(r ipc.WorkerRow) string { return r.Hostname }},
	{Head: "pid", Cell: func(r ipc.WorkerRow) string { return show.Int(r.PID) }},
	{Head: "state", Cell: func(r ipc.WorkerRow) string { return r.State }},
	{Head: "cpu used", Cell: show.WorkerCPU},
	{Head: "memory used", Cell: func(r ipc.WorkerRow) string { return show.Bytes(r.Memory()) }},
}

// workerTable renders what the largest workers really use. The other tables have what is reserved.
func workerTable(workers *ipc.Rows[ipc.WorkerRow], room size) []string {
	rows := slices.Clone(workers.Rows)
	if len(rows) == 0 {
		return nil
	}
	slices.SortStableFunc(rows, func(a, b ipc.WorkerRow) int { return cmp.Compare(b.Memory(), a.Memory()) })
	lines := table("workers", rows, cmp.Or(room.height/workersShare, len(rows)), workerColumns)
	if unseen := workers.Total - len(rows); unseen > 0 {
		lines = append(lines, show.Many(unseen, "further workers")+" were not compared: see 'raygo memory'")
	}
	return lines
}
