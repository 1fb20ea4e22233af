package inspect

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/accounting"
	"github.com/raygo/raygo/sched"
)

// Questions that a job's owner puts to other peers.
const (
	queryAccount  = "account"  // accounting.Account of the job in ID
	queryHoldings = "holdings" // accounting.Holdings
	querySpilled  = "spilled"  // []model.ObjectID
)

const (
	// nestedWait bounds a question that is put while another peer waits for this one's answer.
	nestedWait = gatherWait / 2

	// An owner collects the accounts of a job that works elsewhere ever less often, as the job grows older.
	minCollectGap = 5 * time.Second
	maxCollectGap = time.Minute
	// pausePerPeer lengthens the time between an owner's rounds of questions as they go to more peers. So the
	// answers cost it about the same in a cluster of any size.
	pausePerPeer = 100 * time.Millisecond
	// maxCollecting bounds the jobs whose accounts are collected at once.
	maxCollecting = 16
)

// watchedJob is what an owner keeps to account for a job and to explain its waits. The loop guards it.
type watchedJob struct {
	began time.Time
	// peers has those that were told of the job, until they have been asked once without a link.
	peers map[string]bool
	// collected is when their accounts were last asked for. active says that the job may have worked there since.
	collected time.Time
	active    bool
	// ended is the job's count of ended tasks at the last sample.
	ended int
	// gone says that the job is no longer at this peer.
	gone bool

	// stall is nil unless the job stands still.
	stall *stall
	// warned is when its drivers were last told of that.
	warned time.Time
}

// watch notes a sample of a job that this peer owns. The loop is held.
func (in *Inspector) watch(id model.JobID, a *sched.Activity, now time.Time) {
	w := in.watched[id]
	if w == nil {
		w = &watchedJob{began: now, collected: now, peers: map[string]bool{}}
		in.watched[id] = w
	}
	for _, peer := range in.core.OpenAt(id) {
		w.peers[peer] = true
	}
	w.active = w.active || a.Away || a.Ended != w.ended
	w.noteStall(a, now)
	w.ended = a.Ended
}

// watchJobs does for the jobs of this peer what needs other peers, so that a silent one delays no sample.
func (in *Inspector) watchJobs(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-in.sampled:
		}
		for some := range slices.Chunk(in.dueAccounts(), maxCollecting) {
			var collecting sync.WaitGroup
			for _, id := range some {
				collecting.Go(func() { in.updateAccount(ctx, id) })
			}
			collecting.Wait()
		}
		in.explainStalls(ctx)
	}
}

// dueAccounts lists the jobs whose accounts are to be collected now.
func (in *Inspector) dueAccounts() (due []model.JobID) {
	in.state.Lock()
	defer in.state.Unlock()
	for id, w := range in.watched {
		gap := min(max(time.Since(w.began)/10, minCollectGap), maxCollectGap)
		gap = max(gap, time.Duration(len(w.peers))*pausePerPeer)
		if w.gone || w.active && time.Since(w.collected) >= gap {
			due = append(due, id)
		}
	}
	return due
}

// updateAccount collects the accounts of a job. If that has ended, they become its final figures.
func (in *Inspector) updateAccount(ctx context.Context, id model.JobID) {
	in.state.Lock()
	gone := in.watched[id].gone
	in.state.Unlock()
	in.collect(ctx, id, gatherWait)
	if !gone {
		return
	}
	in.book.CloseAccount(id, in.id)
	in.state.Lock()
	delete(in.watched, id)
	in.state.Unlock()
}

// collect asks the other peers of a job for their accounts. It reports false unless the job is watched.
func (in *Inspector) collect(ctx context.Context, id model.JobID, wait time.Duration) bool {
	in.state.Lock()
	w := in.watched[id]
	if w == nil {
		in.state.Unlock()
		return false
	}
	peers, linked := slices.Sorted(maps.Keys(w.peers)), in.state.Linked()
	maps.DeleteFunc(w.peers, func(peer string, _ bool) bool { return !linked[peer] })
	reachable := slices.Sorted(maps.Keys(w.peers))
	w.collected, w.active = time.Now(), false
	in.state.Unlock()

	answered := map[string]bool{}
	q := &ipc.Query{Op: queryAccount, ID: id.String()}
	askOthers(ctx, in, reachable, q, wait, func(peer string, a *accounting.Account) {
		answered[peer] = true
		in.book.Accounts.Collected(id, peer, a, time.Now())
	})
	for _, peer := range peers {
		if !answered[peer] {
			in.book.Accounts.Collected(id, peer, nil, time.Now())
		}
	}
	return true
}

// askOthers puts a question that needs no rights to some peers, and calls add with each answer.
func askOthers[T any](
	ctx context.Context, in *Inspector, peers []string, q *ipc.Query, wait time.Duration, add func(string, *T),
) {
	if in.cfg.Peers != nil {
		each(ctx, &gathering{in: in, peers: peers, q: q, op: wire.OpLook}, wait, add)
	}
}

// ownAccount answers queryAccount.
func (in *Inspector) ownAccount(q *ipc.Query) (*accounting.Account, error) {
	id, err := model.ParseJobID(q.ID)
	return in.book.OwnAccount(id), err
}

// withBreakdowns brings the figures of one job up to date, if the question asks for its details. It removes the
// breakdowns of all other jobs, which would make lists several times larger.
func (in *Inspector) withBreakdowns(ctx context.Context, q *ipc.Query, rows []ipc.JobRow) {
	asked := valueAsked(q, "job_id")
	for i := range rows {
		r := &rows[i]
		if !q.Detail || r.JobID != asked {
			r.Breakdown, r.Calls = nil, nil
			continue
		}
		id, _ := model.ParseJobID(r.JobID) // a row has a valid ID
		if r.PeerID != in.id {
			continue
		}
		if watched := in.collect(ctx, id, nestedWait); watched {
			in.book.FillAccount(id, r)
		}
		// The account may have been closed meanwhile, which frees most of it.
		if final := in.book.Job(id); final != nil && final.CPUSeconds > r.CPUSeconds {
			r.CPUSeconds, r.GPUSeconds, r.Breakdown = final.CPUSeconds, final.GPUSeconds, final.Breakdown
		}
	}
}
