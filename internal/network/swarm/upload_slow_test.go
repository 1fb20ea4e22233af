//go:build slow

package swarm

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/objects"
)

func TestAProgramIsUploadedOnceAndCompressed(t *testing.T) {
	program := content(1, 8*objects.BlockSize-5)
	for page := range slices.Chunk(program, 4096) {
		clear(page[2048:])
	}
	for _, rate := range []int{250e3, 2500e3} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			laptop := w.join("laptop", nil, 8<<20)
			laptop.throttle(rate)
			want := laptop.offer(program)
			var fetching sync.WaitGroup
			for i := range 10 {
				peer := w.join(fmt.Sprint("peer", i), nil, 8<<20)
				fetching.Go(func() { peer.download(want, program) })
			}
			fetching.Wait()
			if sent := laptop.Stats().Totals.BytesOut; sent > int64(len(program))*3/4 {
				t.Errorf("at %d bytes a second it sent %d bytes for %d, of which half are zeros", rate, sent, want.Size)
			}
			if sent, size := laptop.Uploaded(want.CID); sent != want.Size || size != want.Size {
				t.Errorf("Uploaded says %d of %d", sent, size)
			}
		})
	}
}

func TestASlowUplinkCarriesEachBlockOnce(t *testing.T) {
	for _, size := range []int{1100e3, 2500e3, 6000e3} {
		for _, rate := range []int{16e3, 64e3} {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				laptop := w.join("laptop", nil, 8<<20)
				laptop.throttle(rate)
				program := content(6, size)
				want := laptop.offer(program)
				var fetching sync.WaitGroup
				for i := range 3 {
					peer := w.join(fmt.Sprint("peer", i), nil, 8<<20)
					fetching.Go(func() { peer.download(want, program) })
				}
				fetching.Wait()
				if sent := laptop.Stats().Totals.BytesOut; sent > int64(size) {
					t.Errorf("at %d bytes a second it sent %d bytes for %d", rate, sent, size)
				}
			})
		}
	}
}

// In a large cluster each dial costs a handshake, and leaves a connection that both ends must watch.
func TestAProgramSpreadsWithFewDials(t *testing.T) {
	const peers = 24
	program := content(4, 3*objects.BlockSize)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		laptop := w.join("laptop", nil, 8<<20)
		laptop.throttle(10e6)
		want := laptop.offer(program)
		var fetching sync.WaitGroup
		for i := range peers {
			peer := w.join(fmt.Sprint("peer", i), nil, 8<<20)
			fetching.Go(func() { peer.download(want, program) })
		}
		fetching.Wait()
		synctest.Wait()
		dials := 0
		for _, m := range w.peers {
			dials += m.dialed
		}
		if dials > 5*peers {
			t.Errorf("%d peers have made %d dials", peers, dials)
		}
	})
}

func TestAnUploadDoesNotWaitForUselessReceivers(t *testing.T) {
	program := content(3, 5*objects.BlockSize)
	for _, unreachable := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			laptop := w.join("laptop", nil, 8<<20)
			laptop.throttle(50e3, "slow1", "slow2")
			want := laptop.offer(program)
			var fetching sync.WaitGroup
			for _, name := range []string{"slow1", "slow2"} {
				peer := w.join(name, nil, 8<<20)
				if unreachable {
					w.kill(peer)
				}
				fetching.Go(func() { peer.download(want, program) })
			}
			time.Sleep(time.Second)
			began := time.Now()
			w.join("fast", nil, 8<<20).download(want, program)
			if took := time.Since(began); took > 2*receiverIdle || unreachable && took > 2*time.Second {
				t.Errorf("the fast peer took %s of virtual time (unreachable: %v)", took, unreachable)
			}
			fetching.Wait()
		})
	}
}
