package drill

import (
	"context"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// uploadArchive gives an archive to one server, if the program uses archives. Peers check only its hash and its mark.
func (r *run) uploadArchive() {
	if !slices.Contains(r.program.Uses, "archives") {
		return
	}
	part := &ipc.ArchivePart{Data: append(make([]byte, largeSize), ipc.ArchiveMark...), Last: true}
	r.must("upload an archive", withKeys(r.t.Context(), r.Dialer(r.servers[0]), func(c *ipc.Conn) error {
		return AskOn(c, &ipc.Query{Op: ipc.QueryArchive, Archive: part}, &r.program.Archive)
	}))
}

// useArchive runs tasks whose workers start only once their peer has fetched the archive.
func useArchive(ctx context.Context, p Program) (call, error) {
	task := square.Options(spread, raygo.Env(map[string]string{ipc.ArchivesVariable: p.Archive}))
	_, err := raygo.Get(ctx, task.Remote(ctx, p, 0))
	return func(round int) answer { return get(ctx, task.Remote(ctx, p, round)) }, err
}
