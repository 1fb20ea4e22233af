package appmetrics

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/scrape"
)

func gauge(name string) string { return fmt.Sprintf(`{"name":%q,"kind":"gauge","value":"nan"}`, name) }

func TestSeriesAreBoundedAndForgotten(t *testing.T) {
	var table Table
	var samples []string
	for i := range maxSeries + 3 {
		samples = append(samples, gauge(fmt.Sprint("g", i)))
	}
	now := time.Now()
	err := table.Record(now, samples)
	if err != nil || table.count != maxSeries || table.refused != 3 {
		t.Fatalf("%d kept, %d refused, error %v", table.count, table.refused, err)
	}
	err = table.Record(now.Add(2*lifetime), []string{"{", gauge("late")})
	if err == nil || table.count != 1 || len(table.families) != 1 {
		t.Fatalf("later, %d are kept in %d families, error %v", table.count, len(table.families), err)
	}
}

// Whatever programs send, the peer's endpoint must go on answering.
func FuzzRecord(f *testing.F) {
	const spread = `{"name":"a","kind":"histogram","value":"3","bounds":[1,2],"counts":[1,1,0]}`
	for _, other := range []string{
		spread, gauge("a"), gauge("a_count"), gauge("a b"), `{"name":"a","kind":"histogram","value":"1"}`,
		`{"name":"a","help":"other","kind":"histogram","value":"1","counts":[1],"labels":{"k":"v"}}`,
		`{"name":"b","kind":"counter","value":"1","labels":{"__k":"v"}}`,
	} {
		f.Add(spread, other)
		f.Add(other, spread)
	}
	f.Fuzz(func(t *testing.T, first, second string) {
		var table Table
		_ = table.Record(time.Now(), []string{first, second})
		registry := prometheus.NewRegistry()
		registry.MustRegister(scrape.Func(table.Metrics))
		if _, err := registry.Gather(); err != nil {
			t.Fatal(err)
		}
	})
}
