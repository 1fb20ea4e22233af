package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/dht"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/history"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/mesh"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// detachedJobs looks after the jobs that outlive their driver and their owner. It publishes who owns
// them, finds them for programs that attach, and hands them over when this peer leaves.
type detachedJobs struct {
	n          *Node
	publishing sync.Mutex // held while a record of a job's owner is put
}

// Times of attaching to a job and of giving it away.
const (
	attachWait  = 15 * time.Second // for a job that changes hands
	attachRetry = 200 * time.Millisecond
	shownLook   = 2 * time.Millisecond
)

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
	j.followed = e
	n.wg.Go(func() { d.publish(e.Job) })
}

// publish puts a job's current owner into the DHT. Calls run one at a time, so the latest state
// wins. If the job ended meanwhile, the record is dropped again.
func (d *detachedJobs) publish(id raygo.JobID) {
	n := d.n
	m := n.mesh
	d.publishing.Lock()
	defer d.publishing.Unlock()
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

// show introduces a detached job to a peer at which a program wants to attach. If this peer knows
// the job but does not own it, the answer tells the other to try again.
func (d *detachedJobs) show(peer string, id raygo.JobID) (*wire.ShowAnswer, error) {
	n := d.n
	a := &wire.ShowAnswer{}
	var err error
	n.turn(func() {
		j := n.jobs[id]
		switch {
		case j == nil || j.ended:
			if r := n.book.Job(id); r != nil {
				err = jobOver(r, n.mesh.CallerAt(peer))
			}
		case j.owner() != "":
			a.Heard = true
		case !j.Detached:
			err = notDetached(id)
		case !n.mesh.CallerAt(peer).MayUse(j.BelongsTo):
			err = history.NotYours(id, j.BelongsTo)
		default:
			a.Shown = true
			n.step(&msg.JobShown{Job: id, Peer: peer})
		}
	})
	return a, err
}

// jobOver says how a job ended. The reason may quote the driver's error, so strangers do not get it.
func jobOver(r *ipc.JobRow, asker member.Caller) *raygo.Failure {
	how := r.State
	if asker.MayUse(r.BelongsTo) {
		how += ": " + cmp.Or(r.Reason, "its driver returned")
	}
	return raygo.Fail(raygo.CodeJobEnded, "job %s is over, %s", r.JobID, how)
}

func notDetached(id raygo.JobID) *raygo.Failure {
	return raygo.Fail(raygo.CodeRefused, "job %s is not detached: only its own driver may use it", id)
}

// jobToAttach finds the job that a driver attaches to, at any peer.
func (d *detachedJobs) jobToAttach(h *ipc.Hello) (*job, error) {
	id, err := raygo.ParseJobID(h.Attach)
	if err != nil {
		return nil, raygo.Fail(raygo.CodeRefused, "%v", err)
	}
	ctx, cancel := context.WithTimeout(d.n.ctx, attachWait)
	defer cancel()
	j, err := d.jobHere(ctx, id)
	if err != nil {
		return nil, err
	}
	if diff := registryDiff(j.Functions, h.Functions); diff != "" {
		return nil, raygo.Fail(raygo.CodeRefused, "this program is not the job's: %s", diff)
	}
	return j, nil
}

// jobHere returns a detached job once it is known here. It waits while the job changes owners.
func (d *detachedJobs) jobHere(ctx context.Context, id raygo.JobID) (*job, error) {
	n := d.n
	for {
		j := n.job(id)
		if j != nil && j.owner() == "" {
			if !j.Detached {
				return nil, notDetached(id)
			}
			return j, n.book.MayUse(n.self(), id)
		}
		again, err := d.seekJob(ctx, id, j)
		if err == nil {
			if j, err = d.jobShown(ctx, id); err == nil {
				return j, nil
			}
		}
		if !again || !beat.Sleep(ctx, attachRetry) {
			return nil, err
		}
	}
}

// seekJob asks the owner of a job to make it known here. It reports whether it is
// worth trying again: somebody has heard of the job.
func (d *detachedJobs) seekJob(ctx context.Context, id raygo.JobID, known *job) (again bool, err error) {
	n := d.n
	none := raygo.Fail(raygo.CodeRefused,
		"there is no job %s on this peer or on others that it knows of; list jobs shows those there are", id)
	answered := map[string]bool{n.id: true} // true for a peer that has answered
	over := map[string]bool{}               // and for one at which the job has ended
	if r := n.book.Job(id); r != nil {
		none, over[n.id] = jobOver(r, n.self()), true
	}
	if n.mesh == nil {
		return false, none
	}
	var owners []string
	if known != nil {
		owners, again = append(owners, known.owner()), true
	}
	record, err := n.mesh.DHT.Owner(ctx, id)
	recorded := err == nil
	if recorded {
		owners = append(owners, record.Peer.String())
	}
	owners = append(owners, n.mesh.Linked()...)
	for _, p := range owners {
		if !n.mesh.IsLinked(p) {
			continue
		}
		var a wire.ShowAnswer
		err := n.mesh.Ask(ctx, p, wire.OpShow, &wire.ShowAsk{Job: id}, &a)
		again = again || a.Heard
		switch {
		case a.Shown:
			return true, nil
		case failedWith(err, raygo.CodeRefused, raygo.CodeNotYours):
			return false, err
		case failedWith(err, raygo.CodeJobEnded):
			none = asFailure(err) // unless another peer has taken the job over
			answered[p], over[p] = true, true
		case err == nil:
			answered[p] = true
		}
	}
	// A record outlives its job. It is stale once its owner says so and no follower can object.
	stale := over[record.Peer.String()] &&
		!slices.ContainsFunc(record.Followers, func(p peer.ID) bool { return !answered[p.String()] })
	return again || recorded && !stale, none
}

// jobShown waits until a job that its owner has introduced is known here.
func (d *detachedJobs) jobShown(ctx context.Context, id raygo.JobID) (*job, error) {
	ctx, cancel := context.WithTimeout(ctx, mesh.AskWait)
	defer cancel()
	for {
		if j := d.n.job(id); j != nil {
			return j, nil
		}
		if !beat.Sleep(ctx, shownLook) {
			return nil, fmt.Errorf("job %s was not made known here: %w", id, ctx.Err())
		}
	}
}
