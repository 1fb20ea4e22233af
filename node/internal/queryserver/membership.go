package queryserver

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/node/internal/inspect"
)

// govern handles queries about membership. Only local commands may invite or revoke. Otherwise any
// member or task could admit whom it likes.
func (s *Server) govern(ctx context.Context, a *inspect.Asker, q *ipc.Query) (any, error) {
	switch {
	case q.Op == ipc.QueryMembers:
		return s.members(ctx, a)
	case q.Op == ipc.QueryMembership:
		return s.Mesh.Membership(), nil
	case !a.Governs:
		return nil, model.Fail(model.CodeRefused,
			"only the raygo command on a machine with the cluster's key can change the membership")
	case q.Op == ipc.QueryInvite:
		return s.Mesh.Invite(q)
	case q.Op == ipc.QueryToken:
		return s.Mesh.Token(q)
	case q.Op == ipc.QueryDial:
		return struct{}{}, s.Mesh.Dial(ctx, q.Filters)
	case q.Op == ipc.QueryRenew:
		return s.Mesh.Renew(ctx)
	}
	return s.revoke(ctx, q)
}

// members lists the members. Peers whose links are idle are asked only for a question about the whole cluster.
func (s *Server) members(ctx context.Context, a *inspect.Asker) (*ipc.Rows[ipc.MemberRow], error) {
	if a.Wide {
		return s.Mesh.AllMembers(ctx)
	}
	return s.Mesh.Members()
}

// revoke revokes a peer, named by its ID or the unique beginning of a known one, or revokes a token.
func (s *Server) revoke(ctx context.Context, q *ipc.Query) (*ipc.Revoked, error) {
	if s.Mesh == nil || s.Self.Membership.Loopback {
		return nil, model.Fail(model.CodeRefused, "this peer is in no cluster, so there is no membership to revoke: "+
			"the peers of one user on one machine share a key")
	}
	if member.IsTokenID(q.ID) {
		return s.Mesh.RevokeToken(ctx, q.ID, slices.Contains(q.Filters, "members"))
	}
	p, err := peer.Decode(q.ID)
	if err != nil {
		rows, err := s.Mesh.AllMembers(ctx)
		if err != nil {
			return nil, err
		}
		var ids []string
		for _, r := range rows.Rows {
			if r.PeerID != "" {
				ids = append(ids, r.PeerID)
			}
		}
		id, err := inspect.Resolve("node", q.ID, ids)
		if err != nil {
			return nil, err
		}
		if p, err = peer.Decode(id); err != nil {
			return nil, err
		}
	}
	return s.Mesh.Revoke(ctx, p)
}
