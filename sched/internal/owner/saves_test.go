package owner

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sched/internal/job"
)

func TestAResultIsNotSavedEarlyBecauseAnOlderOneIsDue(t *testing.T) {
	b := newBench(t, nil, model.Options{NumReturns: 1})
	b.o.Apply(&job.Start{Detached: true})
	b.o.Keepers([]string{"b"})
	pass := func(d time.Duration) {
		b.step.Now = b.step.Now.Add(d)
		b.step.Fire()
	}
	result := func(seq uint32) model.ObjectID {
		report := b.give(b.submit(seq))
		report.Outcomes[0].Value.Size = 1 << 20
		b.o.Report("b", report)
		return report.Task.Object(0)
	}
	older := result(1)
	pass(classifyAfter / 2)
	younger := result(2)
	pass(classifyAfter / 2)
	s := &b.o.copies.saves
	if !s.isWanted(older) || s.isWanted(younger) {
		t.Fatalf("the older result is saved: %t, and the younger: %t", s.isWanted(older), s.isWanted(younger))
	}
	pass(classifyAfter / 2)
	if !s.isWanted(younger) {
		t.Error("the younger result is not saved when its time has come")
	}
}
