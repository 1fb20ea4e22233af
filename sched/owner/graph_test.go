package owner

import (
	"testing"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

func TestTheSearchForConsumersStopsAtItsLimit(t *testing.T) {
	b := newBench(t, nil, raygo.Options{NumReturns: 1})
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
	b := newBench(t, nil, raygo.Options{NumReturns: 1})
	want := &msg.Want{Proc: 1}
	for seq := range uint32(maxAwaitedObjects + 1) {
		want.Objects = append(want.Objects, b.submit(1+seq).Object(0))
	}
	if n := testing.AllocsPerRun(10, func() { b.o.noteWait(want) }); n > 0 {
		t.Errorf("it takes %g allocations", n)
	}
}
