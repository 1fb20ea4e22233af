package owner

import (
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestTheSearchForConsumersStopsAtItsLimit(t *testing.T) {
	b := newBench(t, nil, model.Options{NumReturns: 1})
	source := b.submit(1)
	for seq := range uint32(10) {
		b.submit(2+seq, source.Object(0))
	}
	found := tickets{b.o}.Consumers(&b.o.task(b.o.State.Task(source)).Ticket, nil, 3)
	if len(found) != 3 {
		t.Errorf("it lists %d consumers, want 3", len(found))
	}
}

func TestAWaitForManyResultsCostsPlacementNothing(t *testing.T) {
	b := newBench(t, nil, model.Options{NumReturns: 1})
	want := &msg.Want{Proc: 1}
	for seq := range uint32(maxAwaitedObjects + 1) {
		want.Objects = append(want.Objects, b.submit(1+seq).Object(0))
	}
	if n := testing.AllocsPerRun(10, func() { b.o.noteWait(want) }); n > 0 {
		t.Errorf("it takes %g allocations", n)
	}
}

func TestTheSearchAmongChildrenCanStopAtTheYoungest(t *testing.T) {
	b := newBench(t, nil, model.Options{NumReturns: 1})
	parent := b.submit(1)
	for seq := range uint32(3) {
		b.class.Submit(&msg.Submit{Task: model.NewTaskID(jobID, 1, 2+seq), Class: 1, Proc: 1, Parent: parent})
	}
	var first uint32
	for child := range b.o.State.Task(parent).Children {
		first = child.ID.Seq()
		break
	}
	if first != 4 {
		t.Errorf("the first child is number %d, want 4", first)
	}
}

func TestAnOwnerWithoutALogExpectsNothingOfItsOwnPeer(t *testing.T) {
	b := newBench(t, nil, model.Options{NumReturns: 1})
	b.o.Join(2, "a")
	unknown := model.NewTaskID(jobID, 2, 1).Object(0)
	if task := b.o.State.Task(b.submit(1, unknown)); task != nil {
		t.Error("a task waits for an argument that nobody has")
	}
}
