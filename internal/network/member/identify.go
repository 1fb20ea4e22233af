package member

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	ma "github.com/multiformats/go-multiaddr"
	mss "github.com/multiformats/go-multistream"
)

// WithoutID reports whether s is the multiaddr of a TCP port that does not say which peer is there.
func WithoutID(s string) bool {
	a, err := ma.NewMultiaddr(s)
	return err == nil && len(a) == 2 && a[1].Code() == ma.P_TCP
}

// errIdentified ends a handshake that has served its purpose.
var errIdentified = errors.New("the peer has shown its ID")

// Identify returns the ID that the peer at a TCP address shows. The answer proves nothing, and this
// peer shows no certificate for it: the handshake of the dial that follows checks ID and membership.
func (m *Membership) Identify(ctx context.Context, at ma.Multiaddr) (id peer.ID, err error) {
	identity, err := libp2ptls.NewIdentity(m.key)
	if err != nil {
		return "", err
	}
	dial := m.dial
	if dial == nil {
		dial = dialTCP
	}
	raw, err := dial(ctx, at)
	if err != nil {
		return "", err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	if err := mss.SelectProtoOrFail(Protocol, raw); err != nil {
		return "", fmt.Errorf("no raygo peer answers at %s: %w", at, err)
	}
	conf, keys := identity.ConfigForPeer("")
	m.explainClock(conf)
	chain(conf, keys, func(p peer.ID, _ *x509.Certificate) error {
		id = p
		return errIdentified
	})
	if err := tls.Client(raw, conf).HandshakeContext(ctx); id == "" {
		return "", fmt.Errorf("ask the peer at %s for its ID: %w", at, err)
	}
	return id, nil
}
