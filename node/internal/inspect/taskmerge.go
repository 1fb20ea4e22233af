package inspect

import (
	"context"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// tasks joins the pages of all peers.
func (g *gathering) tasks(ctx context.Context, a *Asker) (*ipc.Rows[ipc.TaskRow], error) {
	if g.q.Sort != "" { // All peers must measure running tasks up to the same moment.
		timed := *g.q
		timed.To, g.q = time.Now().Round(0), &timed
	}
	if few := g.runningCalls(ctx, a); few != nil {
		rows, err := few.pageOfTasks(ctx, a)
		if err == nil && g.heardAll(few) {
			return rows, nil
		}
	}
	return g.pageOfTasks(ctx, a)
}

func (g *gathering) pageOfTasks(ctx context.Context, a *Asker) (*ipc.Rows[ipc.TaskRow], error) {
	by, err := orderOf(g.q)
	if err != nil {
		return nil, err
	}
	found, doubles := 0, 0
	rows, err := gatherRows(ctx, g, a, func(all []ipc.TaskRow) []ipc.TaskRow {
		merged := by.merge(all)
		found, doubles = max(found, len(merged)), doubles+len(all)-len(merged)
		return merged
	})
	if err != nil {
		return nil, err
	}
	n := len(rows.Rows)
	rows.Total = max(rows.Total+doubles, n)      // Only one peer has counted each of those.
	if n > 0 && (found > n || rows.Next != "") { // some peer has more
		rows.Next = by.ofRow(&rows.Rows[n-1]).page()
	} else if g.q.Page == "" {
		rows.Total = n
	}
	rows.Truncated = rows.Total > n
	return rows, nil
}

// mergeTasks is merge in the default order.
func mergeTasks(rows []ipc.TaskRow) []ipc.TaskRow { return order{}.merge(rows) }

// merge keeps the best row of each attempt, and orders them as one peer does.
func (o order) merge(rows []ipc.TaskRow) []ipc.TaskRow {
	type key struct {
		task    string
		attempt int
	}
	return o.sorted(unique(rows, func(r *ipc.TaskRow) key { return key{r.TaskID, r.Attempt} }, saysMore))
}

// saysMore reports whether row a of an attempt is better than row b. The record that counts says how the attempt has
// ended. Until there is one, only the executor knows the process.
func saysMore(a, b *ipc.TaskRow) bool {
	counts := func(r *ipc.TaskRow) bool { return !r.Ended.IsZero() && !r.IsCopy }
	switch {
	case counts(a) != counts(b):
		return counts(a)
	case (a.WorkerPID == 0) != (b.WorkerPID == 0):
		return b.WorkerPID == 0
	case a.Ended.IsZero() != b.Ended.IsZero():
		return b.Ended.IsZero()
	}
	return b.Started.IsZero() && !a.Started.IsZero()
}

// decisive returns the attempt that gives a task its state, of its attempts from the first on.
func decisive(attempts []ipc.TaskRow) ipc.TaskRow {
	for _, r := range slices.Backward(attempts) {
		if !r.Rerun {
			return r
		}
	}
	return attempts[len(attempts)-1]
}
