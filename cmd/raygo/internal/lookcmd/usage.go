package lookcmd

import (
	"cmp"
	"slices"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
)

// userUsage is the sum of one user's jobs.
type userUsage struct {
	User       string  `json:"user"`
	Jobs       int     `json:"jobs"`
	Running    int     `json:"running"`
	Waiting    int     `json:"waiting"`
	CPUSeconds float64 `json:"cpu_seconds"`
	GPUSeconds float64 `json:"gpu_seconds"`
}

var usageColumns = []show.Column[userUsage]{
	{Head: "user", Cell: func(u userUsage) string { return u.User }},
	{Head: "jobs", Cell: func(u userUsage) string { return show.Count(u.Jobs) }},
	{Head: "running", Cell: func(u userUsage) string { return show.Count(u.Running) }},
	{Head: "waiting", Cell: func(u userUsage) string { return show.Count(u.Waiting) }},
	{Head: "cpu_seconds", Cell: func(u userUsage) string { return secondsText(u.CPUSeconds) }},
	{Head: "gpu_seconds", Cell: func(u userUsage) string { return secondsText(u.GPUSeconds) }},
}

// summaryOfJobs returns the subcommand raygo summary jobs.
func summaryOfJobs(s *cli.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "jobs",
		Short: "Sum up jobs and their CPU and GPU seconds by user",
		Long: `Total the jobs in 'raygo list jobs' by user. CPU and GPU seconds count the time for
which the resources were reserved, whether or not they were busy.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := s.Dial(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			jobs, err := ask.List[ipc.JobRow](cmd.Context(), c, ipc.Query{Op: ipc.QueryJobs, Limit: ask.AllRows})
			if err != nil {
				return err
			}
			users := sumByUser(jobs.Rows)
			rows := ipc.Rows[userUsage]{Rows: users, Total: len(users), Truncated: jobs.Truncated, Peers: jobs.Peers}
			return show.List(s.Printer(cmd), "users", rows, usageColumns, false)
		},
	}
}

// sumByUser returns a row for each user, the one with the most CPU seconds first.
func sumByUser(jobs []ipc.JobRow) (users []userUsage) {
	at := map[string]int{}
	for i := range jobs {
		job := &jobs[i]
		name := cmp.Or(job.User, job.BelongsTo)
		if _, known := at[name]; !known {
			at[name], users = len(users), append(users, userUsage{User: name})
		}
		u := &users[at[name]]
		u.Jobs++
		u.CPUSeconds += job.CPUSeconds
		u.GPUSeconds += job.GPUSeconds
		if job.Waiting != nil {
			u.Waiting++
		} else if job.State == ipc.JobRunning || job.State == ipc.JobDetached {
			u.Running++
		}
	}
	slices.SortFunc(users, func(a, b userUsage) int {
		return cmp.Or(cmp.Compare(b.CPUSeconds, a.CPUSeconds), cmp.Compare(a.User, b.User))
	})
	return users
}
