package router

import (
	"context"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/remotes"
)

// ReplyToSurvey implements mesh.Handler. Of a job's log, program, files, names or cached results, it only ever
// says that this peer has none.
func (h *Handler) ReplyToSurvey(ctx context.Context, q *mesh.Question) ([]byte, error) {
	switch q.Op {
	case wire.OpQuery, wire.OpLook:
		return h.Queries.AnswerSurvey(ctx, q)
	case wire.OpShow:
		var ask wire.ShowAsk
		if err := wire.Decoded(q.Body, &ask); err != nil {
			return nil, err
		}
		if a := h.Detached.Unknown(ask.Job); a != nil {
			return wire.Encoded(a), nil
		}
	case wire.OpProgram:
		_, err := h.Reply(ctx, q)
		if remotes.FailedWith(err, model.CodeJobEnded) {
			return nil, err
		}
	case wire.OpFolders:
		var ask ipc.FolderAsk
		if err := ipc.Unmarshal(q.Body, &ask); err != nil {
			return nil, err
		}
		if ask.Op == ipc.FolderFind && h.Files.HasNone(ask.Job) {
			return ipc.Marshal(&ipc.FolderAnswer{}), nil
		}
	case wire.OpCache:
		return h.Memos.AnswerSurvey(q.Body)
	case wire.OpName:
		var ask wire.NameAsk
		if err := wire.Decoded(q.Body, &ask); err != nil {
			return nil, err
		}
		if h.Names.KnowsNothing(q.From, &ask) {
			return wire.Encoded(&wire.NameAnswer{}), nil
		}
	}
	return nil, mesh.ErrAskDirectly
}
