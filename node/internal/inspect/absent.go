package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/history"
)

// "There is none" needs an answer from every peer. So an answer that has found nothing names all peers
// that may know more, also those that have left, or that this peer remembers only from an earlier run.

// answered counts the peers that answered and names the missing ones: silent, dead, unreachable, or only
// remembered. A peer that left in good order is not missing.
func (g *gathering) answered() ipc.Asked {
	if g.few {
		return g.asked
	}
	var unasked []string
	if g.lost != nil {
		unasked = slices.Clone(g.lost())
	}
	for _, r := range g.in.cfg.Peers.Silent(nil) {
		if r.State == "DEAD" || r.State == "UNREACHABLE" {
			unasked = append(unasked, r.PeerID)
		}
	}
	slices.Sort(unasked)
	unasked = slices.DeleteFunc(slices.Compact(unasked), func(id string) bool { return slices.Contains(g.peers, id) })
	// Those that were asked come first: in a large cluster the long gone would fill the list.
	a, missing := g.asked, slices.Concat(slices.Sorted(slices.Values(g.silent)), unasked)
	a.Asked += len(unasked)
	a.Missing = missing[:min(len(missing), ipc.MaxMissing)]
	return a
}

// absent lists up to ipc.MaxMissing peers that did not answer or have no link, and so may know more.
func (g *gathering) absent() []string {
	missing := g.answered().Missing
	others := slices.DeleteFunc(slices.Sorted(slices.Values(g.in.cfg.Peers.Absent())), func(id string) bool {
		return slices.Contains(missing, id)
	})
	all := slices.Concat(missing, others)
	return all[:min(len(all), ipc.MaxMissing)]
}

// withAbsent adds the absent peers to the refusal of an ID that no peer knew.
func (g *gathering) withAbsent(err error) error {
	f, ok := errors.AsType[*model.Failure](err)
	if !ok || f.Code != model.CodeRefused || !strings.HasPrefix(f.Message, "there is no ") {
		return err
	}
	absent := g.absent()
	if len(absent) == 0 {
		return err
	}
	with := *f
	with.Message = fmt.Sprintf(
		"%s is not known to the reachable peers, but these peers do not answer and may have it: %s",
		g.q.ID, strings.Join(absent, ", "))
	return &with
}

// jobs lists the jobs of all peers.
func (g *gathering) jobs(ctx context.Context, a *Asker) (*ipc.Rows[ipc.JobRow], error) {
	if row := g.runningJob(ctx, a); row != nil {
		return row, nil
	}
	rows, err := gatherRows(ctx, g, a, mergeJobs)
	byID := func(filter string) bool { return strings.HasPrefix(filter, "job_id=") }
	if err == nil {
		// Any other filter may have hidden the row of a job's owner.
		if len(rows.Peers.Missing) == 0 && !slices.ContainsFunc(g.q.Filters, func(f string) bool { return !byID(f) }) {
			g.failLost(ctx, rows.Rows)
		}
		if a.Governs { // others get rows without their reasons
			g.settle(ctx, a, rows.Rows)
		}
	}
	if err == nil && len(rows.Rows) == 0 && slices.ContainsFunc(g.q.Filters, byID) {
		named := len(rows.Peers.Missing)
		rows.Peers.Missing = g.absent()
		rows.Peers.Asked += len(rows.Peers.Missing) - named
	}
	return rows, err
}

// settle records the listed ends of jobs that have been at this peer. A brief row lacks the reason, which tells the
// end of a job from that of its owner. So a brief list that has such news is asked for again in full.
func (g *gathering) settle(ctx context.Context, a *Asker, rows []ipc.JobRow) {
	if !g.q.Brief {
		g.in.book.SettleAll(rows)
		return
	}
	g.in.book.SettleAll(nil)
	var news, ends []string
	for i := range rows {
		if r := &rows[i]; g.in.isNews(r) {
			news, ends = append(news, "job_id="+r.JobID), append(ends, r.JobID+r.State+r.Ended.String())
		}
	}
	fetched, _ := g.in.fetchedEnds.Load().([]string)
	if !slices.ContainsFunc(ends, func(end string) bool { return !slices.Contains(fetched, end) }) {
		return
	}
	q := *g.q
	q.Brief = false
	if len(news) == 1 {
		q.Filters = news
	}
	full := &gathering{in: g.in, peers: g.peers, q: &q, op: g.op, lost: g.lost}
	if _, err := full.jobs(ctx, a); err == nil && len(full.silent) == 0 { // or the next list tries again
		g.in.fetchedEnds.Store(ends)
	}
}

// isNews reports whether a row has the end of a job that is or was at this peer, which has not recorded that end.
func (in *Inspector) isNews(r *ipc.JobRow) bool {
	if r.Ended.IsZero() || r.State == ipc.JobUnknown {
		return false
	}
	id, _ := model.ParseJobID(r.JobID) // no job has the zero ID
	if own := in.book.Job(id); own != nil {
		return history.MayGoOn(own) && own.State != r.State
	}
	return in.runs(id)
}

// failLost gives a final state to the listed jobs that peers have only seen leave, if no copy of them is left.
func (g *gathering) failLost(ctx context.Context, rows []ipc.JobRow) {
	ctx, cancel := context.WithTimeout(ctx, gatherWait)
	defer cancel()
	for i := range rows {
		r := &rows[i]
		left := r.State == ipc.JobUnknown && !r.Ended.IsZero() && !r.Cut
		switch {
		case !left || g.in.cfg.IsLost == nil || !g.in.cfg.IsLost(ctx, r):
		case r.ProgramState != "":
			r.State, r.Reason = r.ProgramState, ""
		default:
			r.State, r.Reason = ipc.JobFailed, ipc.AllCopiesGone
		}
	}
}

// findJob returns how the peers list the job whose full ID the question has. If none does, absent says
// whether one that does not answer may.
func (g *gathering) findJob(ctx context.Context, a *Asker) (row *ipc.JobRow, absent bool) {
	id, err := model.ParseJobID(g.q.ID)
	if err != nil {
		return nil, false
	}
	q := &ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + id.String()}}
	rows, err := (&gathering{in: g.in, peers: g.in.cfg.Peers.Linked(), q: q, op: g.op}).jobs(ctx, a)
	switch {
	case err != nil:
		return nil, false
	case len(rows.Rows) == 0:
		return nil, len(rows.Peers.Missing) > 0
	}
	return &rows.Rows[0], false
}

// A job has no owner for a moment while it is handed over. So a cancel is repeated for up to handOverWait.
const (
	handOverWait = 1500 * time.Millisecond
	handOverPoll = 100 * time.Millisecond
)

// cancel has a job or task cancelled by its owner.
func (g *gathering) cancel(ctx context.Context, a *Asker) (*ipc.CancelReport, error) {
	for began := time.Now(); ; {
		attempt := *g
		report, err := attempt.cancelOnce(ctx, a)
		if err == nil || notYours(err) || time.Since(began) > handOverWait {
			return report, err
		}
		if row, _ := attempt.findJob(ctx, a); row == nil || !beat.Sleep(ctx, handOverPoll) {
			return nil, err
		}
	}
}

// uncancelled is the answer when no peer has cancelled a job or task. Only an owner does that, so a job
// may be out of reach, or may have ended at a peer that is gone.
func (g *gathering) uncancelled(ctx context.Context, a *Asker) (*ipc.CancelReport, error) {
	f, refused := errors.AsType[*model.Failure](g.err)
	if !refused || f.Code != model.CodeRefused { // a peer that knows the job has said why
		return nil, g.err
	}
	row, absent := g.findJob(ctx, a)
	why := "its owner is unreachable"
	switch {
	case row == nil && absent:
		why = "these peers do not answer and may have it: " + strings.Join(g.absent(), ", ")
	case row == nil, row.State == ipc.JobRunning, row.State == ipc.JobDetached:
		return nil, g.err
	case row.State == ipc.JobUnknown:
		why = cmp.Or(row.Reason, why)
	default:
		return &ipc.CancelReport{}, nil
	}
	return nil, model.Fail(model.CodeNotKnownYet,
		"the state of job %s is not known yet, so cancel it again later: %s", g.q.ID, why)
}

// mayHaveRun returns the peers that do not answer, if the job's owner may be one of them. Only the owner knows where
// all tasks ran, so any of them may have output.
func (g *gathering) mayHaveRun(ctx context.Context, a *Asker) []string {
	missing := g.answered().Missing
	if len(missing) == 0 {
		return nil
	}
	if row, absent := g.findJob(ctx, a); absent || row != nil && row.State == ipc.JobUnknown {
		return missing
	}
	return nil
}
