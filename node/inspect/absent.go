package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// "There is none" needs an answer from every peer. So an answer that has found nothing names all peers
// that may know more, also those that have left, or that this peer remembers only from an earlier run.

// absent lists some of those peers.
func (g *gathering) absent() []string {
	all := slices.Concat(g.answered().Missing, g.in.cfg.Peers.Absent())
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), ipc.MaxMissing)]
}

// withAbsent adds the absent peers to the refusal of an ID that no peer knew.
func (g *gathering) withAbsent(err error) error {
	f, ok := errors.AsType[*raygo.Failure](err)
	if !ok || f.Code != raygo.CodeRefused || !strings.HasPrefix(f.Message, "there is no ") {
		return err
	}
	absent := g.absent()
	if len(absent) == 0 {
		return err
	}
	with := *f
	with.Message = fmt.Sprintf("%s is not known to the peers that answer, but these do not answer and may have it: %s",
		g.q.ID, strings.Join(absent, ", "))
	return &with
}

// jobs lists the jobs of all peers.
func (g *gathering) jobs(ctx context.Context, a *Asker) (*ipc.Rows[ipc.JobRow], error) {
	rows, err := gatherRows(ctx, g, a, mergeJobs)
	byID := func(filter string) bool { return strings.HasPrefix(filter, "job_id=") }
	if err == nil && len(rows.Rows) == 0 && slices.ContainsFunc(g.q.Filters, byID) {
		named := len(rows.Peers.Missing)
		rows.Peers.Missing = g.absent()
		rows.Peers.Asked += len(rows.Peers.Missing) - named
	}
	return rows, err
}
