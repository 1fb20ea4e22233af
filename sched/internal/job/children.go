package job

// childrenSample is about how many tasks ChildrenRun looks at.
const childrenSample = 128

// ChildrenRun reports whether most of the calls that the running tasks of a depth have made last have begun.
// If most stand in a queue instead, more tasks of that depth would only make it longer. Tasks that wait for
// a ref that they were given have no calls, and lengthen no queue.
func (s *State) ChildrenRun(depth int32) bool {
	running, queued, childless := 0, 0, 0
	step := len(s.given)/childrenSample | 1 // odd, since parents and children may alternate
	for i := 0; i < len(s.given); i += step {
		switch t := s.given[i]; {
		case t.Depth != depth:
		case t.child == nil:
			childless++
		case t.child.isQueued():
			queued++
		default:
			running++
		}
	}
	return running+childless > 0 && running >= queued
}

// isQueued reports whether a task waits for a slot, or calls an actor that has more calls than it can run. A retry
// has begun: it goes before the queue, and may wait for a certain peer while others are idle.
func (t *Task) isQueued() bool {
	method := t.options().Method
	if method == nil || t.actor == nil {
		return t.Phase() == Placing && t.Attempt == 0
	}
	return !t.actor.Alive() || t.actor.Pending() > t.actor.Options().ConcurrencyOf(method.Group)
}
