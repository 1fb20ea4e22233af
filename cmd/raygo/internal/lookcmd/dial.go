package lookcmd

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/ipc"
)

// dialList connects to the peer that can answer the query op, and returns the filters to send. The history of private
// peers has the tasks, actors and groups of one job at a time, so that is the latest unless a filter names one.
func dialList(cmd *cobra.Command, s *cli.Flags, op string, filters []string) (*ask.Client, []string, error) {
	for _, filter := range filters {
		if job, namesJob := strings.CutPrefix(filter, ids.Jobs.Key+"="); namesJob {
			c, err := s.DialHistory(cmd, []string{job})
			return c, filters, err
		}
	}
	if !slices.Contains([]string{ipc.QueryJobs, ipc.QueryTasks, ipc.QueryActors, ipc.QueryGroups}, op) {
		c, err := s.Dial(cmd)
		return c, filters, err
	}
	c, err := s.DialHistory(cmd, nil)
	if err != nil || op == ipc.QueryJobs {
		return c, filters, err
	}
	ofJob, err := ids.OfJob(cmd.Context(), c, nil)
	if err != nil {
		_ = c.Close()
		return nil, nil, err
	}
	return c, slices.Concat(filters, ofJob), nil
}
