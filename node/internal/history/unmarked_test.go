package history

import (
	"maps"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

func TestAttemptsOfEarlierReleasesAreToldApart(t *testing.T) {
	files, err := OpenFiles(t.TempDir(), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	job, class := model.NewJobID(), &ArchivedClass{Function: "f"}
	var attempts []ArchivedAttempt
	for task, states := range [][]model.TaskState{
		{model.Finished, model.Finished}, {model.Failed, model.Finished}, {model.Failed, model.Failed}, {model.Failed},
	} {
		for i, state := range states {
			attempts = append(attempts, ArchivedAttempt{
				Task: model.NewTaskID(job, 1, uint32(task)), Class: class, Number: uint32(i), State: state, Ended: 1,
			})
		}
	}
	row := &ipc.JobRow{JobID: job.String()}
	old := ipc.FunctionRow{FuncName: "f", States: map[string]int{"FINISHED": 3, "FAILED": 4}, Retries: 3}
	for _, err := range []error{files.Job(row), files.Add(job, attempts, 0), files.Job(row, Count{Row: old})} {
		if err != nil {
			t.Fatal(err)
		}
	}
	b, err := (&Archiver{book: NewBook(10), archive: files}).Load(job, "")
	if err != nil {
		t.Fatal(err)
	}
	var marks [][2]bool
	for _, r := range b.Attempts() {
		marks = append(marks, [2]bool{r.Retried, r.Rerun})
	}
	if want := [][2]bool{{}, {false, true}, {true, false}, {}, {true, false}, {}, {}}; !slices.Equal(marks, want) {
		t.Errorf("retried and rerun are %v", marks)
	}
	got := b.countsOf(job)[0].Row
	if !maps.Equal(got.States, map[string]int{"FINISHED": 2, "FAILED": 2}) || got.Retries != 2 || got.Reruns != 1 {
		t.Errorf("the counts are %v, with %d retries and %d reruns", got.States, got.Retries, got.Reruns)
	}
}
