package behaviours

import (
	"context"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

var putNamed = raygo.Func1(putNamedFn, raygo.MaxCalls(1))

// putNamedFn puts a value and gives its ID away as text. Its process ends after it.
func putNamedFn(ctx context.Context, v int) (string, error) {
	r, err := raygo.Put(ctx, v)
	return r.ID(), err
}

// objects are the IDs of a job's objects.
func objects(p *peertest.Process, job string) (ids []string) {
	var rows ipc.Rows[ipc.ObjectRow]
	p.Ask(&ipc.Query{Op: ipc.QueryObjects, Filters: []string{"job_id=" + job}, Limit: 10_000}, &rows)
	for _, r := range rows.Rows {
		ids = append(ids, r.ObjectID)
	}
	slices.Sort(ids)
	return ids
}
