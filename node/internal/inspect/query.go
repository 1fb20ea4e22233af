package inspect

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/process/machine"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched"
)

// Bounds of questions.
const (
	cidWait     = time.Second
	followEvery = 100 * time.Millisecond
	followWait  = 10 * time.Minute // for other peers, while a log is followed
	CancelWait  = 10 * time.Second
)

// rowsPerAnswer keeps answers well below what a frame takes.
const rowsPerAnswer = 5_000

// rows sends all parts of a long answer but the last, which it returns.
func (a *Asker) rows(body any) any {
	switch b := body.(type) {
	case *ipc.Rows[ipc.TaskRow]:
		sendRows(a, b)
	case *ipc.Rows[ipc.ObjectRow]:
		sendRows(a, b)
	case *ipc.Rows[ipc.ActorRow]:
		sendRows(a, b)
	case *ipc.Rows[ipc.GroupRow]:
		sendRows(a, b)
	case *ipc.Functions:
		for !a.Wide && len(b.Rows) > functionsSent { // the gathering peer joins the parts
			a.Part(ipc.Marshal(&ipc.Functions{Rows: b.Rows[:functionsSent]}))
			b.Rows = b.Rows[functionsSent:]
		}
	case *ipc.Stream:
		if !a.Wide {
			b.Lanes = sendLanes(a, b)
		}
	}
	return body
}

func sendRows[R any](a *Asker, rows *ipc.Rows[R]) {
	for len(rows.Rows) > rowsPerAnswer {
		part := *rows
		part.Rows = rows.Rows[:rowsPerAnswer]
		a.Part(ipc.Marshal(&part))
		rows.Rows = rows.Rows[rowsPerAnswer:]
	}
}

// askHere finds what this peer alone knows.
func (in *Inspector) askHere(ctx context.Context, a *Asker, q *ipc.Query) (any, error) {
	in, q, err := in.lookBack(q)
	if err != nil {
		return nil, err
	}
	switch q.Op {
	case ipc.QueryStatus:
		return in.status(a), nil
	case ipc.QueryTasks:
		return in.taskRows(a, q)
	case ipc.QueryObjects:
		return in.objectRows(ctx, a, q)
	case ipc.QueryNodes:
		return filtered(q, in.withBundles(q, withoutLinks(q, in.nodeRows(a))), nil)
	case ipc.QueryWorkers:
		return in.workerRows(a, q)
	case ipc.QueryActors:
		return in.actorRows(a, q)
	case ipc.QueryGroups:
		return in.groupRows(a, q)
	case ipc.QueryJobs:
		return in.jobRows(ctx, a, q)
	case ipc.QuerySummary:
		return in.summary(ctx, q)
	case ipc.QueryTask:
		return in.taskAttempts(a, q)
	case ipc.QueryObject:
		return in.oneObject(ctx, a, q)
	case ipc.QueryLocations:
		return in.locations(a, q)
	case ipc.QueryExplain:
		return in.explain(a, q)
	case ipc.QueryLogs:
		return in.answerLogs(ctx, a, q)
	case ipc.QueryTimeline:
		return in.answerTimeline(a, q)
	case ipc.QueryMemory:
		return in.memory(ctx, a, q)
	case ipc.QueryResources:
		row := in.cfg.Row()
		return &row, nil
	case ipc.QueryCapacity:
		return struct{}{}, in.capacity.set(time.Now(), q.ID)
	case ipc.QuerySeries:
		return in.seriesHere(q), nil
	case ipc.QueryFunctions:
		return in.functions(a, q)
	case ipc.QueryStream:
		return in.stream(a, q)
	case ipc.QueryStacks, ipc.QueryBreakpoints:
		return in.stacksHere(ctx, a, q), nil
	case queryAccount:
		return in.ownAccount(q)
	case queryHoldings:
		return in.holdings(), nil
	case querySpilled:
		return in.cfg.Store.SpilledIDs(maxSpilled), nil
	case ipc.QueryProfile:
		return in.profilesHere(ctx, a, q)
	case ipc.QueryDebug:
		return in.debug(ctx, a, q)
	}
	return in.cfg.Command(ctx, a, q)
}

// FindTask resolves a task's ID or a unique beginning of one.
func (in *Inspector) FindTask(prefix string) (model.TaskID, error) {
	if id, err := model.ParseTaskID(prefix); err == nil {
		return id, nil
	}
	var ids []string
	match := func(id model.TaskID) {
		if s := id.String(); strings.HasPrefix(s, prefix) {
			ids = append(ids, s)
		}
	}
	in.eachTask(func(v *sched.TaskView) { match(v.ID) })
	ended := in.book.Attempts()
	for i := range ended {
		match(ended[i].Task)
	}
	s, err := Resolve("task", prefix, ids)
	if err != nil {
		return model.TaskID{}, err
	}
	return model.ParseTaskID(s)
}

// taskAttempts lists every attempt of one task.
func (in *Inspector) taskAttempts(a *Asker, q *ipc.Query) (*ipc.Rows[ipc.TaskRow], error) {
	id, err := in.FindTask(q.ID)
	if err != nil {
		return nil, err
	}
	rows := &ipc.Rows[ipc.TaskRow]{Rows: []ipc.TaskRow{}, Peers: in.alone()}
	for _, done := range in.book.AttemptsOf(id) {
		row := done.Row(in.id)
		if f := history.FailureOf(done.Failure); f != nil {
			row.ErrorStack = f.Stack
		}
		rows.Rows = append(rows.Rows, row)
	}
	in.state.Lock()
	if v, ok := in.core.Task(id); ok && !v.NoEvents && !v.Serves {
		live := attemptOf(&v, nil)
		row := live.Row(in.id)
		row.Resources, row.Reason, row.Progress = v.Demand, v.Reason, in.book.Progress(id)
		row.Awaits = in.book.Awaits(id)
		rows.Rows = append(rows.Rows, row)
	}
	in.state.Unlock()
	rows.Total = len(rows.Rows)
	if rows.Total == 0 && in.book.Dropped(id.Job()).Attempts > 0 {
		return nil, model.Fail(model.CodeRefused,
			"there is no task %s here: it may be among the older attempts of its job that were dropped", q.ID)
	}
	if rows.Total == 0 {
		return nil, model.Fail(model.CodeRefused, "there is no task %s here, or its events are turned off", q.ID)
	}
	redact := in.redactTasks(a)
	for i := range rows.Rows {
		redact(&rows.Rows[i])
	}
	return rows, nil
}

// oneObject shows an object with its CID, which may have to be computed.
func (in *Inspector) oneObject(ctx context.Context, a *Asker, q *ipc.Query) (*ipc.Rows[ipc.ObjectRow], error) {
	id, err := model.ParseObjectID(q.ID)
	if err != nil {
		var ids []string
		in.state.Lock()
		in.core.Objects(func(v *sched.ObjectView) bool { ids = append(ids, v.ID.String()); return true })
		in.state.Unlock()
		full, err := Resolve("object", q.ID, ids)
		if err != nil {
			return nil, err
		}
		id, _ = model.ParseObjectID(full)
	}
	in.state.Lock()
	v, ok := in.core.Object(id)
	row := in.objectKnown(id, nil)
	in.state.Unlock()
	if !ok {
		return nil, model.Fail(model.CodeObjectFreed,
			"there is no object %s here: it was released, or its job has ended", q.ID)
	}
	switch v.Value.Kind {
	case msg.Inline:
		row.CID = objects.SumBytes(v.Value.Bytes).String()
	case msg.Stored:
		if row.PeerID != in.id {
			at := in.locate(&v, in.spilledElsewhere(ctx))
			row.State, row.PeerID = at.state, at.peer
		}
		ctx, cancel := context.WithTimeout(ctx, cidWait)
		defer cancel()
		if c, err := in.cfg.Store.CID(ctx, v.Value.Store); err == nil {
			row.CID = c.String()
		}
	}
	in.redactObjects(a)(&row)
	return &ipc.Rows[ipc.ObjectRow]{Rows: []ipc.ObjectRow{row}, Total: 1, Peers: in.alone()}, nil
}

func (in *Inspector) memory(ctx context.Context, a *Asker, q *ipc.Query) (*ipc.MemoryReport, error) {
	rows, err := in.objectRows(ctx, a, q)
	if err != nil {
		return nil, err
	}
	workers, err := in.workerRows(a, &ipc.Query{Limit: maxRows})
	if err != nil {
		return nil, err
	}
	m := &ipc.MemoryReport{Store: StoreUsage(in.cfg.Store), Objects: *rows, Workers: workers.Rows}
	m.Host.Total, m.Host.Available, _ = machine.Memory()
	in.state.Lock()
	m.Host.OOMKills = in.core.Counts().OOMKills
	in.state.Unlock()
	return m, nil
}

func workerName(id msg.WorkerID) string { return fmt.Sprintf("w%d", id) }

// FindJob resolves a job's ID or a unique prefix of one, and reports whether the job still runs.
func (in *Inspector) FindJob(prefix string) (id model.JobID, running bool, err error) {
	in.state.Lock()
	live := in.state.Jobs()
	in.state.Unlock()
	var ids []string
	for id := range live {
		ids = append(ids, id.String())
	}
	for _, r := range in.book.Jobs() {
		ids = append(ids, r.JobID)
	}
	id, err = resolveJob(prefix, ids)
	_, running = live[id]
	return id, running, err
}

func resolveJob(prefix string, ids []string) (model.JobID, error) {
	id, err := Resolve("job", prefix, ids)
	if err != nil {
		return model.JobID{}, err
	}
	return model.ParseJobID(id)
}
