// Package appmetrics stores the metrics that programs record, for the peer's Prometheus endpoint.
//
// A live process resends its series periodically, and a series that is not resent expires. One inconsistent series
// would fail the whole scrape, so each is validated when it arrives.
package appmetrics

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/scrape"
)

const (
	maxSeries = 20_000
	maxSample = 4 << 10 // bytes of JSON
	lifetime  = 2 * time.Minute
	// prefix is the one that dashboards for Ray expect. It also keeps the peer's own names apart.
	prefix    = "ray_"
	histogram = "histogram"
)

var identifier = regexp.MustCompile(`^[a-zA-Z_]\w*$`)

// Table holds the series. Its zero value is empty and ready.
type Table struct {
	mu sync.Mutex
	// families has the series by the name of their metric.
	families map[string]*family
	// count is the number of series, at most maxSeries.
	count int
	// refused counts the samples that were malformed or past that limit.
	refused int
	// swept is when old series were last removed.
	swept time.Time
}

// family is the series of one name. The first of them has set the kind and the help.
type family struct {
	kind, help string
	series     map[string]series // by their labels
}

// series is the latest sample of one metric with one set of labels, and the time at which it arrived.
type series struct {
	metric prometheus.Metric
	seen   time.Time
}

// Record takes samples in JSON. It keeps the good ones, and returns the fault of the first bad one.
// New series past the bound are counted and left out.
func (t *Table) Record(now time.Time, samples []string) (first error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sweep(now)
	for _, text := range samples {
		if err := t.record(now, text); err != nil {
			t.refused++
			first = cmp.Or(first, fmt.Errorf("record %.80s: %w", text, err))
		}
	}
	return first
}

func (t *Table) record(now time.Time, text string) error {
	s, err := parse(text)
	if err != nil {
		return err
	}
	f := t.families[s.Name]
	if f == nil {
		f = &family{kind: s.Kind, help: s.Help, series: map[string]series{}}
	}
	if f.kind != s.Kind || t.collides(s) {
		return errors.New("a metric of another kind uses this name: choose another")
	}
	metric, err := metricOf(s, f.help)
	if err != nil {
		return err
	}
	key := fmt.Sprintf("%q", s.Labels)
	if _, known := f.series[key]; !known {
		if t.count == maxSeries {
			t.refused++
			return nil
		}
		t.count++
	}
	if t.families == nil {
		t.families = map[string]*family{}
	}
	t.families[s.Name], f.series[key] = f, series{metric, now}
	return nil
}

func parse(text string) (*ipc.Sample, error) {
	if len(text) > maxSample {
		return nil, fmt.Errorf("it has %d bytes, and the limit is %d: shorten its tags", len(text), maxSample)
	}
	s := new(ipc.Sample)
	if err := json.Unmarshal([]byte(text), s); err != nil {
		return nil, err
	}
	s.Name = prefix + s.Name
	maps.DeleteFunc(s.Labels, func(_, value string) bool { return value == "" }) // the same as none, to Prometheus
	for _, name := range append(slices.Collect(maps.Keys(s.Labels)), s.Name) {
		if !identifier.MatchString(name) || name == "le" && s.Kind == histogram {
			return nil, fmt.Errorf("the name %q is not allowed here by Prometheus", name)
		}
	}
	return s, nil
}

// collides reports whether the sample and a known family would both have one of a histogram's names.
func (t *Table) collides(s *ipc.Sample) bool {
	return slices.ContainsFunc([]string{"_bucket", "_count", "_sum"}, func(suffix string) bool {
		stem, hasSuffix := strings.CutSuffix(s.Name, suffix)
		whole := t.families[stem]
		return hasSuffix && whole != nil && whole.kind == histogram ||
			s.Kind == histogram && t.families[s.Name+suffix] != nil
	})
}

func metricOf(s *ipc.Sample, help string) (prometheus.Metric, error) {
	value, err := strconv.ParseFloat(s.Value, 64)
	if err != nil {
		return nil, err
	}
	desc := prometheus.NewDesc(s.Name, help, nil, s.Labels)
	switch {
	case s.Kind == "counter":
		return prometheus.NewConstMetric(desc, prometheus.CounterValue, value)
	case s.Kind == "gauge":
		return prometheus.NewConstMetric(desc, prometheus.GaugeValue, value)
	case s.Kind != histogram || len(s.Counts) != len(s.Bounds)+1 || !slices.IsSorted(s.Bounds):
		return nil, errors.New("it is not a counter, a gauge or a histogram with increasing boundaries")
	}
	var below uint64
	buckets := make(map[float64]uint64, len(s.Bounds))
	for i, bound := range s.Bounds {
		below += s.Counts[i]
		buckets[bound] = below
	}
	return prometheus.NewConstHistogram(desc, below+s.Counts[len(s.Bounds)], value, buckets)
}

// sweep forgets the series that nobody has repeated for lifetime, as those of processes that have ended.
func (t *Table) sweep(now time.Time) {
	if now.Sub(t.swept) < lifetime/10 {
		return
	}
	t.swept, t.count = now, 0
	for name, f := range t.families {
		maps.DeleteFunc(f.series, func(_ string, s series) bool { return now.Sub(s.seen) > lifetime })
		t.count += len(f.series)
		if len(f.series) == 0 {
			delete(t.families, name)
		}
	}
}

// Metrics reports all series, and how full the table is.
func (t *Table) Metrics(sink scrape.Sink) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sweep(time.Now())
	sink.Gauge("program_series", "Time series recorded with ray.util.metrics (limit 20,000).",
		float64(t.count))
	sink.Counter("program_samples_refused_total",
		"Samples from ray.util.metrics that were malformed or exceeded a limit.",
		float64(t.refused))
	for _, f := range t.families {
		for _, s := range f.series {
			sink <- s.metric
		}
	}
}
