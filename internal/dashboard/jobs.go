package dashboard

import (
	"context"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
)

// liveJobs lists the jobs for pages that poll. In a large cluster, the reason of a job's end takes a connection to
// the peer that knows it. So the list is brief, and each reason is asked for once.
type liveJobs struct {
	mu sync.Mutex // is held while a list is made
	// reasons has those of the ended jobs in the latest list, so at most liveRows.
	reasons map[jobEnd]string
}

// jobEnd names an end of a job. A job that was ended by the loss of its owner may go on, and have another.
type jobEnd struct {
	job, state string
	at         int64 // in Unix nanoseconds
}

func endOf(r *ipc.JobRow) jobEnd { return jobEnd{r.JobID, r.State, r.Ended.UnixNano()} }

func (l *liveJobs) list(ctx context.Context, src Source) (*ipc.Rows[ipc.JobRow], error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	jobs, err := rows[ipc.JobRow](ctx, src, &ipc.Query{Op: ipc.QueryJobs, Limit: liveRows, Brief: true})
	if err != nil {
		return nil, err
	}
	kept, unknown := map[jobEnd]string{}, map[jobEnd]*ipc.JobRow{}
	for i := range jobs.Rows {
		r := &jobs.Rows[i]
		if r.Reason != "" || r.State != ipc.JobFailed && r.State != ipc.JobStopped && r.ProgramState == "" {
			continue
		}
		if reason, known := l.reasons[endOf(r)]; known {
			r.Reason, kept[endOf(r)] = reason, reason
		} else {
			unknown[endOf(r)] = r
		}
	}
	l.reasons = kept
	if len(unknown) > 0 {
		l.addReasons(ctx, src, unknown)
	}
	return jobs, nil
}

// addReasons fills in the rows' reasons, and remembers them. The next list asks again for those that do not come.
func (l *liveJobs) addReasons(ctx context.Context, src Source, unknown map[jobEnd]*ipc.JobRow) {
	q := &ipc.Query{Op: ipc.QueryJobs, Limit: liveRows}
	if len(unknown) == 1 {
		for end := range unknown {
			q.Filters = []string{"job_id=" + end.job}
		}
	}
	full, err := rows[ipc.JobRow](ctx, src, q)
	if err != nil {
		return
	}
	for i := range full.Rows {
		r := &full.Rows[i]
		if brief := unknown[endOf(r)]; brief != nil {
			brief.Reason, l.reasons[endOf(r)] = r.Reason, r.Reason
		}
	}
}
