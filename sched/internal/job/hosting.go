package job

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
)

// An actor with KeepAlive outlives the program that made it. It stays in that program's job, so that the
// refs and handles that it has go on working. When the program ends, the job is left to host it: all else
// ends as it would with the job, and the job ends with the last such actor. A placement group with
// KeepAlive keeps the job in the same way.

// ProgramEnded says that the job's program has ended, and that the job stays as a host.
type ProgramEnded struct {
	// State says how the program ended, by the name that lists show.
	State  string
	Reason string
	// Exit is the program's exit code, or nil if that is not known.
	Exit *int
}

// Results about hosting.
type (
	// Abandoned says that the tasks of the job's program were cancelled.
	Abandoned struct{}
	// Vacant says that the job's program has ended and nothing keeps the job alive. Its owner ends it.
	Vacant struct{}
)

// KeptAlive counts the actors and placement groups with KeepAlive, for which the job outlasts its
// program.
func (s *State) KeptAlive() int { return s.keptAlive }

// IsVacant reports whether the job has nothing left to host.
func (s *State) IsVacant() bool { return s.mode.ProgramHasEnded() && s.keptAlive == 0 }

// keepAlive adds n to State.keptAlive, and tells the owner if the job has nothing left to host.
func (s *State) keepAlive(n int) {
	s.keptAlive += n
	if s.IsVacant() {
		s.emit(Vacant{})
	}
}

// inherit sets Lasts on a new task that is to go on when the job's program ends. These are actors with
// KeepAlive, proxies, and the children of such tasks. Calls of such an actor go on too, whoever has made
// them: a program may well end with a call whose result it does not need.
func (t *Task) inherit() {
	switch o := t.options().Actor; {
	case o != nil && (o.KeepAlive || o.IsProxy()), t.parent != nil && t.parent.Lasts:
		t.Lasts = true
	case o == nil && t.actor != nil && t.actor.creation != nil:
		t.Lasts = t.actor.creation.Lasts
	}
}

func (e *ProgramEnded) apply(s *State) {
	if s.mode.ProgramHasEnded() {
		return
	}
	s.Program = new(*e)
	s.ChangeMode(programEnds)
	for _, g := range s.Groups() {
		if !g.Detached() {
			g.remove("the program that created it has ended, and it was not detached")
		}
	}
	why := model.Fail(model.CodeCancelled, "the job's program has ended")
	for _, a := range s.Actors() {
		if a.creation != nil && !a.creation.Lasts {
			a.kill(model.ReasonCreatorEnded, "the program that created it has ended, and it was not detached")
		}
	}
	for _, t := range slices.Collect(s.Tasks) {
		if !t.Lasts && !t.Rebuilt {
			t.cancel(why, false, false)
		}
	}
	if p := s.procs[s.Driver]; p != nil {
		s.forgetProc(p, true)
		s.DriverLeft = true
	}
	s.emit(Abandoned{})
	s.keepAlive(0)
}

// driverLost is the entry that ends a job's program when its driver's peer is gone.
var driverLost = ProgramEnded{State: "FAILED", Reason: "the peer of its driver is gone"}
