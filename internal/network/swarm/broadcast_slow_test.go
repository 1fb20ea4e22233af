//go:build slow

package swarm

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/raygo/raygo/objects"
)

// behaviour 163
func TestABroadcastIsASwarm(t *testing.T) {
	const receivers, size = 8, 40*objects.BlockSize + 12345
	w := newWorld(t)
	source := w.join("source", nil, 256<<20)
	data := content(7, size)
	want := source.put(object(1), data)
	var wg sync.WaitGroup
	var all []*member
	for k := range receivers {
		all = append(all, w.join(fmt.Sprintf("receiver%d", k), nil, 128<<20))
	}
	start := time.Now()
	for _, m := range all {
		wg.Go(func() {
			if _, err := m.Fetch(testContext(t), want); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	took := time.Since(start)
	if t.Failed() {
		return
	}
	var in, wasted, overtaken int64
	for _, m := range all {
		m.check(want.Object, data)
		st := m.Stats()
		in += st.Totals.BytesIn
		wasted += st.Totals.Wasted
		overtaken += st.Totals.Overtaken
	}
	st := source.Stats()
	copies := float64(st.Totals.BytesOut) / size
	t.Logf("%v; the source sent %.2f copies, %.2f arrived at %d receivers, %.2f of them twice, %d blocks overtaken, "+
		"%d referred elsewhere",
		took, copies, float64(in)/size, receivers, float64(wasted)/size, overtaken, st.Totals.Elsewhere)
	if copies > receivers/2 { // a slow machine has more: a block that takes long is asked of the source after all
		t.Errorf("the source sent %.2f copies to %d receivers", copies, receivers)
	}
	if wasted > overtaken*objects.BlockSize {
		t.Errorf("%.2f copies came twice, and only %d blocks were asked of two holders",
			float64(wasted)/size, overtaken)
	}
}
