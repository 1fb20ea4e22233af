package job

import (
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestASnapshotKeepsWhetherADeadActorMayBeRevived(t *testing.T) {
	const maker, produce = fixed + 1, fixed + 2
	actor := taskID(1)
	handle := []model.ObjectID{actor.Object(model.HandleIndex)}
	s := replay(t, encode(slices.Values(opening())))
	do := func(entries ...Entry) {
		for _, e := range entries {
			s.Apply(e, nil)
			s = replay(t, encode(s.Snapshot()))
		}
	}
	start := func() {
		do(&Give{Task: actor, Peer: "b"})
		do(&Yield{Peer: "b", Yielded: msg.Yielded{Task: actor, Award: s.Task(actor).Award}})
	}
	finish := func(n uint32) {
		do(&Give{Task: taskID(n), Peer: "b"})
		do(&End{Peer: "b", TaskResult: msg.TaskResult{
			Task: taskID(n), Award: s.Task(taskID(n)).Award, Outcomes: []msg.Outcome{{Value: stored(result(n))}},
		}})
	}
	revivesFor := func(n uint32) bool {
		do(&PeerLost{Peer: "b"}, &Want{Proc: driver, Objects: []model.ObjectID{result(n)}})
		return s.Actor(actor).Restarting()
	}

	do(&Define{Options: model.Options{MaxRetries: -1, Actor: &model.ActorOptions{Revives: true}}},
		&Define{Options: model.Options{NumReturns: 1, MaxRetries: -1, Method: &model.MethodOptions{}}},
		submit(1, maker))
	start()
	for _, n := range []uint32{2, 3, 4} {
		do(&Submit{Submit: msg.Submit{Task: taskID(n), Class: produce, Proc: driver, Nested: handle}})
		finish(n)
	}
	do(&Release{Proc: driver, Objects: append(handle, result(1))})
	if s.Actor(actor).Death == nil {
		t.Fatal("the actor outlives its last handle")
	}
	if !revivesFor(2) {
		t.Fatal("the actor stays dead after its first end")
	}
	start()
	finish(2)
	if !revivesFor(3) {
		t.Fatal("the actor stays dead after its second end")
	}
	do(&Abort{Task: actor, Why: *model.Fail(model.CodeSetup, "no worker starts")})
	if revivesFor(4) {
		t.Fatal("the actor starts again after a death of another cause")
	}
}
