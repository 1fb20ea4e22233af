package owner

import "github.com/raygo/raygo/sched/internal/job"

// sched/internal/job/upgrade.go says how an actor moves to new code. This file has the owner's part.

// resumeUpgrade asks the actor for its last checkpoint again, since a link or an owner may have lost the request.
func (a *actor) resumeUpgrade() {
	if request := a.state.RetireRequest(); request != nil {
		a.o.act(request)
	}
}

// followClass takes a creation task away from its dispatcher, if an upgrade has given it another class.
func (o *Owner) followClass(state *job.Task) {
	if a := state.Actor(); a == nil || a.Creation() != state {
		return
	}
	if t, now := o.task(state), classOf(state); now != t.class {
		t.class.dispatcher.Remove(&t.Ticket)
		delete(t.class.backingOff, t)
		t.class, t.Since = now, 0
	}
}

// isOnTrial reports whether a report is that of new code which has yet to load its actor's checkpoint.
func (o *Owner) isOnTrial(e *job.End) bool {
	t := o.State.Awarded(e.Task, e.Award)
	return t != nil && t.IsOnTrial()
}
