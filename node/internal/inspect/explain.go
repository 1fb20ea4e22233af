package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/history"
)

// explain collects a task's attempts and bids. Only the peer that the user asked turns them into
// text; others return rows.
func (in *Inspector) explain(a *Asker, q *ipc.Query) (*ipc.Explanation, error) {
	rows, err := in.taskAttempts(a, q)
	if err != nil {
		return nil, err
	}
	x := &ipc.Explanation{Task: decisive(rows.Rows), Detail: &ipc.TaskDetail{Attempts: rows.Rows}}
	id, err := model.ParseTaskID(x.Task.TaskID)
	if err != nil {
		return nil, err
	}
	if q.Detail {
		if x.Detail, err = in.detail(a, id, rows.Rows); err != nil {
			return nil, err
		}
	}
	x.Detail.Bids = in.bids(id)
	x.Detail.Fetched, x.Detail.FetchedBytes = in.book.FetchedFor(id)
	dropped := in.book.DroppedSince(id.Job(), history.Nanos(x.Task.Created)).Transfers
	if dropped > 0 && in.takesObjects(id) {
		x.Detail.Dropped.Transfers = dropped
	}
	if a.Wide { // no other peer is asked, so this is the whole answer and not a part to be joined
		inWords(x, q.Detail)
	}
	return x, nil
}

// takesObjects reports whether a task has arguments that this peer may have had to fetch.
func (in *Inspector) takesObjects(id model.TaskID) bool {
	ranWith := func(r history.Attempt) bool { return r.Peer == nil && r.HasObjects }
	if slices.ContainsFunc(in.book.AttemptsOf(id), ranWith) {
		return true
	}
	in.state.Lock()
	defer in.state.Unlock()
	return len(in.core.ArgumentsOf(id)) > 0
}

// inWords writes a sentence for each attempt and one for the winning bid. It drops the rows unless
// detail is set.
func inWords(x *ipc.Explanation, detail bool) {
	x.Decisions = nil
	for i := range x.Detail.Attempts {
		x.Decisions = append(x.Decisions, attemptText(&x.Detail.Attempts[i]))
	}
	if bids := x.Detail.Bids; len(bids) > 1 {
		if i := slices.IndexFunc(bids, func(b ipc.Bid) bool { return b.Won }); i >= 0 {
			text := fmt.Sprintf("peer %s was chosen from %d candidates", bids[i].PeerID, len(bids))
			if bids[i].Reason != "" {
				text += ", because " + bids[i].Reason
			}
			x.Decisions = append(x.Decisions, text)
		}
	}
	if d := x.Detail; d.FetchedBytes > 0 {
		x.Decisions = append(x.Decisions, fmt.Sprintf("fetching %s of its arguments from other peers took %s",
			humanize.IBytes(uint64(d.FetchedBytes)), threeDigits(d.Fetched)))
	}
	if d := x.Detail; d.FetchedBytes == 0 && d.Dropped.Transfers > 0 {
		x.Decisions = append(x.Decisions, fmt.Sprintf("it may have fetched arguments: the history has dropped %s "+
			"of its job", msg.Many(d.Dropped.Transfers, "older transfer")))
	}
	if !detail {
		x.Detail = nil
	}
}

// attemptText tells of one attempt in a line.
func attemptText(r *ipc.TaskRow) string {
	text := "first attempt: " + r.State
	switch creates := r.Type == ipc.ActorCreationTask; {
	case creates && r.Attempt == 0:
		text = "constructor: " + r.State
	case creates:
		text = fmt.Sprintf("constructor, restart %d: %s", r.Attempt, r.State)
	case r.Rerun:
		text = "rerun for a lost result: " + r.State
	case r.Attempt > 0:
		text = fmt.Sprintf("retry %d: %s", r.Attempt, r.State)
	}
	where := ""
	if r.PeerID != "" {
		where = " on peer " + r.PeerID
	}
	if r.WorkerPID != 0 {
		where += fmt.Sprintf(", in process %d", r.WorkerPID)
	}
	over := r.State == model.Finished.String() || r.State == model.Failed.String()
	switch {
	case r.Started.IsZero() && over:
		text += ", and it never ran"
	case r.Started.IsZero() && r.Reason != "":
		text += ": " + r.Reason
	case r.Started.IsZero():
	case over:
		text += fmt.Sprintf(" after it ran %s%s", threeDigits(r.Ended.Sub(r.Started)), where)
	default:
		text += fmt.Sprintf(" for %s%s", threeDigits(time.Since(r.Started)), where)
		if r.Reason != fmt.Sprintf("it runs in process %d", r.WorkerPID) && r.Reason != "" {
			text += ": " + r.Reason
		}
	}
	if r.CauseTaskID != "" {
		text += fmt.Sprintf(", because its argument's task %s (%s) failed",
			r.CauseTaskID, r.CauseFuncName)
	}
	if r.ErrorType != "" {
		text += fmt.Sprintf(": %s %s", r.ErrorType, r.ErrorMessage)
	}
	return strings.TrimSpace(text)
}

// threeDigits is a duration without the digits that do not matter.
func threeDigits(d time.Duration) time.Duration {
	for _, unit := range []time.Duration{time.Minute, time.Second, time.Millisecond} {
		if d >= unit {
			return d.Round(cmp.Or(unit/100, 1))
		}
	}
	return d.Round(time.Microsecond)
}
