package inspect

import (
	"cmp"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// detailMost is how many arguments, results and children of a task are shown.
const detailMost = 100

// detail collects a task's children, arguments and results.
func (in *Inspector) detail(a *Asker, id model.TaskID, attempts []ipc.TaskRow) (*ipc.TaskDetail, error) {
	d := &ipc.TaskDetail{Attempts: attempts}
	// Children are listed here only if no other peer is asked. Otherwise the asking peer gathers them from all.
	if a.Wide || in.archived {
		children, err := in.taskRows(a, childrenOf(&attempts[0]))
		if err != nil {
			return nil, err
		}
		d.Children, d.ChildrenN = children.Rows, children.Total
	}
	kept, _, _ := in.book.Replay(id)
	in.state.Lock()
	arguments := in.core.ArgumentsOf(id)
	if kept != nil && len(arguments) == 0 {
		for i := range kept.Values {
			arguments = append(arguments, kept.Values[i].ID)
		}
	}
	for _, arg := range arguments[:min(len(arguments), detailMost)] {
		d.Arguments = append(d.Arguments, in.objectKnown(arg, kept))
	}
	for _, result := range in.core.ResultsOf(id, detailMost) {
		d.Results = append(d.Results, in.objectKnown(result, nil))
	}
	in.state.Unlock()
	redact := in.redactObjects(a)
	for _, rows := range [][]ipc.ObjectRow{d.Arguments, d.Results} {
		for i := range rows {
			redact(&rows[i])
			in.nameMaker(&rows[i])
		}
	}
	if kept != nil && in.mayUse(a, id.Job()) == nil {
		d.Replay = "raygo replay " + id.String()
	}
	return d, nil
}

// nameMaker gives a released object the function of the task that made it, if the history has that task.
func (in *Inspector) nameMaker(r *ipc.ObjectRow) {
	if r.FuncName != "" {
		return
	}
	task, _ := model.ParseTaskID(r.TaskID) // this peer has written it
	if attempts := in.book.AttemptsOf(task); len(attempts) > 0 {
		r.FuncName = attempts[0].Function
	}
}

// childrenOf asks for the first children of a task. It names the job, or no archive would answer.
func childrenOf(task *ipc.TaskRow) *ipc.Query {
	filters := []string{"job_id=" + task.JobID, "parent_task_id=" + task.TaskID}
	return &ipc.Query{Op: ipc.QueryTasks, Filters: filters, Limit: detailMost}
}

// objectKnown returns an object's row. If the object was released, its size comes from kept: the task's last attempt,
// whose arguments the history keeps for raygo replay. kept may be nil. The caller holds in.state.
func (in *Inspector) objectKnown(id model.ObjectID, kept *msg.Ended) ipc.ObjectRow {
	if v, ok := in.core.Object(id); ok {
		r := in.objectRow(&v, nil)
		r.Holders = in.core.HoldersOf(id)
		return r
	}
	r := ipc.ObjectRow{
		ObjectID: id.String(), State: "RELEASED", JobID: id.Job().String(), TaskID: id.Task().String(), PeerID: in.id,
	}
	if kept != nil {
		for i := range kept.Values {
			if v := &kept.Values[i]; v.ID == id {
				r.Size = int64(bytesOf(&v.Value))
			}
		}
	}
	return r
}

// bids lists the offers that were compared for a task.
func (in *Inspector) bids(id model.TaskID) []ipc.Bid {
	in.state.Lock()
	defer in.state.Unlock()
	d, ok := in.core.Explain(id)
	if !ok {
		return nil
	}
	var all []ipc.Bid
	for i := range d.Bids {
		b := &d.Bids[i]
		all = append(all, ipc.Bid{
			PeerID: cmp.Or(b.Peer, in.id), Won: b.Peer == d.Winner, Total: b.Total, Program: b.Program,
			Start: b.Start, Move: b.Move, Load: b.Load, Bytes: int64(b.Bytes), Slots: b.Slots,
			Run: b.Running(), Wait: b.Wait, Meet: b.Meet, Against: b.Against(),
		})
		if all[i].Won {
			all[i].Reason = d.Reason
		}
	}
	return all
}

// joinDetails merges another peer's details of the same task. It drops that peer's replay command,
// which would not work here.
func joinDetails(d, o *ipc.TaskDetail) *ipc.TaskDetail {
	if o == nil {
		return d
	}
	if d == nil {
		o.Replay = ""
		return o
	}
	d.Attempts = mergeTasks(append(d.Attempts, o.Attempts...))
	slices.SortStableFunc(d.Attempts, func(a, b ipc.TaskRow) int { return cmp.Compare(a.Attempt, b.Attempt) })
	if o.Fetched > d.Fetched {
		d.Fetched, d.FetchedBytes = o.Fetched, o.FetchedBytes
	}
	d.Dropped.Add(o.Dropped)
	d.Bids = append(d.Bids, o.Bids...)
	d.Arguments = joinObjects(d.Arguments, o.Arguments)
	d.Results = joinObjects(d.Results, o.Results)
	return d
}

// joinObjects keeps one row per object. It prefers the owner's, which lists the holders.
func joinObjects(rows, more []ipc.ObjectRow) []ipc.ObjectRow {
	for _, r := range more {
		i := slices.IndexFunc(rows, func(have ipc.ObjectRow) bool { return have.ObjectID == r.ObjectID })
		switch {
		case i < 0:
			rows = append(rows, r)
		case rows[i].State == "RELEASED" || len(r.Holders) > len(rows[i].Holders):
			r.FuncName = cmp.Or(r.FuncName, rows[i].FuncName)
			rows[i] = r
		}
	}
	return rows
}
