// Package scrape defines metrics that are read only when Prometheus scrapes them, so that they add no overhead to a
// task.
package scrape

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// Func is a prometheus.Collector that is called for each scrape.
type Func func(Sink)

// Describe describes nothing, because the metrics depend on the machine and on what runs.
func (Func) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c Func) Collect(ch chan<- prometheus.Metric) { c(ch) }

// Sink takes the values. Labels are given as names and values in turn.
type Sink chan<- prometheus.Metric

// Gauge reports a value that goes up and down. Every name gets the prefix raygo_.
func (s Sink) Gauge(name, help string, v float64, labels ...string) {
	d, values := describe(name, help, labels)
	s <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, values...)
}

// Counter reports a value that only grows.
func (s Sink) Counter(name, help string, v float64, labels ...string) {
	d, values := describe(name, help, labels)
	s <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, values...)
}

// Label returns a user's text as the value of a label, which must be UTF-8. Different texts may give one label.
func Label(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

// describe makes a metric's descriptor, and returns the values of labels, which has names and
// values in turn.
func describe(name, help string, labels []string) (d *prometheus.Desc, values []string) {
	var names []string
	for i := 0; i < len(labels); i += 2 {
		names, values = append(names, labels[i]), append(values, Label(labels[i+1]))
	}
	return prometheus.NewDesc("raygo_"+name, help, names, nil), values
}

// Histogram reports cumulative counts by upper bound.
func (s Sink) Histogram(name, help string, count uint64, sum float64, buckets map[float64]uint64, labels ...string) {
	d, values := describe(name, help, labels)
	s <- prometheus.MustNewConstHistogram(d, count, sum, buckets, values...)
}

// Other is the label value used once a label has too many distinct values.
const Other = "other"
