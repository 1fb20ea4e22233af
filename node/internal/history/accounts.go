package history

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/accounting"
)

// JobsChanged receives a value after a job has come to this peer, or has left it.
func (b *Book) JobsChanged() <-chan struct{} { return b.jobsChanged }

func (b *Book) signalJobsChanged() {
	select {
	case b.jobsChanged <- struct{}{}:
	default:
	}
}

// FillAccount sets what a job of this peer has used, and where its time went, from the accounts that are here.
func (b *Book) FillAccount(id model.JobID, row *ipc.JobRow) {
	row.Breakdown = b.Accounts.Breakdown(id, b.runsOf(id, row.PeerID))
	if row.Breakdown != nil && !row.Started.IsZero() {
		accounting.NoteGap(row.Breakdown, cmp.Or(row.Ended, time.Now()).Sub(row.Started))
	}
	row.CPUSeconds, row.GPUSeconds = b.Accounts.Used(id)
}

// OwnAccount returns this peer's account of a job, for its owner.
func (b *Book) OwnAccount(id model.JobID) *accounting.Account {
	a := b.Accounts.Own(id, time.Now())
	a.SetRuns(slices.DeleteFunc(b.runsOf(id, ""), func(r accounting.Runs) bool { return r.Peer != "" }))
	return a
}

// runsOf returns the run times of a job's tasks. self is the name that it gives to this peer.
func (b *Book) runsOf(id model.JobID, self string) (runs []accounting.Runs) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range b.tallies.old {
		if t.Job == id {
			r := accounting.Runs{Function: t.Function, Peer: cmp.Or(PeerID(t.Peer), self)}
			r.IsMethod, r.Repeats = t.Type == ipc.ActorTask, t.Retries+t.Reruns > 0
			r.Times.Merge(&t.whole().Run)
			runs = append(runs, r)
		}
	}
	return runs
}

// CloseAccount corrects the last row of a job that has ended at this peer, once the others have given their accounts.
func (b *Book) CloseAccount(id model.JobID, self string) {
	defer b.Accounts.DropOthers(id)
	final := b.Job(id)
	if final == nil || final.State == ipc.JobUnknown || final.PeerID != self {
		return
	}
	b.FillAccount(id, final)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.jobs.each(func(r *ipc.JobRow) {
		if r.JobID != final.JobID || r.CPUSeconds > final.CPUSeconds || isSameAccount(r, final) {
			return
		}
		r.CPUSeconds, r.GPUSeconds, r.Breakdown = final.CPUSeconds, final.GPUSeconds, final.Breakdown
		b.rearchive(id, r)
	})
}

func isSameAccount(a, b *ipc.JobRow) bool {
	return a.CPUSeconds == b.CPUSeconds && a.GPUSeconds == b.GPUSeconds && reflect.DeepEqual(a.Breakdown, b.Breakdown)
}

// rearchive replaces the last row of an ended job on disk. The book is locked.
func (b *Book) rearchive(id model.JobID, r *ipc.JobRow) {
	if b.wake != nil {
		b.jobNews = append(b.jobNews, jobNews{id: id, row: *r, counts: b.countsOf(id), settles: true})
		b.wakeArchiver()
	}
}
