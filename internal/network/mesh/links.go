package mesh

import (
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/link"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/scrape"
)

// newLinks prepares the links to other peers.
func (m *Mesh) newLinks() (*link.Mesh, error) {
	m.cfg.Registerer.MustRegister(scrape.Func(m.metrics))
	cfg := link.Config{
		Host: m.host, Hello: m.hello(), Release: m.cfg.Advert.Version, Handler: (*linkHandler)(m), Admit: m.admit,
		Bulk:       func(peer string, s network.Stream) { m.serveBulk(peer, s) },
		DialFailed: m.roster.dialFailed, Registerer: m.cfg.Registerer, Logger: m.log,
		Idling: (*linkHandler)(m), Strain: m.roster.strain, Measured: m.linkMeasured, Arriving: m.roster.markHeard,
	}
	if m.cfg.Host.Transport == nil { // a simulated network has no sockets
		cfg.DialLane = m.membership.DialLane
		cfg.Lane = func(peer string, s *link.Lane) { m.serveBulk(peer, s) }
	}
	return link.New(cfg)
}

// wireVersions is link.Hello.Versions of this build.
var wireVersions = [2]uint16{wire.Version, wire.Version}

// hello is what this peer says first on every link.
func (m *Mesh) hello() link.Hello {
	advert := m.roster.ownAdvert()
	return link.Hello{
		Versions: wireVersions, Cluster: m.membership.ClusterID(),
		Incarnation: m.incarnation, Advert: advert.Bytes(), Addrs: advert.Addrs,
	}
}

// admit accepts links from members only. Their roles are checked for each message.
func (m *Mesh) admit(c network.Conn) error {
	if _, ok := m.membership.RoleOf(c); !ok {
		return errors.New("it has shown no membership")
	}
	return nil
}

// linkHandler implements link.Handler and link.IdlePolicy.
type linkHandler Mesh

// Up registers a newly linked peer and what it offers.
func (h *linkHandler) Up(peer string, hello link.Hello) {
	m := (*Mesh)(h)
	role := m.RoleOf(peer)
	if !role.Allows(member.RoleClient) {
		return // a reader only asks questions
	}
	up, err := m.roster.up(peer, role, &hello)
	if err != nil {
		m.log.Warn("a peer's hello", "peer", peer, "err", err)
		m.Drop(peer, err.Error())
		return
	}
	if m.reads {
		return
	}
	m.cfg.Handler.LinkUp(peer, role, up)
	m.askSoon()
	m.work.Go(func() { m.compareClocks(peer) })
}

// Down handles the end of a link: it fails the open questions to the peer and tells the Handler. It reports the peer
// dead if that has said goodbye or was revoked.
func (h *linkHandler) Down(peer, reason string) {
	m := (*Mesh)(h)
	left := m.roster.down(peer)
	m.asks.peerGone(peer)
	m.Swarm.Forget(peer)
	m.cfg.Handler.LinkDown(peer, reason)
	m.askSoon()
	revoked := func(d member.Denied) bool { return d.Peer.String() == peer }
	switch {
	case left:
		m.cfg.Handler.PeerDead(&msg.PeerDead{Peer: peer, Reason: "it left", Exited: true})
	case slices.ContainsFunc(m.membership.AllDenied(), revoked):
		m.cfg.Handler.PeerDead(&msg.PeerDead{Peer: peer, Reason: "its membership was revoked", Refused: true})
	}
}

func (m *Mesh) linkMeasured(peer string, rtt time.Duration) {
	if !m.reads {
		m.cfg.Handler.LinkMeasured(peer, rtt)
	}
}

// Frames dispatches a peer's frames.
func (h *linkHandler) Frames(peer string, c link.Class, frames [][]byte) {
	m := (*Mesh)(h)
	var err error
	if c == link.Task {
		m.roster.markHeard(peer)
		err = m.cfg.Handler.Frames(peer, frames)
	} else {
		for _, frame := range frames {
			if err = m.controlFrame(peer, frame); err != nil {
				break
			}
		}
	}
	if err != nil {
		m.log.Warn("a peer broke the protocol", "peer", peer, "err", err)
		m.Links.Ban(peer, err.Error())
	}
}

// controlFrame handles one frame of a control stream.
func (m *Mesh) controlFrame(peer string, frame []byte) error {
	k, body, err := wire.KindOf(frame)
	if err != nil {
		return err
	}
	switch k {
	case wire.KindGossip:
		m.roster.tell(&gossip.Frame{From: peer, Bytes: body})
	case wire.KindAsk:
		var q wire.Ask
		if err := wire.Decoded(body, &q); err != nil {
			return err
		}
		m.asked(peer, &q)
	case wire.KindAnswer:
		var a wire.Answer
		if err := wire.Decoded(body, &a); err != nil {
			return err
		}
		m.asks.answered(peer, &a)
	}
	return nil
}
