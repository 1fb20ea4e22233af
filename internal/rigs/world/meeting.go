package world

import "github.com/raygo/raygo/internal/msg"

// Meeting is a barrier at the start of some tasks of a program. It opens for good when all have come.
type Meeting struct {
	// Size is the number of those tasks.
	Size int

	// Blocks says that a task waits as in a Get, and so lends its CPU. Otherwise it keeps the CPU.
	Blocks bool
}

// attendance is the state of a Meeting in one job.
type attendance struct {
	came    map[int]bool
	waiting []*run
}

// meet has a run come to its task's meeting, and reports whether it has to wait there.
func (r *run) meet() (waits bool) {
	k, m := r.k, r.task.Meets
	if m == nil {
		return false
	}
	at := k.job.meetings[m]
	if at == nil {
		at = &attendance{came: map[int]bool{}}
		k.job.meetings[m] = at
	}
	at.came[r.i] = true
	if len(at.came) == m.Size {
		for _, other := range at.waiting {
			other.later(0, other.leaveMeeting)
		}
		at.waiting = nil
		return false
	}
	at.waiting = append(at.waiting, r)
	if m.Blocks {
		k.waiting = true
		k.dropAhead()
		k.p.step(&msg.Blocked{Worker: k.id, Task: r.x.Task, Award: r.x.Award})
	}
	return true
}

func (r *run) leaveMeeting() {
	if r.task.Meets.Blocks {
		r.k.p.step(&msg.Unblocked{Worker: r.k.id, Task: r.x.Task, Award: r.x.Award})
	} else {
		r.work()
	}
}
