package detached

import (
	"context"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
)

// Unknown returns the answer to any ShowAsk about a job of which this peer knows nothing, or else nil.
func (k *Keeper) Unknown(id model.JobID) *wire.ShowAnswer {
	k.Loop.Lock()
	a, err := k.describeCopy(id, member.Caller{})
	k.Loop.Unlock()
	if err != nil || a.Shown || a.Heard || a.Last != "" {
		return nil
	}
	return &wire.ShowAnswer{Absent: k.someAbsent()}
}

// someAbsent lists up to maxNamed remembered peers without a link, any of which may have a job.
func (k *Keeper) someAbsent() []string {
	absent := k.Mesh.Absent()
	return absent[:min(len(absent), maxNamed)]
}

// showReply is one peer's answer to a ShowAsk. It is empty if there is an error.
type showReply struct {
	wire.ShowAnswer
	peer string
	err  error
}

// askToShow asks peers about a job, all at once. It stops waiting when the job's owner has answered.
func (k *Keeper) askToShow(ctx context.Context, peers []string, q *wire.ShowAsk) []showReply {
	ctx, ownerFound := context.WithCancel(ctx)
	defer ownerFound()
	answers := map[string]wire.ShowAnswer{}
	errs := k.Mesh.AskEach(ctx, peers, wire.OpShow, wire.Encoded(q), mesh.AskWait, func(peer string, b []byte) error {
		var a wire.ShowAnswer
		if err := wire.Decoded(b, &a); err != nil {
			return err
		}
		answers[peer] = a
		if a.Shown {
			ownerFound()
		}
		return nil
	})
	all := make([]showReply, len(peers))
	for i, peer := range peers {
		all[i] = showReply{answers[peer], peer, errs[peer]}
	}
	return all
}

// linkedPeers lists the linked members that are no clients.
func (k *Keeper) linkedPeers() []string {
	return slices.DeleteFunc(k.Mesh.Linked(), func(p string) bool { return k.Mesh.RoleOf(p) != member.RolePeer })
}
