package job

import (
	"fmt"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// yieldStored has the current attempt of a generator yield the items in [from, to) as stored values.
func yieldStored(s *State, n uint32, from, to uint32) {
	t := s.Task(taskID(n))
	peer, award := t.At, t.Award
	for i := from; i < to; i++ {
		item := msg.Outcome{Index: i, Value: stored(t.ID.Object(i))}
		s.Apply(&Yield{Peer: peer, Yielded: msg.Yielded{Task: t.ID, Award: award, Outcome: item}}, nil)
	}
}

func endAttempt(s *State, n uint32, status model.Status, outs ...msg.Outcome) {
	t := s.Task(taskID(n))
	report := msg.TaskResult{Task: t.ID, Award: t.Award, Status: status, Outcomes: outs}
	s.Apply(&End{Peer: t.At, TaskResult: report}, nil)
}

func loseAndWant(s *State, id model.ObjectID) {
	s.Apply(&Drop{id, s.Object(id).Holders()[0]}, nil)
	s.Apply(&Want{Proc: driver, Objects: []model.ObjectID{id}}, nil)
}

// itemKinds has a letter for each item: s if it is stored, f if it failed, - while it has no value.
func itemKinds(s *State, n, items uint32) (text string) {
	letters := map[msg.ValueKind]string{msg.Stored: "s", msg.Failed: "f", msg.None: "-"}
	for i := range items {
		text += letters[s.Object(taskID(n).Object(i)).Value.Kind]
	}
	return text
}

// A generator has made three items at peer b and has ended. The last is lost, and it runs again at c.
func TestHowARegenerationEnds(t *testing.T) {
	raised := msg.Outcome{Value: failure(model.CodeApp, "no")}
	for _, tc := range []struct {
		name  string
		cut   bool
		then  func(s *State)
		items string
		runs  bool // once more
	}{
		{"it makes the item", false, func(s *State) {
			yieldStored(s, 1, 0, 3)
			endAttempt(s, 1, model.StatusOK)
		}, "sss", false},
		{"it yields fewer items", false, func(s *State) {
			yieldStored(s, 1, 0, 2)
			endAttempt(s, 1, model.StatusOK)
		}, "ssf", false},
		{"it fails", false, func(s *State) { endAttempt(s, 1, model.StatusFailed, raised) }, "ssf", false},
		{"an item is lost behind it", false, func(s *State) {
			yieldStored(s, 1, 0, 3)
			loseAndWant(s, taskID(1).Object(1))
			endAttempt(s, 1, model.StatusOK)
		}, "s-s", true},
		{"it is stopped where it failed at first", true, func(s *State) { yieldStored(s, 1, 0, 3) }, "sss", false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := begin(t).State
			s.Apply(submit(1, generator), nil)
			s.Apply(&Give{taskID(1), "b"}, nil)
			yieldStored(s, 1, 0, 3)
			if tc.cut {
				endAttempt(s, 1, model.StatusFailed, raised)
			} else {
				endAttempt(s, 1, model.StatusOK)
			}
			loseAndWant(s, taskID(1).Object(2))
			s.Apply(&Give{taskID(1), "c"}, nil)
			for _, s := range []*State{replay(t, encode(s.Snapshot())), s} {
				tc.then(s)
				if items, runs := itemKinds(s, 1, 3), s.Task(taskID(1)) != nil; items != tc.items || runs != tc.runs {
					t.Errorf("the items are %s and it runs: %t; want %s and %t", items, runs, tc.items, tc.runs)
				}
				if err := s.Check(); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

// The disks of a detached job keep what is irreplaceable, and need not wait for the generator's end to know.
func TestItemsOfARunningGeneratorAreIrreplaceableIfItCannotRunAgain(t *testing.T) {
	for _, tc := range []struct {
		retries         int
		noLineage, want bool
	}{{3, false, false}, {0, false, true}, {3, true, true}} {
		s := begin(t).State
		s.NoLineage = tc.noLineage
		s.Apply(&Define{Options: model.Options{NumReturns: 1, MaxRetries: tc.retries, Generator: true}}, nil)
		s.Apply(submit(1, fixed+1), nil)
		s.Apply(&Give{taskID(1), "b"}, nil)
		yieldStored(s, 1, 0, 1)
		if got := s.Object(result(1)).Irreplaceable(); got != tc.want {
			t.Errorf("%+v: the item is irreplaceable: %t", tc, got)
		}
	}
}

// Making one item again costs the same however many other objects the job has.
func BenchmarkRegenerate(b *testing.B) {
	for _, others := range []uint32{1_000, 100_000} {
		b.Run(fmt.Sprint("objects=", others), func(b *testing.B) {
			s := New(jobID)
			for _, e := range opening() {
				s.Apply(e, nil)
			}
			s.Apply(&Define{Options: model.Options{NumReturns: 1, MaxRetries: -1, Generator: true}}, nil)
			for n := range others {
				s.Apply(&Put{Object: result(2 + n), Proc: driver, Value: inline("v")}, nil)
			}
			s.Apply(submit(1, msg.ClassID(len(s.Classes()))), nil)
			for b.Loop() {
				s.Apply(&Give{taskID(1), "b"}, nil)
				yieldStored(s, 1, 0, 1)
				endAttempt(s, 1, model.StatusOK)
				loseAndWant(s, result(1))
			}
		})
	}
}
