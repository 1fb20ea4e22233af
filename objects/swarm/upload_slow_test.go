//go:build slow

package swarm

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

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
