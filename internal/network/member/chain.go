package member

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Every certificate leads to the cluster's key by one of four chains:
//
//	direct       cluster → certificate
//	provisional  cluster → grant → certificate, signed with the token
//	admitted     cluster → grant → provisional certificate, countersigned with the admission key
//	delegated    any of those → certificate of one more process, signed by that member
//
// No link of a chain gives more rights or more time than the one before it allows.

// errExceeds refuses a certificate that claims more than its signer may give.
var errExceeds = fmt.Errorf("%w: it claims more than its signer may give", ErrSignature)

func (c Certificate) provisional() bool { return c.Grant != nil }
func (c Certificate) admitted() bool    { return c.Basis != nil && c.Basis.Peer == c.Peer }
func (c Certificate) delegated() bool   { return c.Basis != nil && c.Basis.Peer != c.Peer }

// Member is the peer whose membership the certificate shows. That is its holder, unless the holder
// is one more process of a client.
func (c Certificate) Member() peer.ID {
	if c.delegated() {
		return c.Basis.Peer
	}
	return c.Peer
}

// grant is the grant in the certificate's chain, or nil.
func (c Certificate) grant() *Grant {
	if c.Basis != nil {
		return c.Basis.grant()
	}
	return c.Grant
}

// verifySignature checks the whole chain, but not whether the certificate is valid now.
func (c Certificate) verifySignature(clusterPub []byte) error {
	switch {
	case len(clusterPub) != ed25519.PublicKeySize:
		return fmt.Errorf("the cluster's public key has %d bytes, not %d", len(clusterPub), ed25519.PublicKeySize)
	case c.Cluster != ClusterID(clusterPub):
		return ErrCluster
	}
	signer, err := c.signer(clusterPub)
	if err != nil {
		return err
	}
	if !ed25519.Verify(signer, c.signed(), c.Sig) {
		return ErrSignature
	}
	return nil
}

// signer checks the chain above the certificate, and returns the key that may have signed it.
func (c Certificate) signer(clusterPub []byte) (ed25519.PublicKey, error) {
	if c.Grant == nil && c.Basis == nil {
		return clusterPub, nil
	}
	if c.Governs || c.Grant != nil && c.Basis != nil {
		return nil, errExceeds
	}
	if g := c.Grant; g != nil {
		if c.Role != g.Role || c.User != g.User || c.Token != g.ID() || c.NotAfter.After(g.Expires) {
			return nil, errExceeds
		}
		return g.Key, g.verify(clusterPub)
	}
	b := c.Basis
	if c.User != b.User || c.Token != b.Token || b.delegated() {
		return nil, errExceeds
	}
	if err := b.verifySignature(clusterPub); err != nil {
		return nil, err
	}
	if c.admitted() {
		if !b.provisional() || c.Role != b.Role || c.NotAfter.After(b.Grant.Expires.Add(DefaultTTL)) {
			return nil, errExceeds
		}
		return b.Grant.Admission, nil
	}
	if c.Role == RolePeer || !b.Role.Allows(c.Role) || c.NotAfter.After(b.NotAfter) {
		return nil, errExceeds
	}
	return keyOf(b.Peer)
}

// keyOf returns the public key that a peer's ID contains.
func keyOf(p peer.ID) (ed25519.PublicKey, error) {
	key, err := p.ExtractPublicKey()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSignature, err)
	}
	raw, err := key.Raw()
	if err != nil || key.Type() != crypto.Ed25519 {
		return nil, fmt.Errorf("%w: peer %s has no Ed25519 key", ErrSignature, p)
	}
	return raw, nil
}

// like returns an unsigned certificate with the rights of c, valid from now until the given time.
func (c Certificate) like(now, until time.Time) Certificate {
	return Certificate{
		Cluster: c.Cluster, Peer: c.Peer, Role: c.Role, User: c.User, Token: c.Token,
		NotBefore: time.Unix(now.Add(-skew).Unix(), 0), NotAfter: time.Unix(until.Unix(), 0),
	}
}

// delegate lets the peer p act as the client that has this certificate and key.
func (c Certificate) delegate(key crypto.PrivKey, p peer.ID, now time.Time) (Certificate, error) {
	if c.delegated() {
		return Certificate{}, errors.New("a delegated certificate cannot be passed on")
	}
	d := c.like(now, c.NotAfter)
	d.Peer, d.Basis = p, &c
	if d.Role == RolePeer {
		d.Role = RoleClient
	}
	var err error
	d.Sig, err = key.Sign(d.signed())
	return d, err
}
