package link

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// counts are the mesh's counters. Links that are up have their own.
type counts struct {
	ups, failed, refused, bans, dials, woken, bulkFull atomic.Uint64

	// Totals of links that have ended. The mesh's mutex guards them.
	framesIn, framesOut, bytesIn, bytesOut [classes]uint64
	bulkIn, bulkOut, inlined               uint64
}

// add adds a link's counters to the totals.
func (t *counts) add(l *link) {
	for c := range classes {
		t.framesIn[c] += l.ins[c].frames.Load()
		t.framesOut[c] += l.outs[c].framesOut.Load()
		t.bytesIn[c] += l.ins[c].bytes.Load()
		t.bytesOut[c] += l.outs[c].bytesOut.Load()
		t.inlined += l.outs[c].inlined.Load()
	}
	t.bulkIn += l.bulk.in.Load()
	t.bulkOut += l.bulk.out.Load()
}

var (
	descLinks = prometheus.NewDesc("raygo_links", "Peers to which a connection is open.", nil, nil)
	descIdle  = prometheus.NewDesc("raygo_links_resting",
		"Peers whose idle connection is closed and will be reopened on demand.", nil, nil)
	descWoken  = prometheus.NewDesc("raygo_links_woken_total", "Idle connections that were reopened.", nil, nil)
	descQueued = prometheus.NewDesc("raygo_link_queued_bytes", "Bytes that wait to be sent to all peers.", nil, nil)
	descFull   = prometheus.NewDesc("raygo_link_refusals_total",
		"Frames and bulk streams rejected because of a limit.", []string{"what"}, nil)
	descUps   = prometheus.NewDesc("raygo_links_opened_total", "Links that came up.", nil, nil)
	descDials = prometheus.NewDesc("raygo_link_dials_total",
		"Attempts to reach a peer to which there is no link.", nil, nil)
	descFailed  = prometheus.NewDesc("raygo_link_failures_total", "Attempts to make a link that failed.", nil, nil)
	descRefused = prometheus.NewDesc("raygo_links_refused_total", "Incoming links that were refused.", nil, nil)
	descBans    = prometheus.NewDesc("raygo_peers_banned_total",
		"Peers temporarily banned for sending bad messages.", nil, nil)
	descFrames = prometheus.NewDesc("raygo_link_frames_total",
		"Frames to and from peers, by class.", []string{"class", "direction"}, nil)
	descBytes = prometheus.NewDesc("raygo_link_bytes_total",
		"Bytes to and from peers, by class.", []string{"class", "direction"}, nil)
	descInlined = prometheus.NewDesc("raygo_link_inline_writes_total",
		"Writes that did not need a goroutine of their own.", nil, nil)
)

// Describe implements prometheus.Collector.
func (m *Mesh) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		descLinks, descQueued, descFull, descUps, descDials, descFailed, descRefused, descBans, descFrames,
		descBytes, descInlined, descIdle, descWoken,
	} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (m *Mesh) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64) { ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v) }
	count := func(d *prometheus.Desc, v uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), labels...)
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	var t counts
	t.framesIn, t.framesOut, t.bytesIn, t.bytesOut = m.counts.framesIn, m.counts.framesOut, m.counts.bytesIn,
		m.counts.bytesOut
	t.bulkIn, t.bulkOut, t.inlined = m.counts.bulkIn, m.counts.bulkOut, m.counts.inlined
	for _, l := range m.live {
		t.add(l)
	}
	gauge(descLinks, float64(len(m.live)))
	gauge(descIdle, float64(len(m.idleLinks)))
	count(descWoken, m.counts.woken.Load())
	gauge(descQueued, float64(m.budget.used.Load()))
	count(descInlined, t.inlined)
	count(descFull, m.budget.full.Load(), "frame")
	count(descFull, m.counts.bulkFull.Load(), "bulk")
	count(descUps, m.counts.ups.Load())
	count(descDials, m.counts.dials.Load())
	count(descFailed, m.counts.failed.Load())
	count(descRefused, m.counts.refused.Load())
	count(descBans, m.counts.bans.Load())
	for c := range classes {
		count(descFrames, t.framesIn[c], c.String(), "in")
		count(descFrames, t.framesOut[c], c.String(), "out")
		count(descBytes, t.bytesIn[c], c.String(), "in")
		count(descBytes, t.bytesOut[c], c.String(), "out")
	}
	count(descBytes, t.bulkIn, "bulk", "in")
	count(descBytes, t.bulkOut, "bulk", "out")
}
