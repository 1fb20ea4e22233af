package world

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/msg"
)

// Loads spread through the views of package gossip, at the pace of its rounds, and so are as stale as
// in a real cluster. The digests take no time and are not counted as messages.
const (
	// gossipEvery is how often a peer samples its load. It starts a round of gossip if the load has
	// changed.
	gossipEvery = 500 * time.Millisecond

	// gossipCalm is the number of samples after which a round starts without a change.
	gossipCalm = 4

	// gossipFanOut is how many peers a round goes to. While no load changes, it goes to one.
	gossipFanOut = 3

	// gossipDigest is the most loads that one digest carries.
	gossipDigest = 32
)

// gossiper is the gossip state of one peer.
type gossiper struct {
	view *gossip.View

	// own is the load that the peer announced in its last round.
	own gossip.Load

	// calm counts the samples since its last round.
	calm int

	// heard are the loads that its core will be told at the next sample.
	heard []msg.PeerLoad

	// holdings are the changed ones among those loads.
	holdings map[string]msg.Holdings

	// stirred is true if it has heard of a changed load since its last round.
	stirred bool
}

// startGossip has all peers spread their loads. It draws from a source of its own, so that a world
// with gossip differs from the one without by what the cores make of it alone.
func (w *World) startGossip() {
	rng := rand.New(rand.NewPCG(w.cfg.Seed, 0x676f7373))
	all := make([]*gossiper, len(w.peers))
	for i, p := range w.peers {
		g := &gossiper{
			view: gossip.NewView(p.Name, func(string, []byte, []byte) bool { return true }),
			own:  gossip.Load{Peer: p.Name, Incarnation: 1},
		}
		for _, other := range w.peers {
			if _, err := g.view.Put(&gossip.Advert{Peer: other.Name, Incarnation: 1}); err != nil {
				w.Fail("the advert of %s: %v", other.Name, err)
			}
		}
		all[i] = g
		var tick func()
		tick = func() {
			if p.answers() {
				g.sample(p, all, rng)
			}
			w.after(gossipEvery, tick)
		}
		w.after(time.Duration(rng.Int64N(int64(gossipEvery))), tick)
	}
}

// sample tells a peer's core what was heard, and has a round if one is due.
func (g *gossiper) sample(p *Peer, all []*gossiper, rng *rand.Rand) {
	if len(g.heard) > 0 {
		p.step(&msg.PeerLoads{List: g.heard})
		g.heard = nil
	}
	if len(g.holdings) > 0 {
		p.step(&msg.PeerHoldings{ByPeer: g.holdings})
		g.holdings = nil
	}
	held, _ := p.core.Holdings()
	_, free := p.core.Capacity()
	now := gossip.NewSelfLoad(free, 0)
	g.calm++
	changed := now.Free != g.own.Free || !maps.Equal(now.Other, g.own.Other) || !maps.Equal(held, g.own.Held)
	if !changed && g.calm < gossipCalm {
		return
	}
	fanOut := 1
	if changed || g.stirred {
		fanOut = gossipFanOut
	}
	g.calm, g.stirred = 0, false
	g.own.Beat++
	g.own.Free, g.own.Other, g.own.Held = now.Free, now.Other, held
	g.view.SetLoad(g.own)
	push := g.view.Digest(gossipDigest)
	for range fanOut {
		i := rng.IntN(len(all))
		if i == p.index || p.w.blocked(p.index, i) {
			continue
		}
		all[i].hear(p.w.peers[i], push)
		g.hear(p, all[i].view.Digest(gossipDigest))
	}
}

// hear merges a digest into the view of p, whose gossiper g is.
func (g *gossiper) hear(p *Peer, loads []gossip.Load) {
	for _, l := range loads {
		before := g.view.Load(l.Peer)
		news, _ := g.view.PutLoad(l)
		if news && (before == nil || before.Free != l.Free || !maps.Equal(before.Other, l.Other)) {
			g.stirred = true
		}
		if news && (before == nil || !maps.Equal(before.Held, l.Held)) && p.w.hasUsers() {
			if g.holdings == nil {
				g.holdings = map[string]msg.Holdings{}
			}
			g.holdings[l.Peer], g.stirred = l.Held, true
		}
		if news && p.drives { // other cores have no use for it
			g.heard = append(g.heard, msg.PeerLoad{Peer: l.Peer, Free: l.Resources()})
		}
	}
}

// hasUsers reports whether a program names its user. Otherwise no core has a use for holdings.
func (w *World) hasUsers() bool {
	return slices.ContainsFunc(w.jobs, func(j *Job) bool { return j.Program.User != "" })
}
