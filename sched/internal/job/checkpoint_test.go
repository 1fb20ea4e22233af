package job

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// savedCounter plays the owner and the worker of a counter with a checkpoint at every call.
type savedCounter struct {
	t     *testing.T
	s     *State
	actor model.TaskID
	seq   uint32
	count byte           // in the worker's memory
	calls []model.TaskID // in their order
}

func newSavedCounter(t *testing.T) *savedCounter {
	c := &savedCounter{t: t, s: New(model.JobID{1})}
	c.actor = c.newID()
	c.do(&Start{Driver: 1}, &Elect{Peer: "owner"}, &Join{Proc: 1, Peer: "owner"},
		&Define{Options: model.Options{MaxRetries: -1, Actor: &model.ActorOptions{Checkpoint: true}}},
		&Define{Options: model.Options{NumReturns: 1, Method: &model.MethodOptions{}}},
		&Submit{Submit: msg.Submit{Task: c.actor, Class: 1, Proc: 1}})
	return c
}

func (c *savedCounter) newID() model.TaskID {
	c.seq++
	return model.NewTaskID(c.s.ID, 1, c.seq)
}

func (c *savedCounter) do(entries ...Entry) {
	for _, e := range entries {
		c.s.Apply(e, nil)
		if err := c.s.Check(); err != nil {
			c.t.Fatalf("after %+v: %v", e, err)
		}
	}
}

func (c *savedCounter) call() {
	id, handle := c.newID(), c.actor.Object(model.HandleIndex)
	c.calls = append(c.calls, id)
	c.do(&Submit{Submit: msg.Submit{Task: id, Class: 2, Proc: 1, Nested: []model.ObjectID{handle}}})
}

// work starts the actor if need be, and runs its next call.
func (c *savedCounter) work(withRef bool) {
	a := c.s.Actor(c.actor)
	if !a.Alive() {
		c.do(&Give{Task: c.actor, Peer: "worker"})
		var start msg.Assigned
		a.Creation().Assignment(&start)
		c.count = 0
		for _, checkpoint := range start.Values {
			c.count = checkpoint.Value.Bytes[0]
		}
		c.do(&Yield{Peer: "worker", Yielded: msg.Yielded{Task: c.actor, Award: start.Award}})
	}
	waiting := slices.DeleteFunc(a.Calls(), func(t *Task) bool { return t.At != "" })
	if len(waiting) == 0 {
		return
	}
	c.count++
	call, value := waiting[0], msg.Value{Kind: msg.Inline, Bytes: []byte{c.count}}
	state := msg.Outcome{Index: model.CheckpointIndex, Value: value}
	if withRef {
		state.Nested = []model.ObjectID{c.newID().Object(0)}
		c.do(&Put{Object: state.Nested[0], Proc: 1, Value: value})
	}
	c.do(&Give{Task: call.ID, Peer: "worker"})
	result := msg.TaskResult{Task: call.ID, Award: call.Award, Outcomes: []msg.Outcome{{Value: value}, state}}
	c.do(&End{Peer: "worker", TaskResult: result}, &Release{Proc: 1, Objects: state.Nested})
}

// changeOwner goes on from a snapshot.
func (c *savedCounter) changeOwner() {
	var snapshot []byte
	for e := range c.s.Snapshot() {
		snapshot = Append(snapshot, e)
	}
	c.s = New(c.s.ID)
	if err := c.s.Replay(snapshot); err != nil {
		c.t.Fatal(err)
	}
}

func TestEachCallCountsOnceWhateverBecomesOfUnsafeCheckpoints(t *testing.T) {
	for seed := range uint64(100) {
		rng, c := rand.New(rand.NewPCG(seed, 17)), newSavedCounter(t)
		work, secure := func() { c.work(rng.IntN(2) == 0) }, func() { c.do(&Secure{c.actor}) }
		lose := func() { c.do(&PeerLost{Peer: "worker"}) }
		steps := []func(){c.call, c.call, c.call, work, work, work, work, secure, lose, c.changeOwner}
		for range 100 {
			steps[rng.IntN(len(steps))]()
			puts := slices.DeleteFunc(slices.Collect(c.s.Objects), func(o *Object) bool { return !o.Put })
			if len(puts) > 3 {
				t.Fatalf("seed %d: %d checkpoints are kept", seed, len(puts))
			}
		}
		for i, id := range c.calls {
			work()
			secure()
			secure()
			if v := c.s.Object(id.Object(0)).Value; !slices.Equal(v.Bytes, []byte{byte(i + 1)}) {
				t.Fatalf("seed %d: call %d gives %+v", seed, i+1, v)
			}
		}
	}
}

// The owner asks this at each restart, and an actor can die in its constructor.
func TestAnActorRefersToNothingBeforeItsFirstCheckpoint(t *testing.T) {
	c := newSavedCounter(t)
	if saved := c.s.Actor(c.actor).InCheckpoint(); len(saved) != 0 {
		t.Errorf("it refers to %v", saved)
	}
}
