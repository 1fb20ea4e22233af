package owner

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// The owner checks whether an unsafe checkpoint has its copies after a tenth of the time that it has
// waited so far, within these bounds.
const (
	shortestSecurePoll = time.Millisecond
	longestSecurePoll  = time.Second
	// secureWarnAfter is the wait for those copies after which the driver is warned.
	secureWarnAfter = 30 * time.Second
)

// checkpointed handles a change of the actor's checkpoints.
func (a *actor) checkpointed() {
	if !a.state.Options().IsProxy() {
		a.holdValuesUntilCommit()
	}
	a.secure()
}

// holdValuesUntilCommit has the program's results wait until the last change is committed, if the actor outlives the
// job's program.
func (a *actor) holdValuesUntilCommit() {
	o := a.o
	if creation := a.state.Creation(); creation != nil && creation.Lasts && o.Mode().HasLog() && !o.Mode().AllLasts() {
		o.uncommitted++
		o.log.Hold(func() { o.uncommitted-- })
	}
}

// secure applies the actor's oldest waiting reports (job.Actor.Unsafe) once the bytes that they need are
// at two peers. Until then it asks for the copies, and checks again by a timer.
func (a *actor) secure() {
	o := a.o
	if len(a.state.Unsafe) == 0 {
		a.unsafeSince = time.Time{}
		return
	}
	next, enough := a.state.NextToSecure(), true
	var results []msg.Source
	for i := range next {
		r := &next[i]
		enough = a.copyAll(r.Refs()) && enough
		results = append(results, r.LargeResults()...)
	}
	for _, result := range results {
		caller := o.peerOf(o.State.Giver(result.Object.Task()))
		enough = o.copies.stage(result, a.state.Peer, caller, inStores) && enough
	}
	if enough {
		a.unsafeSince = time.Time{}
		o.Apply(&job.Secure{Actor: a.state.ID})
		return
	}
	if a.unsafeSince.IsZero() {
		a.unsafeSince = o.g.step.Now
	}
	waited := o.g.step.Now.Sub(a.unsafeSince)
	if waited > secureWarnAfter {
		o.warnOnce(&a.warnedUnsafe, "a checkpoint or a result of %s is not at a second peer after %s, and answers "+
			"may wait for that: see whether stores or disks are full, with raygo status", a.state, secureWarnAfter)
	}
	if !a.securing {
		a.securing = true
		o.after(min(max(waited/10, shortestSecurePoll), longestSecurePoll), func() {
			a.securing = false
			a.secure()
		})
	}
}

// copyAll asks for copies of the objects, and of those inside them, that could not be made again. It reports
// whether there are enough.
func (a *actor) copyAll(refs []model.ObjectID) (enough bool) {
	o := a.o
	where := inStores
	if o.copies.saves.begun && (o.Mode().IsDetached() || a.state.Creation().Lasts) {
		where = besideLog
	}
	open, seen := slices.Clone(refs), map[*job.Object]bool{}
	enough = true
	for i := 0; i < len(open); i++ {
		obj := o.State.Object(open[i])
		if obj == nil || seen[obj] {
			continue
		}
		seen[obj] = true
		open = append(open, obj.Nested...)
		if obj.HasBytes() && !obj.Lost() && obj.Irreplaceable() {
			enough = o.copies.secure(obj, where) && enough
		}
	}
	return enough
}

// copyResults has the large results of a call kept at two peers, since the call must not run again.
func (t *task) copyResults() {
	o := t.class.o
	for i := range t.class.state.Options.Parts() + 1 {
		obj := o.State.Object(t.state.ID.Object(uint32(i)))
		if obj != nil && obj.HasBytes() {
			o.copies.secure(obj, inStores)
		}
	}
}

// secureActorOf calls actor.secure for the actor of a call, if the call's report waits for copies.
func (o *Owner) secureActorOf(id model.TaskID) {
	if t := o.State.Task(id); t != nil && t.Unsafe {
		o.actor(t.Actor()).secure()
	}
}

// IdleActors counts the actors of the class that wait for a place, have a checkpoint, and have no call.
// They are idle, so no machine needs to be started for them.
func (cl *Class) IdleActors() (n int) {
	if cl == nil || !cl.state.Options.Checkpoints() {
		return 0
	}
	for _, a := range cl.o.State.Actors() {
		if a.Class() == cl.state && a.Checkpoint != nil && a.Pending() == 0 && cl.o.task(a.Creation()).Queued() {
			n++
		}
	}
	return n
}
