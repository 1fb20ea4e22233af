package sched

import (
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/model"
)

func TestWhichReportsRelyOnAStoredValue(t *testing.T) {
	task := func(seq uint32) model.TaskID { return model.NewTaskID(model.JobID{1}, 1, seq) }
	caller, other, put, argument := task(1), task(2), task(3).Object(0), task(4).Object(0)
	u := newUnaskedValues()
	want := func(report string, got []model.ObjectID, want ...model.ObjectID) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s waits for %v, want %v", report, got, want)
		}
	}
	u.put(put)
	u.put(argument)
	u.passedBy(argument, caller)
	want("the caller's report", u.neededBy(caller, false), put, argument)
	want("another report", u.neededBy(other, false), put)
	want("another report with a ref inside", u.neededBy(other, true), put, argument)

	u.reused(argument)
	u.remove(put)
	want("a report after the argument was reused", u.neededBy(other, false), argument)
	if len(u.forOne) > 0 {
		t.Error("the caller is still listed")
	}
}
