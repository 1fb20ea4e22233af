package jobs

import (
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/sched"
)

// stage is how far a job has come at one peer. Job.end says with which outcome.
//
//	running --Table.Done--> ended
//	running --Table.Left--> leaving --Table.Done--> left
type stage int

const (
	running stage = iota
	ended         // Its last task here has stopped, and the table has dropped it.
	leaving       // It closes at this peer only, and may go on at another.
	left          // It has closed so, and the table has dropped it.
)

// EndsAs records how a job ends. The first reason wins, because later ones follow from it. The loop
// is held.
func (j *Job) EndsAs(state, reason string) {
	if j.end == nil {
		j.end = &ipc.Goodbye{State: state, Reason: reason}
	}
}

// Ending reports whether the job's final state has been decided. The loop is held.
func (j *Job) Ending() bool { return j.end != nil }

// Ended reports whether the job's last task here has stopped. The loop is held.
func (j *Job) Ended() bool { return j.stage == ended || j.stage == left }

// HasLeft reports whether the job closes at this peer only, and may go on at another. The loop is held.
func (j *Job) HasLeft() bool { return j.stage == leaving || j.stage == left }

// DriverEnded records how a job ends when its driver disconnects. g is the driver's goodbye, or nil if it
// sent none. A detached job keeps running. The loop is held.
func (j *Job) DriverEnded(g *ipc.Goodbye) {
	if g == nil {
		g = &ipc.Goodbye{State: ipc.JobFailed, Reason: "its driver disconnected unexpectedly: " +
			"the process was killed, crashed, or ended without closing its session"}
	}
	switch {
	case j.table.Loop.Stopped():
	case j.Detached:
		j.noteDriver(g)
	case j.end == nil:
		j.table.Loop.Step(j.programEnded(*g, nil))
	}
}

// howEnded returns the final state of a job that has stopped running. The loop is held.
func (j *Job) howEnded() *ipc.Goodbye {
	if j.Script != nil && j.programEnd != nil && !j.HasLeft() {
		// Whoever waited has been told this already. What ends the job's detached actors later does not change it.
		j.end = j.programEnd
	}
	if j.table.Loop.Stopped() {
		j.EndsAs(ipc.JobStopped, history.PeerStopped)
	}
	if end := j.programEnd; end != nil {
		j.EndsAs(end.State, end.Reason)
	}
	j.EndsAs(ipc.JobFinished, "")
	return j.end
}

// Done forgets a job after its last task has stopped, and returns it. It returns nil for a job that it
// does not know. The loop is held.
func (t *Table) Done(e *msg.JobDone) *Job {
	id := e.Job
	j := t.running[id]
	if j == nil || j.Ended() {
		return nil
	}
	if cut := j.cutOff(); e.Expired != "" && cut != nil {
		j.EndsAs(cut.State, cut.Reason)
	}
	if e.Expired != "" {
		j.EndsAs(ipc.JobFinished, e.Expired)
	}
	if j.Owner() == "" {
		row := j.Row(&sched.JobView{ID: id, Finished: e.Finished, Failed: e.Failed})
		row.Stopped = e.Stopped
		if e.Paths != nil {
			row.Calls = callPaths(e.Paths)
		}
		if j.HasLeft() { // its unfinished tasks have not failed
			row.Failed, row.Stopped = e.Failed-e.Stopped, 0
		}
		end := j.howEnded()
		row.State, row.Reason, row.Ended = end.State, end.Reason, time.Now()
		if !j.HasLeft() {
			row.ExitCode = j.exitCode
		}
		t.Book.FillAccount(id, &row)
		t.Book.JobEnded(row)
		t.Book.JobChanged(id, row)
		j.shareEnd(&row)
	} else if j.handed {
		// This peer has handed the job to another owner. Its record here still needs an end, though lists
		// show the owner's row instead.
		row := j.Row(&sched.JobView{})
		row.State, row.Reason, row.Ended = ipc.JobUnknown, "it was handed to peer "+j.Owner(), time.Now()
		if j.end != nil && !j.HasLeft() {
			row.ProgramState = j.end.State
		}
		t.Book.JobEnded(row)
		t.Book.JobChanged(id, row)
		t.Book.SettleAll(nil) // the owner's row may have come first
	}
	if j.stage == leaving {
		j.stage = left
	} else {
		j.stage = ended
	}
	j.dropArchives()
	delete(t.running, id)
	t.Book.Left(id)
	for cl := range j.classes {
		delete(t.classes, cl)
	}
	t.Fetcher.EndJob(id)
	why := model.Fail(model.CodeJobEnded, "the job was ended")
	switch {
	case t.Loop.Stopped():
		why = model.Fail(model.CodePeerDied, "the peer stopped")
	case j.HasLeft():
		why = j.whyLeft()
	}
	for _, d := range j.drivers {
		d.ForgetObjects()
	}
	j.Dismiss(why)
	j.Discard()
	return j
}

// Dismiss tells the drivers of a job that it is over here. The loop is held.
func (j *Job) Dismiss(why *model.Failure) {
	for _, d := range j.drivers {
		d.Dismiss(why)
	}
}

// Discard releases the job's resources.
func (j *Job) Discard() {
	t := j.table
	// Have the program's file copied now, if that has not begun: once nothing runs it, it can be overwritten.
	j.WantProgram()
	t.Store.CloseJob(j.ID)
	t.Mesh.WithdrawJob(j.ID)
	if j.cancel != nil {
		j.cancel()
	}
	if j.takeBackProgram != nil {
		j.takeBackProgram()
	}
	if j.program != nil {
		_ = j.program.Close()
	}
}
