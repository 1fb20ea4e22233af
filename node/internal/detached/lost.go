package detached

import (
	"context"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
)

// IsLost reports whether a job whose end nobody lists has gone with peers that are gone for good: all other
// peers answer, and none has the job or its log. The loop must not be held.
func (k *Keeper) IsLost(ctx context.Context, row *ipc.JobRow) bool {
	id, err := model.ParseJobID(row.JobID)
	if err != nil || !k.Client && len(k.Mesh.Absent()) > 0 { // a client's memory is outdated
		return false
	}
	k.Loop.Lock()
	own, over := k.knowledgeOf(id, k.Self.Caller())
	someWent := slices.ContainsFunc(k.Loop.Core().Presences(), func(p msg.Presence) bool {
		return !p.MayReturn() && p.Since.After(row.Started)
	})
	k.Loop.Unlock()
	peers := k.linkedPeers()
	if !someWent || own.Heard || over != nil || k.Client && len(peers) == 0 {
		return false
	}
	replies := k.askToShow(ctx, peers, &wire.ShowAsk{Job: id, CopyOnly: true})
	return !slices.ContainsFunc(replies, func(a showReply) bool {
		return a.err != nil || a.Shown || a.Heard || len(a.Absent) > 0
	})
}
