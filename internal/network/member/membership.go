package member

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
)

// MaxMembers bounds the members whose certificates are remembered, which are
// those connected and those that were within the last minutes.
const MaxMembers = 16384

// ErrTooManyMembers refuses a handshake when MaxMembers are remembered.
var ErrTooManyMembers = errors.New("this peer has reached its limit of members")

// Membership is a peer's place in a cluster: its own certificate, the cluster's
// public key, who was revoked, and what connected members have shown. It is
// safe for concurrent use.
type Membership struct {
	key     crypto.PrivKey
	self    peer.ID
	pub     []byte // the cluster's
	cluster string
	now     func() time.Time
	// joining is a semaphore for the newcomers that are being answered.
	joining chan struct{}
	count   counts
	dial    Dialer // nil: TCP
	// acceptLane is what AcceptLanes was given, or nil.
	acceptLane atomic.Pointer[func(peer.ID, net.Conn)]

	mu       sync.Mutex
	cert     Certificate
	identity *libp2ptls.Identity // made from cert
	// denied is the deny list in force.
	denied DenyList
	// rivals are other deny lists that name somebody whom denied does not, and count too: see addRival.
	rivals []DenyList
	// admission is the key that countersigns provisional certificates, or nil if this peer has not got it.
	admission *admission
	// refusals has the latest failed handshake with each peer, for warnings.
	refusals map[peer.ID]Refusal
	// known has the certificates that members have shown. None of them is revoked.
	known map[peer.ID]shown
	// ousted says when a deny list took each member out of known. It has at most MaxMembers.
	ousted map[peer.ID]time.Time
	// renewed has the QUIC transports, which must be told of each new certificate.
	renewed map[*quicTransport]struct{}
	// admits decides about newcomers with an invite. It is nil unless this peer holds the cluster's key.
	admits *Inviter
}

// shown is the certificate that a member last presented, and when.
type shown struct {
	cert Certificate
	at   time.Time
}

// Member is a member that this peer knows from a handshake.
type Member struct {
	Peer        peer.ID
	Role        Role
	NotAfter    time.Time // of the certificate it showed last
	Self        bool
	User, Token string // as in its certificate
}

// New makes the membership of the peer that has key.
func New(key crypto.PrivKey, clusterPub []byte, cert Certificate) (*Membership, error) {
	self, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("make a membership: %w", err)
	}
	m := &Membership{
		key: key, self: self, pub: bytes.Clone(clusterPub), cluster: ClusterID(clusterPub), now: time.Now,
		joining: make(chan struct{}, maxJoins),
		denied:  DenyList{Cluster: ClusterID(clusterPub)},
		ousted:  map[peer.ID]time.Time{},
		known:   map[peer.ID]shown{}, renewed: map[*quicTransport]struct{}{}, refusals: map[peer.ID]Refusal{},
	}
	if err := m.Renew(cert); err != nil {
		return nil, err
	}
	return m, nil
}

// ClusterID names the cluster.
func (m *Membership) ClusterID() string { return m.cluster }

// ClusterPublic is the cluster's public key.
func (m *Membership) ClusterPublic() []byte { return bytes.Clone(m.pub) }

// Peer is the ID of the peer whose membership it is.
func (m *Membership) Peer() peer.ID { return m.self }

// Certificate is the peer's certificate.
func (m *Membership) Certificate() Certificate {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cert
}

// Role is the peer's own role.
func (m *Membership) Role() Role { return m.Certificate().Role }

// Renew replaces the certificate: handshakes that begin from here on show the
// new one, connections stay.
func (m *Membership) Renew(cert Certificate) error {
	if err := cert.Verify(m.pub, m.now()); err != nil {
		return fmt.Errorf("take a certificate of membership: %w", err)
	}
	if cert.Peer != m.self {
		return fmt.Errorf("take a certificate of membership: it is for %s, this peer is %s: %w",
			cert.Peer, m.self, ErrOtherPeer)
	}
	id, err := newIdentity(m.key, cert)
	if err != nil {
		return fmt.Errorf("take a certificate of membership: %w", err)
	}
	m.mu.Lock()
	m.cert, m.identity = cert, id
	transports := slices.Collect(maps.Keys(m.renewed))
	m.mu.Unlock()
	for _, t := range transports {
		if e := t.renew(); e != nil {
			err = errors.Join(err, fmt.Errorf("show the new certificate of membership on QUIC: %w", e))
		}
	}
	return err
}

// Deny puts a deny list in force. A list that is not the cluster's, or older than the one in force,
// is refused; repeating the current list is allowed. It does not close connections: the Keeper
// does.
func (m *Membership) Deny(list DenyList) error {
	if list.Epoch == 0 && len(list.Peers) == 0 {
		return nil
	}
	if err := list.Verify(m.pub); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case bytes.Equal(list.Sig, m.denied.Sig):
		return nil
	case !list.after(m.denied):
		return fmt.Errorf("epoch %d, in force is %d: %w", list.Epoch, m.denied.Epoch, ErrOldDenyList)
	}
	before := m.denied
	m.denied = list
	m.addRival(before)
	return nil
}

// DenyList is the list in force.
func (m *Membership) DenyList() DenyList {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.denied
}

// Denied reports whether a peer was revoked.
func (m *Membership) Denied(p peer.ID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.denies(p)
}

// Revoked is like Denied, but also knows those who were revoked with their token, if they were connected
// then and that is less than an hour ago.
func (m *Membership) Revoked(p peer.ID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, ousted := m.ousted[p]
	return ousted || m.denies(p)
}

// Check checks that cert makes p a member. It remembers a valid certificate for RoleOf.
func (m *Membership) Check(p peer.ID, cert Certificate) error {
	now := m.now()
	if err := cert.Verify(m.pub, now); err != nil {
		return err
	}
	if cert.Peer != p {
		return ErrOtherPeer
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.revocation(cert); err != nil {
		return err
	}
	before, ok := m.known[p]
	if !ok && len(m.known) >= MaxMembers {
		return ErrTooManyMembers
	}
	if old := before.cert; ok && old.NotBefore.After(cert.NotBefore) && now.Before(old.NotAfter) && !old.provisional() {
		cert = before.cert // keep the newer certificate
	}
	m.known[p] = shown{cert: cert, at: now}
	delete(m.ousted, p)
	return nil
}

// RoleOf is the role of the member at the other end of a connection; ok is
// false when it is no member any more: revoked, or its certificate lapsed.
func (m *Membership) RoleOf(c network.Conn) (role Role, ok bool) {
	cert, ok := m.CertificateOf(c.RemotePeer())
	return cert.Role, ok
}

// CertificateOf is the certificate that a member showed last, if it is good.
func (m *Membership) CertificateOf(p peer.ID) (Certificate, bool) {
	now := m.now()
	m.mu.Lock()
	defer m.mu.Unlock()
	s, ok := m.known[p]
	if !ok || !now.Before(s.cert.NotAfter) {
		return Certificate{}, false
	}
	return s.cert, true
}

// Guard wraps a stream handler. It resets streams from peers that do not have at least the role
// need.
func (m *Membership) Guard(need Role, handle network.StreamHandler) network.StreamHandler {
	return func(s network.Stream) {
		if r, ok := m.RoleOf(s.Conn()); !ok || !r.Allows(need) {
			_ = s.Reset()
			return
		}
		handle(s)
	}
}

// Members are this peer and those that it knows from handshakes, in the order
// of their IDs.
func (m *Membership) Members() []Member {
	now := m.now()
	m.mu.Lock()
	defer m.mu.Unlock()
	all := []Member{m.cert.listed(true)}
	for p, s := range m.known {
		if p != m.self && now.Before(s.cert.NotAfter) {
			all = append(all, s.cert.listed(false))
		}
	}
	slices.SortFunc(all, func(x, y Member) int { return compareIDs(x.Peer, y.Peer) })
	return all
}

func (c Certificate) listed(self bool) Member {
	return Member{Peer: c.Peer, Role: c.Role, NotAfter: c.NotAfter, Self: self, User: c.User, Token: c.Token}
}

// sweep forgets members that are disconnected and were not seen lately. It returns the connected
// members whose certificates have expired.
func (m *Membership) sweep(connected func(peer.ID) bool) (lapsed []peer.ID) {
	now := m.now()
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.ousted, func(_ peer.ID, at time.Time) bool { return now.Sub(at) > time.Hour })
	for p, s := range m.known {
		switch {
		case !connected(p):
			if now.Sub(s.at) > sweepEvery {
				delete(m.known, p)
			}
		case !now.Before(s.cert.NotAfter):
			lapsed = append(lapsed, p)
		}
	}
	slices.SortFunc(lapsed, compareIDs)
	return lapsed
}

// current is the identity that a handshake shows.
func (m *Membership) current() *libp2ptls.Identity {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.identity
}
