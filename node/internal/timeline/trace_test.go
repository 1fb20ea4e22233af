package timeline

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/history"
)

// behaviour 224
func TestATraceNestsSpansAndTiesChildrenToParents(t *testing.T) {
	born := time.Unix(100, 0)
	at := func(ms int) time.Time { return born.Add(time.Duration(ms) * time.Millisecond) }
	job := model.NewJobID()
	up, down, never := model.NewTaskID(job, 1, 1), model.NewTaskID(job, 2, 1), model.NewTaskID(job, 1, 2)
	ended := []history.Attempt{
		{
			Task: down, Parent: up, Function: "child", PID: 11, State: model.Finished, Created: at(20).UnixNano(),
			Started: at(30).UnixNano(), Ended: at(40).UnixNano(),
		},
		{
			Task: up, Function: "parent", PID: 10, State: model.Finished, Created: at(0).UnixNano(),
			Started: at(10).UnixNano(), Ended: at(50).UnixNano(),
		},
		{Task: never, Function: "never ran", State: model.Failed, Created: at(0).UnixNano(), Ended: at(50).UnixNano()},
	}
	spans := []history.Span{{Note: ipc.Note{Task: up, Span: "part", Start: at(15), End: at(25)}, PID: 10}}
	events := Trace(born, ended, spans)
	text, err := json.Marshal(ipc.Timeline{Events: events})
	if err != nil {
		t.Fatal(err)
	}
	var back struct {
		TraceEvents []struct {
			Name, Ph, ID, BP string
			TS, Dur          float64
			PID, TID         int
		}
	}
	if err := json.Unmarshal(text, &back); err != nil {
		t.Fatal(err)
	}
	have := map[string]int{}
	for _, e := range back.TraceEvents {
		have[e.Ph]++
		want := map[string][3]float64{
			"parentX": {10_000, 40_000, 10}, "childX": {30_000, 10_000, 11}, "partX": {15_000, 10_000, 10},
			"submits": {20_000, 0, 10}, "submitf": {30_000, 0, 11},
		}[e.Name+e.Ph]
		if got := [3]float64{e.TS, e.Dur, float64(e.TID)}; got != want {
			t.Errorf("%s %s: %v, want %v", e.Name, e.Ph, got, want)
		}
	}
	if have["X"] != 3 || have["s"] != 1 || have["f"] != 1 || len(back.TraceEvents) != 5 {
		t.Errorf("the events are %s", text)
	}
}
