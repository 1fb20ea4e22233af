package job

import (
	"iter"
	"maps"
)

// A task that runs again for a lost result is still one task, and keeps the state in which it first ended.

// countEnd adds a task that has ended to State.Finished or State.Failed, unless it has been counted before.
func (t *Task) countEnd(total *int) {
	if !t.Rebuilt || t.job.LaterRules == 0 {
		*total++
	}
}

func (s *State) noteRerun(t *Task, isUnfinished bool) {
	if isUnfinished {
		s.reruns[t] = true
	} else {
		delete(s.reruns, t)
	}
}

// Reruns yields the unfinished tasks that run again for a lost result, in no order.
func (s *State) Reruns() iter.Seq[*Task] { return maps.Keys(s.reruns) }

// Unfinished counts the tasks that have never ended.
func (s *State) Unfinished() int { return s.Load.Calls - len(s.reruns) }
