package owner

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sched/internal/job"
)

// lastingObjects returns a test for the objects that a detached actor may need after the program has ended:
// the arguments of its calls, what processes other than the program hold, and the refs inside those. The
// program's other values end with it, so no disk has to keep them.
func (o *Owner) lastingObjects() func(*job.Object) bool {
	s := o.State
	driver := s.Proc(s.Driver)
	if o.Mode().AllLasts() || driver == nil {
		return func(*job.Object) bool { return true }
	}
	var open []model.ObjectID
	for t := range s.Tasks {
		if t.Lasts {
			open = append(append(open, t.Deps...), t.Pins...)
		}
	}
	for obj := range s.Objects {
		if obj.Refs > driver.HoldsOf(obj.ID) {
			open = append(open, obj.ID)
		}
	}
	lasts := map[*job.Object]bool{}
	for i := 0; i < len(open); i++ {
		if obj := s.Object(open[i]); obj != nil && !lasts[obj] {
			lasts[obj] = true
			open = append(append(open, obj.Nested...), obj.Value.Store)
		}
	}
	return func(obj *job.Object) bool { return lasts[obj] }
}
