//go:build slow

package swarm

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/internal/testmode"
)

func TestABroadcastTakesLittleLongerThanOneCopy(t *testing.T) {
	const rate, size = 5e6, 32 << 20
	data := content(1, size)
	for _, receivers := range testmode.Size([]int{2, 6}, []int{2, 3, 6, 12}) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			maker := w.join("maker", nil, 64<<20)
			maker.uplink(rate)
			want := maker.made(object(1), data)
			began := time.Now()
			var wg sync.WaitGroup
			for k := range receivers {
				m := w.join(fmt.Sprint("receiver", k), withLanes, 64<<20)
				m.uplink(rate)
				wg.Go(func() {
					_, err := m.Fetch(t.Context(), want)
					if err := errors.Join(err, m.differs(want.Object, data)); err != nil {
						t.Error(err)
					}
				})
			}
			wg.Wait()
			took := time.Since(began).Seconds() / (size / rate)
			t.Logf("%d receivers: %.2f times as long as one copy", receivers, took)
			if took > 1.5 {
				t.Fail()
			}
			time.Sleep(time.Minute) // for the wires to end their last writes
		})
	}
}
