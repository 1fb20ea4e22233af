package job

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Check returns the first contradiction within the state. It allocates nothing, so that simulations
// can call it after every step.
func (s *State) Check() error {
	load, given := Load{Lineage: s.Load.Lineage}, len(s.lingering)
	for _, t := range s.tasks.all() {
		if !t.Serves {
			load.Calls++
			load.Args += int64(len(t.Args))
		}
		if t.At != "" {
			given++
		}
		if t.Settled || t.At != "" && t.waiting > 0 || t.At == "" && t.Cancel != nil {
			return fmt.Errorf("task %s is unfinished, and in no phase: %+v", t.ID, *t)
		}
	}
	for _, o := range s.objects.all() {
		load.Values += InlineBytes(&o.Value)
		if !o.Needed() && o.LineagePins == 0 && (o.Value.Kind != msg.None || s.Task(o.ID.Task()) == nil) {
			return fmt.Errorf("object %s is needed by nothing and still there", o.ID)
		}
	}
	for task, indices := range s.rebuilding {
		for i := range indices {
			if o := s.Object(task.Object(i)); o == nil || o.Value.Kind != msg.None {
				return fmt.Errorf("object %s counts as being made again, and is not", task.Object(i))
			}
		}
	}
	for _, st := range s.streams {
		load.Values += st.heldBytes()
	}
	switch {
	case load != s.Load:
		return fmt.Errorf("job %s counts a load of %+v, it is %+v", s.ID, s.Load, load)
	case given != len(s.given):
		return fmt.Errorf("job %s lists %d tasks at executors, there are %d", s.ID, len(s.given), given)
	}
	return cmp.Or(s.checkRefs(), s.checkActors())
}

// checkActors verifies that calls are only at the living incarnation of their actor.
func (s *State) checkActors() error {
	for _, a := range s.actors {
		if a.creation == nil && (a.Death == nil || a.handle() == nil) || a.Death != nil && len(a.calls) > 0 {
			return fmt.Errorf("%s is neither living nor dead: %+v", a, *a)
		}
		for t := range a.calls {
			if t.Settled || t.At != "" && (!a.Alive() || t.At != a.creation.At) {
				return fmt.Errorf("call %s is at peer %q, and %s is not alive there", t.ID, t.At, a)
			}
		}
	}
	return nil
}

// checkRefs is invariant 6: each object counts exactly what holds it. Every hold is weighed with a hash of
// its object, so the sums agree only if all counts do.
func (s *State) checkRefs() error {
	var refs, pins, nested uint64
	for _, p := range s.procs {
		for id, n := range p.refs.all() {
			refs += uint64(n) * weight(id)
		}
	}
	for _, t := range s.tasks.all() {
		pins += weight(t.Deps...) + weight(t.Pins...)
	}
	for _, a := range s.actors {
		pins += a.pinWeight()
	}
	for id, o := range s.objects.all() {
		w := weight(id)
		refs -= uint64(o.Refs) * w
		pins -= uint64(o.TaskPins) * w
		nested += weight(o.Nested...) - uint64(o.Contained)*w
	}
	if refs != 0 || pins != 0 || nested != 0 {
		return fmt.Errorf("objects of job %s miscount their holds (by processes: %t, tasks: %t, objects: %t)",
			s.ID, refs != 0, pins != 0, nested != 0)
	}
	return nil
}

// weight adds up hashes of IDs. The mixing is SplitMix64's.
func weight(ids ...model.ObjectID) (sum uint64) {
	for _, id := range ids {
		z := binary.LittleEndian.Uint64(id[8:])*0x9e3779b97f4a7c15 ^ binary.LittleEndian.Uint64(id[16:])
		z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
		z = (z ^ z>>27) * 0x94d049bb133111eb
		sum += z ^ z>>31
	}
	return sum
}
