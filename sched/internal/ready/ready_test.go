package ready

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestDeeperFirstThenInOrder(t *testing.T) {
	var q Queue
	ts := []Ticket{{Task: "c"}, {Task: "gone"}, {Task: "d"}, {Task: "a", Depth: 1}, {Task: "b"}}
	for i := range ts {
		q.Push(&ts[i], ts[i].Task == "b")
	}
	q.Remove(&ts[1])
	got := fmt.Sprint(q.Tail().Task, ":")
	for q.Len() > 0 {
		got += fmt.Sprint(q.Pop().Task)
	}
	if got != "d:abcd" || q.Head() != nil {
		t.Errorf("tail and order are %s", got)
	}
}

// The queue agrees with a sorted slice, also about tasks that leave and come back.
func TestAgainstASlice(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	tickets := make([]Ticket, 20)
	var q Queue
	var want []*Ticket
	for step := range 5000 {
		k := &tickets[rng.IntN(len(tickets))]
		switch {
		case k.Queued():
			q.Remove(k)
			want = slices.DeleteFunc(want, func(o *Ticket) bool { return o == k })
		case rng.IntN(2) == 0:
			k.Depth = rng.Int32N(3)
			q.Push(k, true)
			want = slices.Insert(want, 0, k)
		default:
			k.Depth = rng.Int32N(3)
			q.Push(k, false)
			want = append(want, k)
		}
		slices.SortStableFunc(want, func(a, b *Ticket) int { return int(b.Depth - a.Depth) })
		if q.Len() != len(want) || len(want) > 0 && (q.Head() != want[0] || q.Tail() != want[len(want)-1]) {
			t.Fatalf("step %d: the queue has another length, head or tail than the slice", step)
		}
	}
}
