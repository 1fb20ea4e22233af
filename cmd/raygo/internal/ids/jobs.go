package ids

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/hostnames"
	"github.com/raygo/raygo/internal/ipc"
)

// ErrNoJobs says that there is no job for a command to default to.
var ErrNoJobs = errors.New("you have run no job here: name one; 'raygo list jobs' shows those of all users")

// allJobs lists the cluster's jobs, the latest first.
func allJobs(ctx context.Context, c *ask.Client) ([]ipc.JobRow, error) {
	jobs, err := ask.List[ipc.JobRow](ctx, c, ipc.Query{Op: ipc.QueryJobs, Limit: prefixRows, Brief: true})
	slices.SortStableFunc(jobs.Rows, func(a, b ipc.JobRow) int { return b.Started.Compare(a.Started) })
	return jobs.Rows, err
}

// usersOwn returns those of the jobs that the user has started. The login counts too, since a holder of the cluster's
// key gets a new identity with each bridge.
func usersOwn(ctx context.Context, c *ask.Client, jobs []ipc.JobRow) []ipc.JobRow {
	if c.Past || len(jobs) == 0 {
		return jobs
	}
	identities, _ := ask.One[[]string](ctx, c, ipc.Query{Op: ipc.QueryIdentities}) // a read-only member has none
	login := hostnames.Login(os.Getuid())
	return slices.DeleteFunc(slices.Clone(jobs), func(r ipc.JobRow) bool {
		return r.User != login && !slices.Contains(identities, r.BelongsTo)
	})
}

// named returns the jobs that have a name: the user's own, or else those of others.
func named(ctx context.Context, c *ask.Client, jobs []ipc.JobRow, name string) []ipc.JobRow {
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(r ipc.JobRow) bool { return r.Name != name })
	if own := usersOwn(ctx, c, jobs); len(own) > 0 {
		return own
	}
	return jobs
}

// JobNamed returns the ID of the latest job that has a name, or "" if there is none. The user's own jobs come first.
func JobNamed(ctx context.Context, c *ask.Client, name string) string {
	if c == nil || name == "" || Jobs.IsWhole(name) {
		return ""
	}
	jobs, _ := allJobs(ctx, c) // the search for an ID reports the error
	jobs = named(ctx, c, jobs, name)
	if len(jobs) > 0 {
		return jobs[0].JobID
	}
	return ""
}

// JobMeant returns the latest job that text may stand for, or nil. text is a job's name, or a beginning of the ID of a
// job or of anything in it. "" stands for any of the user's jobs.
func JobMeant(ctx context.Context, c *ask.Client, text string) (*ipc.JobRow, error) {
	all, err := allJobs(ctx, c)
	jobs := usersOwn(ctx, c, all)
	if text != "" {
		jobs = named(ctx, c, all, text)
	}
	if text != "" && len(jobs) == 0 {
		prefix := strings.ToLower(text[:min(len(text), Jobs.whole)])
		jobs = slices.DeleteFunc(all, func(r ipc.JobRow) bool { return !strings.HasPrefix(r.JobID, prefix) })
	}
	if len(jobs) == 0 {
		return nil, err
	}
	return &jobs[0], nil
}

// HasJob reports whether text begins with the whole ID of a job, as the IDs of its tasks and objects do.
func HasJob(text string) bool { return len(text) >= Jobs.whole && isHex(text) }

// Running returns the IDs of the user's unfinished jobs that have a name, or of all of them if name is "".
func Running(ctx context.Context, c *ask.Client, name string) (running []string, err error) {
	all, err := allJobs(ctx, c)
	if err != nil {
		return nil, err
	}
	jobs := usersOwn(ctx, c, all)
	for i := range jobs {
		if r := &jobs[i]; r.Ended.IsZero() && (name == "" || r.Name == name) {
			running = append(running, r.JobID)
		}
	}
	return running, nil
}
