package timeline

import (
	"testing"

	"github.com/raygo/raygo/internal/ipc"
)

// What is too narrow to be told apart is one bar, and nothing of it is lost.
func TestNarrowStretchesAreDrawnAsOne(t *testing.T) {
	const column = 1000_000
	d := drawing{column: column}
	for i := 9_999; i >= 0; i-- { // 10,000 that fill half of ten columns
		s := stretch{start: int64(i) * 1000, end: int64(i)*1000 + 500, kind: ipc.BarRan, function: 1}
		if i%10 == 0 {
			s.function = 2
		}
		if i == 5_000 {
			s.kind = ipc.BarFailed
		}
		d.add(s)
	}
	d.add(stretch{start: -5 * column, end: -column, kind: ipc.BarRan, function: 2})
	if len(d.marks) != 11 {
		t.Fatalf("%d marks", len(d.marks))
	}
	d.smooth()
	bars := d.bars(0)
	kinds := ""
	count := 0
	for _, b := range bars {
		kinds += b.Kind + " "
		count += b.Count
		if b.Count > 0 && (b.Busy < 0.49 || b.Busy > 0.51 || b.Function != 1) {
			t.Errorf("%+v", b)
		}
	}
	if kinds != "ran ran failed ran " || count != 10_000 {
		t.Errorf("%d in the bars %s", count, kinds)
	}
	if b := bars[0]; b.Start != -5000 || b.End != -1000 || b.Function != 2 || b.Count != 0 {
		t.Errorf("the wide one is %+v", b)
	}
	d.coarsen(100 * column)
	if len(d.marks) != 1 || d.marks[0].count != 10_001 {
		t.Errorf("in wide columns it is %+v", d.marks)
	}
}
