package history

import (
	"math"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

func TestBusyJobsLeaveTheHistoryOfAQuietOne(t *testing.T) {
	const limit = 2000
	b := NewBook(limit)
	run := func(tasks int) model.JobID {
		cl := &Class{Job: model.NewJobID()}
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

	all, first := b.Attempts(), model.NewTaskID(quiet, 1, 0)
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

func startJob(b *Book) *Class {
	cl := &Class{Job: model.NewJobID()}
	b.Belongs(cl.Job, "ann")
	return cl
}

func TestAQuietJobKeepsItsWaitsTransfersAndReplays(t *testing.T) {
	for _, args := range [][]byte{nil, make([]byte, maxReplaySize)} {
		b := NewBook(1)
		run := func(tasks int) model.TaskID {
			cl := startJob(b)
			for i := range tasks {
				e := endedTask(cl.Job, i)
				e.Args = args
				b.Ended(e, cl)
				b.Waited(e.Task, 1, 1)
				b.Bringing(e.Task.Object(0), "far", e.Task, false)(5)
			}
			return model.NewTaskID(cl.Job, 1, 0)
		}
		quiet := run(3)
		run(maxWaits)
		run(maxWaits)
		if _, waits, _ := b.Recent(0); waits[len(waits)-1].Task != quiet || len(waits) > maxWaits*11/10 {
			t.Errorf("%d waits, from %s", len(waits), waits[len(waits)-1].Task)
		}
		if _, bytes := b.FetchedFor(quiet); bytes != 5 {
			t.Errorf("it has fetched %d bytes", bytes)
		}
		if _, _, err := b.Replay(quiet); err != nil {
			t.Error(err)
		}
	}
}

func endTasks(b *Book, cl *Class, peer string, tasks int) {
	for range tasks {
		e := endedTask(cl.Job, b.EverEnded())
		e.Peer = peer
		b.Ended(e, cl)
	}
}

func attemptsOfJob(b *Book, cl *Class) []Attempt {
	return slices.DeleteFunc(b.Attempts(), func(a Attempt) bool { return a.Task.Job() != cl.Job })
}

func TestAQuietJobDoesNotPushOutItsOwn(t *testing.T) {
	b := NewBook(1000)
	quiet := startJob(b)
	endTasks(b, quiet, "", 3)
	endTasks(b, startJob(b), "", 997)
	endTasks(b, quiet, "", 3)
	if kept := len(attemptsOfJob(b, quiet)); kept != 6 {
		t.Errorf("it has %d of 6 attempts", kept)
	}
}

func TestEndedJobsLeaveTheReserveFirst(t *testing.T) {
	b := NewBook(1000)
	quiet, busy := startJob(b), startJob(b)
	endTasks(b, quiet, "", 60)
	for range 20 {
		short := startJob(b)
		endTasks(b, short, "", 10)
		endTasks(b, busy, "", 1000)
		b.Left(short.Job)
	}
	if kept := len(attemptsOfJob(b, quiet)); kept != 60 {
		t.Errorf("it has %d of 60 attempts", kept)
	}
}

// The owner lists only those attempts that their executor has forgotten.
func TestARestartOfTheExecutorMarksReservedAttempts(t *testing.T) {
	b := NewBook(1000)
	quiet := startJob(b)
	b.PeerUp("far", 1)
	endTasks(b, quiet, "far", 1)
	endTasks(b, startJob(b), "", 1000)
	b.PeerUp("far", 2)
	if at := attemptsOfJob(b, quiet)[0].At(); at != "far"+earlierRun {
		t.Errorf("it ran at %q", at)
	}
}

// Otherwise a failed attempt could outlive its retry.
func TestAJobLosesItsOldestFirst(t *testing.T) {
	b := NewBook(1000)
	job := startJob(b)
	endTasks(b, job, "", 1)
	endTasks(b, startJob(b), "", 1000)
	endTasks(b, job, "", 1500)
	if kept := attemptsOfJob(b, job); len(kept) != 1000 || b.Dropped(job.Job).Attempts != 501 {
		t.Errorf("it has %d attempts, from number %d", len(kept), kept[0].Task.Seq())
	}
}
