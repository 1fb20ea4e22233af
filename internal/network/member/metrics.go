package member

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// counts are the counters behind the metrics.
type counts struct {
	refused     atomic.Int64 // handshakes with non-members
	admitted    atomic.Int64 // newcomers
	notAdmitted atomic.Int64 // newcomers with an invite or a lapsed certificate
	notRenewed  atomic.Int64 // attempts
}

var (
	descRefused = prometheus.NewDesc("raygo_member_handshakes_refused_total",
		"Handshakes refused to non-members.", nil, nil)
	descJoins = prometheus.NewDesc("raygo_member_newcomers_total",
		"Join attempts with an invite or an expired certificate, by outcome.", []string{"outcome"}, nil)
	descRenewals = prometheus.NewDesc("raygo_member_renewals_failed_total",
		"Attempts to renew this peer's certificate that failed.", nil, nil)
	descExpires = prometheus.NewDesc("raygo_member_certificate_expiry_timestamp_seconds",
		"When this peer's certificate expires, in Unix time.", nil, nil)
	descKnown  = prometheus.NewDesc("raygo_members_known", "Members whose certificates are remembered.", nil, nil)
	descDenied = prometheus.NewDesc("raygo_members_denied", "Revoked peers in the deny list.", nil, nil)
	descEpoch  = prometheus.NewDesc("raygo_member_deny_list_epoch", "The epoch of the deny list in force.", nil, nil)
)

// Collector measures the membership.
func (m *Membership) Collector() prometheus.Collector { return collector{m} }

type collector struct{ m *Membership }

// Describe implements prometheus.Collector.
func (c collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		descRefused, descJoins, descRenewals, descExpires, descKnown, descDenied, descEpoch,
	} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	m := c.m
	counter := func(d *prometheus.Desc, n *atomic.Int64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n.Load()), labels...)
	}
	gauge := func(d *prometheus.Desc, v float64) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v)
	}
	counter(descRefused, &m.count.refused)
	counter(descJoins, &m.count.admitted, "admitted")
	counter(descJoins, &m.count.notAdmitted, "refused")
	counter(descRenewals, &m.count.notRenewed)
	m.mu.Lock()
	until, known, denied, epoch := m.cert.NotAfter, len(m.known), len(m.denied.Peers), m.denied.Epoch
	m.mu.Unlock()
	gauge(descExpires, float64(until.Unix()))
	gauge(descKnown, float64(known))
	gauge(descDenied, float64(denied))
	gauge(descEpoch, float64(epoch))
}
