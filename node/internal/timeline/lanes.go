package timeline

import (
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// stretch is a time in which something happened. Times are in Unix nanoseconds.
type stretch struct {
	start, end int64
	function   int // its number, -1 for none
	kind       string
	task       model.TaskID
	attempt    uint32
	bytes      int64
}

// mark is one stretch, or several that are drawn as one.
type mark struct {
	stretch
	count  int
	busy   int64 // nanoseconds that they fill
	weight int64 // the leading function's margin in a majority vote by time
	narrow bool  // each was narrower than a column
}

// drawing holds the marks of one lane, newest first. Marks narrower than a column merge if they
// begin in the same column.
type drawing struct {
	column int64 // nanoseconds
	marks  []mark
}

// add draws a stretch. It must begin before all that were added so far.
func (d *drawing) add(s stretch) {
	took := s.end - s.start
	d.put(mark{stretch: s, count: 1, busy: took, weight: took})
}

func (d *drawing) put(m mark) {
	m.narrow = m.end-m.start < d.column
	if n := len(d.marks); n > 0 && m.narrow {
		if last := &d.marks[n-1]; last.narrow && last.start/d.column == m.start/d.column && last.over() == m.over() {
			last.join(&m)
			return
		}
	}
	d.marks = append(d.marks, m)
}

// coarsen draws it again with columns of another width.
func (d *drawing) coarsen(column int64) {
	old := d.marks
	d.column, d.marks = column, d.marks[:0]
	for _, m := range old {
		d.put(m)
	}
}

// smooth merges neighbouring marks that would look like one anyway.
func (d *drawing) smooth() {
	kept := d.marks[:0]
	for _, m := range d.marks {
		if n := len(kept); n > 0 && d.alike(&m, &kept[n-1]) {
			kept[n-1].join(&m)
			continue
		}
		kept = append(kept, m)
	}
	d.marks = kept
}

// alike reports whether two neighbouring narrow marks are similar enough to be drawn as one.
func (d *drawing) alike(a, b *mark) bool {
	differ := a.full() - b.full()
	return a.narrow && b.narrow && a.function == b.function && a.kind == b.kind && b.start-a.end < d.column &&
		differ < 0.2 && differ > -0.2
}

// over reports whether the mark has ended. Running and ended marks never merge.
func (m *mark) over() bool { return m.kind != ipc.BarRunning }

// full is the share of a mark that is filled.
func (m *mark) full() float64 { return min(float64(m.busy)/float64(max(m.end-m.start, 1)), 1) }

// join extends m to cover o as well.
func (m *mark) join(o *mark) {
	m.start, m.end = min(m.start, o.start), max(m.end, o.end)
	m.count += o.count
	m.busy += o.busy
	m.bytes += o.bytes
	if o.kind == ipc.BarFailed {
		m.kind = o.kind
	}
	switch {
	case m.function == o.function:
		m.weight += o.weight
	case m.weight >= o.weight:
		m.weight -= o.weight
	default:
		m.function, m.weight = o.function, o.weight-m.weight
	}
}

// bars are the marks from the oldest to the newest, in microseconds after from.
func (d *drawing) bars(from int64) []ipc.Bar {
	bars := make([]ipc.Bar, 0, len(d.marks))
	for _, m := range slices.Backward(d.marks) {
		b := ipc.Bar{
			Start: (m.start - from) / 1000, End: (m.end - from) / 1000, Kind: m.kind,
			Function: m.function, Bytes: m.bytes,
		}
		switch {
		case m.count > 1:
			b.Count, b.Busy = m.count, m.full()
		case !m.task.IsZero():
			b.TaskID, b.Attempt = m.task.String(), int(m.attempt)
		}
		bars = append(bars, b)
	}
	return bars
}
