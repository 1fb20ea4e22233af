package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
)

// Refused reports whether the class cannot run on this machine.
func (cl *Class) Refused() bool {
	cl.chooseSelector()
	return cl.refused != ""
}

// homeRefuses is [Home.Refuses] for the selector in force. A peer that took a job over may also
// be unable to run its program.
func (cl *Class) homeRefuses() (why string, never bool) {
	why, never = cl.home.Refuses(cl.selector)
	if pl := cl.pl; why == "" && cl.inherited && !pl.self.runs(cl.builds) {
		why = msg.Lacks(pl.cfg.Self, pl.self.platform, cl.builds)
	}
	if why == "" && cl.wouldOutlive(&cl.pl.self) {
		why = whyNotTransient
	}
	if why == "" && cl.avoids(&cl.pl.self) {
		why = cl.refusals[&cl.pl.self].reason
	}
	return why, never
}

// affineToNobody reports whether the class can run on one peer only, and that is not there.
func (cl *Class) affineToNobody() bool {
	s := &cl.opts.Strategy
	return s.Kind == model.StrategyAffinity && !s.Soft && s.Peer != cl.pl.cfg.Self && cl.pl.peers[s.Peer] == nil &&
		!cl.pl.awaits(s.Peer)
}

// IsPinnedTo reports whether ready tasks can run on no other peer than this one.
func (pl *Placer) IsPinnedTo(peer string) bool {
	return slices.ContainsFunc(pl.classes, func(cl *Class) bool { return cl.pinnedTo() == peer && cl.Len() > 0 })
}

// pinnedTo is the ID of the peer of a hard affinity, or "".
func (cl *Class) pinnedTo() string {
	if s := &cl.opts.Strategy; s.Kind == model.StrategyAffinity && !s.Soft {
		return s.Peer
	}
	return ""
}

// affineToUnfit reports whether the class can run on one peer only, and that can never hold a task of it.
// Waiting is of no use: a peer keeps its resources for as long as it runs.
func (cl *Class) affineToUnfit() bool {
	p := cl.affinePeer()
	return p != nil && !p.fits(&cl.opts)
}

// affinePeer is the peer of a hard affinity; nil if the class has none, or that peer is not there.
func (cl *Class) affinePeer() *peer {
	s := &cl.opts.Strategy
	switch {
	case s.Kind != model.StrategyAffinity || s.Soft:
		return nil
	case s.Peer == cl.pl.cfg.Self:
		return &cl.pl.self
	}
	return cl.pl.peers[s.Peer]
}

// runs reports whether the peer can run one of the builds of a program.
func (p *peer) runs(builds []string) bool {
	return len(builds) == 0 || p.platform == "" ||
		slices.ContainsFunc(builds, func(b string) bool { return msg.Runs(p.platform, b) })
}

// feasible returns the other peers that could run the class, by their total resources, their labels and
// the strategy. It ignores what is free now. The slice is cached, and must not be changed.
func (cl *Class) feasible() []*peer {
	pl := cl.pl
	cl.chooseSelector()
	if cl.peersTopology == pl.topology {
		return cl.peers
	}
	cl.peersTopology, cl.allStandUntil = pl.topology, time.Time{}
	cl.peers = cl.peers[:0]
	for _, p := range pl.peerOrder {
		if cl.suits(p) {
			cl.peers = append(cl.peers, p)
		}
	}
	cl.peers = cl.withoutNeedlessRisks(cl.peers)
	if s := &cl.opts.Strategy; s.Kind == model.StrategyAffinity {
		at := slices.IndexFunc(cl.peers, func(p *peer) bool { return p.id == s.Peer })
		switch {
		case at >= 0:
			cl.peers = cl.peers[at : at+1]
		case !s.Soft || s.Peer == pl.cfg.Self && cl.refused == "" && !pl.drains(&pl.self):
			cl.peers = nil
		}
	}
	cl.peersHash = cl.size
	for _, p := range cl.peers {
		cl.peersHash = rank.Mix(cl.peersHash, p.serial)
	}
	cl.excluded = pl.countWithCPUs(pl.peerOrder) - pl.countWithCPUs(cl.peers)
	return cl.peers
}

// countWithCPUs counts those of the peers that could run an ordinary task.
func (pl *Placer) countWithCPUs(peers []*peer) (n int) {
	for _, p := range peers {
		if p.totals[model.CPU] > 0 && pl.takesTasks(p) {
			n++
		}
	}
	return n
}

// excludedPeers counts the peers, with this one, that could run an ordinary task and cannot run the class.
// The more they are, the sooner the class gets room at the rest: see [rank.Need].
func (cl *Class) excludedPeers() int {
	cl.feasible()
	excluded := cl.excluded
	if pl := cl.pl; pl.cfg.Resources.CPU > 0 && !cl.atHome() && !pl.drains(&pl.self) {
		excluded++
	}
	// A sick peer is probably of no more use to the functions that have not found that out yet.
	for p, r := range cl.refusals {
		if r.avoided && cl.timing.records[p].health() == sick {
			excluded--
		}
	}
	return max(excluded, 0)
}

// placesHash is equal for classes of about one size that have the same feasible peers.
func (cl *Class) placesHash() uint64 {
	cl.feasible()
	return cl.peersHash
}

// chooseSelector puts the first of a class's label selectors in force that this peer
// or another one meets; the first one if nobody meets any.
func (cl *Class) chooseSelector() {
	pl := cl.pl
	if cl.others == nil || cl.selectorTopology == pl.topology {
		return
	}
	cl.selectorTopology = pl.topology
	for _, s := range cl.others {
		cl.selector = s
		cl.refused, cl.never = cl.homeRefuses()
		if (cl.refused == "" && !pl.drains(&pl.self)) || slices.ContainsFunc(pl.peerOrder, cl.suits) {
			return
		}
	}
	cl.selector = cl.others[0]
	cl.refused, cl.never = cl.homeRefuses()
}

// suits reports whether a peer as a whole could run tasks of the class.
func (cl *Class) suits(p *peer) bool {
	return cl.pl.takesTasks(p) && p.runs(cl.builds) && cl.hasResources(p) && !cl.avoids(p) &&
		cl.confined.allows(p.id) && !cl.wouldOutlive(p)
}

// hasResources reports whether a peer has what tasks of the class ask for.
func (cl *Class) hasResources(p *peer) bool {
	return p.fits(&cl.opts) && meets(cl, p.labels) && !cl.choseTooFew()
}

func (cl *Class) devices() msg.DeviceChoice {
	return msg.DeviceChoice(cl.opts.Env[msg.DevicesVariable])
}

// choseTooFew reports whether the class needs more devices than it may take at any peer.
func (cl *Class) choseTooFew() bool {
	choice := cl.devices()
	isShort := func(n need) bool { return n.want > choice.Most(n.name) }
	return choice != "" && slices.ContainsFunc(needs(&cl.opts), isShort)
}

// fits reports whether a peer's totals are enough for one task. One that offers nothing runs not even
// what asks for nothing.
func (p *peer) fits(o *model.Options) bool { return p.offers && covers(p.totals, o) && p.hosts(o) }

// covers reports whether resources are enough for one task.
func covers(have map[string]model.Quantity, o *model.Options) bool {
	if o.CPU > have[model.CPU] || o.GPU > have[model.GPU] || model.Quantity(o.Memory) > have[model.Memory] {
		return false
	}
	short := 0
	for name, q := range o.Custom {
		if q > have[name] {
			short++
		}
	}
	return short == 0
}

// atHome reports whether tasks of the class may run on this peer.
func (cl *Class) atHome() bool {
	cl.chooseSelector()
	if cl.refused != "" || !cl.confined.allows(cl.pl.cfg.Self) || cl.pl.drains(&cl.pl.self) {
		return false
	}
	if cl.isNeedlessRisk(&cl.pl.self) && slices.ContainsFunc(cl.feasible(), stays) {
		return false
	}
	s := &cl.opts.Strategy
	return s.Kind != model.StrategyAffinity || s.Peer == cl.pl.cfg.Self ||
		s.Soft && !slices.ContainsFunc(cl.feasible(), func(p *peer) bool { return p.id == s.Peer })
}

// Shared reports whether some other peer could run the class's tasks.
func (cl *Class) Shared() bool {
	return len(cl.pl.peers) > 0 && len(cl.feasible()) > 0
}

// meets reports whether a peer with those labels may run tasks of the class.
func meets(cl *Class, labels map[string]string) bool {
	if !cl.selects {
		return true
	}
	ok, err := msg.Match(cl.selector, labels)
	return ok && err == nil
}

// FitsWithout reports whether a peer other than that one could run the class's tasks.
func (cl *Class) FitsWithout(id string) bool {
	if s := &cl.opts.Strategy; s.Kind == model.StrategyAffinity && s.Soft { // It yields when its peer is lost.
		suitsOther := func(p *peer) bool { return p.id != id && cl.suits(p) }
		return (id != cl.pl.cfg.Self && !cl.Refused()) || slices.ContainsFunc(cl.pl.peerOrder, suitsOther)
	}
	fitsHere := id != cl.pl.cfg.Self && cl.atHome()
	return fitsHere || slices.ContainsFunc(cl.feasible(), func(p *peer) bool { return p.id != id })
}

// OnlyPeer returns the one peer that could run the class's tasks, or "" if there are more or none.
func (cl *Class) OnlyPeer() string {
	switch others := cl.feasible(); {
	case cl.atHome() && len(others) == 0:
		return cl.pl.cfg.Self
	case !cl.atHome() && len(others) == 1:
		return others[0].id
	}
	return ""
}
