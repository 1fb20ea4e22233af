package inspect

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched"
)

// objectRows lists the objects of this peer's jobs.
func (in *Inspector) objectRows(ctx context.Context, a *Asker, q *ipc.Query) (*ipc.Rows[ipc.ObjectRow], error) {
	f, err := newFilter[ipc.ObjectRow](q)
	if err != nil {
		return nil, err
	}
	f.redact = in.redactObjects(a)
	var job model.JobID // tested without building a row, which takes a hundred times as long
	f.conditions = slices.DeleteFunc(f.conditions, func(c condition) bool {
		id, err := model.ParseJobID(c.value)
		if c.column != "job_id" || c.not || err != nil || id.IsZero() || !job.IsZero() {
			return false
		}
		job = id
		return true
	})
	spilled := in.spilledElsewhere(ctx)
	page := objectPage{most: f.limit, bySize: q.Op == ipc.QueryMemory}
	in.eachObject(func(v *sched.ObjectView) {
		if !job.IsZero() && v.ID.Job() != job {
			return
		}
		if len(f.conditions) > 0 {
			if row := in.objectRow(v, spilled); !f.meets(&row) {
				return
			}
		}
		f.count(1)
		page.add(v)
	})
	page.cut()
	for i := range page.views {
		row := in.objectRow(&page.views[i], spilled)
		f.redact(&row)
		f.rows.Rows = append(f.rows.Rows, row)
	}
	return &f.rows, nil
}

// objectPage keeps the first objects that it is given or, by size, the largest.
type objectPage struct {
	most   int
	bySize bool
	views  []sched.ObjectView
	least  uint64 // bytes that an object must have to get onto the page
}

func (p *objectPage) add(v *sched.ObjectView) {
	if !p.bySize && len(p.views) == p.most || bytesOf(&v.Value) < p.least {
		return
	}
	p.views = append(p.views, *v)
	if len(p.views) == 2*p.most {
		p.cut()
	}
}

// cut sorts a page by size and trims it to most. It does nothing unless bySize is set.
func (p *objectPage) cut() {
	if !p.bySize {
		return
	}
	slices.SortStableFunc(p.views, func(a, b sched.ObjectView) int {
		return cmp.Compare(bytesOf(&b.Value), bytesOf(&a.Value))
	})
	if len(p.views) >= p.most {
		p.views, p.least = p.views[:p.most], bytesOf(&p.views[p.most-1].Value)+1
	}
}

// bytesOf is the memory that a value takes.
func bytesOf(v *msg.Value) uint64 {
	if v.Kind == msg.Stored {
		return v.Size
	}
	return uint64(len(v.Bytes))
}

func (in *Inspector) objectRow(v *sched.ObjectView, spilled spilledCopies) ipc.ObjectRow {
	r := ipc.ObjectRow{
		ObjectID: v.ID.String(), JobID: v.ID.Job().String(), TaskID: v.ID.Task().String(),
		Refs: v.Refs, TaskPins: v.TaskPins, Contains: v.Contained, FuncName: v.Function, Holders: v.Holders,
	}
	at := in.locate(v, spilled)
	r.State, r.PeerID, r.Size, r.CID, r.Mapped = at.state, at.peer, at.size, at.info.CID, at.info.Pins
	return r
}

func (in *Inspector) workerRows(a *Asker, q *ipc.Query) (*ipc.Rows[ipc.WorkerRow], error) {
	if slices.ContainsFunc(q.Filters, asksForDead) {
		return filteredHere(in, q, in.book.DeadWorkers(), in.droppedFrom(q, ipc.WorkerDead).Workers,
			in.redactWorkers(a))
	}
	rows := in.workersNow()
	in.meter.measure(rows)
	return filtered(q, rows, nil)
}

// workersNow are the rows of the living workers.
func (in *Inspector) workersNow() []ipc.WorkerRow {
	in.state.Lock()
	defer in.state.Unlock()
	var rows []ipc.WorkerRow
	for _, v := range in.core.Workers() {
		r := ipc.WorkerRow{
			PID: v.PID, State: v.State, JobID: v.Job.String(), FuncName: v.Func, PeerID: in.id, Calls: v.Calls,
		}
		r.WorkerID, r.ActorClass, r.Hostname = workerName(v.ID), v.ActorClass, in.cfg.Host
		r.TaskID, r.ActorID = idText(v.Task), idText(v.Actor)
		if r.State == "BUSY" && in.isIdleActor(&v) {
			r.State, r.TaskID, r.FuncName = "IDLE", "", ""
		}
		if w, ok := in.state.Worker(v.ID); ok {
			r.Program, r.GPUIDs, r.Started = w.Program, w.GPUs, w.Started
		}
		rows = append(rows, r)
	}
	return rows
}

func (in *Inspector) jobRows(ctx context.Context, a *Asker, q *ipc.Query) (*ipc.Rows[ipc.JobRow], error) {
	in.state.Lock()
	var rows []ipc.JobRow
	for _, v := range in.core.Jobs() {
		if row, ok := in.state.JobRow(&v); ok {
			row.CPUSeconds, row.GPUSeconds = in.book.Accounts.Used(v.ID)
			if row.ProgramState == "" {
				row.Waiting = in.waitOf(v.ID)
			}
			rows = append(rows, row)
		}
	}
	in.state.Unlock()
	if in.cfg.Waiting != nil {
		rows = append(rows, in.cfg.Waiting()...)
	}
	rows = append(rows, in.book.Jobs()...)
	rows = append(rows, in.book.JobsElsewhere()...)
	rows = mergeJobs(rows)
	in.withBreakdowns(ctx, q, rows)
	if q.Brief {
		abridge(rows)
	}
	return filtered(q, rows, in.redactJobs(a))
}

// abridge removes from jobs what only some members may see for as long as they are listed. A survey can then carry
// the rows. Why a running job is held back stays, since that passes.
func abridge(rows []ipc.JobRow) {
	for i := range rows {
		r := &rows[i]
		r.Command, r.Metadata = nil, nil
		if r.State == ipc.JobFailed || r.State == ipc.JobStopped || r.ProgramState != "" {
			r.Reason = ""
		}
	}
}

// StoreUsage is how full a store is, as answers show it.
func StoreUsage(store *objects.Store) ipc.StoreUsage {
	u := store.Usage()
	s := ipc.StoreUsage{
		Limit: u.Limit, Used: u.Used - u.Retained, Retained: u.Retained, Pinned: u.Pinned, Spilled: u.Spilled,
		Objects: u.Objects, SpilledEver: u.SpilledEver, Restored: u.Restored, Waiting: u.Waiting,
	}
	if u.Waiting > 0 && u.MostBytes > 0 {
		s.MostJob, s.MostBytes = u.Most.String(), u.MostBytes
	}
	return s
}

// nodeRows lists this peer, unless it is a client.
func (in *Inspector) nodeRows(a *Asker) []ipc.NodeRow {
	if in.cfg.Client {
		return []ipc.NodeRow{}
	}
	row := in.cfg.Row()
	row.Unhealthy = in.faults(a)
	return []ipc.NodeRow{row}
}

// withoutLinks removes the larger part of each row, if the question is brief.
func withoutLinks(q *ipc.Query, rows []ipc.NodeRow) []ipc.NodeRow {
	if q.Brief {
		for i := range rows {
			rows[i].Links = nil
		}
	}
	return rows
}

func (in *Inspector) status(a *Asker) *ipc.ClusterStatus {
	s := &ipc.ClusterStatus{Time: time.Now(), Demands: []ipc.Demand{}, Requests: in.capacity.get(time.Now())}
	addUpRequests(s)
	rows := in.nodeRows(a)
	s.Nodes = ipc.Rows[ipc.NodeRow]{Rows: rows, Total: len(rows), Peers: in.alone()}
	if in.cfg.Peers != nil {
		s.Warnings = in.cfg.Peers.Warnings()
	}
	if in.cfg.Stuck != nil {
		s.Warnings = append(s.Warnings, in.cfg.Stuck()...)
	}
	if in.cfg.Disk != nil {
		for _, text := range in.cfg.Disk.Warnings() {
			s.Warnings = append(s.Warnings, ipc.Warning{Text: text, Peers: []string{in.cfg.Self}})
		}
	}
	in.state.Lock()
	defer in.state.Unlock()
	for _, d := range in.core.Demands() {
		s.Demands = append(s.Demands, ipc.Demand{
			Shape: d.Shape, FuncName: d.Function, Count: d.Count, Infeasible: d.Infeasible, Waits: d.Waits,
			Selector: msg.Required(&d.Strategy), Apart: d.Apart, JobID: d.Job.String(), AwaitsInputs: d.AwaitsInputs,
		})
	}
	in.countJobs(s)
	s.Warnings = joinWarnings(s.Warnings)
	return s
}

// seriesHere returns this peer's figures over time, from the last hour. A client has none.
func (in *Inspector) seriesHere(q *ipc.Query) *ipc.Series {
	s := &ipc.Series{Rows: []ipc.PeerSeries{}, Peers: ipc.Asked{Asked: 1, Answered: 1}}
	if !in.cfg.Client && cmp.Or(valueAsked(q, "peer_id"), in.id) == in.id {
		s.Rows = append(s.Rows, in.cfg.Meter.After(in.id, q.From, q.Width))
	}
	return s
}

// Up to finePeers send every point of their series. More share coarsePoints, but each sends at least minPoints.
const (
	finePeers    = 100
	coarsePoints = 36_000
	minPoints    = 12
)

// series passes on the figures of each peer as they come.
func (g *gathering) series(ctx context.Context, a *Asker) (*ipc.Series, error) {
	width := 0
	if peer := valueAsked(g.q, "peer_id"); peer != "" {
		g.peers = slices.DeleteFunc(g.peers, func(other string) bool { return other != peer })
		g.asked = g.in.noneAnswered(g.peers)
	} else if g.q.Width == 0 && g.asked.Asked > finePeers {
		coarse := *g.q
		width = max(coarsePoints/g.asked.Asked, minPoints)
		coarse.Width, g.q = width, &coarse
	}
	last := here[ipc.Series](ctx, g, a)
	if last == nil {
		return nil, g.err
	}
	each(ctx, g, gatherWait, func(_ string, part *ipc.Series) { a.Part(ipc.Marshal(&ipc.Series{Rows: part.Rows})) })
	last.Peers, last.Width = g.answered(), width
	return last, nil
}
