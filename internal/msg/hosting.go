package msg

import "github.com/raygo/raygo/internal/model"

// What is said about a job whose actors outlive its program.

// ProgramEnded says how the program of a job that this peer owns has ended. A job that hosts detached
// actors goes on. Any other ends: a detached one at once, and the rest with the ProcGone of its driver.
type ProgramEnded struct {
	Job model.JobID
	// State is the final state of the program, such as FINISHED or FAILED.
	State  string
	Reason string
	// Exit is the program's exit code, or nil if that is not known.
	Exit *int
}

// JobHosts says that the program of a job that this peer owns has ended, and that the job goes on to
// host detached actors or placement groups.
type JobHosts ProgramEnded

// JobNeedsLog says that a job that this peer owns may get an actor that is to outlive this peer. The answer,
// if the peer can keep logs, is StartLog.
type JobNeedsLog struct{ Job model.JobID }

// StartLog gives a job a log, as a detached one has. Info replaces what other peers are told of it.
type StartLog struct {
	Job  model.JobID
	Info []byte
}

// JobLogged says that a job that is open here has got a log.
type JobLogged struct{ Job model.JobID }

func (*ProgramEnded) event() {}
func (*StartLog) event()     {}

func (*JobHosts) effect()    {}
func (*JobNeedsLog) effect() {}
func (*JobLogged) effect()   {}
