package mesh

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/gossip/topic"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/sdk/ipc"
)

// States of members as they are listed.
const (
	memberSelf      = "SELF"
	memberConnected = "CONNECTED"
	memberExpelled  = "EXPELLED"
)

// Members lists this peer, those connected to it, and those that were expelled.
func (m *Mesh) Members() (*ipc.Rows[ipc.MemberRow], error) {
	if m == nil {
		return nil, raygo.Fail(raygo.CodeRefused, "this peer works alone: it is in no cluster")
	}
	rows := &ipc.Rows[ipc.MemberRow]{Rows: []ipc.MemberRow{}, Peers: ipc.Asked{Asked: 1, Answered: 1}}
	for _, c := range m.membership.Members() {
		row := ipc.MemberRow{PeerID: c.Peer.String(), Role: string(c.Role), State: memberConnected, Until: c.NotAfter}
		if c.Self {
			row.State = memberSelf
		} else if len(m.host.Network().ConnsToPeer(c.Peer)) == 0 {
			continue
		}
		rows.Rows = append(rows.Rows, row)
	}
	for _, d := range m.membership.DenyList().Peers {
		rows.Rows = append(rows.Rows, ipc.MemberRow{PeerID: d.Peer.String(), State: memberExpelled, Since: d.Since})
	}
	slices.SortFunc(rows.Rows, func(x, y ipc.MemberRow) int { return cmp.Compare(x.PeerID, y.PeerID) })
	rows.Total = len(rows.Rows)
	return rows, nil
}

// Invite makes an invite to the cluster, at a peer that has its key.
func (m *Mesh) Invite(q *ipc.Query) (*ipc.Invite, error) {
	role, err := member.ParseRole(q.ID)
	if err != nil {
		return nil, err
	}
	var ttl time.Duration
	user := ""
	for _, f := range q.Filters {
		switch k, v, _ := strings.Cut(f, "="); k {
		case "ttl":
			if ttl, err = time.ParseDuration(v); err != nil {
				return nil, fmt.Errorf("invite: %w", err)
			}
		case "user":
			user = v
		default:
			return nil, fmt.Errorf("invite: %q is neither ttl=DURATION nor user=NAME", f)
		}
	}
	switch {
	case m == nil || m.membership.Loopback:
		return nil, raygo.Fail(raygo.CodeRefused, "this peer is in no cluster: "+
			"'raygo cluster create' makes the key of one, and raygo-peer --cluster-key FILE uses it")
	case m.inviter == nil:
		return nil, raygo.Fail(raygo.CodeRefused,
			"this peer does not have the cluster's key: ask one that was started with --cluster-key")
	}
	inv, err := m.inviter.NewFor(user, role, ttl)
	if err != nil {
		return nil, err
	}
	return &ipc.Invite{Text: inv.String(), Cluster: inv.ClusterID(), Role: string(inv.Role), Expires: inv.Expires}, nil
}

// newKeeper prepares the renewal of this peer's certificate and, if it has the cluster's key,
// invites.
func (m *Mesh) newKeeper() (err error) {
	s := m.membership
	m.keeper = member.NewKeeper(member.KeeperConfig{
		Host: m.host, Membership: s.Membership, Authority: s.Authority, Store: s.Store,
		Addrs: m.known.Addrs, Logger: m.log,
	})
	m.cfg.Registerer.MustRegister(s.Collector())
	if s.Authority != nil && !s.Loopback {
		m.inviter, err = member.NewInviter(member.InviterConfig{
			Authority: s.Authority, Membership: s.Membership, Store: s.Store, Addrs: m.Addrs, Logger: m.log,
		})
	}
	return err
}

// Expel puts a peer on the deny list and tells the cluster. It needs the cluster's key.
func (m *Mesh) Expel(p peer.ID) (*ipc.Revoked, error) {
	list, err := m.keeper.Expel(p)
	if err != nil {
		return nil, err
	}
	m.tell(topic.Notice{Kind: topic.Denied, Body: list.Bytes()})
	return &ipc.Revoked{PeerID: p.String(), Cluster: list.Cluster, Epoch: list.Epoch, Denied: len(list.Peers)}, nil
}
