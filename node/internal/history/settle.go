package history

import (
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// isTrueEnd reports whether a row has the end of its job, and not only that of the job's time at one peer.
func isTrueEnd(r *ipc.JobRow) bool {
	return !r.Ended.IsZero() && r.State != ipc.JobUnknown && r.Reason != PeerStopped &&
		!strings.HasPrefix(r.Reason, peerKilled)
}

// Settle gives a job that has left this peer the end that it had elsewhere, so that the end is still known
// when the job's last owner has gone. It ignores the rows of all other jobs.
func (b *Book) Settle(end *ipc.JobRow) {
	id, err := model.ParseJobID(end.JobID)
	if err != nil || !isTrueEnd(end) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.jobs.each(func(r *ipc.JobRow) {
		if r.JobID != end.JobID || r.State == end.State || r.State != ipc.JobUnknown && r.Reason != ipc.AllCopiesGone {
			return
		}
		r.State, r.Reason, r.ExitCode, r.Ended, r.PeerID = end.State, end.Reason, end.ExitCode, end.Ended, end.PeerID
		r.Tasks, r.Finished, r.Failed, r.Stopped = end.Tasks, end.Finished, end.Failed, end.Stopped
		r.CPUSeconds, r.GPUSeconds, r.Breakdown, r.Calls = end.CPUSeconds, end.GPUSeconds, end.Breakdown, end.Calls
		r.ShortLog = end.ShortLog
		b.rearchive(id, r)
	})
}

// SettleAll calls Settle with the ends that other peers have told this one, and with the listed rows.
func (b *Book) SettleAll(listed []ipc.JobRow) {
	open := map[string]bool{}
	for _, r := range b.Jobs() {
		open[r.JobID] = MayGoOn(&r)
	}
	for _, r := range append(b.JobsElsewhere(), listed...) {
		if open[r.JobID] {
			b.Settle(&r)
		}
	}
	for _, r := range listed {
		if isTrueEnd(&r) && !MayGoOn(&r) {
			b.keepIfOpen(r)
		}
	}
}

// keepIfOpen remembers the end of a job that is still open at this peer, so that SettleAll can apply it once the job
// has left and has a row.
func (b *Book) keepIfOpen(end ipc.JobRow) {
	id, _ := model.ParseJobID(end.JobID) // no job has the zero ID
	b.mu.Lock()
	defer b.mu.Unlock()
	same := func(r ipc.JobRow) bool { return r.JobID == end.JobID }
	if w := b.whose[id]; w != nil && w.live && !slices.ContainsFunc(b.elsewhere.slots, same) {
		b.elsewhere.add(end)
	}
}
