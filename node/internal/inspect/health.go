package inspect

import (
	"context"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// faults lists why this peer is unhealthy, as far as the asker may know.
func (in *Inspector) faults(a *Asker) (all []ipc.Fault) {
	in.state.Lock()
	faults := in.core.Faults(time.Now())
	in.state.Unlock()
	sees := in.seesInto(a)
	for _, f := range faults {
		row := ipc.Fault{JobID: f.Job.String(), What: f.What, Since: f.Since}
		if sees(row.JobID) {
			row.Reason = f.Reason
		}
		all = append(all, row)
	}
	return all
}

// unhealthyMost bounds the lines about unhealthy peers in an explanation.
const unhealthyMost = 10

// unhealthyFor says in a line each why peers cannot run tasks of a job.
func (g *gathering) unhealthyFor(ctx context.Context, a *Asker, job string) ([]string, error) {
	all := &gathering{in: g.in, peers: g.responsive(), q: &ipc.Query{Op: ipc.QueryNodes, Limit: maxRows}, op: g.op}
	nodes, err := gatherRows[ipc.NodeRow](ctx, all, a, nil)
	if err != nil {
		return nil, err
	}
	var lines []string
	for i := range nodes.Rows {
		for _, f := range nodes.Rows[i].Unhealthy {
			if f.JobID == job {
				lines = append(lines, fmt.Sprintf("peer %s is unhealthy for this job: %s", nodes.Rows[i].PeerID, f))
			}
		}
	}
	if more := len(lines) - unhealthyMost; more > 0 {
		lines = append(lines[:unhealthyMost], fmt.Sprintf("and %d more: see raygo status", more))
	}
	return lines, nil
}
