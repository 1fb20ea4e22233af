package job

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// upgradedCounter is a savedCounter with three more classes. The worker of brokenCode cannot load the state.
type upgradedCounter struct {
	*savedCounter
	requests map[model.TaskID]uint32 // the class that each asks for
}

const firstNewCode, brokenCode = 3, 5

func newUpgradedCounter(t *testing.T) *upgradedCounter {
	c := &upgradedCounter{newSavedCounter(t), map[model.TaskID]uint32{}}
	for n := range byte(3) {
		options := model.Options{NumReturns: 1, MaxRetries: -1, Actor: &model.ActorOptions{Checkpoint: true}}
		c.do(&Define{Options: options, Def: []byte{n}})
	}
	return c
}

func (c *upgradedCounter) upgrade(class uint32) model.ObjectID {
	id := c.newID()
	c.requests[id] = class
	c.do(&Submit{Submit: msg.Submit{Task: id, Class: msg.ClassID(class), Proc: 1}, Upgrades: &c.actor})
	return id.Object(0)
}

// step does the next thing that the actor's peer would.
func (c *upgradedCounter) step() {
	a := c.s.Actor(c.actor)
	t := a.Creation()
	end := func(status model.Status, outcomes ...msg.Outcome) {
		result := msg.TaskResult{Task: t.ID, Award: t.Award, Status: status, Outcomes: outcomes}
		c.do(&End{Peer: "worker", TaskResult: result})
	}
	switch {
	case a.Dying:
		end(model.StatusCancelled)
	case t.At == "" && t.IsOnTrial():
		c.do(&Give{Task: c.actor, Peer: "worker"})
	case t.IsOnTrial() && t.Number == brokenCode:
		end(model.StatusFailed, msg.Outcome{Value: msg.Value{Kind: msg.Failed, Code: model.CodeApp}})
	case t.IsOnTrial():
		c.count = a.Checkpoint.Value.Bytes[0]
		c.do(&Yield{Peer: "worker", Yielded: msg.Yielded{Task: c.actor, Award: t.Award}})
	case a.RetireRequest() != nil:
		last := msg.Outcome{Index: model.LastCheckpointIndex, Value: raw([]byte{c.count})}
		c.do(&Yield{Peer: "worker", Yielded: msg.Yielded{Task: c.actor, Award: t.Award, Outcome: last}})
	default:
		c.work(false)
	}
}

func (c *upgradedCounter) finish() {
	for a := c.s.Actor(c.actor); a.Upgrade != nil || !a.Alive() || a.Pending() > 0; {
		c.step()
	}
}

func TestEachCallCountsOnceWhateverBecomesOfUpgrades(t *testing.T) {
	for seed := range uint64(200) {
		rng, c := rand.New(rand.NewPCG(seed, 18)), newUpgradedCounter(t)
		upgrade := func() { c.upgrade(firstNewCode + rng.Uint32N(3)) }
		lose := func() { c.do(&PeerLost{Peer: "worker"}) }
		abort := func() {
			if c.s.Task(c.actor).IsOnTrial() {
				c.do(&Abort{Task: c.actor, Why: *model.Fail(model.CodeUnschedulable, "no peer fits")})
			}
		}
		steps := []func(){c.call, c.call, c.step, c.step, c.step, c.step, c.step, upgrade, lose, abort, c.changeOwner}
		for range 100 {
			steps[rng.IntN(len(steps))]()
			if a := c.s.Actor(c.actor); a.Number == brokenCode || a.Death != nil {
				t.Fatalf("seed %d: the actor has class %d, and the death %v", seed, a.Number, a.Death)
			}
		}
		c.finish()
		for i, id := range c.calls {
			if v := c.s.Object(id.Object(0)).Value; !slices.Equal(v.Bytes, []byte{byte(i + 1)}) {
				t.Fatalf("seed %d: call %d gives %+v", seed, i+1, v)
			}
		}
		for id, class := range c.requests {
			if v := c.s.Object(id.Object(0)).Value; v.Kind == msg.None || class == brokenCode && v.Kind != msg.Failed {
				t.Fatalf("seed %d: the upgrade to class %d gives %+v", seed, class, v)
			}
		}
	}
}

func TestAnUpgradeOutlastsItsPeerAndItsOwner(t *testing.T) {
	c := newUpgradedCounter(t)
	c.finish()
	answer := c.upgrade(firstNewCode)
	for task := c.s.Task(c.actor); !task.IsOnTrial() || task.At == ""; {
		c.step()
	}
	c.do(&PeerLost{Peer: "worker"})
	c.changeOwner()
	repeated := c.upgrade(firstNewCode)
	c.finish()
	for _, id := range []model.ObjectID{answer, repeated, c.upgrade(firstNewCode)} {
		if v := c.s.Object(id).Value; v.Kind != msg.Inline {
			t.Errorf("the upgrade gives %+v", v)
		}
	}
	if a := c.s.Actor(c.actor); a.Number != firstNewCode || a.Restarts != 0 {
		t.Errorf("the actor has class %d after %d restarts", a.Number, a.Restarts)
	}
}
