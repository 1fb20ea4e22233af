package job

import "github.com/raygo/raygo/internal/model"

// An actor whose last handle has gone may have made results that are still in use. If one is lost, the
// call that made it has to run again. So an actor with the option Revives leaves the lineage of its
// constructor, which lasts as long as the lineage of its calls keeps the record of its handle. The
// new incarnation has no handle either, so it ends when those calls have.

// keepConstructor keeps the lineage of an actor that is about to end for lack of a handle.
func (a *Actor) keepConstructor() {
	if a.Class().Options.Revives() && a.handle().LineagePins > 0 {
		a.job.addLineage(lineage{Call: a.creation.Call, Live: 1}) // The handle, which is no result.
	}
	if ln := a.job.lineage[a.ID]; ln != nil {
		ln.Cut = true
	}
}

// revive starts such an actor again. That uses up no restart. It does nothing to any other actor.
func (a *Actor) revive() {
	s := a.job
	ln := s.lineage[a.ID]
	if ln == nil || a.creation != nil || !ln.Cut {
		return
	}
	a.Crash = model.Fail(model.CodeObjectLost, "one of its results was lost after its end")
	a.Death, a.Dying, a.Retired = nil, false, false
	a.Creator = model.TaskID{} // which may have ended since
	ln.Cut = false             // If it now dies of another cause, that is final.
	ln.Attempt++
	t := &Task{Call: ln.Call, Rebuilt: true}
	s.addTask(t)
	t.Deps, t.Pins = s.pin(t.Deps), s.pin(t.Pins)
	s.emit(ActorChanged{a})
	if len(t.Deps) < len(ln.Deps) {
		t.fail(model.Fail(model.CodeObjectLost, "it cannot start again, since an argument of its constructor is gone"))
		return
	}
	s.rebuilt = append(s.rebuilt, t)
}
