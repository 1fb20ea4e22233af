package node

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/dht"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// detachedJobs looks after the jobs that outlive their driver and their owner. It publishes who owns
// them, finds them for programs that attach, and hands them over when this peer leaves.
type detachedJobs struct {
	n          *Node
	publishing chan struct{} // held while a job's owner is published; a mutex would stop virtual time
}

// jobTook makes another peer's job one of this peer's. The loop is held.
func (d *detachedJobs) jobTook(e *msg.JobTook) {
	n := d.n
	j := n.jobs[e.Job]
	if j == nil {
		return
	}
	j.of.Store(nil)
	j.reads = ""
	n.book.JobChanged(e.Job, j.row(&sched.JobView{}))
	n.metrics.jobsTaken.Inc()
	n.log.Warn("took a job over", "job", e.Job, "from", e.From, "term", e.Term)
	j.endIfScriptEnded()
}

// jobMoved notes who owns another peer's job now. The loop is held.
func (d *detachedJobs) jobMoved(e *msg.JobMoved) {
	if j := d.n.jobs[e.Job]; j != nil {
		j.of.Store(&e.Owner)
		j.tellReads()
	}
}

// jobFollowed publishes a job's owner and followers in the background. The loop is held.
func (d *detachedJobs) jobFollowed(e *msg.JobFollowed) {
	n := d.n
	j := n.jobs[e.Job]
	if n.mesh == nil || n.stopped || j == nil {
		return
	}
	was := j.followed
	j.followed = e
	for _, peer := range e.Followers {
		if was == nil || !slices.Contains(was.Followers, peer) {
			j.shareMemos(peer)
		}
	}
	n.wg.Go(func() { d.publish(e.Job) })
}

// publish puts a job's current owner into the DHT. Calls run one at a time, so the latest state
// wins. If the job ended meanwhile, the record is dropped again.
func (d *detachedJobs) publish(id raygo.JobID) {
	n := d.n
	m := n.mesh
	d.publishing <- struct{}{}
	defer func() { <-d.publishing }()
	now := func() *msg.JobFollowed {
		n.mu.Lock()
		defer n.mu.Unlock()
		if j := n.jobs[id]; j != nil && j.owner() == "" {
			return j.followed
		}
		return nil
	}
	e := now()
	if e == nil {
		return
	}
	r := dht.OwnerRecord{Job: id, Epoch: uint64(e.Term), Peer: n.membership.Certificate().Peer}
	for _, g := range e.Followers {
		if p, err := peer.Decode(g); err == nil {
			r.Followers = append(r.Followers, p)
		}
	}
	if err := m.DHT.PutOwner(n.ctx, r); err != nil && n.ctx.Err() == nil {
		n.log.Warn("publish where a job is", "job", id, "err", err)
	}
	if now() == nil {
		m.DHT.DropOwner(id)
	}
}

// jobLeft notes that a job closes here and may go on elsewhere. Its drivers attach again. The loop is
// held.
func (d *detachedJobs) jobLeft(e *msg.JobLeft) {
	j := d.n.jobs[e.Job]
	if j == nil {
		return
	}
	j.left = true
	j.end = &ipc.Goodbye{State: ipc.JobUnknown, Reason: "it has left this peer: " + e.Reason}
	if !d.n.stopped {
		j.dismiss(notKnownYet(j.id, j.end.Reason))
	}
}

// waiting describes the jobs that have a log here and no owner in reach. The loop must not be held.
func (d *detachedJobs) waiting() (rows []ipc.JobRow) {
	n := d.n
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range n.core.Logs() {
		j := &job{n: n, id: l.Job}
		if l.Owner != "" || wire.Decoded(l.Info, &j.JobInfo) != nil {
			continue
		}
		row := j.row(&sched.JobView{Pending: l.Pending, Finished: l.Finished, Failed: l.Failed})
		row.State, row.Reason = ipc.JobUnknown, cmp.Or(waitingFor(n.id, l.WaitsFor), "no owner of it is in reach")
		rows = append(rows, row)
	}
	return rows
}

// awaitEnd waits until the end of a detached job is in its log, so that no later owner goes on with it.
func (d *detachedJobs) awaitEnd(ctx context.Context, j *job) error {
	n := d.n
	ctx, cancel := context.WithTimeout(ctx, endWait)
	defer cancel()
	for pause := time.Millisecond; ; pause = min(2*pause, soleEvery) {
		n.mu.Lock()
		logs, left := n.core.Logs(), j.left
		n.mu.Unlock()
		i := slices.IndexFunc(logs, func(l sched.LogView) bool { return l.Job == j.id })
		switch {
		case left:
			return notKnownYet(j.id, "it changed its owner before it could be ended; try again")
		case i < 0:
			return nil
		case !beat.Sleep(ctx, pause):
			return notKnownYet(j.id, "it ends once most peers with its log agree, unless they have a new owner; "+
				cmp.Or(waitingFor(n.id, logs[i].WaitsFor), "try again"))
		}
	}
}

// endWait is how long a command waits for the end of a detached job.
const endWait = 4 * time.Second
