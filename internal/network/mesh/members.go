package mesh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/topic"
	"github.com/raygo/raygo/internal/network/wire"
)

// States of members as they are listed.
const (
	memberSelf      = "SELF"
	memberConnected = "CONNECTED"
	memberRevoked   = "EXPELLED"
	tokenRevoked    = "REVOKED"
)

// settleWait bounds how long a command of a key holder waits for members.
const settleWait = 5 * time.Second

// connectAllWait bounds how long a renewal dials members.
const connectAllWait = 2 * time.Minute

// Members lists this peer, those connected to it, and the peers and tokens on the deny list.
func (m *Mesh) Members() (*ipc.Rows[ipc.MemberRow], error) {
	if m == nil {
		return nil, model.Fail(model.CodeRefused, "this peer works alone: it is in no cluster")
	}
	rows := &ipc.Rows[ipc.MemberRow]{Rows: []ipc.MemberRow{}, Peers: ipc.Asked{Asked: 1, Answered: 1}}
	for _, c := range m.membership.Members() {
		row := ipc.MemberRow{
			PeerID: c.Peer.String(), Role: string(c.Role), State: memberConnected, Until: c.NotAfter,
			User: c.User, Token: c.Token,
		}
		if c.Self {
			row.State = memberSelf
		} else if len(m.host.Network().ConnsToPeer(c.Peer)) == 0 {
			continue
		}
		rows.Rows = append(rows.Rows, row)
	}
	tokens := map[string]ipc.MemberRow{}
	for _, d := range m.membership.AllDenied() {
		switch token, members := d.Token(); {
		case token == "":
			rows.Rows = append(rows.Rows, ipc.MemberRow{PeerID: d.Peer.String(), State: memberRevoked, Since: d.Since})
		case members:
			tokens[token] = ipc.MemberRow{Token: token, State: memberRevoked, Since: d.Since}
		case tokens[token].State == "":
			tokens[token] = ipc.MemberRow{Token: token, State: tokenRevoked, Since: d.Since}
		}
	}
	rows.Rows = slices.AppendSeq(rows.Rows, maps.Values(tokens))
	slices.SortFunc(rows.Rows, compareMembers)
	rows.Total = len(rows.Rows)
	return rows, nil
}

func compareMembers(x, y ipc.MemberRow) int {
	return cmp.Or(cmp.Compare(x.PeerID, y.PeerID), cmp.Compare(x.Token, y.Token))
}

// AllMembers is Members with the peers whose links are idle. Each of those describes itself.
func (m *Mesh) AllMembers(ctx context.Context) (*ipc.Rows[ipc.MemberRow], error) {
	rows, err := m.Members()
	if err != nil {
		return nil, err
	}
	listed := map[string]bool{}
	for i := range rows.Rows {
		listed[rows.Rows[i].PeerID] = true
	}
	idle := slices.DeleteFunc(m.Linked(), func(id string) bool { return listed[id] || !m.IsIdle(id) })
	take := func(id string, body []byte) error {
		var theirs ipc.Rows[ipc.MemberRow]
		if err := ipc.Unmarshal(body, &theirs); err != nil {
			return err
		}
		at := slices.IndexFunc(theirs.Rows, func(r ipc.MemberRow) bool { return r.PeerID == id })
		if at < 0 {
			return errors.New("it is not in its own list")
		}
		theirs.Rows[at].State = memberConnected
		rows.Rows = append(rows.Rows, theirs.Rows[at])
		return nil
	}
	errs := m.AskEach(ctx, idle, wire.OpLook, ipc.Marshal(&ipc.Query{Op: ipc.QueryMembers}), settleWait, take)

	missing := slices.Sorted(maps.Keys(errs))
	rows.Peers.Asked += len(idle)
	rows.Peers.Answered += len(idle) - len(missing)
	rows.Peers.Missing = missing[:min(len(missing), ipc.MaxMissing)]
	slices.SortFunc(rows.Rows, compareMembers)
	rows.Total = len(rows.Rows)
	return rows, nil
}

// terms are what a query asks of an invite or a token.
type terms struct {
	role  member.Role
	ttl   time.Duration
	user  string
	addrs []string
}

// termsOf parses the terms of a query, which has the role in its ID and the rest in its filters.
func termsOf(q *ipc.Query) (t terms, err error) {
	if t.role, err = member.ParseRole(q.ID); err != nil {
		return t, err
	}
	for _, f := range q.Filters {
		switch k, v, _ := strings.Cut(f, "="); {
		case k == "ttl":
			if t.ttl, err = time.ParseDuration(v); err != nil {
				return t, fmt.Errorf("%s: %w", q.Op, err)
			}
		case k == "user":
			t.user = v
		case k == "addr" && q.Op == ipc.QueryToken:
			t.addrs = append(t.addrs, v)
		default:
			return t, fmt.Errorf("%s: %q is neither ttl=DURATION nor user=NAME", q.Op, f)
		}
	}
	return t, nil
}

// needKey returns an error unless this peer holds the key of a cluster. The error's text ends with otherwise, which
// tells the user what else to try.
func (m *Mesh) needKey(otherwise string) error {
	switch {
	case m == nil || m.membership.Loopback:
		return model.Fail(model.CodeRefused, "this peer is in no cluster: "+
			"'raygo cluster create' makes the key of one, and raygo-peer --cluster-key FILE uses it")
	case m.inviter == nil:
		return model.Fail(model.CodeRefused,
			"this peer does not have the cluster's key: ask one that was started with --cluster-key, or %s", otherwise)
	}
	return nil
}

const giveKey = "give this command --cluster-key FILE"

// Invite makes an invite to the cluster, at a peer that has its key.
func (m *Mesh) Invite(q *ipc.Query) (*ipc.Invite, error) {
	t, err := termsOf(q)
	if err != nil {
		return nil, err
	}
	if err := m.needKey("use 'raygo cluster token --cluster-key FILE'"); err != nil {
		return nil, err
	}
	inv, err := m.inviter.NewFor(t.user, t.role, t.ttl)
	if err != nil {
		return nil, err
	}
	return &ipc.Invite{Text: inv.String(), Cluster: inv.ClusterID(), Role: string(inv.Role), Expires: inv.Expires}, nil
}

// Token makes a join token, at a peer that has the cluster's key.
func (m *Mesh) Token(q *ipc.Query) (*ipc.Token, error) {
	want, err := termsOf(q)
	if err != nil {
		return nil, err
	}
	if err := m.needKey(giveKey); err != nil {
		return nil, err
	}
	t, err := m.membership.Authority.NewToken(want.user, want.role, want.ttl, time.Now(), want.addrs)
	if err != nil {
		return nil, err
	}
	m.log.Info("made a join token", "token", t)
	return &ipc.Token{
		Text: t.String(), ID: t.ID(), Cluster: t.ClusterID(), Role: string(t.Role), User: t.User, Expires: t.Expires,
	}, nil
}

// Renew renews the certificates of all members that can be reached, and lists the members. It needs the cluster's key.
func (m *Mesh) Renew(ctx context.Context) (*ipc.Rows[ipc.MemberRow], error) {
	if err := m.needKey(giveKey); err != nil {
		return nil, err
	}
	m.connectAll(ctx)
	m.settle(ctx)
	return m.AllMembers(ctx)
}

// connectAll dials each running peer that has no connection. The keeper renews whom this peer has dialled. A failed
// dial ends no idle link: the list of members shows that the peer was not renewed.
func (m *Mesh) connectAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, connectAllWait)
	defer cancel()
	var dials sync.WaitGroup
	defer dials.Wait()
	slots := make(chan struct{}, maxAskedAtOnce)
	for _, p := range m.roster.unconnected() {
		slots <- struct{}{}
		if ctx.Err() != nil {
			return
		}
		dials.Go(func() {
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(ctx, settleWait)
			defer cancel()
			connect := func() error { return m.Links.Connect(ctx, p.addrs...) }
			if len(p.addrs) == 0 {
				connect = func() error { return m.Links.Awake(ctx, p.peer) }
			}
			if err := connect(); err != nil {
				m.log.Debug("dial a member to renew it", "peer", p.peer, "err", err)
			}
		})
	}
}

// settle exchanges deny lists and certificates with the connected members, and returns how many answered.
func (m *Mesh) settle(ctx context.Context) int {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	return m.keeper.Settle(ctx)
}

// newKeeper prepares the renewal of this peer's certificate and, if it has the cluster's key,
// invites.
func (m *Mesh) newKeeper() (err error) {
	s := m.membership
	m.keeper = member.NewKeeper(member.KeeperConfig{
		Host: m.host, Membership: s.Membership, Authority: s.Authority, Store: s.Store,
		Addrs: m.known.Addrs, TTL: s.TTL, Disk: m.cfg.Disk, Logger: m.log,
	})
	m.cfg.Registerer.MustRegister(s.Collector())
	if s.Authority != nil && !s.Loopback {
		m.inviter, err = member.NewInviter(member.InviterConfig{
			Authority: s.Authority, Membership: s.Membership, Store: s.Store, Addrs: m.Addrs, TTL: s.TTL,
			Logger: m.log,
		})
	}
	return err
}

// Revoke puts a peer on the deny list and tells the cluster. It needs the cluster's key.
func (m *Mesh) Revoke(ctx context.Context, p peer.ID) (*ipc.Revoked, error) {
	if m.roster.clientAdvert(p.String()) != nil {
		ctx, cancel := context.WithTimeout(ctx, settleWait)
		defer cancel()
		_ = m.Links.Awake(ctx, p.String()) // Only the certificate counts.
		if _, known := m.membership.CertificateOf(p); !known {
			return nil, model.Fail(model.CodeRefused,
				"client %s does not answer, so it is not known whose bridge it is: try again while it runs", p)
		}
	}
	if cert, ok := m.membership.CertificateOf(p); ok {
		p = cert.Member() // a client could replace any one of its bridges
	}
	return m.deny(ctx, &ipc.Revoked{PeerID: p.String()}, func() (member.DenyList, error) { return m.keeper.Revoke(p) })
}

// RevokeToken is Revoke for a token. With members, all who joined by it are revoked too.
func (m *Mesh) RevokeToken(ctx context.Context, token string, members bool) (*ipc.Revoked, error) {
	return m.deny(ctx, &ipc.Revoked{Token: token},
		func() (member.DenyList, error) { return m.keeper.RevokeToken(token, members) })
}

// deny calls sign for a new deny list, spreads that list, and fills in the rest of r from it.
func (m *Mesh) deny(ctx context.Context, r *ipc.Revoked, sign func() (member.DenyList, error)) (*ipc.Revoked, error) {
	if m.inviter == nil {
		return nil, fmt.Errorf("%w, or %s", member.ErrNoAuthority, giveKey)
	}
	if m.cfg.Client { // a bridge has just come: it learns the list, and countersigns for those who wait for that
		m.settle(ctx)
	}
	list, err := sign()
	if err != nil {
		return nil, err
	}
	m.tell(topic.Notice{Kind: topic.Denied, Body: list.Bytes()})
	if m.cfg.Client && m.settle(ctx) == 0 { // and it leaves next
		return nil, model.Fail(model.CodeRefused, "no remaining member received the new deny list, so nothing has "+
			"changed: use the address of a peer that stays in the cluster")
	}
	r.Cluster, r.Epoch, r.Denied = list.Cluster, list.Epoch, len(list.Peers)
	return r, nil
}
