package sched

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func withCheckpoints(o *model.Options) { o.MaxRetries, o.Actor.Checkpoint = -1, true }

// newCode defines the class whose calls ask for an actor to be upgraded.
func (k *talk) newCode(actor model.TaskID, name string) msg.ClassID {
	o := actorOpts(-1, model.ActorOptions{Checkpoint: true, Name: name})
	o.Env = map[string]string{model.UpgradeVariable: actor.String()}
	return k.owner.define(k.owner.newName(), idleActor, o)
}

func (k *talk) wantRefusal(id model.ObjectID, text string) {
	k.t.Helper()
	k.run(100 * time.Millisecond)
	if f := k.owner.values[id].Failure; f == nil || !strings.Contains(f.Message, text) {
		k.t.Errorf("the request has the failure %v, want one with %q", f, text)
	}
}

func TestTheRequestsForOneUpgradeAreBoundedAndCounted(t *testing.T) {
	k := newTalk(t)
	code := k.newCode(k.actorAt(k.far, withCheckpoints), "")
	k.driver.submitAll(code, 256)
	k.wantRefusal(k.driver.submit(code), "the limit")
	if n := k.owner.c.Counts().UpgradeRequests; n != 256 {
		t.Errorf("%d requests are counted", n)
	}
}

func TestARefusedUpgradeSaysWhy(t *testing.T) {
	k := newTalk(t)
	saving, killed := k.actorAt(k.far, withCheckpoints), k.actorAt(k.far, withCheckpoints)
	k.driver.submit(k.owner.define("kill", nil, model.Options{
		NumReturns: 1, Request: &model.Request{Op: model.OpKillActor},
	}), on(killed))
	k.run(time.Second)
	k.wantRefusal(k.driver.submit(k.newCode(k.driver.nextID(), "")), "actor")
	k.wantRefusal(k.driver.submit(k.newCode(killed, "")), "killed")
	k.wantRefusal(k.driver.submit(k.newCode(k.callee, "")), "no checkpoints")
	k.wantRefusal(k.driver.submit(k.newCode(saving, "another name")), "cannot change the options")
}

func TestAnUpgradeOutlastsABrokenLinkToItsActor(t *testing.T) {
	for _, outage := range []time.Duration{0, time.Second} {
		k := newTalk(t)
		actor := k.actorAt(k.far, withCheckpoints)
		id := k.driver.submit(k.newCode(actor, ""))
		if outage > 0 {
			k.unlink(k.far, k.owner, outage)
		}
		k.run(2 * time.Second)
		if k.far.credits[actor] != model.AskLastCheckpoint {
			t.Fatal("the actor was not asked for its last checkpoint")
		}
		e, last := k.far.execs[actor], msg.Outcome{Index: model.LastCheckpointIndex, Value: inline("state")}
		oldCode := k.far.names[e.Class]
		k.far.step(&msg.Yield{Worker: e.Worker, Task: actor, Award: e.Award, Outcome: last})
		k.run(20 * time.Second)
		k.owner.all([]model.ObjectID{id})
		if s := k.where[actor]; s.names[s.execs[actor].Class] == oldCode {
			t.Error("the actor has its old code")
		}
	}
}
