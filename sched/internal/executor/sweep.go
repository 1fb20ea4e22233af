package executor

import (
	"slices"

	"github.com/raygo/raygo/internal/msg"
)

// BusyClasses has the numbers of the job's classes that have an attempt here.
func (j *Job) BusyClasses() map[msg.ClassID]bool {
	busy := map[msg.ClassID]bool{}
	for _, a := range j.attempts {
		busy[a.class.id] = true
	}
	for _, cl := range j.classes {
		if cl.active+len(cl.workers) > 0 {
			busy[cl.id] = true
		}
	}
	return busy
}

// Close gives back what is reserved for a class that is not busy, and will get no more tasks.
func (cl *Class) Close() {
	cl.closed = true
	cl.dismissOwner()
	cl.Unclaim()
	if cl.group != nil {
		cl.group.classes = without(cl.group.classes, cl)
		cl.x.mayForget(cl.opts.Group.ID)
	}
}

// DropClosed forgets the classes that were closed.
func (j *Job) DropClosed() {
	j.classes = slices.DeleteFunc(j.classes, func(cl *Class) bool { return cl.closed })
}
