package host

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
)

// How a relay is sought.
const (
	// askAfter is how long a direct dial may be silent before relays are asked.
	askAfter = 250 * time.Millisecond
	// headStart is how long a direct connection is waited for although a relay is ready. The target may be dialling
	// too. A host that has needed a relay before, or that listens nowhere, does not wait.
	headStart = time.Second
	// handshakeStart is headStart while some machine has accepted the direct connection.
	handshakeStart = 5 * time.Second
	lookEvery      = 50 * time.Millisecond

	// The likeliest relays are asked first, and the others if those refuse or take askOthersAfter.
	likeliestRelays, otherRelays = 3, 32
	askOthersAfter               = time.Second

	// A search that fails is repeated after a pause, which grows between these bounds.
	firstSearchPause, lastSearchPause = 500 * time.Millisecond, 4 * time.Second
)

// search is what is remembered of the failed searches for a relay to one peer.
type search struct {
	failures int
	next     time.Time
}

// Connect dials a peer. If that fails or gets no answer, it goes through a member that is connected to both. An error
// is always that of the direct dial, since a relay's refusal says nothing about the peer.
func (h *Host) Connect(ctx context.Context, to peer.AddrInfo) error {
	p := h.paths.Load()
	if p == nil || h.isConnected(to.ID) {
		return h.Host.Connect(ctx, to)
	}
	began := time.Now()
	var err error
	var dialling sync.WaitGroup
	direct, endDirect := context.WithCancel(ctx)
	defer endDirect()
	dialling.Go(func() {
		defer endDirect()
		err = h.Host.Connect(direct, to)
	})
	relay := h.seekRelay(ctx, direct, to.ID)
	if relay != "" {
		h.detours.Add(1)
		defer h.detours.Add(-1)
		h.yieldToDirect(ctx, to.ID, began)
	}
	if relay != "" || h.isConnected(to.ID) {
		endDirect()
	}
	dialling.Wait()
	if relay != "" && !h.isConnected(to.ID) {
		h.dialThrough(ctx, relay, to.ID)
	}
	if !h.isConnected(to.ID) {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.searches, to.ID)
	return nil
}

// IsDetouring reports whether a connection through a relay is being made.
func (h *Host) IsDetouring() bool { return h.detours.Load() > 0 }

func (h *Host) isConnected(p peer.ID) bool { return h.Network().Connectedness(p) == network.Connected }

// seekRelay returns a relay that is ready to connect this host to a peer, or "". It looks for as long as the direct
// dial lasts, whose context is given, and once more when that has failed.
func (h *Host) seekRelay(ctx, direct context.Context, to peer.ID) peer.ID {
	began := time.Now()
	for isDialling := true; isDialling; {
		isDialling = beat.Sleep(direct, askAfter)
		if ctx.Err() != nil || h.isConnected(to) {
			break
		}
		if isDialling && h.handshakes.with(to) && time.Since(began) < handshakeStart {
			continue
		}
		if relay := h.askRelays(ctx, to); relay != "" {
			return relay
		}
	}
	return ""
}

// yieldToDirect waits for a direct connection while one is still likely.
func (h *Host) yieldToDirect(ctx context.Context, to peer.ID, began time.Time) {
	mayBeDialled := !h.paths.Load().hasProven() && len(h.Addrs()) > 0
	for !h.isConnected(to) {
		waited := time.Since(began)
		isLikely := mayBeDialled && waited < headStart || h.handshakes.with(to) && waited < handshakeStart
		if !isLikely || !beat.Sleep(ctx, lookEvery) {
			return
		}
	}
}

func (p *paths) hasProven() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.proven) > 0
}

// beginSearch reports whether the pause after the last search for a peer is over. The new one counts as failed until
// there is a connection.
func (p *paths) beginSearch(to peer.ID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.searches[to]
	if s == nil {
		s = &search{}
		p.searches[to] = s
	}
	if time.Now().Before(s.next) {
		return false
	}
	s.next = time.Now().Add(backoff.After(s.failures, firstSearchPause, lastSearchPause))
	s.failures++
	return true
}

// askRelays returns the first member that offers a path to a peer, or "".
func (h *Host) askRelays(ctx context.Context, to peer.ID) peer.ID {
	p := h.paths.Load()
	advertised, isSought := p.cluster.Sought(to)
	if !isSought || !p.beginSearch(to) {
		return ""
	}
	candidates := h.candidates(to, advertised)
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, pathWait)
	defer cancel()
	answers := make(chan peer.ID, len(candidates))
	asked := 0
	askUpTo := func(end int, question byte) {
		for _, relay := range candidates[asked:end] {
			asking.Go(func() { answers <- h.askRelay(ctx, relay, to, question) })
		}
		asked = end
	}
	askUpTo(min(len(candidates), likeliestRelays), askFindOrDial)
	impatient := time.After(askOthersAfter)
	for refused := 0; refused < len(candidates); {
		select {
		case relay := <-answers:
			if relay != "" {
				return relay
			}
			refused++
			if refused < asked {
				continue
			}
		case <-impatient:
		}
		askUpTo(len(candidates), askFind)
	}
	return ""
}

// AnswersRelay reports whether a peer answers any relay. A relay without a path refuses at once, so only a silent one
// delays the answer, by pathWait.
func (h *Host) AnswersRelay(ctx context.Context, to peer.ID) bool {
	if h.paths.Load() == nil {
		return false
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	advertised, _ := h.paths.Load().cluster.Sought(to)
	var answers atomic.Bool
	var asking sync.WaitGroup
	for _, relay := range h.candidates(to, advertised) {
		asking.Go(func() {
			if _, err := h.askPath(ctx, relay, askFind, []byte(to)); err == nil {
				answers.Store(true)
				cancel()
			}
		})
	}
	asking.Wait()
	return answers.Load()
}

// askRelay returns relay if that offers a path to a peer, and "" otherwise.
func (h *Host) askRelay(ctx context.Context, relay, to peer.ID, question byte) peer.ID {
	h.reopen(ctx, relay)
	if h.directConn(relay) == nil {
		return ""
	}
	seenAt, err := h.askPath(ctx, relay, question, []byte(to))
	if err != nil {
		return ""
	}
	h.puncher.seenAt(h, seenAt)
	return relay
}

// candidates lists the members to ask for a path to a peer, the likeliest first.
func (h *Host) candidates(to peer.ID, advertised []peer.ID) (all []peer.ID) {
	p := h.paths.Load()
	p.mu.Lock()
	known := slices.Concat(p.proven, advertised[:min(len(advertised), maxOwnRelays)], p.own)
	p.mu.Unlock()
	connected := slices.DeleteFunc(h.Network().Peers(), func(id peer.ID) bool {
		hop, _ := h.Peerstore().FirstSupportedProtocol(id, proto.ProtoIDv2Hop)
		return hop == "" || h.directConn(id) == nil
	})
	rand.Shuffle(len(connected), func(i, j int) { connected[i], connected[j] = connected[j], connected[i] })
	if p.cluster.IsStrained() {
		connected = connected[:min(len(connected), 1)]
	}
	for _, id := range slices.Concat(known, connected) {
		isNew := id != to && id != h.ID() && !slices.Contains(all, id)
		if isNew && len(all) < likeliestRelays+otherRelays && p.cluster.IsPeer(id) {
			all = append(all, id)
		}
	}
	return all
}

// dialThrough connects to a peer through a relay that has offered a path.
func (h *Host) dialThrough(ctx context.Context, relay, to peer.ID) {
	// The address is only good for this moment, so no later dial may find it.
	circuit := ma.StringCast("/p2p/" + relay.String() + "/p2p-circuit")
	h.Peerstore().AddAddr(to, circuit, peerstore.TempAddrTTL)
	defer h.Peerstore().SetAddr(to, circuit, 0)
	h.ClearBackoff(to)
	if err := h.Host.Connect(ctx, peer.AddrInfo{ID: to}); err != nil {
		h.cfg.Logger.Debug("connect through a relay", "peer", to, "relay", relay, "err", err)
		return
	}
	p := h.paths.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	others := slices.DeleteFunc(p.proven, func(id peer.ID) bool { return id == relay })
	p.proven = append([]peer.ID{relay}, others[:min(len(others), likeliestRelays-1)]...)
}
