package runcmd

import (
	"context"
	"fmt"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/ipc"
)

// settleUnsafe decides about a job that has begun, but did not get its copies. why is how the wait for them ended.
// A script takes a failure to mean that nothing runs, and submits again. So a job that goes on is accepted with a
// warning, and one that would depend on this command's bridge is cancelled. c is connected to the job's first peer.
func (sub *submission) settleUnsafe(ctx context.Context, c *ask.Client, isBridge bool, id string, why error) error {
	jobs, err := ask.List[ipc.JobRow](ctx, c, ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + id}})
	if err == nil && len(jobs.Rows) > 0 {
		switch job := &jobs.Rows[0]; {
		case job.State == ipc.JobUnknown:
		case job.State == ipc.JobStopped:
			return fmt.Errorf("job %s was stopped while it was being submitted: %s", id, job.Reason)
		case !job.Ended.IsZero():
			return nil
		case !isBridge || job.PeerID != c.Peer:
			fmt.Fprintf(sub.notes, "raygo: warning: job %s was accepted, but may have only one copy, at peer %s: "+
				"leave that machine on\n", id, job.PeerID)
			return nil
		default:
			cancel := ipc.Query{Op: ipc.QueryCancel, ID: id, Force: true}
			if _, err := ask.One[ipc.CancelReport](ctx, c, cancel); err == nil {
				return fmt.Errorf("%s was not submitted: no peer took it over, so job %s was cancelled (%w)",
					sub.args[0], id, why)
			}
		}
	}
	return fmt.Errorf("job %s has begun, but may not outlive this machine (%w): "+
		"see 'raygo list jobs', and cancel it before you submit it again", id, why)
}
