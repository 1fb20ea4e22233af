package jobs

import (
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched"
)

// Took makes another peer's job one of this peer's. The loop is held.
func (t *Table) Took(e *msg.JobTook) {
	j := t.running[e.Job]
	if j == nil {
		return
	}
	j.owner.Store(nil)
	j.outputFrom = ""
	if e.Short {
		t.Logger.Warn("a job continues from a log that may have lost its end", "job", j.ID)
		j.noteShortLog(time.Now().Truncate(time.Second))
	}
	t.Book.JobChanged(e.Job, j.Row(&sched.JobView{}))
	if !e.Handed {
		t.taken.Inc()
		t.Logger.Warn("took a job over", "job", e.Job, "from", e.From, "term", e.Term)
	}
	j.endIfScriptEnded()
}

// Moved notes which other peer owns a job now. The loop is held.
func (t *Table) Moved(e *msg.JobMoved) {
	j := t.running[e.Job]
	if j == nil {
		return
	}
	if j.Owner() == "" {
		j.handed, j.Followed = true, nil
	}
	j.owner.Store(&e.Owner)
	j.askForOutput()
	j.ShareShortLog(e.Owner)
}

// Left notes that a job closes here and may go on elsewhere. Its drivers attach again. The loop is
// held.
func (t *Table) Left(e *msg.JobLeft) {
	j := t.running[e.Job]
	if j == nil {
		return
	}
	j.stage = leaving
	j.end = &ipc.Goodbye{State: ipc.JobUnknown, Reason: "it has left this peer: " + e.Reason}
	if !t.Loop.Stopped() {
		j.Dismiss(j.whyLeft())
	}
}

// whyLeft is what the programs here are told of a job that has left. Only a detached job can be attached to
// again.
func (j *Job) whyLeft() *model.Failure {
	if j.Detached || j.Guest {
		return NotKnownYet(j.ID, j.end.Reason)
	}
	return model.Fail(model.CodePeerDied, "this program has lost its job %s: %s", j.ID, j.end.Reason)
}

// NotKnownYet is the answer about a detached job while nobody can say whether it goes on.
func NotKnownYet(id model.JobID, why string) *model.Failure {
	return model.Fail(model.CodeNotKnownYet, "the state of job %s is not known yet: %s", id, why)
}
