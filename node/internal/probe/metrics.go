package probe

import (
	"sync/atomic"

	"github.com/raygo/raygo/internal/scrape"
)

// Counts is what the Workers of one peer keep and drop. The zero value is ready for use.
type Counts struct {
	// kept is the bytes of debugger output that living workers hold.
	kept atomic.Int64
	// outputCut and stacksCut count the bytes of debugger output and of stacks that were dropped at a bound.
	outputCut, stacksCut atomic.Int64
}

// Scrape reports the counts as metrics.
func (c *Counts) Scrape(s scrape.Sink) {
	s.Gauge("debugger_output_bytes", "Debugger output buffered for terminals.", float64(c.kept.Load()))
	const cut = "Bytes dropped from full buffers: debugger (the oldest output) or stack (the end of a long trace)."
	s.Counter("probe_dropped_bytes_total", cut, float64(c.outputCut.Load()), "buffer", "debugger")
	s.Counter("probe_dropped_bytes_total", cut, float64(c.stacksCut.Load()), "buffer", "stack")
}

// cutStack bounds the text of a stack.
func (c *Counts) cutStack(text string) string {
	c.stacksCut.Add(int64(max(0, len(text)-maxStack)))
	return cut(text, maxStack)
}
