package inspect

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/access"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/sched"
)

func TestOnlyATaskThatTakesObjectsMayHaveFetchedThem(t *testing.T) {
	in := &Inspector{state: &ended{}, book: history.NewBook(10), core: sched.New(sched.Config{Self: "self"})}
	job, began := model.NewJobID(), time.Now()
	in.book.Belongs(job, "ann")
	for i := range 25_000 {
		task := model.NewTaskID(job, 2, uint32(i))
		in.book.Bringing(task.Object(0), "far", task, false)(1)
	}
	for objects := range 2 {
		e := &msg.Ended{Task: model.NewTaskID(job, 1, uint32(objects)), Created: began, Ended: time.Now()}
		e.State, e.Values = model.Finished, slices.Grow(e.Values, objects)[:objects]
		in.book.Ended(e, &history.Class{Job: job})
		x, err := in.explain(&Asker{Wide: true, Caller: access.Caller{HasKey: true}}, &ipc.Query{ID: e.Task.String()})
		if err != nil {
			t.Fatal(err)
		}
		if text := strings.Join(x.Decisions, "; "); strings.Contains(text, "may have fetched") != (objects > 0) {
			t.Errorf("with %d objects: %s", objects, text)
		}
	}
}
