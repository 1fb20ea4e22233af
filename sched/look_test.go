package sched

import (
	"testing"

	"github.com/raygo/raygo/internal/model"
)

// Tasks that wait are gone through from the oldest on, and none of the others is left out.
func TestTasksByTheirPlace(t *testing.T) {
	s := newSim(t, 4)
	cl := s.define(opts(func(*model.Options) {}))
	for range 300 {
		s.submit(cl)
	}
	seen, last := map[model.TaskID]bool{}, model.TaskID{}
	s.c.Placed(func(v *TaskView) { seen[v.ID] = true })
	placed := len(seen)
	parts := s.c.Parts()
	for i, p := range parts {
		if i > 0 && !p.Follows(parts[i-1]) {
			t.Error("one process submitted all")
		}
		s.c.Unplaced(p, func(v *TaskView) {
			if seen[v.ID] || v.ID.Seq() <= last.Seq() {
				t.Errorf("task %d comes after %d", v.ID.Seq(), last.Seq())
			}
			seen[v.ID], last = true, v.ID
		})
	}
	if placed < 4 || len(seen) != 300 {
		t.Errorf("%d of %d tasks have a place", placed, len(seen))
	}
	if n := s.c.Census(s.now)[0]; n.Waiting[0]+n.Waiting[1] != 300-placed {
		t.Errorf("%v wait", n.Waiting)
	}
}
