package node

import (
	"fmt"
	"os"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/history"
	"github.com/raygo/raygo/node/inspect"
	"github.com/raygo/raygo/node/python"
	"github.com/raygo/raygo/node/usage"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// state shows the peer to the packages that only look: it is an inspect.State.
type state struct{ n *Node }

func (s state) Lock()   { s.n.mu.Lock() }
func (s state) Unlock() { s.n.mu.Unlock() }

func (s state) Class(id msg.ClassID) *history.Class { return s.n.classes[id] }

func (s state) Worker(id msg.WorkerID) (inspect.Worker, bool) {
	w := s.n.workers[id]
	if w == nil {
		return inspect.Worker{}, false
	}
	return inspect.Worker{
		Program: w.job.Binary, GPUs: w.gpus, Started: w.started,
		Quiet: w.quiet.Load(), WaitsSince: w.waitsSince.Load(), Probe: w.probe,
	}, true
}

func (s state) Jobs() map[raygo.JobID]bool {
	own := make(map[raygo.JobID]bool, len(s.n.jobs))
	for id, j := range s.n.jobs {
		own[id] = j.owner() == ""
	}
	return own
}

func (s state) JobRow(v *sched.JobView) (ipc.JobRow, bool) {
	if j := s.n.jobs[v.ID]; j != nil && j.owner() == "" {
		j.wantProgram() // a later list has its CID
		return j.row(v), true
	}
	return ipc.JobRow{}, false
}

func (s state) Linked() map[string]bool {
	linked := make(map[string]bool, len(s.n.remotes))
	for id := range s.n.remotes {
		linked[id] = true
	}
	return linked
}

// counts reads the figures that package usage keeps an hour of.
func (s state) counts() usage.Counts {
	n := s.n
	in, out := n.mesh.Moved()
	store := inspect.StoreUsage(n.store)
	n.mu.Lock()
	defer n.mu.Unlock()
	c := n.core.Counts()
	return usage.Counts{
		At: time.Now(), Ended: float64(n.endedHere), Failed: float64(n.failedHere),
		Received: float64(in), Sent: float64(out), Running: c.Running, Waiting: c.Ready,
		Stored: store.Used, Spilled: store.Spilled,
	}
}

// nodeRow is this peer in a list of peers.
func (s state) nodeRow() ipc.NodeRow {
	r := s.ownRow()
	s.n.mesh.DescribeLinks(&r)
	if s.n.cfg.Simulation == nil {
		r.Use = s.n.meter.Now()
	}
	return r
}

// ownRow is nodeRow without the network.
func (s state) ownRow() ipc.NodeRow {
	n := s.n
	host, _ := os.Hostname()
	n.mu.Lock()
	defer n.mu.Unlock()
	c := n.core.Counts()
	r := ipc.NodeRow{
		PeerID: n.id, Alive: true, State: "ALIVE", Addrs: n.mesh.Addrs(), Labels: n.cfg.Labels,
		Platform: platform,
		Pythons:  python.Versions(n.pythons),
		Version:  Version, Tier: n.tier(), Workers: len(n.workers), Pending: c.Ready, Running: c.Running,
		Store: inspect.StoreUsage(n.store), Started: n.born, Hostname: host, PID: os.Getpid(),
	}
	r.Total, r.Free = n.core.Capacity()
	if n.draining {
		r.State = "DRAINING"
	}
	return r
}

func (j *job) row(v *sched.JobView) ipc.JobRow {
	r := ipc.JobRow{
		JobID: j.id.String(), Name: j.Name, State: ipc.JobRunning, Program: j.Binary, PID: j.PID,
		Started: time.Unix(0, j.Started), PeerID: j.n.id, Tasks: v.Pending + v.Finished + v.Failed,
		Finished: v.Finished, Failed: v.Failed, Followers: v.Followers,
		BelongsTo: j.BelongsTo, Submitted: j.Script != nil,
	}
	if v.Halted > 0 {
		r.Reason = fmt.Sprintf("%d of its processes wait to make calls: it has as many unfinished ones, "+
			"or bytes of arguments, as it may", v.Halted)
	}
	if j.Detached && !r.Submitted {
		r.State = ipc.JobDetached
	}
	if id := j.cid.Load(); id != nil {
		r.CID = *id
	}
	return r
}

// Account is what a peer has and holds at one moment.
type Account struct {
	Jobs     int
	Tasks    int                 // unfinished
	Objects  int                 // refs that somebody can still ask for, with or without a value
	Programs int                 // attached processes, workers included
	PIDs     map[int]raygo.JobID // of the workers
	Total    map[string]float64
	Free     map[string]float64
	Backlog  int // bytes that wait for processes to read them
	Store    objects.Usage
}

// Account returns a snapshot of what the peer holds.
func (n *Node) Account() Account {
	a := Account{PIDs: map[int]raygo.JobID{}, Store: n.store.Usage()}
	n.mu.Lock()
	defer n.mu.Unlock()
	a.Jobs, a.Programs = len(n.core.Jobs()), len(n.procs)
	a.Tasks = n.core.Counts().Unfinished
	a.Total, a.Free = n.core.Capacity()
	n.core.Objects(func(*sched.ObjectView) bool { a.Objects++; return true })
	for _, p := range n.procs {
		a.Backlog += p.conn.Backlog()
	}
	for _, w := range n.core.Workers() {
		if w.PID > 0 {
			a.PIDs[w.PID] = w.Job
		}
	}
	return a
}
