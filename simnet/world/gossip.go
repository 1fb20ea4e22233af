package world

import (
	"maps"
	"math/rand/v2"
	"time"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/sched/msg"
)

// Loads spread through the views of package gossip, at the pace of its rounds, and so are as stale as
// in a real cluster. The digests take no time and are not counted as messages.
const (
	gossipEvery  = 500 * time.Millisecond // a peer samples its load, and has a round if that changed
	gossipCalm   = 4                      // else it has one after so many samples
	gossipFanOut = 3                      // or one, while no load changes
	gossipDigest = 32
)

// gossiper is one peer's part in that.
type gossiper struct {
	view  *gossip.View
	own   gossip.Load
	calm  int            // samples since its last round
	heard []msg.PeerLoad // that its core has yet to be told

	stirred bool // a load has changed since its last round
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
	_, free := p.core.Capacity()
	now := gossip.NewSelfLoad(free, 0)
	g.calm++
	changed := now.Free != g.own.Free || !maps.Equal(now.Other, g.own.Other)
	if !changed && g.calm < gossipCalm {
		return
	}
	fanOut := 1
	if changed || g.stirred {
		fanOut = gossipFanOut
	}
	g.calm, g.stirred = 0, false
	g.own.Beat++
	g.own.Free, g.own.Other = now.Free, now.Other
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

func (g *gossiper) hear(p *Peer, loads []gossip.Load) {
	for _, l := range loads {
		before := g.view.Load(l.Peer)
		news, _ := g.view.PutLoad(l)
		if news && (before == nil || before.Free != l.Free || !maps.Equal(before.Other, l.Other)) {
			g.stirred = true
		}
		if news && p.drives { // other cores have no use for it
			g.heard = append(g.heard, msg.PeerLoad{Peer: l.Peer, Free: l.Resources()})
		}
	}
}
