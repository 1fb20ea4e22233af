package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// loseCancel cancels a task just before an outage of the owner. The order to stop reaches an executor that is no
// follower, and the cancel reaches no follower.
func (k *talk) loseCancel(id model.TaskID) {
	k.run(time.Second)
	k.near.far, k.far.far = time.Second, time.Second
	k.owner.step(&msg.Cancel{Request: 1, Proc: k.driver.proc, Task: id})
	k.run(10 * time.Millisecond)
	k.isolate(k.owner, 20*time.Second)
	k.near.far, k.far.far = 0, 0
	k.run(time.Minute)
}

func TestWorkWithoutRetriesDoesNotRunAgainIfItsCancelIsLostWithItsOwner(t *testing.T) {
	for name, begin := range map[string]func(*talk, *site) model.TaskID{
		"a task": func(k *talk, at *site) model.TaskID {
			return k.driver.submit(k.owner.define("once", hanging, opts(once, strategy(onPeer(at).Strategy)))).Task()
		},
		"a call":   func(k *talk, at *site) model.TaskID { return k.driver.callOf(k.actorAt(at), hanging).Task() },
		"an actor": func(k *talk, at *site) model.TaskID { return k.actorAt(at) },
	} {
		t.Run(name, func(t *testing.T) {
			k := newTalkOf(t, (*site).startDetached)
			id := begin(k, k.add("outsider", 1, nil))
			k.loseCancel(id)
			if _, isAnswered := k.owner.outcome[1]; k.runs[id] != 1 || !isAnswered {
				t.Errorf("it has run %d times; the cancel is answered: %t", k.runs[id], isAnswered)
			}
			if v := k.owner.values[id.Object(0)]; name != "an actor" && v.Code != model.CodeCancelled {
				t.Errorf("it has the value %+v", v)
			}
		})
	}
}

// Invariant 17: the checkpoint has what the call did before it stopped.
func TestACallWithACheckpointIsNotAppliedAgainIfItsCancelIsLost(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	actor := k.actorAt(k.add("outsider", 1, nil), withCheckpoints)
	id := k.driver.submit(k.owner.define("add", &kind{do: func(s *site, e *msg.Execute) {
		delete(s.execs, e.Task) // So it ignores the request to stop.
		k.after(1500*time.Millisecond, func() {
			s.over(&msg.Result{Worker: e.Worker, Task: e.Task, Award: e.Award, Outcomes: []msg.Outcome{
				{Value: inline("sum")}, {Index: model.CheckpointIndex, Value: inline("state")},
			}})
		})
	}}, methodOpts(3)), on(actor)).Task()
	k.loseCancel(id)
	if n := k.runs[id]; n != 1 {
		t.Errorf("it has run %d times", n)
	}
}

func TestWorkWhoseOwnerChangesIsNotTakenForCancelled(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	at := k.add("outsider", 1, nil)
	id := k.driver.submit(k.owner.define("once", hanging, opts(once, strategy(onPeer(at).Strategy))))
	k.run(time.Second)
	k.isolate(k.owner, 20*time.Second)
	k.run(time.Minute)
	stale := &msg.TaskResult{Task: id.Task(), Award: 99, Status: model.StatusCancelled, Cancel: model.CancelStopped}
	k.newestOwner(k.owner.job).c.ownerOf(k.owner.job).Report(at.id, stale)
	at.finish(at.execs[id.Task()], inline("done"))
	k.run(time.Second)
	k.owner.all([]model.ObjectID{id})
}
