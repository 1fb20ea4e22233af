package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/fxamacker/cbor/v2"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/probe"
)

// maxStackBytes bounds the stacks in one answer, so that it fits a frame.
const maxStackBytes = 4 << 20

// probed is a worker, with the task that it runs.
type probed struct {
	row   ipc.StackRow
	job   model.JobID
	probe *probe.Worker
}

// probedWorkers lists the workers that have registered. A row has no TaskID if its worker is idle.
func (in *Inspector) probedWorkers() []probed {
	in.state.Lock()
	defer in.state.Unlock()
	var all []probed
	for _, v := range in.core.Workers() {
		w, ok := in.state.Worker(v.ID)
		if !ok || w.Probe == nil {
			continue
		}
		row := ipc.StackRow{FuncName: v.Func, JobID: v.Job.String(), PeerID: in.id, WorkerPID: v.PID, Started: v.Began}
		row.TaskID, row.ActorID = idText(v.Task), idText(v.Actor)
		row.Idle = in.isIdleActor(&v)
		all = append(all, probed{row, v.Job, w.Probe})
	}
	return all
}

// stacksHere answers QueryStacks and QueryBreakpoints. A task's ID begins with its job's.
func (in *Inspector) stacksHere(ctx context.Context, a *Asker, q *ipc.Query) *ipc.Rows[ipc.StackRow] {
	workers := in.probedWorkers()
	var asking sync.WaitGroup
	for i := range workers {
		w := &workers[i]
		row, refusal := &w.row, in.mayUse(a, w.job)
		switch {
		case !isAsked(row, q.ID):
			row.TaskID = ""
		case q.Op == ipc.QueryBreakpoints:
			var stopped bool
			row.Stack, stopped = w.probe.Stopped(row.TaskID)
			if !stopped || refusal != nil {
				row.TaskID = ""
			}
		case refusal != nil:
			row.Error = refusal.Error()
		default:
			asking.Go(func() {
				if s, err := w.probe.Stack(ctx, row.TaskID); err != nil {
					row.Error = err.Error()
				} else if row.ActorID != "" { // the stack has all its calls
					row.Stack = s.Text
				} else { // the worker may have gone on to its next task
					row.TaskID, row.Stack = s.Task, s.Text
				}
			})
		}
	}
	asking.Wait()
	rows := &ipc.Rows[ipc.StackRow]{Rows: []ipc.StackRow{}, Peers: in.alone()}
	for i := range workers {
		if row := workers[i].row; isAsked(&row, q.ID) {
			rows.Rows = append(rows.Rows, row)
		}
	}
	rows.Total = len(rows.Rows)
	return boundStacks(rows)
}

// isAsked reports whether a worker runs a task or an actor whose ID has the prefix.
func isAsked(row *ipc.StackRow, prefix string) bool {
	return row.TaskID != "" && (strings.HasPrefix(row.TaskID, prefix) || strings.HasPrefix(row.ActorID, prefix))
}

// boundStacks orders rows by age, with idle actors last, and keeps as many as fit an answer.
func boundStacks(rows *ipc.Rows[ipc.StackRow]) *ipc.Rows[ipc.StackRow] {
	slices.SortFunc(rows.Rows, func(a, b ipc.StackRow) int {
		switch {
		case a.Idle && !b.Idle:
			return 1
		case b.Idle && !a.Idle:
			return -1
		}
		return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.TaskID, b.TaskID))
	})
	size := 0
	for i := range rows.Rows {
		size += len(ipc.Marshal(&rows.Rows[i]))
		if size > maxStackBytes {
			rows.Rows = rows.Rows[:i]
			break
		}
	}
	rows.Truncated = rows.Total > len(rows.Rows)
	return rows
}

// stacks asks this peer and the others at the same time, since each may wait for a silent worker. A
// peer that does not know the question counts as one that did not answer.
func (g *gathering) stacks(ctx context.Context, a *Asker) *ipc.Rows[ipc.StackRow] {
	var all *ipc.Rows[ipc.StackRow]
	var here sync.WaitGroup
	here.Go(func() { all = g.in.stacksHere(ctx, a, g.q) })
	wait := gatherWait
	if g.q.Op == ipc.QueryStacks {
		wait += probe.StackWait
	}
	parts := map[string]*ipc.Rows[ipc.StackRow]{}
	each(ctx, g, wait, func(peer string, part *ipc.Rows[ipc.StackRow]) { parts[peer] = part })
	here.Wait()
	for _, peer := range g.responsive() {
		if part := parts[peer]; part != nil {
			all.Rows, all.Total = append(all.Rows, part.Rows...), all.Total+part.Total
		} else {
			g.silent = append(g.silent, peer)
			g.asked.Answered--
		}
	}
	all.Peers = g.answered()
	return boundStacks(all)
}

// debug takes a turn with a task's debugger. The peer that runs the task decides who may do so.
func (in *Inspector) debug(ctx context.Context, a *Asker, q *ipc.Query) (any, error) {
	task, err := model.ParseTaskID(q.ID)
	if err != nil || q.Debug == nil {
		return nil, model.Fail(model.CodeRefused, "debugging needs a task's full ID and its peer")
	}
	if q.Debug.Peer != in.id && a.Wide && in.cfg.Peers != nil {
		ctx, cancel := context.WithTimeout(ctx, throughWait)
		defer cancel()
		last, err := in.forward(ctx, a, q.Debug.Peer, a.op(), q)
		return cbor.RawMessage(last), err
	}
	// A worker that has gone on may still have the task's last output.
	state := &ipc.DebugState{Ended: true}
	for _, w := range in.probedWorkers() {
		if w.job != task.Job() {
			continue
		}
		if err := in.mayUse(a, w.job); err != nil {
			return nil, err
		}
		if w.row.TaskID == q.ID {
			return w.probe.Debug(ctx, q.ID, q.Debug)
		}
		state.Output += w.probe.Output(q.ID, q.Debug.Offset)
	}
	return state, nil
}
