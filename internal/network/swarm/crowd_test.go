//go:build slow

package swarm

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/objects"
)

// Peers on one busy machine, or behind one switch, are all slow at once. Asking a second holder only adds to the load.
func TestFewBlocksComeTwiceWhenAllPeersAreSlow(t *testing.T) {
	const peers, blocks, rate = 30, 6, 3e6
	program := content(6, blocks*objects.BlockSize)
	synctest.Test(t, func(t *testing.T) {
		w, shared := newWorld(t), make(chan struct{}, 1)
		join := func(name string) *member {
			m := w.join(name, nil, 8<<20)
			m.serve = func(ctx context.Context, st Stream, from string) error {
				return m.Serve(ctx, uplink{st, shared, rate}, from)
			}
			return m
		}
		want, began := join("laptop").offer(program), time.Now()
		var fetching sync.WaitGroup
		for i := range peers {
			peer := join(fmt.Sprint("peer", i))
			fetching.Go(func() { peer.download(want, program) })
		}
		fetching.Wait()
		var twice int64
		for _, m := range w.peers {
			twice += m.Stats().Totals.Overtaken
		}
		least := float64(peers*len(program)) / rate
		t.Logf("%d blocks were asked for twice; it took %.2f times the least", twice, time.Since(began).Seconds()/least)
		if twice > peers*blocks/2 {
			t.Errorf("want at most half of %d", peers*blocks)
		}
	})
}
