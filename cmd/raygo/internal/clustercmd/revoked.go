package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
)

const (
	// maxJobs bounds each list of jobs that a revocation looks through.
	maxJobs = 10_000
	// takeOverWait is how long the jobs that a revoked peer has owned get to find their next owner.
	takeOverWait = time.Minute
	cancelPause  = time.Second
)

// revokeResult is what cluster revoke prints.
type revokeResult struct {
	ipc.Revoked

	// Jobs are those that the revoked members had submitted, and that had not ended.
	Jobs []ipc.JobRow `json:"jobs"`
	// UsersJobs belong to the same users, but came by another membership or do not say by which.
	UsersJobs []ipc.JobRow `json:"other_jobs_of_user"`
	// IsPartial says that there may be more jobs, at peers that did not answer.
	IsPartial bool `json:"jobs_partial"`

	// revoked has the IDs of the token and of the members.
	revoked map[string]bool
}

// livingJobs has the jobs that have not ended, by ID. Among them are those that only host detached actors.
type livingJobs map[string]ipc.JobRow

// add adds the jobs that the cluster lists now, and reports whether the list was whole.
func (l livingJobs) add(ctx context.Context, c *ask.Client) (isWhole bool) {
	filters := []string{"state!=" + ipc.JobFinished, "state!=" + ipc.JobFailed, "state!=" + ipc.JobStopped}
	jobs, err := ask.List[ipc.JobRow](ctx, c, ipc.Query{Op: ipc.QueryJobs, Filters: filters, Limit: maxJobs})
	for i := range jobs.Rows {
		if _, isListed := l[jobs.Rows[i].JobID]; !isListed {
			l[jobs.Rows[i].JobID] = jobs.Rows[i]
		}
	}
	return err == nil && !jobs.Truncated && jobs.Peers.Answered == jobs.Peers.Asked
}

// pickJobs finds the jobs that the revocation concerns. members are as they were before it, and user is that of the
// token, if it is known.
func (e *revokeResult) pickJobs(jobs livingJobs, members []ipc.MemberRow, user string) {
	revoked := map[string]bool{e.PeerID: true, e.Token: true}
	delete(revoked, "")
	e.revoked = revoked
	users := map[string]bool{"user " + user: true}
	for _, m := range members {
		if m.PeerID != "" && (revoked[m.PeerID] || revoked[m.Token]) {
			revoked[m.PeerID] = true
			users["user "+m.User] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(jobs)) {
		j := jobs[id]
		if revoked[j.BelongsTo] || revoked[j.Member] || revoked[j.Token] {
			e.Jobs = append(e.Jobs, j)
			users[j.BelongsTo] = true
		} else {
			e.UsersJobs = append(e.UsersJobs, j)
		}
	}
	e.UsersJobs = slices.DeleteFunc(e.UsersJobs, func(j ipc.JobRow) bool { return !users[j.BelongsTo] })
	for i := range e.Jobs {
		j := &e.Jobs[i]
		// A client owns only its own jobs, and each of its bridges has another ID.
		isItsBridge := func(m ipc.MemberRow) bool { return m.PeerID == j.PeerID && m.Role == string(member.RoleClient) }
		if len(j.Followers) == 0 && (revoked[j.PeerID] || slices.ContainsFunc(members, isItsBridge)) {
			j.State = ipc.JobStopped
			j.Reason = "its owner's membership was revoked"
		}
	}
}

// endJobs cancels the jobs by force, since their code is no longer trusted to end when asked.
func (e *revokeResult) endJobs(ctx context.Context, c *ask.Client) error {
	for began := time.Now(); ; {
		var errs []error
		for i := range e.Jobs {
			errs = append(errs, e.endJob(ctx, c, &e.Jobs[i]))
		}
		err := errors.Join(errs...)
		if err == nil || time.Since(began) > takeOverWait || !beat.Sleep(ctx, cancelPause) {
			return err
		}
	}
}

// endJob cancels a job unless its row says that it is stopped, as it does after a success.
func (e *revokeResult) endJob(ctx context.Context, c *ask.Client, j *ipc.JobRow) error {
	if j.State == ipc.JobStopped {
		return nil
	}
	q := ipc.Query{Op: ipc.QueryCancel, ID: j.JobID, Force: true}
	if _, err := ask.One[ipc.CancelReport](ctx, c, q); err != nil {
		e.giveUpVoters(ctx, c, j)
		return fmt.Errorf("the membership is revoked, but job %s was not ended: %w", j.JobID, err)
	}
	j.State = ipc.JobStopped
	j.Reason = "it was cancelled"
	return nil
}

// giveUpVoters does what 'raygo recover PEER' does for the revoked peers that keep a job's log. The job cannot even
// end while it waits for them.
func (e *revokeResult) giveUpVoters(ctx context.Context, c *ask.Client, j *ipc.JobRow) {
	for _, peer := range append([]string{j.PeerID, j.Member}, j.Followers...) {
		if e.revoked[peer] {
			// If this fails, the next cancel says what the job waits for.
			_, _ = ask.One[[]ipc.WaitingJob](ctx, c, ipc.Query{Op: ipc.QueryRecover, ID: peer})
		}
	}
}

// printJobs lists the jobs, and says how to end those that run.
func (e *revokeResult) printJobs(w io.Writer) {
	if len(e.Jobs) > 0 {
		fmt.Fprintln(w, "\nJobs of the revoked members:")
		show.Rows(w, e.Jobs, jobColumns, false)
	}
	if slices.ContainsFunc(e.Jobs, func(j ipc.JobRow) bool { return j.State != ipc.JobStopped }) {
		fmt.Fprintln(w, "To end them with their detached actors, repeat this with --end-jobs, "+
			"or use 'raygo cancel JOB'.")
	}
	if len(e.UsersJobs) > 0 {
		fmt.Fprintln(w, "\nOther jobs of the same user, which only 'raygo cancel JOB' ends:")
		show.Rows(w, e.UsersJobs, jobColumns, false)
	}
	if e.IsPartial {
		fmt.Fprintln(w, "Not all peers have listed their jobs: look at 'raygo list jobs' later.")
	}
}

var jobColumns = []show.Column[ipc.JobRow]{
	{Head: "job_id", Cell: func(r ipc.JobRow) string { return r.JobID }},
	{Head: "name", Cell: func(r ipc.JobRow) string { return r.Name }},
	{Head: "state", Cell: func(r ipc.JobRow) string { return r.State }},
	{Head: "user", Cell: func(r ipc.JobRow) string { return cmp.Or(r.User, r.BelongsTo) }},
}
