//go:build slow

package dashboard_test

import (
	"context"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/dashboard"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/browsertest"
)

// lateAtFirst leaves one peer out of the first series.
type lateAtFirst struct {
	*fake
	missed atomic.Bool
}

func (l *lateAtFirst) Ask(ctx context.Context, q *ipc.Query, fn func([]byte) error) error {
	return l.fake.Ask(ctx, q, func(body []byte) error {
		if q.Op == ipc.QuerySeries && !l.missed.Swap(true) {
			return nil
		}
		return fn(body)
	})
}

func TestWhatChartsAskFor(t *testing.T) {
	t.Parallel()
	source, err := newFake("three", 2*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewServer(dashboard.New(&lateAtFirst{fake: source}, dashboard.Options{}))
	t.Cleanup(func() {
		s.CloseClientConnections() // pages listen until then
		s.Close()
	})
	p := browsertest.Open(t, s.URL+"/#/charts")
	p.Wait(`document.querySelector("figure.chart")`)
	browsertest.Value[int](p, `import("./page/series.js").then((m) => { window.figures = m.series; }), 0`)
	// The late peer has as long a history as the others.
	p.Wait(`window.figures?.value.size === 3 && ` +
		`new Set([...figures.value.values()].map(({ times }) => times[0])).size === 1`)

	peer := source.peers[0].PeerID
	browsertest.Value[string](p, `performance.clearResourceTimings(), location.hash = "#/peers/`+peer+`"`)
	p.Wait(`document.querySelector("figure.chart") && performance.getEntriesByType("resource").` +
		`some(({ name }) => name.endsWith("api/series?filter=peer_id%3D` + peer + `"))`)
}
