package dht

import (
	"context"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// flushWithdrawals tells peers what they need no longer keep. It does not dial: a peer that is not connected keeps
// the records until they expire.
func (a *announcer) flushWithdrawals(ctx context.Context) {
	a.mu.Lock()
	list := a.withdrawals
	a.withdrawals = nil
	a.mu.Unlock()
	jobs := map[peer.ID][]int{}
	for i, w := range list {
		for _, p := range w.peers {
			if a.d.cfg.Alive(p) {
				jobs[p] = append(jobs[p], i)
			}
		}
	}
	ctx = network.WithNoDial(ctx, "withdrawals")
	a.d.each(jobs, func(p peer.ID, places []int) {
		keys := make([][]byte, len(places))
		for i, place := range places {
			keys[i] = list[place].key
		}
		a.d.metrics.unsaid.Add(float64(len(keys) - a.d.tell(ctx, p, opWithdraw, keys)))
	})
}
