package history

import (
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

func TestActorsAndGroupsAreThereAgain(t *testing.T) {
	dir, job := t.TempDir(), model.NewJobID()
	a := open(t, dir, 1<<20)
	must(t, a.Job(begun(job)))
	call := &ArchivedClass{
		Function: "Model.predict", Actor: model.NewTaskID(job, 1, 1), Group: model.NewTaskID(job, 1, 2),
	}
	mixed, plain := someAttempts(job, 0, 3), someAttempts(job, 3, 3)
	mixed[1].Class = call
	must(t, a.Add(job, mixed, 0))
	must(t, a.AddRows(job, &Rows{
		Actors: []ipc.ActorRow{{State: "ALIVE"}, {State: "DEAD"}}, Groups: []ipc.GroupRow{{State: "CREATED"}},
	}))
	must(t, a.Add(job, plain, 0))

	a = open(t, dir, 1<<20)
	all, missing := read(t, a, job)
	if len(all) != 6 || missing != 0 || len(a.Cut()) != 0 {
		t.Fatalf("%d attempts, %d missing, cut: %v", len(all), missing, a.Cut())
	}
	for i, want := range slices.Concat(mixed, plain) {
		if got := all[i].Class; got.Actor != want.Class.Actor || got.Group != want.Class.Group {
			t.Errorf("attempt %d is of %+v, want %+v", i, got, want.Class)
		}
	}
	var states []string
	must(t, a.ReadRows(job,
		func(r *ipc.ActorRow) { states = append(states, r.State) },
		func(r *ipc.GroupRow) { states = append(states, r.State) }))
	if !slices.Equal(states, []string{"ALIVE", "DEAD", "CREATED"}) {
		t.Errorf("the rows are %v", states)
	}
}
