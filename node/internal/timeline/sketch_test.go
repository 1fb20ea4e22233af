package timeline

import (
	"maps"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/history/historytest"
)

func TestStreamsBySketchesHaveEveryAttempt(t *testing.T) {
	b := historytest.Busy()
	const from = 1e9 + 4000*1e4
	type sum struct{ count, busy int64 }
	for _, job := range []model.JobID{{}, {2}, {}} {
		for _, column := range []int64{5e6, 1e6, 2e7, 100, 5e6} { // each meets the sketches of the one before
			want, got := map[string]sum{}, map[string]sum{}
			for _, r := range b.Attempts() {
				if r.Peer == nil && r.Ended >= from && (job.IsZero() || r.Task.Job() == job) {
					want[r.Function] = sum{want[r.Function].count + 1, want[r.Function].busy + r.Ended - r.Started}
				}
			}
			s := blankScene(from, 2e9, column, job)
			s.attempts(b, map[string]bool{"far": true})
			for _, l := range s.order {
				for i, m := range l.ran.marks {
					name := s.stream.Functions[m.function]
					got[name] = sum{got[name].count + int64(m.count), got[name].busy + m.busy}
					if i > 0 && m.end > l.ran.marks[i-1].start || m.count > 1 && m.end-m.start > 2*column {
						t.Fatalf("columns of %d: mark %+v is too wide, or overlaps the next", column, m)
					}
				}
			}
			if !maps.Equal(got, want) {
				t.Errorf("job %s, columns of %d: drawn %v, ran %v", job, column, got, want)
			}
		}
	}
	b.Blocks(9*1024, func(d *history.Digest, _ func() []history.Attempt) bool {
		if k, _ := d.Sketch.Load().(*sketch); k == nil || k.lanes == nil {
			t.Error("no sketch was kept")
		}
		return false
	})
}
