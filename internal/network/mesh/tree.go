package mesh

import (
	"cmp"
	"slices"

	"github.com/raygo/raygo/internal/network/wire"
)

// surveyTree returns a tree in which a question from this peer reaches the asked ones. It follows the
// connections that neighbours keep anyway. Where this peer's view of them is outdated, a link is woken.
func (w *roster) surveyTree(asked []string) []wire.Branch {
	peers, clients := []string{w.m.id}, map[string][]string{}
	w.mu.Lock()
	for id, l := range w.linked {
		switch o := w.others[id]; {
		case o == nil:
		case l.isIdle && w.callsBack(o):
			clients[id] = o.advert.Client.Anchors
		case l.isIdle || (o.standsOnRings() && !o.isAccused()):
			peers = append(peers, id)
		}
	}
	w.mu.Unlock()
	return spanningTree(peers, clients, asked, rings(w.m.cfg.FullMesh))
}

// spanningTree joins the first of the peers to the asked ones by the shortest ways from neighbour to
// neighbour. It leaves out those that are not on such a way. clients has the anchors of each client.
func spanningTree(peers []string, clients map[string][]string, asked []string, rings int) []wire.Branch {
	neighbours := ringNeighbours(peers, rings)
	for client, anchors := range clients {
		for _, anchor := range anchors {
			if at := slices.Index(peers, anchor); at >= 0 {
				neighbours[at] = append(neighbours[at], len(peers))
			}
		}
		peers, neighbours = append(slices.Clip(peers), client), append(neighbours, nil)
	}
	children := make([][]int, len(peers))
	reached := make([]bool, len(peers))
	reached[0] = true
	for queue := []int{0}; len(queue) > 0; queue = queue[1:] {
		parent := queue[0]
		for _, next := range neighbours[parent] {
			if !reached[next] {
				reached[next] = true
				children[parent] = append(children[parent], next)
				queue = append(queue, next)
			}
		}
	}

	isAsked := make(map[string]bool, len(asked))
	for _, id := range asked {
		isAsked[id] = true
	}
	var tree []wire.Branch
	var add func(peer int)
	add = func(peer int) {
		at := len(tree)
		tree = append(tree, wire.Branch{Peer: peers[peer], Asked: isAsked[peers[peer]]})
		for _, child := range children[peer] {
			add(child)
		}
		tree[at].Below = uint32(len(tree) - at - 1)
		if at > 0 && !tree[at].Asked && tree[at].Below == 0 {
			tree = tree[:at]
		}
	}
	add(0)
	return tree
}

// ringNeighbours does for all peers at once what a ringSet does for one. It names them by their indexes.
func ringNeighbours(peers []string, rings int) [][]int {
	places, order := make([]uint64, len(peers)), make([]int, len(peers))
	for i, id := range peers {
		places[i], order[i] = placeOf(id), i
	}
	neighbours := make([][]int, len(peers))
	for ring := range rings {
		slices.SortFunc(order, func(a, b int) int {
			return cmp.Compare(onRing(places[a], ring), onRing(places[b], ring))
		})
		for at, peer := range order {
			next := order[(at+1)%len(order)]
			neighbours[peer] = append(neighbours[peer], next)
			neighbours[next] = append(neighbours[next], peer)
		}
	}
	return neighbours
}

// subtrees returns the trees of the root's children. A count that reaches beyond the tree is cut to fit.
func subtrees(tree []wire.Branch) (children [][]wire.Branch) {
	for rest := tree[1:]; len(rest) > 0; {
		size := 1 + int(min(rest[0].Below, uint32(len(rest)-1)))
		children, rest = append(children, rest[:size]), rest[size:]
	}
	return children
}
