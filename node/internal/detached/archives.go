package detached

import (
	"context"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/jobs"
)

// archivesTimeout bounds the wait for an upload of archives.
const archivesTimeout = 30 * time.Minute

// AwaitArchives adds archives of this peer to a job that is open here, and waits until two of the job's keepers have
// them, or the only one in reach. keepers lists the job's owner and the peers with its log.
func (k *Keeper) AwaitArchives(
	ctx context.Context, id model.JobID, archives []string, keepers func(model.JobID) []string,
) error {
	if len(archives) == 0 {
		return nil
	}
	isAway := func(peer string) bool { return peer != k.Self.ID && !k.Mesh.IsLinked(peer) }
	for until := time.Now().Add(archivesTimeout); time.Now().Before(until); {
		j := k.usable(id)
		if j == nil {
			return jobs.NotKnownYet(id, "it has just closed at this peer")
		}
		for _, name := range archives {
			if _, err := j.Archive(ctx, name); err != nil {
				return model.Fail(model.CodeRefused, "add the new code to job %s: %v", id, err)
			}
		}
		peers := slices.DeleteFunc(keepers(id), isAway)
		if k.withProgram(ctx, j, peers) >= min(2, len(peers)) {
			return nil
		}
		if !beat.Sleep(ctx, safePollMax) {
			return ctx.Err()
		}
	}
	return model.Fail(model.CodeRefused, "the new code has not reached two peers of job %s within %s: "+
		"see whether their disks are full, with raygo status", id, archivesTimeout)
}
