package executor

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// StoresResults reports whether the medium results of a task may stay in this peer's store, and its class.
func (j *Job) StoresResults(task model.TaskID) (class msg.ClassID, stores bool) {
	a := j.attempts[task]
	if a == nil {
		return 0, false
	}
	return a.class.id, !a.Carry && a.class.opts.Actor == nil && !msg.IsScript(&a.class.opts)
}

// IsRebuildable reports whether the owner has said that a task's medium results need no second copy.
func (j *Job) IsRebuildable(task model.TaskID) bool {
	a := j.attempts[task]
	return a != nil && a.Rebuildable
}

// SavesCheckpoints reports whether a process is an actor with checkpoints.
func (x *Executor) SavesCheckpoints(proc model.ProcID) bool {
	w := x.byProc[proc]
	return w != nil && w.actor != nil && w.actor.creation.class.opts.Checkpoints()
}

// IsActor reports whether a task that is here is an incarnation of an actor.
func (j *Job) IsActor(task model.TaskID) bool {
	a := j.attempts[task]
	return a != nil && a.class.opts.Actor != nil
}

// IsCall reports whether a task that is here is a call of an actor.
func (j *Job) IsCall(task model.TaskID) bool {
	a := j.attempts[task]
	return a != nil && a.class.opts.Method != nil
}
