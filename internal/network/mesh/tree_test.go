package mesh

import (
	"fmt"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/network/wire"
)

func namedPeers(n int) (peers []string) {
	for i := range n {
		peers = append(peers, fmt.Sprint("peer", i))
	}
	return peers
}

// nextTo returns the neighbours that a peer chooses among others.
func nextTo(self string, others []string, rings int) map[string]bool {
	r := newRingSet(self, rings)
	for _, id := range others {
		r.set(id, true)
	}
	return r.neighbours()
}

// walk calls visit with each branch below the root, its parent and its depth.
func walk(tree []wire.Branch, depth int, visit func(b wire.Branch, parent string, depth int)) {
	for _, child := range subtrees(tree) {
		visit(child[0], tree[0].Peer, depth)
		walk(child, depth+1, visit)
	}
}

func TestASurveyReachesEachPeerOnceAndFromANeighbour(t *testing.T) {
	peers := namedPeers(1000)
	var reached []string
	walk(spanningTree(peers, nil, peers[1:], maxRings), 1, func(b wire.Branch, parent string, depth int) {
		reached = append(reached, b.Peer)
		others := slices.DeleteFunc(slices.Clone(peers), func(id string) bool { return id == parent })
		if !b.Asked || depth > 4 || !nextTo(parent, others, maxRings)[b.Peer] {
			t.Errorf("%+v is at depth %d, below %s", b, depth, parent)
		}
	})
	slices.Sort(reached)
	if !slices.Equal(reached, slices.Sorted(slices.Values(peers[1:]))) {
		t.Errorf("the tree has %d of %d peers, or some twice", len(reached), len(peers)-1)
	}
}

func TestASurveyOfFewPeersLeavesTheRestAlone(t *testing.T) {
	peers := namedPeers(1000)
	tree := spanningTree(peers, nil, peers[5:7], maxRings)
	var asked []string
	walk(tree, 1, func(b wire.Branch, _ string, _ int) {
		if b.Asked {
			asked = append(asked, b.Peer)
		}
	})
	slices.Sort(asked)
	if len(tree) > 9 || !slices.Equal(asked, peers[5:7]) {
		t.Errorf("the tree for two peers is %+v", tree)
	}
}

// Whatever counts another peer sends, each peer of its tree is asked once.
func FuzzSubtrees(f *testing.F) {
	peers := namedPeers(9)
	f.Add(wire.Encoded(&wire.SurveyAsk{Tree: spanningTree(peers, nil, peers[1:], 1)}))
	f.Add(wire.Encoded(&wire.SurveyAsk{Tree: []wire.Branch{{}, {Below: 1<<32 - 1}, {Below: 7}}}))
	f.Fuzz(func(t *testing.T, body []byte) {
		var q wire.SurveyAsk
		if wire.Decoded(body, &q) != nil || len(q.Tree) == 0 {
			return
		}
		visited := 0
		walk(q.Tree, 1, func(wire.Branch, string, int) { visited++ })
		if visited != len(q.Tree)-1 {
			t.Errorf("%d of %d branches were visited", visited, len(q.Tree)-1)
		}
	})
}
