package mesh

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
)

// The core's table says who is there. This file enters the remembered peers into it, and reads it.

// Recall tells the core's table which peers had left according to an earlier run. Call it before
// Run.
func (m *Mesh) Recall() {
	if m == nil {
		return
	}
	for _, p := range m.known.ranked(time.Now()) {
		if p.Left {
			m.cfg.Handler.PeerDead(p.evidence())
		}
	}
}

// evidence returns the event that tells the core's table why a remembered peer has no link, as far as is known.
func (p *knownPeer) evidence() *msg.PeerDead {
	switch {
	case !p.ForGood.IsZero():
		return goneByNotice(p.Peer, p.notice())
	case p.Left:
		return &msg.PeerDead{Peer: p.Peer, Incarnation: p.Incarnation, Notice: msg.ProofGoodbye, Reason: "it left"}
	}
	return &msg.PeerDead{Peer: p.Peer, Incarnation: p.Incarnation}
}

// meetTime is how long a link may take to a peer that gossip has named.
const meetTime = 10 * time.Second

// enterUnmet tells the core's table of remembered peers without a link, if the table lacks their latest run or their
// goodbye. Peers seen within meetTime are skipped, because their link may still come.
func (m *Mesh) enterUnmet(now time.Time) {
	for _, p := range m.known.rankedAway(now) {
		if now.Sub(p.Seen) < meetTime {
			continue
		}
		row := m.cfg.Handler.Presence(p.Peer)
		if row.Incarnation < p.Incarnation || p.Left && row.Missed() {
			m.cfg.Handler.PeerDead(p.evidence())
		}
	}
}

// isAwaited reports whether a peer is unreachable, and its grace period runs.
func (m *Mesh) isAwaited(id string) bool {
	p := m.cfg.Handler.Presence(id)
	return p.WaitedFor() && !p.Since.IsZero() && !p.TookLeave
}

// lost lists the remembered members that are absent without an explanation, sorted. One of them may run jobs behind a
// partition, or have their history on its disk. Entries without an incarnation are skipped: 0.1.0 wrote
// them, and did not record who has left.
func (m *Mesh) lost() []string {
	lost := m.unlinked(func(p *knownPeer) bool {
		return p.Incarnation != 0 && m.cfg.Handler.Presence(p.Peer).Missed() && !m.isRevoked(p.Peer)
	})
	slices.Sort(lost)
	return lost
}

// Lost lists the members that are absent without an explanation. A client is away too often to know
// who has left, so it asks one of the peers in responsive.
func (m *Mesh) Lost(ctx context.Context, responsive []string) []string {
	if m == nil {
		return nil
	}
	if m.cfg.Client {
		if a := m.askOfLost(ctx, responsive, &wire.LostAsk{}); a != nil {
			return slices.DeleteFunc(a.Lost, m.IsLinked)
		}
		if m.Joined() {
			return nil
		}
	}
	return m.lost()
}

// MayReturn lists the members without a link that are not gone for good: those that are remembered, and those
// that the core depends on without having met them.
func (m *Mesh) MayReturn() []string {
	if m == nil {
		return nil
	}
	all := m.Absent()
	for _, p := range m.cfg.Handler.Unmet() {
		if p.MayReturn() && !m.known.Has(p.Peer) {
			all = append(all, p.Peer)
		}
	}
	return all
}

func (m *Mesh) isRevoked(id string) bool {
	p, err := peer.Decode(id)
	return err == nil && m.membership.Revoked(p)
}
