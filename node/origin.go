package node

import (
	"github.com/libp2p/go-libp2p/core/peer"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/wire"
)

// A peer's own jobs run as its user: those that this user submitted, and those of holders of the
// cluster's key. This file decides which they are.

// originText is what the Origin of a job signs.
func originText(id raygo.JobID, detached bool) []byte {
	text := "raygo origin of a job 1\x00" + id.String()
	if detached {
		text += " detached"
	}
	return []byte(text)
}

// signOrigin states that this peer's user submitted a job.
func (n *Node) signOrigin(id raygo.JobID, detached bool) (*wire.Origin, error) {
	signature, err := n.key.Sign(originText(id, detached))
	if err != nil {
		return nil, err
	}
	o := &wire.Origin{Peer: n.id, Signature: signature}
	if n.membership != nil {
		o.Certificate = n.membership.Certificate().Bytes()
	}
	return o, nil
}

// isOwn reports whether a job that owner has described is one of this peer's own.
func (n *Node) isOwn(id raygo.JobID, info *wire.JobInfo, owner string) bool {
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
	if o.Peer == n.id {
		return true
	}
	cert, err := member.ParseCertificate(o.Certificate)
	if err != nil || cert.Peer != signer || n.membership == nil || n.membership.Denied(signer) {
		return false
	}
	// A job may run for longer than the certificate that it began with.
	return cert.Verify(n.membership.ClusterPublic(), cert.NotBefore) == nil && cert.Caller().MayUse(n.self().Identity)
}
