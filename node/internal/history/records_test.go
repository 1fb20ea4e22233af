package history

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestEveryRecordIsKeptOrCounted(t *testing.T) {
	b, random := NewBook(1), rand.New(rand.NewPCG(1, 2))
	quiet := startJob(b).Job
	b.WorkerEnded(&ipc.WorkerRow{JobID: quiet.String()})
	absent := map[model.JobID]int{quiet: 1, {}: 1}
	var jobs []model.JobID
	for range 20 {
		jobs = append(jobs, startJob(b).Job)
	}
	for range 500 {
		job := jobs[random.IntN(len(jobs))]
		b.Belongs(job, "ann")
		for range random.IntN(150) {
			b.WorkerEnded(&ipc.WorkerRow{JobID: job.String()})
			absent[job]++
			absent[model.JobID{}]++
		}
		if random.IntN(2) == 0 {
			b.Left(job)
		}
	}
	rows := b.DeadWorkers()
	for i := range rows {
		absent[jobNamed(rows[i].JobID)]--
		absent[model.JobID{}]--
	}
	if len(rows) > MaxDeadWorkers+minReserve || absent[quiet] > 0 {
		t.Errorf("%d rows, and the quiet job has lost %d", len(rows), absent[quiet])
	}
	for job, want := range absent {
		if got := b.Dropped(job).Workers; got != want {
			t.Errorf("job %s has lost %d rows, and %d are counted", job, want, got)
		}
	}
}

func TestOnlyAWindowBeforeTheRingLacksSpans(t *testing.T) {
	b := NewBook(1)
	job := startJob(b).Job
	for i := range maxSpans + 7 {
		b.Note(1, &ipc.Note{Task: model.NewTaskID(job, 1, 0), Span: "load", End: time.Unix(0, int64(i))})
	}
	if early, late := b.DroppedSince(job, 0), b.DroppedSince(job, 8); early.Spans != 7 || late.Spans != 0 {
		t.Errorf("an early window lacks %+v, and a late one %+v", early, late)
	}
}

func BenchmarkEndedOfRunningJobs(b *testing.B) {
	for _, jobs := range []int{1, 3, 97} {
		b.Run(fmt.Sprint(jobs), func(b *testing.B) {
			book, classes, ends := NewBook(200_000), make([]*Class, jobs), make([]*msg.Ended, jobs)
			for i := range jobs {
				classes[i] = startJob(book)
				ends[i] = endedTask(classes[i].Job, 1)
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				book.Ended(ends[i%jobs], classes[i%jobs])
			}
		})
	}
}
