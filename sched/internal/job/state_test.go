package job

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const driver model.ProcID = 1

var jobID = model.JobID{7}

func taskID(n uint32) model.TaskID { return model.NewTaskID(jobID, driver, n) }

func result(n uint32) model.ObjectID { return taskID(n).Object(0) }

func inline(s string) msg.Value { return msg.Value{Kind: msg.Inline, Bytes: []byte(s)} }

func stored(id model.ObjectID) msg.Value {
	return msg.Value{Kind: msg.Stored, Size: 1 << 20, Store: id}
}

// The classes of opening.
const (
	plain = iota + 1
	pair
	generator
	fixed
)

// opening begins a job at peer a.
func opening() []Entry {
	return []Entry{
		&Start{Driver: driver, Detached: true}, &Elect{Peer: "a"}, &Share{}, &Join{driver, "a"},
		&Define{Function: "plain", Options: model.Options{NumReturns: 1, MaxRetries: 1}},
		&Define{Function: "pair", Options: model.Options{NumReturns: 2, MaxRetries: 3}},
		&Define{Function: "generator", Options: model.Options{NumReturns: 1, MaxRetries: 3, Generator: true}},
		&Define{
			Function: "fixed", Options: model.Options{NumReturns: 2, MaxRetries: 3, Generator: true, FixedYields: true},
		},
	}
}

// describe puts results into words. Tasks and objects go by their numbers.
func describe(results []Result) string {
	var words []string
	say := func(format string, args ...any) { words = append(words, fmt.Sprintf(format, args...)) }
	for _, result := range results {
		switch r := result.(type) {
		case Ready:
			say("ready %d", r.Task.ID.Seq())
		case Retry:
			say("retry %d", r.Task.ID.Seq())
		case *Over:
			say("%s %d", r.Record.State, r.Task.ID.Seq())
		case *Stop:
			say("stop %d at %s", r.Task.Seq(), r.Peer)
		case *Credit:
			say("credit %d", r.N)
		case Free:
			say("free %d at %s", r.Object.Task().Seq(), r.Peer)
		case *msg.Notify:
			say("tell %d", r.Object.Task().Seq())
		case *msg.StreamState:
			say("%d produced", r.Produced)
		case *msg.Cancelled:
			say("%s", outcomes[r.Outcome])
		case *Cancelled:
			say("%s", outcomes[r.Answer.Outcome])
		}
	}
	return strings.Join(words, ", ")
}

// script drives a state by hand.
type script struct {
	*State
	t *testing.T
}

func begin(t *testing.T) script {
	s := script{New(jobID), t}
	for _, e := range opening() {
		s.do(e, "")
	}
	return s
}

func (s script) do(e Entry, want string) {
	s.t.Helper()
	if got := describe(s.Apply(e, nil)); got != want {
		s.t.Fatalf("%T leads to %q, want %q", e, got, want)
	}
	if err := s.Check(); err != nil {
		s.t.Fatal(err)
	}
}
func (s script) failed(n uint32, want model.Code) {
	s.t.Helper()
	if v := s.Object(result(n)).Value; v.Kind != msg.Failed || v.Code != want {
		s.t.Fatalf("result %d is %+v, want a failure %s", n, v, want)
	}
}
func submit(n uint32, class msg.ClassID, deps ...model.ObjectID) *Submit {
	return &Submit{Submit: msg.Submit{Task: taskID(n), Class: class, Proc: driver, Deps: deps}}
}

func done(n uint32, peer string, award uint32, v msg.Value) *End {
	return &End{
		Peer: peer, TaskResult: msg.TaskResult{Task: taskID(n), Award: award, Outcomes: []msg.Outcome{{Value: v}}},
	}
}

func release(n uint32) *Release { return &Release{Proc: driver, Objects: []model.ObjectID{result(n)}} }

func want(n uint32) *Want { return &Want{Proc: driver, Objects: []model.ObjectID{result(n)}} }

func TestAnArgumentIsKeptUntilItsReaderEnds(t *testing.T) {
	s := begin(t)
	s.do(submit(1, plain), "ready 1")
	s.do(submit(2, plain, result(1)), "")
	s.do(release(1), "")
	s.do(&Give{taskID(1), "b"}, "")
	s.do(done(1, "b", 1, stored(result(1))), "FINISHED 1, ready 2")
	s.do(&Give{taskID(2), "a"}, "")
	s.do(done(2, "a", 1, inline("v")), "FINISHED 2, tell 2, free 1 at b")
	s.do(release(2), "")
	if s.Records() != (Records{}) || s.Load != (Load{}) {
		t.Errorf("left: %+v, %+v", s.Records(), s.Load)
	}
}

// Invariant 2.
func TestOnlyTheCurrentAwardCounts(t *testing.T) {
	s := begin(t)
	s.do(submit(1, plain), "ready 1")
	s.do(&Give{taskID(1), "b"}, "")
	s.do(&PeerLost{Peer: "b"}, "FAILED 1, retry 1")
	s.do(&Give{taskID(1), "b"}, "")
	s.do(done(1, "b", 1, stored(result(1))), "free 1 at b")
	s.do(done(1, "c", 2, inline("from another peer")), "")
	s.do(done(1, "b", 2, inline("v")), "FINISHED 1, tell 1")
	s.do(done(1, "b", 2, inline("twice")), "")
}

// The last owner gave the task away under award 1, and that entry was never committed.
func TestAwardsOfAnEarlierTermDoNotCount(t *testing.T) {
	s := begin(t)
	s.do(submit(1, plain), "ready 1")
	s.do(&Elect{"c", 2}, "")
	s.do(&Give{taskID(1), "b"}, "")
	s.do(done(1, "b", 1, inline("old")), "")
	s.do(done(1, "b", s.Task(taskID(1)).Award, inline("v")), "FINISHED 1, tell 1")
}

func TestRebuildsCountAgainstMaxRetries(t *testing.T) {
	s := begin(t)
	s.do(submit(1, plain), "ready 1")
	for i, then := range []string{"ready 1", "tell 1, tell 1"} {
		s.do(&Give{taskID(1), "b"}, "")
		s.do(done(1, "b", uint32(i+1), stored(result(1))), "FINISHED 1, tell 1")
		s.do(&PeerLost{Peer: "b"}, "")
		s.do(want(1), then)
	}
	s.failed(1, model.CodeObjectLost)
}

func TestMakingAFreedArgumentAgainIsNoRetry(t *testing.T) {
	s := begin(t)
	run := func(n uint32, peer string) {
		s.Apply(&Give{taskID(n), peer}, nil)
		s.Apply(done(n, peer, s.Task(taskID(n)).Award, stored(result(n))), nil)
	}
	s.do(submit(1, plain), "ready 1")
	run(1, "a")
	for n := uint32(2); n < 5; n++ {
		s.Apply(submit(n, plain, result(1)), nil)
		run(n, "b")
	}
	s.do(release(1), "free 1 at a")
	s.do(&PeerLost{Peer: "b"}, "")
	for n := uint32(2); n < 5; n++ {
		s.do(want(n), "ready 1")
		run(1, "a")
		run(n, "a")
	}
}

func TestLineageKeepsWhatCannotBeMadeAgainUpToALimit(t *testing.T) {
	s := begin(t)
	for n := uint32(1); n < 3; n++ {
		v := stored(result(n))
		v.Size = MaxRetained
		s.do(&Put{Object: result(n), Proc: driver, Value: v}, "")
	}
	s.do(submit(3, plain, result(1), result(2)), "ready 3")
	s.do(&Give{taskID(3), "b"}, "")
	s.do(done(3, "b", 1, stored(result(3))), "FINISHED 3, tell 3")
	s.do(release(1), "")
	s.do(release(2), "free 2 at a")
	s.do(release(3), "free 3 at b, free 1 at a")
	if s.Retained != 0 {
		t.Errorf("%d bytes are still counted", s.Retained)
	}
}

func TestChildrenOfAFailedAttemptAreCancelled(t *testing.T) {
	s := begin(t)
	s.do(submit(1, plain), "ready 1")
	s.do(&Give{taskID(1), "b"}, "")
	child := submit(2, plain)
	child.Parent = taskID(1)
	s.do(child, "ready 2")
	s.do(&PeerLost{Peer: "b"}, "FAILED 1, FAILED 2, tell 2, retry 1")
	s.failed(2, model.CodeCancelled)
}

// A log of the first rules has no end for such children, so its replay must still cancel them.
func TestChildrenOfATaskThatRaisesGoOnUnlessTheJobHasTheFirstRules(t *testing.T) {
	for laterRules := range uint32(Rules) {
		for _, status := range []model.Status{model.StatusFailed, model.StatusRetry} {
			s := begin(t)
			s.LaterRules = laterRules
			s.do(submit(1, plain), "ready 1")
			s.do(&Give{taskID(1), "b"}, "")
			child := submit(2, plain)
			child.Parent = taskID(1)
			s.do(child, "ready 2")
			end := done(1, "b", 1, failure(model.CodeApp, "bad row"))
			end.Status = status
			s.Apply(end, nil)
			if goesOn := s.Task(taskID(2)) != nil; goesOn != (laterRules > 0) {
				t.Errorf("under rules %d and status %d, the child goes on: %t", laterRules+1, status, goesOn)
			}
		}
	}
}

// Invariant 8.
func TestATaskThatIgnoresItsCancelLingers(t *testing.T) {
	s := begin(t)
	s.do(submit(1, plain), "ready 1")
	s.do(&Give{taskID(1), "b"}, "")
	cancel := &Cancel{Proc: driver, Task: taskID(1)}
	s.do(cancel, "stop 1 at b")
	s.do(cancel, "stop 1 at b") // said again after a takeover, and answered once
	s.do(&Overdue{Task: taskID(1), Award: 1}, "FAILED 1, tell 1, unreachable")
	s.do(&Cancel{Proc: driver, Task: taskID(1), Force: true}, "stop 1 at b")
	s.do(done(1, "b", 1, stored(result(1))), "free 1 at b, stopped")
	s.do(cancel, "already done")
	s.failed(1, model.CodeCancelled)
}

func TestAClosedStreamStopsItsProducer(t *testing.T) {
	s := begin(t)
	s.do(submit(1, generator), "ready 1")
	s.do(&Give{taskID(1), "b"}, "")
	for i := range uint32(2) {
		item := msg.Outcome{Index: i, Value: stored(taskID(1).Object(i))}
		s.do(&Yield{Peer: "b", Yielded: msg.Yielded{Task: taskID(1), Award: 1, Outcome: item}},
			fmt.Sprintf("tell 1, %d produced", i+1))
	}
	s.do(&StreamTaken{Proc: driver, Task: taskID(1), N: 1}, "credit 1, free 1 at b")
	s.do(&StreamClose{Proc: driver, Task: taskID(1)}, "stop 1 at b, free 1 at b")
}

func TestWithoutLineageALostResultFails(t *testing.T) {
	s := begin(t)
	s.NoLineage = true
	s.do(submit(1, plain), "ready 1")
	s.do(&Give{taskID(1), "b"}, "")
	s.do(done(1, "b", 1, stored(result(1))), "FINISHED 1, tell 1")
	s.Apply(&PeerLost{Peer: "b"}, nil)
	s.Apply(want(1), nil)
	s.failed(1, model.CodeObjectLost)
}

func TestACancelReachesChildrenAndKnowsOfEarlierAttempts(t *testing.T) {
	s := begin(t)
	s.do(submit(1, plain), "ready 1")
	s.do(&Give{taskID(1), "b"}, "")
	child := submit(2, plain)
	child.Parent = taskID(1)
	s.do(child, "ready 2")
	s.do(&Cancel{Proc: driver, Task: taskID(1), Recursive: true}, "FAILED 2, tell 2, stop 1 at b")

	s.do(submit(3, plain), "ready 3")
	s.do(&Give{taskID(3), "c"}, "")
	s.do(&PeerLost{Peer: "c"}, "FAILED 3, retry 3")
	s.do(&Cancel{Proc: driver, Task: taskID(3)}, "FAILED 3, tell 3, stopped")
}

func TestARetriedGeneratorGoesOnAfterItsLastItem(t *testing.T) {
	s := begin(t)
	s.do(submit(1, generator), "ready 1")
	s.do(&Give{taskID(1), "b"}, "")
	item := msg.Outcome{Value: inline("v")}
	s.do(&Yield{Peer: "b", Yielded: msg.Yielded{Task: taskID(1), Award: 1, Outcome: item}}, "tell 1, 1 produced")
	s.do(&PeerLost{Peer: "b"}, "FAILED 1, retry 1")
	s.do(&Give{taskID(1), "c"}, "")
	var a msg.Assigned
	s.Task(taskID(1)).Assignment(&a)
	if a.From != 1 {
		t.Errorf("the second attempt goes on at item %d", a.From)
	}
}

var outcomes = [...]string{"never started", "stopped", "already done", "unreachable"}
