package mesh

import (
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/process/launch"
)

// The receiver decides what a member may do. It uses the role in the member's certificate, never
// what the member says about itself.

// RoleOf returns a member's role, or "" if it is no longer a member. One that we never met has
// the role of its advert: its messages come through members that checked it.
func (m *Mesh) RoleOf(id string) member.Role {
	p, err := peer.Decode(id)
	if err != nil {
		return ""
	}
	if cert, ok := m.membership.CertificateOf(p); ok {
		return cert.Role
	}
	if m.host.Network().Connectedness(p) == network.Connected {
		return "" // revoked, or its certificate has lapsed
	}
	return roleIn(m.roster.clientAdvert(id))
}

// roleIn returns the role of a member whose advert has c, which is nil for a peer.
func roleIn(c *gossip.Client) member.Role {
	if c == nil || c.Role == string(member.RolePeer) {
		return member.RolePeer
	}
	return member.RoleClient
}

// mayStore reports whether a peer may keep records of the hash table and sign
// them.
func (m *Mesh) mayStore(p peer.ID) bool {
	cert, known := m.membership.CertificateOf(p)
	return !known || cert.Role.Allows(member.RoleClient)
}

// closedToReaders wraps the host for services that readers must not use.
func (m *Mesh) closedToReaders() host.Host { return &guardedHost{m.host, m.membership.Membership} }

// guardedHost lets only clients and peers reach its stream handlers.
type guardedHost struct {
	host.Host
	membership *member.Membership
}

// SetStreamHandler guards a handler.
func (h *guardedHost) SetStreamHandler(p protocol.ID, handle network.StreamHandler) {
	h.Host.SetStreamHandler(p, h.membership.Guard(member.RoleClient, handle))
}

// SetStreamHandlerMatch guards a handler of several protocols.
func (h *guardedHost) SetStreamHandlerMatch(p protocol.ID, match func(protocol.ID) bool, handle network.StreamHandler) {
	h.Host.SetStreamHandlerMatch(p, match, h.membership.Guard(member.RoleClient, handle))
}

// offerOf removes the resources from an advert unless the member is a peer that isolates tasks well
// enough.
func (m *Mesh) offerOf(a *gossip.Advert, role member.Role) *gossip.Advert {
	enough := launch.Tier(a.Tier).AtLeast(launch.Tier(m.cfg.RequireIsolation))
	if role == member.RolePeer && enough || a.Totals == nil {
		return a
	}
	nothing := *a
	nothing.Totals = nil
	return &nothing
}

// mayAsk returns an error if the member's role does not allow the question.
func (m *Mesh) mayAsk(peer string, op wire.Op) error {
	role := m.RoleOf(peer)
	if role.Allows(member.RoleClient) || op == wire.OpQuery || op == wire.OpLook || op == wire.OpQueryAll ||
		op == wire.OpClock {
		return nil
	}
	return m.notOpen(role)
}

// MayQuery returns an error if a member's role does not allow an operation of ipc.Query.
func (m *Mesh) MayQuery(peer, op string) error {
	role := m.RoleOf(peer)
	switch {
	case role.Allows(member.RoleClient):
		return nil
	case role.Allows(member.RoleRead):
		switch op {
		case ipc.QueryStatus, ipc.QueryTasks, ipc.QueryObjects, ipc.QueryNodes, ipc.QueryWorkers, ipc.QueryJobs,
			ipc.QuerySummary, ipc.QueryTask, ipc.QueryObject, ipc.QueryExplain, ipc.QueryLogs, ipc.QueryTimeline,
			ipc.QueryMemory, ipc.QueryResources, ipc.QueryMembers,
			ipc.QueryFunctions, ipc.QueryStream, ipc.QuerySeries, ipc.QueryActors, ipc.QueryGroups:
			return nil
		}
	}
	return m.notOpen(role)
}

// notOpen returns the error for a question that a role does not allow.
func (m *Mesh) notOpen(role member.Role) error {
	if role == "" {
		return model.Fail(model.CodeRefused, "peer %s refuses: the caller is no longer a member", m.id)
	}
	return model.Fail(model.CodeRefused,
		"the role %s is read-only: an invite of role client or peer is needed", role)
}

// CallerAt returns the identity and rights in a member's certificate, or the zero Caller for a malformed ID.
func (m *Mesh) CallerAt(id string) member.Caller {
	p, err := peer.Decode(id)
	if err != nil {
		return member.Caller{}
	}
	c, _ := m.membership.CertificateOf(p)
	return c.Caller()
}

// Submitter returns the identity that a job of the member owner belongs to. says is the identity that the owner states.
// It is believed only from a peer or a holder of the cluster's key; otherwise the owner's own counts.
func (m *Mesh) Submitter(owner, says string) string {
	if w := m.CallerAt(owner); says == "" || m.RoleOf(owner) != member.RolePeer && !w.HasKey {
		return w.Identity
	}
	return says
}
