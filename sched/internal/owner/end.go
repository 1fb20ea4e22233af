package owner

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// End records the unfinished tasks as failed and throws the owner away. It appends no entry and tells
// no executor. The owner's State is empty afterwards. It returns the answers to open cancels, which
// are true once the job's workers here are gone.
func (o *Owner) End(reason string) (stopping []msg.Cancelled) {
	g, s := o.g, o.State
	// The failure of a task that was still queued says why its class found no place. All other tasks
	// share the failure under the key nil.
	whys := map[*Class]msg.Value{nil: msg.Fail(model.Fail(model.CodeJobEnded, "job finished: %s", reason))}
	g.step.Out = slices.Grow(g.step.Out, s.Load.Calls)
	o.endActors(reason)
	o.endGroups(reason)
	for t := range s.Tasks {
		if t.Serves {
			continue
		}
		var waitsIn *Class
		if o.task(t).Queued() {
			waitsIn = classOf(t)
		}
		if _, ok := whys[waitsIn]; !ok {
			whys[waitsIn] = msg.Fail(model.Fail(model.CodeJobEnded,
				"job finished: %s; it was still waiting for resources: %s", reason, waitsIn.dispatcher.Why()))
		}
		r := &msg.Ended{}
		t.Record(r, whys[waitsIn])
		r.Final = true
		attempt, _ := o.here.Attempt(t.ID)
		o.task(t).isRecorded = attempt.Foreign // It has begun privately, so the executor here records its end.
		o.task(t).endedPrivately = o.task(t).isAdopted
		o.task(t).over(r)
	}
	stopping = o.openCancels()
	o.Close()
	return stopping
}

// Close throws the owner away, and leaves the job as it is for the next one.
func (o *Owner) Close() {
	g, s := o.g, o.State
	for cl := range o.classes {
		cl.dispatcher.Close()
	}
	o.Gangs.Close()
	o.ended, o.State = true, s.Emptied()
	g.owners = slices.DeleteFunc(g.owners, func(other *Owner) bool { return other == o })
	g.step.Sweep()
	o.updateLoad()
}

// openCancels makes the answers to the cancels of this peer's processes that are still open. Only a
// task on this machine is certain to stop.
func (o *Owner) openCancels() (answers []msg.Cancelled) {
	for _, t := range o.State.Given() {
		if t.Cancel == nil {
			continue
		}
		for _, a := range t.Cancel.Asked {
			a.Outcome = model.CancelUnreachable
			if t.At == o.g.cfg.Self {
				a.Outcome = model.CancelStopped
			}
			if o.peerOf(a.Proc) == o.g.cfg.Self {
				answers = append(answers, a)
			}
		}
	}
	return answers
}
