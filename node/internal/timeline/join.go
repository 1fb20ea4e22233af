package timeline

import (
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
)

// Share turns q into the query for each peer: the same window, and an equal share of the bars.
func (s *Scene) Share(q ipc.Query, peers int) *ipc.Query {
	q.From, q.To, q.Limit = s.stream.From, s.stream.To, max(s.most/peers, 100)
	return &q
}

// Add takes over the lanes that a peer drew.
func (s *Scene) Add(part *ipc.Stream) {
	for i := range part.Lanes {
		for k := range part.Lanes[i].Bars {
			if b := &part.Lanes[i].Bars[k]; b.Function >= 0 && b.Function < len(part.Functions) {
				b.Function = s.function(part.Functions[b.Function])
			} else {
				b.Function = -1
			}
		}
	}
	s.stream.Lanes = append(s.stream.Lanes, part.Lanes...)
	s.stream.Total += part.Total
	s.stream.Missing += part.Missing
	s.stream.Dropped.Add(part.Dropped)
	if !part.First.IsZero() && (s.stream.First.IsZero() || part.First.Before(s.stream.First)) {
		s.stream.First = part.First
	}
}

// Joined returns all that was added, with the lanes ordered by peer.
func (s *Scene) Joined() *ipc.Stream {
	slices.SortStableFunc(s.stream.Lanes, func(a, b ipc.Lane) int { return strings.Compare(a.PeerID, b.PeerID) })
	return s.stream
}
