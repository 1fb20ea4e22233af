package owner

import (
	"maps"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// cleanupWait is how long the tasks of a program that has ended may take to stop.
const cleanupWait = 2 * time.Second

// UseLog gives a job that had none a log, which begins with the present state. peers are those that have the
// job open. Only those that were absent have yet to say what they have.
func (o *Owner) UseLog(log Log, peers []string) {
	o.log = log
	o.backups.resume()
	for _, peer := range peers {
		if !o.absent[peer] {
			o.inventoried(peer)
		}
	}
}

// resumeHosting goes on with a job whose program has ended.
func (o *Owner) resumeHosting() {
	if o.Mode().ProgramHasEnded() {
		o.abandoned()
		o.endIfVacant()
	}
}

// abandoned tells this peer that the job's program has ended. Later it ends the processes of the program's
// tasks that ignore their cancellation.
func (o *Owner) abandoned() {
	end := o.State.Program
	o.g.step.Emit(&msg.JobHosts{Job: o.State.ID, State: end.State, Reason: end.Reason, Exit: end.Exit})
	o.commitIf(true)
	o.after(cleanupWait, func() {
		for _, t := range o.State.Given() {
			if !t.Lasts && t.Cancel != nil {
				o.stop(&job.Stop{Peer: t.At, StopTask: msg.StopTask{Task: t.ID, Award: t.Award, Force: true}})
			}
		}
	})
}

// endIfVacant ends a job that has nothing left to host, once the entry that led to that has been acted on.
func (o *Owner) endIfVacant() {
	o.after(0, func() {
		if o.State.IsVacant() {
			o.g.host.Vacate(o.State.ID)
		}
	})
}

// commitIf has the log commit now if lasts is true, which says that the next owner needs the last
// change. The log of a job that is not detached would put that off.
func (o *Owner) commitIf(lasts bool) {
	if lasts && o.Mode().HasLog() {
		o.log.Hold(func() {})
		o.after(0, o.copies.saves.classify)
	}
}

// noteLasting marks a process at another peer that calls for a detached actor or for another job. It would
// outlive the program, so its answers wait for the log even while the program's do not.
func (o *Owner) noteLasting(r *msg.Submit) {
	if !o.Mode().HasLog() || r.Proc == o.State.Driver || o.lasting[r.Proc] || o.peerOf(r.Proc) == o.g.cfg.Self {
		return
	}
	if parent := o.State.Task(r.Parent); parent != nil && !parent.Lasts {
		return
	}
	maps.DeleteFunc(o.lasting, func(id model.ProcID, _ bool) bool { return o.State.Proc(id) == nil })
	o.lasting[r.Proc] = true
}
