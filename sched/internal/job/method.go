package job

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// method is the role of a call of an actor. Its first pin is the actor's handle, so the actor lasts as long
// as the call. It is given to the peer of the current incarnation, and comes back when that ends.
type method struct{ function }

func (m method) submit(s *State, e *Submit, from *Proc) {
	t := s.accept(e, from)
	if e.Refused == nil {
		if admitted := m.admit(t, e.Nested); !admitted {
			return
		}
	}
	t.begin(e)
}

// admit announces a call to the owner and reports true, or fails the call if its actor is dead or unknown.
// nested are the refs in the call's arguments, of which the actor's handle is the first.
func (method) admit(t *Task, nested []model.ObjectID) bool {
	id := actorOf(nested)
	switch a := t.job.actors[id]; {
	case id.IsZero():
		t.fail(model.Fail(model.CodeRefused, "the call names no actor"))
	case a == nil:
		t.fail(forgotten(id))
	case a.Death != nil:
		t.fail(a.Death)
	default:
		t.job.emit(Called{t})
		return true
	}
	return false
}

// forgotten is the failure of a request about an actor of which the job has no record.
func forgotten(id model.TaskID) *model.Failure {
	return &model.Failure{
		Code: model.CodeActorDied, Reason: model.ReasonUnwanted, Actor: id.String(),
		Message: "actor " + id.String() + " has died and no handle to it was left, or it is of another job",
	}
}

// actorOf is the actor whose handle is the first of some refs; zero if that is no handle.
func actorOf(nested []model.ObjectID) model.TaskID {
	if len(nested) == 0 || nested[0].Index() != model.HandleIndex {
		return model.TaskID{}
	}
	return nested[0].Task()
}

func (method) link(t *Task) {
	t.actor = t.job.actors[actorOf(t.Pins)]
	if t.actor != nil {
		t.actor.calls[t] = struct{}{}
	}
}

func (m method) rerun(t *Task) {
	if t.actor != nil {
		t.actor.revive()
	}
	m.admit(t, t.Pins)
}

func (method) settled(t *Task, _ msg.Value) {
	if t.actor != nil {
		delete(t.actor.calls, t)
	}
}

func (method) sharesFailure() bool { return false }

// interrupt takes a call away from an incarnation that has ended. If the actor restarts, the call is tried
// again out of the same budget as for its errors.
func (t *Task) interrupt(why *model.Failure) {
	hadEnded := t.Unsafe
	if t.At != "" {
		t.takeBack()
	}
	switch {
	case t.Cancel != nil:
		t.cancelled("cancelled; "+why.Message, model.CancelStopped)
	case why.Code == model.CodeActorUnavailable && t.resendable():
		t.resend(why, hadEnded)
	case why.Code == model.CodeActorUnavailable && within(t.Errors, t.options().MaxRetries):
		t.retry(msg.Fail(why), &t.Errors, 0, 0)
	default:
		t.fail(why)
	}
}
