package ready

import (
	"fmt"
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
