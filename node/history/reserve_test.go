package history

import (
	"math"
	"testing"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

func TestBusyJobsLeaveTheHistoryOfAQuietOne(t *testing.T) {
	const limit = 2000
	b := NewBook(limit)
	run := func(tasks int) raygo.JobID {
		cl := &Class{Job: raygo.NewJobID()}
		b.Belongs(cl.Job, "ann")
		for i := range tasks {
			e := endedTask(cl.Job, i)
			b.Ended(e, cl)
			b.Note(1, &ipc.Note{Task: e.Task, Span: "load", End: e.Ended})
			b.ActorEnded(&ipc.ActorRow{JobID: cl.Job.String()})
		}
		return cl.Job
	}
	b.Left(run(3))
	quiet := run(3)
	run(maxSpans)
	run(maxSpans)

	all, first := b.Attempts(), raygo.NewTaskID(quiet, 1, 0)
	if all[0].Task != first || len(b.AttemptsOf(first)) != 1 || len(all) > limit*11/10 {
		t.Errorf("%d attempts, from %s", len(all), all[0].Task)
	}
	var listed []Attempt
	b.Blocks(b.EverEnded(), func(_ *Digest, read func() []Attempt) bool {
		listed = append(listed, read()...)
		return true
	})
	totals := b.Tallies(nil)
	if len(listed) != len(all) || listed[len(listed)-1].Task != first || totals.Ever-totals.Dropped != len(all) {
		t.Errorf("%d of %d attempts are listed, and %d were dropped", len(listed), totals.Ever, totals.Dropped)
	}
	spans, _, _ := b.Recent(math.MinInt64)
	if oldest := spans[len(spans)-1].Note.Task; oldest != first || len(spans) > maxSpans*11/10 {
		t.Errorf("%d spans, from %s", len(spans), oldest)
	}
	if actors := b.DeadActors(); actors[0].JobID != quiet.String() || len(actors) > maxDeadActors*11/10 {
		t.Errorf("%d actors, from job %s", len(actors), actors[0].JobID)
	}
}
