// Package identity holds a peer's identity, and decides which jobs are the peer's own, and so run as its user. These
// are the jobs that this user submitted. On a machine of the cluster key's holders, their jobs count too.
package identity

import (
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
)

// Peer is who a peer is. It does not change once the peer has joined its cluster.
type Peer struct {
	ID         string
	Key        crypto.PrivKey
	Membership *member.Opened // nil for a peer that works alone
	// Reads says that the member has the read-only role.
	Reads bool
}

// Caller returns the identity and the rights of this machine's user.
func (p *Peer) Caller() member.Caller {
	if p.Membership == nil {
		return member.Caller{Identity: p.ID, HasKey: true}
	}
	return p.Membership.Caller()
}

// originText is what the Origin of a job signs.
func originText(id model.JobID, detached bool) []byte {
	text := "raygo origin of a job 1\x00" + id.String()
	if detached {
		text += " detached"
	}
	return []byte(text)
}

// SignOrigin states that this peer's user submitted a job.
func (p *Peer) SignOrigin(id model.JobID, detached bool) (*wire.Origin, error) {
	signature, err := p.Key.Sign(originText(id, detached))
	if err != nil {
		return nil, err
	}
	o := &wire.Origin{Peer: p.ID, Signature: signature}
	if p.Membership != nil {
		o.Certificate = p.Membership.Certificate().Bytes()
	}
	return o, nil
}

// IsOwn reports whether a job that owner has described is one of this peer's own.
func (p *Peer) IsOwn(id model.JobID, info *wire.JobInfo, owner string) bool {
	o := info.Origin
	if o == nil || o.Peer != owner && !info.Detached { // only a detached job changes its owner
		return false
	}
	signer, err := peer.Decode(o.Peer)
	if err != nil {
		return false
	}
	key, err := signer.ExtractPublicKey()
	if err != nil {
		return false
	}
	if valid, err := key.Verify(originText(id, info.Detached), o.Signature); err != nil || !valid {
		return false
	}
	if o.Peer == p.ID {
		return true
	}
	cert, err := member.ParseCertificate(o.Certificate)
	if err != nil || cert.Peer != signer || p.Membership == nil || p.Membership.Denied(signer) {
		return false
	}
	// A job may run for longer than the certificate that it began with.
	if cert.Verify(p.Membership.ClusterPublic(), cert.NotBefore) != nil {
		return false
	}
	// The key gives access to every member's jobs, but not to the files on other people's machines.
	return cert.Caller().MayUse(p.Caller().Identity) && cert.Caller().SharesSecretsWith(p.Caller())
}
