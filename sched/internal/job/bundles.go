package job

import "github.com/raygo/raygo/internal/msg"

// The owner wins a group's bundles (package gang), and records by these entries which peer holds each.

// PlaceBundles is the entry that says that peers hold all the bundles that a group lacked.
type PlaceBundles struct {
	// Holding names the group, and the award under which the peers have reserved the bundles.
	Holding msg.Holding

	// At has one element for each bundle of the group: its new peer, or "" if it had one already.
	// The entry is ignored unless it fills exactly the bundles that have none.
	At []string

	// When is the time of the placement, in Unix nanoseconds.
	When int64
}

// LoseBundles is the entry that says that a peer no longer has the bundles which it reserved for a group
// under the award in Holding. Those bundles need a new place.
type LoseBundles struct {
	Holding msg.Holding
	Peer    string
}

func (e *PlaceBundles) apply(s *State) {
	g := s.groups.byID[e.Holding.Group]
	if g == nil || g.Removed != "" || len(e.At) != len(g.At) {
		return
	}
	for i := range g.At {
		if (g.At[i] == "") == (e.At[i] == "") {
			return // a group is whole or absent
		}
	}
	for i, peer := range e.At {
		if peer != "" {
			g.At[i], g.Awards[i] = peer, e.Holding.Award
		}
	}
	if g.Placed {
		g.Repairs++
	} else {
		g.Placed, g.Latency = true, max(1, e.When-g.Created) // one step may create and place it
	}
	s.emit(GroupChanged{g})
	g.answerWaiters()
}

func (e *LoseBundles) apply(s *State) {
	if g := s.groups.byID[e.Holding.Group]; g != nil {
		g.lose(func(i int) bool { return g.At[i] == e.Peer && g.Awards[i] == e.Holding.Award })
	}
}

// loseBundlesAt takes all bundles from a peer that is gone.
func (s *State) loseBundlesAt(peer string) {
	for _, g := range s.Groups() {
		g.lose(func(i int) bool { return g.At[i] == peer })
	}
}

// lose marks the chosen bundles as having no peer. Their peers are told to release them, in case they
// still have them.
func (g *PlacementGroup) lose(chosen func(bundle int) bool) {
	told := map[Unreserve]bool{}
	for i, peer := range g.At {
		if peer == "" || !chosen(i) {
			continue
		}
		if u := (Unreserve{peer, g.Holding(i)}); !told[u] {
			told[u] = true
			g.job.emit(u)
		}
		g.At[i] = ""
	}
	if len(told) > 0 && g.Removed == "" {
		g.job.emit(GroupChanged{g})
	}
}

// bundlePeers are the peers that hold a bundle, some of them several times.
func (s *State) bundlePeers() (peers []string) {
	for _, g := range s.Groups() {
		peers = append(peers, g.At...)
	}
	return peers
}
