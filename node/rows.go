package node

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/machine"
	"github.com/raygo/raygo/node/python"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sdk/ipc"
)

const normalTask = "NORMAL_TASK"

// liveRow is the row of an unfinished task.
func (n *Node) liveRow(v *sched.TaskView, progress map[raygo.TaskID]ipc.Note) ipc.TaskRow {
	r := ipc.TaskRow{
		TaskID: v.ID.String(), Attempt: int(v.Attempt), FuncName: v.Function, State: v.State.String(), JobID: v.Job.String(),
		PeerID: n.id, WorkerPID: v.PID, Type: normalTask, Created: v.Created, Started: v.Started, Depth: v.Depth, Reason: v.Reason,
		Number: int(v.ID.Seq()),
	}
	if !v.Parent.IsZero() {
		r.ParentTaskID = v.Parent.String()
	}
	if v.Peer != "" {
		r.PeerID = v.Peer
	}
	if p, ok := progress[v.ID]; ok {
		r.Progress = progressText(&p)
	}
	return r
}

// row is the row of an attempt that ended.
func (a *attempt) row(peer string) ipc.TaskRow {
	r := ipc.TaskRow{
		TaskID: a.task.String(), Attempt: int(a.attempt), FuncName: a.function, State: a.state.String(), JobID: a.task.Job().String(),
		PeerID: peer, WorkerPID: a.pid, Type: normalTask, Created: a.created, Started: a.started, Ended: a.ended, Depth: a.depth,
		Number: int(a.task.Seq()),
	}
	if a.class != nil {
		r.Resources = a.class.row
	}
	if a.peer != "" {
		r.PeerID = peerNamed(a.peer)
	}
	if !a.parent.IsZero() {
		r.ParentTaskID = a.parent.String()
	}
	if a.state == raygo.Failed {
		r.ErrorType = a.failure.Code.String()
		if f := failureOf(&a.failure); f != nil {
			r.ErrorMessage = f.Message
			r.CauseTaskID, r.CauseFuncName = causeOf(f, r.TaskID)
		}
	}
	return r
}

// causeOf is the task that a failure was passed on from; "" if it is the task's own.
func causeOf(f *raygo.Failure, task string) (id, function string) {
	if f.TaskID == "" || f.TaskID == task {
		return "", ""
	}
	return f.TaskID, f.Function
}

func failureOf(v *sched.Value) *raygo.Failure {
	if v.Failure != nil {
		return v.Failure
	}
	var f raygo.Failure
	if v.Bytes == nil || ipc.Unmarshal(v.Bytes, &f) != nil {
		return nil
	}
	return &f
}

// objectRows lists the objects of this peer's jobs.
func (n *Node) objectRows(a *asker, q *ipc.Query) (*ipc.Rows[ipc.ObjectRow], error) {
	f, err := newFilter[ipc.ObjectRow](q)
	if err != nil {
		return nil, err
	}
	f.veil = n.veilObjects(a)
	var job raygo.JobID // is told without a row, which takes a hundred times as long
	f.conditions = slices.DeleteFunc(f.conditions, func(c condition) bool {
		id, err := raygo.ParseJobID(c.value)
		if c.column != "job_id" || c.not || err != nil || id.IsZero() || !job.IsZero() {
			return false
		}
		job = id
		return true
	})
	page := objectPage{most: f.limit, bySize: q.Op == ipc.QueryMemory}
	n.eachObject(func(v *sched.ObjectView) {
		if !job.IsZero() && v.ID.Job() != job {
			return
		}
		if len(f.conditions) > 0 {
			if row := n.objectRow(v); !f.meets(&row) {
				return
			}
		}
		f.count(1)
		page.add(v)
	})
	page.cut()
	for i := range page.views {
		row := n.objectRow(&page.views[i])
		f.veil(&row)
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
	if p.views = append(p.views, *v); len(p.views) == 2*p.most {
		p.cut()
	}
}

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
func bytesOf(v *sched.Value) uint64 {
	if v.Kind == sched.Stored {
		return v.Size
	}
	return uint64(len(v.Bytes))
}

func (n *Node) objectRow(v *sched.ObjectView) ipc.ObjectRow {
	r := ipc.ObjectRow{
		ObjectID: v.ID.String(), JobID: v.ID.Job().String(), TaskID: v.ID.Task().String(), PeerID: n.id,
		Refs: v.Refs, TaskPins: v.TaskPins, Contains: v.Contained, FuncName: v.Function,
	}
	var info objects.Info
	r.State, r.Size, info = n.valueState(&v.Value)
	r.CID, r.Mapped = info.CID, info.Pins
	return r
}

// valueState is where an object's value is, and its size. The store's own record is there
// if it has the bytes.
func (n *Node) valueState(v *sched.Value) (state string, size int64, info objects.Info) {
	switch v.Kind {
	case sched.Inline:
		return "INLINE", int64(len(v.Bytes)), info
	case sched.Composite:
		return "INLINE", int64(v.Size), info
	case sched.Failed:
		return "FAILED", int64(v.Size), info
	case sched.Stored:
		info, here := n.store.Info(v.Store)
		switch {
		case !here:
			return "IN_MEMORY", int64(v.Size), info
		case info.State == objects.Spilled:
			return "SPILLED", int64(info.Size), info
		}
		return "IN_MEMORY", int64(info.Size), info
	}
	return "PENDING", int64(v.Size), info
}

func (n *Node) workerRows(q *ipc.Query) (*ipc.Rows[ipc.WorkerRow], error) {
	f, err := newFilter[ipc.WorkerRow](q)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	rows := n.workersNow()
	n.mu.Unlock()
	for i := range rows {
		rows[i].RSS, _ = machine.ProcessRSS(rows[i].PID)
		f.add(&rows[i])
	}
	return &f.rows, nil
}

// workersNow are the rows of the workers. The loop is held.
func (n *Node) workersNow() []ipc.WorkerRow {
	var rows []ipc.WorkerRow
	for _, v := range n.core.Workers() {
		r := ipc.WorkerRow{PID: v.PID, State: v.State, JobID: v.Job.String(), FuncName: v.Func, PeerID: n.id, Calls: v.Calls}
		r.WorkerID = workerName(v.ID)
		if !v.Task.IsZero() {
			r.TaskID = v.Task.String()
		}
		if w := n.workers[v.ID]; w != nil {
			r.Program, r.GPUIDs, r.Started = w.job.binary, w.gpus, w.started
		}
		rows = append(rows, r)
	}
	return rows
}

func (n *Node) jobRows(a *asker, q *ipc.Query) (*ipc.Rows[ipc.JobRow], error) {
	f, err := newFilter[ipc.JobRow](q)
	if err != nil {
		return nil, err
	}
	f.veil = n.veilJobs(a)
	n.mu.Lock()
	var rows []ipc.JobRow
	for _, v := range n.core.Jobs() {
		if j := n.jobs[v.ID]; j != nil && j.owner() == "" {
			rows = append(rows, n.jobRow(j, &v))
		}
	}
	n.mu.Unlock()
	n.book.mu.Lock()
	n.book.jobs.each(func(r *ipc.JobRow) { rows = append(rows, *r) })
	n.book.mu.Unlock()
	slices.SortStableFunc(rows, func(a, b ipc.JobRow) int { return b.Started.Compare(a.Started) })
	for i := range rows {
		f.add(&rows[i])
	}
	return &f.rows, nil
}

func (n *Node) jobRow(j *job, v *sched.JobView) ipc.JobRow {
	r := ipc.JobRow{
		JobID: j.id.String(), Name: j.name, State: ipc.JobRunning, Program: j.binary, PID: j.pid, Started: j.started, PeerID: n.id,
		Tasks: v.Pending + v.Finished + v.Failed, Finished: v.Finished, Failed: v.Failed, Guardians: v.Heirs,
		BelongsTo: j.identity,
	}
	if v.Halted > 0 {
		r.Reason = fmt.Sprintf("%d of its processes wait to make calls: it has as many unfinished ones, or bytes of arguments, as it may", v.Halted)
	}
	if j.detached {
		r.State = ipc.JobDetached
	}
	if id := j.cid.Load(); id != nil {
		r.CID = *id
	}
	return r
}

// nodeRow is this peer in a list of peers.
func (n *Node) nodeRow() ipc.NodeRow {
	r := n.ownRow()
	n.mesh.describeLinks(&r)
	if n.cfg.Simulation == nil {
		r.Use = n.machineUse()
	}
	return r
}

// ownRow is nodeRow without the network.
func (n *Node) ownRow() ipc.NodeRow {
	host, _ := os.Hostname()
	n.mu.Lock()
	defer n.mu.Unlock()
	c := n.core.Counts()
	r := ipc.NodeRow{
		PeerID: n.id, Alive: true, State: "ALIVE", Addrs: n.mesh.addrs(), Labels: n.cfg.Labels, Platform: runtime.GOOS + "/" + runtime.GOARCH,
		Pythons: python.Versions(n.pythons),
		Version: Version, Tier: n.tier(), Workers: len(n.workers), Pending: c.Ready, Running: c.Running,
		Store: n.storeUsage(), Started: n.born, Hostname: host, PID: os.Getpid(),
	}
	r.Total, r.Free = n.core.Capacity()
	if n.draining {
		r.State = "DRAINING"
	}
	return r
}

func (n *Node) storeUsage() ipc.StoreUsage {
	u := n.store.Usage()
	s := ipc.StoreUsage{
		Limit: u.Limit, Used: u.Used - u.Retained, Retained: u.Retained, Pinned: u.Pinned, Spilled: u.Spilled, Objects: u.Objects,
		SpilledEver: u.SpilledEver, Restored: u.Restored, Waiting: u.Waiting,
	}
	if u.Waiting > 0 && u.MostBytes > 0 {
		s.MostJob, s.MostBytes = u.Most.String(), u.MostBytes
	}
	return s
}

func (n *Node) status() *ipc.ClusterStatus {
	s := &ipc.ClusterStatus{Time: time.Now(), Demands: []ipc.Demand{}}
	s.Nodes = ipc.Rows[ipc.NodeRow]{Rows: []ipc.NodeRow{}, Peers: ipc.Asked{Asked: 1, Answered: 1}}
	if !n.cfg.Client {
		s.Nodes.Rows, s.Nodes.Total = append(s.Nodes.Rows, n.nodeRow()), 1
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, d := range n.core.Demands() {
		s.Demands = append(s.Demands, ipc.Demand{Shape: d.Shape, FuncName: d.Function, Count: d.Count, Infeasible: d.Infeasible, Waits: d.Waits})
	}
	for _, j := range n.jobs {
		if j.owner() == "" {
			s.Jobs++
		}
	}
	return s
}

// progressText is how far a task says it is.
func progressText(n *ipc.Note) string {
	if n.Total <= 0 {
		return fmt.Sprint(n.Done)
	}
	return fmt.Sprintf("%d/%d", n.Done, n.Total)
}
