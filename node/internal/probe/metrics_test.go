package probe

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/scrape"
)

func TestBuffersAreCounted(t *testing.T) {
	var counts Counts
	registry := prometheus.NewRegistry()
	registry.MustRegister(scrape.Func(counts.Scrape))
	expect := func(want [3]float64) {
		t.Helper()
		all, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		kept, dropped := all[0].Metric[0], all[1].Metric
		got := [3]float64{kept.Gauge.GetValue(), dropped[0].Counter.GetValue(), dropped[1].Counter.GetValue()}
		if got != want {
			t.Errorf("kept, dropped of output, dropped of stacks: %v, want %v", got, want)
		}
	}
	w, err := New(nil, false, &counts)
	if err != nil {
		t.Fatal(err)
	}
	send := func(kind ipc.Type, body any) {
		if err := w.Handle(kind, ipc.Marshal(body)); err != nil {
			t.Fatal(err)
		}
	}
	send(ipc.TypeDebug, &ipc.Debug{Task: "a", Output: strings.Repeat("x", maxOutput+3)})
	send(ipc.TypeStack, &ipc.Stack{Task: "a", Text: strings.Repeat("x", maxStack+5)})
	expect([3]float64{maxOutput, 3, 5})
	send(ipc.TypeDebug, &ipc.Debug{Task: "b", Output: "xy"})
	expect([3]float64{2, 3, 5})
	w.Close()
	send(ipc.TypeDebug, &ipc.Debug{Task: "b", Output: "late"})
	expect([3]float64{0, 3, 5})
}
