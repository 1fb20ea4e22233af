package member

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/beat"
)

const (
	// WarnAhead is how long before a certificate or token ends the warnings begin.
	WarnAhead = 30 * day

	maxRefusals  = 64 // remembered; more are only counted
	refusalShown = 3 * time.Minute
	// shortLived is the age below which a connection that ends may have been refused.
	shortLived = 5 * time.Second
	// inquireEvery is the least time between two questions why that happened.
	inquireEvery = 5 * time.Second
)

// errOlderRelease is the reason that a member cannot give itself.
var errOlderRelease = errors.New("it runs a release of raygo that is too old for this peer: upgrade it")

// Refusal is a recent handshake that failed because of a certificate.
type Refusal struct {
	Peer  peer.ID
	Err   error
	There bool // that peer refused this one; otherwise it was refused here

	at time.Time
}

// noteRefusal remembers a refusal, and reports whether it is new.
func (m *Membership) noteRefusal(r Refusal) bool {
	r.at = m.now()
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.refusals, func(_ peer.ID, old Refusal) bool { return r.at.Sub(old.at) > refusalShown })
	_, known := m.refusals[r.Peer]
	if !known && len(m.refusals) >= maxRefusals {
		return false
	}
	m.refusals[r.Peer] = r
	return !known
}

// Refusals lists the refusals of the last minutes, the latest for each peer.
func (m *Membership) Refusals() []Refusal {
	now := m.now()
	m.mu.Lock()
	defer m.mu.Unlock()
	all := slices.SortedFunc(maps.Values(m.refusals), func(x, y Refusal) int { return compareIDs(x.Peer, y.Peer) })
	return slices.DeleteFunc(all, func(r Refusal) bool { return now.Sub(r.at) > refusalShown })
}

// Warnings says what of this certificate has ended or will end soon, and what to do. The texts name
// days, so that those of many members are the same.
func (c Certificate) Warnings(now time.Time) (all []string) {
	const renew = "run 'raygo cluster renew --cluster-key FILE' on any member"
	left, ends := c.NotAfter.Sub(now), date(c.NotAfter)
	switch {
	case c.Governs:
	case left <= 0 && c.provisional():
		all = append(all, "membership ended with its join token on "+ends+": start the peer with a new token")
	case left <= 0:
		all = append(all, "membership expired on "+ends+": start a peer with --cluster-key that this one knows, "+
			"or join with a token or an invite")
	case left < WarnAhead:
		all = append(all, "membership ends on "+ends+" unless the cluster's key renews it: "+renew)
	}
	g := c.grant()
	if g == nil {
		return all
	}
	// A token that was made for a few days is meant to end.
	lifetime, left := g.Expires.Sub(g.Issued), g.Expires.Sub(now)
	if lifetime >= 7*day && left > 0 && left < min(WarnAhead, lifetime/2) {
		all = append(all, fmt.Sprintf("join token %s expires on %s, and no machine can join by it after that: "+
			"make another with 'raygo cluster token'", g.ID(), date(g.Expires)))
	}
	return all
}

func date(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// ended is told of every connection that ends. TLS lets the dialler finish first, so a refusal by the
// other end looks like a connection that ends at once.
func (k *Keeper) ended(_ network.Network, c network.Conn) {
	if c.Stat().Direction != network.DirOutbound || time.Since(c.Stat().Opened) > shortLived {
		return
	}
	select {
	case k.endedAtOnce <- c:
	default:
	}
}

// inquiring asks members why they ended connections at once, by the protocol for newcomers.
func (k *Keeper) inquiring(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case c := <-k.endedAtOnce:
			k.inquire(ctx, c)
		}
		if !beat.Sleep(ctx, inquireEvery) {
			return
		}
	}
}

// inquire asks the member at the other end of an ended connection why it refuses this peer, and records the answer. If
// the member issues a certificate in place of a lapsed one, it takes that.
func (k *Keeper) inquire(ctx context.Context, c network.Conn) {
	p, own := c.RemotePeer(), k.m.Certificate()
	if k.m.Denied(p) {
		return
	}
	cert, err := k.m.joiner(own).askAt(ctx, c.RemoteMultiaddr().String()+"/p2p/"+p.String())
	switch {
	case ctx.Err() != nil:
		return
	case err == nil && own.validAt(k.m.now()) != nil: // it had lapsed, and that member holds the key
		if err := k.takeCertificate(cert); err != nil {
			k.log.Warn("take the certificate that a member issued", "peer", p, "err", err)
		}
		return
	case errors.Is(err, errNoAnswer) && !own.firstForm():
		err = errOlderRelease
	case !errors.Is(err, ErrNotAdmitted):
		return
	}
	if k.m.noteRefusal(Refusal{Peer: p, Err: err, There: true}) {
		k.log.Warn("a member refuses this peer", "peer", p, "why", err)
	}
}
