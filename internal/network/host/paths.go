package host

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	ma "github.com/multiformats/go-multiaddr"
)

// Libp2p's relay connects a caller only to a peer that holds a reservation there. Reservations are made on demand, so
// a flat network pays nothing for them:
//
//	caller → relay    askFind, the target's ID
//	relay  → target   askReserve, the address from which the target is connected
//	target → relay    libp2p's reservation, and then granted
//	relay  → caller   granted, the address from which the caller is connected
//
// An answer thus proves that the whole path works. Each question has a stream of its own. A message is one byte and a
// body, which lasts to the end of the stream. A refusal is a reset.

// pathProtocol is the protocol of these questions.
const pathProtocol protocol.ID = "/raygo/path/1"

// The first byte of a message.
const (
	granted byte = iota
	askFind
	// askFindOrDial is askFind, but lets the relay reopen an idle connection to the target.
	askFindOrDial
	askReserve
	// askAdvertise tells a peer that the sender cannot dial it, and so keeps their connection open as its relay.
	askAdvertise
)

const (
	maxPathMessage = 512 // bytes
	// pathWait bounds a question, which may include a dial.
	pathWait = 4 * time.Second
	// maxOwnRelays is how many relays a peer advertises.
	maxOwnRelays = 3
)

var errNoPath = errors.New("no path")

// Cluster is what a host must know of the other members to use relays, or to be one. No method may block.
type Cluster interface {
	// MayCall reports whether a connected member's role lets it use a relay.
	MayCall(p peer.ID) bool
	// IsPeer reports whether a member is known, and is no client. Only such a one is called through a relay.
	IsPeer(p peer.ID) bool
	// Sought reports whether there is reason to look for a relay to a peer, and returns those that it advertises.
	Sought(p peer.ID) (relays []peer.ID, ok bool)
	// Addrs returns the addresses of a peer that is taken to run.
	Addrs(p peer.ID) []ma.Multiaddr
	// IsStrained reports whether this machine is so overloaded that a slow dial says nothing about the network.
	IsStrained() bool
}

// paths is a host's state for connections through relays.
type paths struct {
	cluster Cluster
	// relay is nil unless this host relays for others.
	relay *relayService

	mu sync.Mutex
	// searches has the peers for which a relay was sought lately.
	searches map[peer.ID]*search
	// proven has the relays that have led to some peer, the latest first.
	proven []peer.ID
	// own has the relays that have sent askAdvertise, the earliest first.
	own []peer.ID
}

// UseRelays lets Connect go through other members. If serves is set, this host also relays for them. Call it once, and
// then call Run. It does nothing with Config.NoRelay.
func (h *Host) UseRelays(cluster Cluster, serves bool) (err error) {
	if h.cfg.NoRelay {
		return nil
	}
	p := &paths{cluster: cluster, searches: map[peer.ID]*search{}}
	if serves {
		if p.relay, err = newRelayService(h, cluster); err != nil {
			return err
		}
	}
	h.paths.Store(p)
	h.SetStreamHandler(pathProtocol, h.answerPath)
	return nil
}

// askPath sends a question over a direct connection that exists, and returns the body of the answer.
func (h *Host) askPath(ctx context.Context, p peer.ID, question byte, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(network.WithNoDial(ctx, "one relay on a path"), pathWait)
	defer cancel()
	s, err := h.NewStream(ctx, p, pathProtocol)
	if err != nil {
		return nil, err
	}
	defer func() { _ = s.Reset() }()
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	if err := writePath(s, question, body); err != nil {
		return nil, err
	}
	kind, answer, err := readPath(s)
	if err == nil && kind != granted {
		err = errNoPath
	}
	return answer, err
}

func writePath(s network.Stream, kind byte, body []byte) error {
	if _, err := s.Write(append([]byte{kind}, body...)); err != nil {
		return err
	}
	return s.CloseWrite()
}

func readPath(r io.Reader) (kind byte, body []byte, err error) {
	b, err := io.ReadAll(io.LimitReader(r, maxPathMessage))
	if err != nil || len(b) == 0 {
		return 0, nil, errors.Join(errNoPath, err)
	}
	return b[0], b[1:], nil
}

// answerPath serves a stream of pathProtocol.
func (h *Host) answerPath(s network.Stream) {
	ctx, cancel := context.WithTimeout(context.Background(), pathWait)
	defer cancel()
	_ = s.SetDeadline(time.Now().Add(pathWait))
	question, body, err := readPath(s)
	if err == nil {
		err = h.grant(ctx, s.Conn(), question, body)
	}
	if err == nil {
		err = writePath(s, granted, s.Conn().RemoteMultiaddr().Bytes())
	}
	if err != nil {
		_ = s.Reset()
		return
	}
	_ = s.Close()
}

// grant does what a question asks for, if its sender may ask that.
func (h *Host) grant(ctx context.Context, c network.Conn, question byte, body []byte) error {
	p, from := h.paths.Load(), c.RemotePeer()
	switch {
	case relayedConn(c) || !p.cluster.MayCall(from):
	case (question == askFind || question == askFindOrDial) && p.relay != nil:
		return h.prepareTarget(ctx, peer.ID(body), question == askFindOrDial)
	case question == askReserve && p.cluster.IsPeer(from):
		h.puncher.seenAt(h, body)
		_, err := client.Reserve(network.WithNoDial(ctx, "it has asked"), h.Host, peer.AddrInfo{ID: from})
		return err
	case question == askAdvertise && p.cluster.IsPeer(from):
		p.mu.Lock()
		defer p.mu.Unlock()
		if !slices.Contains(p.own, from) {
			p.own = append(p.own, from)
		}
		return nil
	}
	return errNoPath
}

// prepareTarget has a peer make a reservation at this relay.
func (h *Host) prepareTarget(ctx context.Context, target peer.ID, mayDial bool) error {
	p := h.paths.Load()
	if !p.cluster.IsPeer(target) || !p.relay.hasRoom() {
		return errNoPath
	}
	if mayDial {
		h.reopen(ctx, target)
	}
	c := h.directConn(target)
	if c == nil {
		return errNoPath
	}
	_, err := h.askPath(ctx, target, askReserve, c.RemoteMultiaddr().Bytes())
	return err
}

// reopen dials a peer directly if it is taken to run, and has no connection of any kind.
func (h *Host) reopen(ctx context.Context, p peer.ID) {
	addrs := h.paths.Load().cluster.Addrs(p)
	if len(addrs) > 0 && !h.isConnected(p) {
		_ = h.dialDirect(ctx, p, addrs) // The caller looks for the connection.
	}
}

// OfferRelay asks a peer that cannot be dialled to advertise this host as its relay. The caller keeps their connection
// open.
func (h *Host) OfferRelay(ctx context.Context, to peer.ID) {
	if p := h.paths.Load(); p != nil && p.relay != nil {
		_, _ = h.askPath(ctx, to, askAdvertise, nil) // It is only a hint.
	}
}

// OwnRelays returns the IDs of a few relays that keep a connection to this host open, because they cannot dial it.
func (h *Host) OwnRelays() (ids []string) {
	p := h.paths.Load()
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.own = slices.DeleteFunc(p.own, func(id peer.ID) bool { return h.directConn(id) == nil })
	for _, id := range p.own[:min(len(p.own), maxOwnRelays)] {
		ids = append(ids, id.String())
	}
	return ids
}
