package queryserver

import (
	"context"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/inspect"
)

// drain answers ipc.QueryDrain. A command may drain the peer of its own machine, which its user could also
// signal. Any other peer obeys only a member that holds the cluster's key.
func (s *Server) drain(ctx context.Context, a *inspect.Asker, q *ipc.Query) (*ipc.NodeRow, error) {
	switch {
	case !a.Governs:
		return nil, model.Fail(model.CodeRefused,
			"only the raygo command can drain a peer: on that peer's machine, or with --cluster-key")
	case q.Drain == nil || q.Drain.Timeout < 0:
		return nil, model.Fail(model.CodeRefused, "the request for a drain is missing, or its timeout is negative")
	case q.ID == s.Self.ID:
		s.Logger.Info("raygo drain", "by", a.Caller.Identity, "timeout", q.Drain.Timeout, "undo", q.Drain.Undo)
		err := s.Drain(q.Drain)
		return new(s.ownRow()), err
	case s.Mesh == nil || !s.Mesh.IsLinked(q.ID):
		return nil, model.Fail(model.CodeRefused, "it is unreachable")
	}
	var row ipc.NodeRow
	decode := func(body []byte) error { return ipc.Unmarshal(body, &row) }
	return &row, s.Mesh.AskParts(ctx, q.ID, wire.OpQuery, ipc.Marshal(q), decode)
}
