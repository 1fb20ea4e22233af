package owner

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/place"
	"github.com/raygo/raygo/sched/internal/rank"
)

// bench is an owner at peer a, which has no CPUs, with a log that commits when the test says so.
type bench struct {
	executor.Host // is never called, since nothing runs here

	step  msg.Step
	o     *Owner
	class *Class
	log   []byte
	held  []func()
	told  []msg.Answer
	freed []model.ObjectID
}

func (b *bench) Append(e job.Entry)               { b.log = job.Append(b.log, e) }
func (b *bench) Hold(f func())                    { b.held = append(b.held, f) }
func (b *bench) Repeats(string) bool              { return false }
func (b *bench) MayHaveStrays() bool              { return false }
func (b *bench) IsReplaceable() bool              { return false }
func (b *bench) Serves(string) bool               { return true }
func (b *bench) Tell(_ string, a msg.Answer)      { b.told = append(b.told, a) }
func (b *bench) Free(_ string, id model.ObjectID) { b.freed = append(b.freed, id) }
func (b *bench) Open(model.JobID, string)         {}
func (b *bench) Expire(model.JobID, string)       {}
func (b *bench) Vacate(model.JobID)               {}
func (b *bench) CanMove(model.JobID) bool         { return false }
func (b *bench) Introduce(string, msg.ClassID)    {}
func (b *bench) Order(string, msg.Message)        {}
func (b *bench) Later(f func())                   { b.Hold(f) }

func (b *bench) commit() {
	for ; len(b.held) > 0; b.held = b.held[1:] {
		b.held[0]()
	}
}

var jobID = model.JobID{1}

// newBench takes over the job of a log, or starts one.
func newBench(t *testing.T, log []byte, opts model.Options) *bench {
	b := &bench{step: msg.Step{Now: time.Unix(1, 0), Rand: rand.New(rand.NewPCG(1, 0))}}
	state := job.New(jobID)
	if err := state.Replay(log); err != nil {
		t.Fatal(err)
	}
	ranking := rank.New(&b.step)
	exec := executor.New(msg.Config{Self: "a"}, &b.step, ranking, b)
	cfg := msg.Config{Self: "a", MaxTasks: 100, MaxArgs: 1 << 20, MaxValues: 1 << 20}
	g := NewOwners(cfg, &b.step, b, place.New(msg.Config{Self: "a"}, &b.step, ranking, nil), exec)
	g.PeerUp(&msg.PeerUp{Peer: "b"})
	here, spec := exec.Open(jobID, "a"), &msg.ClassOf{Class: 1, Job: jobID, Options: opts}
	dispatch := func(tasks place.Owner) Dispatcher {
		return g.placer.Define(spec, nil, false, tasks, here.Define(spec))
	}
	b.o = g.Own(state, state.Term+1, here, b)
	if log == nil {
		b.class = b.o.Define(spec, dispatch)
	} else {
		b.class = b.o.Bind(state.Classes()[0], spec.Class, dispatch)
	}
	b.o.Resume()
	b.o.Join(1, "a")
	t.Cleanup(func() {
		if err := g.Check(); err != nil {
			t.Error(err)
		}
	})
	return b
}

func (b *bench) submit(seq uint32, deps ...model.ObjectID) model.TaskID {
	id := model.NewTaskID(jobID, 1, seq)
	b.class.Submit(&msg.Submit{Task: id, Proc: 1, Deps: deps})
	return id
}

// give awards a task to peer b as the placer would, and returns the report of its success.
func (b *bench) give(id model.TaskID) *msg.TaskResult {
	var a msg.Assigned
	tk := &b.o.task(b.o.State.Task(id)).Ticket
	b.class.dispatcher.Remove(tk)
	tickets{b.o}.Award(tk, "b", &a)
	value := msg.Value{Kind: msg.Stored, Size: 1, Store: id.Object(0)}
	return &msg.TaskResult{Task: id, Award: a.Award, Outcomes: []msg.Outcome{{Value: value}}}
}

func TestWhatCannotBeTakenBackWaitsForTheLog(t *testing.T) {
	for _, c := range []struct {
		name     string
		detached bool
		caller   string // the peer of the process that is answered
		early    int    // answers before the commit
	}{
		{name: "a caller at another peer", caller: "b"},
		{name: "a caller beside the owner of a detached job", caller: "a", detached: true},
		{name: "a caller that ends with the owner", caller: "a", early: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBench(t, nil, model.DefaultOptions())
			b.o.State.Apply(&job.Start{Detached: c.detached}, nil)
			b.o.Join(2, c.caller)
			id := model.NewTaskID(jobID, 2, 1)
			b.class.Submit(&msg.Submit{Task: id, Proc: 2})
			b.o.Report("b", b.give(id))
			b.o.Request(&msg.Release{Proc: 2, Objects: []model.ObjectID{id.Object(0)}})
			if len(b.told) != c.early || len(b.freed) > 0 {
				t.Fatalf("before the commit: told %v, freed %v", b.told, b.freed)
			}
			b.commit()
			if len(b.told) != 1 || len(b.freed) != 1 {
				t.Fatalf("after the commit: told %v, freed %v", b.told, b.freed)
			}
		})
	}
}

func TestTheNextOwnerNeedsOnlyTheLog(t *testing.T) {
	first := newBench(t, nil, model.DefaultOptions())
	running := first.give(first.submit(1))
	first.submit(2)
	first.submit(3, running.Task.Object(0))

	next := newBench(t, first.log, model.DefaultOptions())
	if pending, ready := next.class.Counts(); pending != 3 || ready != 1 {
		t.Fatalf("%d unfinished and %d ready, want 3 and 1", pending, ready)
	}
	next.o.Report("b", running)
	if pending, ready := next.class.Counts(); pending != 2 || ready != 2 {
		t.Fatalf("after what ran has ended: %d unfinished and %d ready, want 2 and 2", pending, ready)
	}
}
func TestAKnownResultOfAnotherAwardIsNotTaken(t *testing.T) {
	opts := model.DefaultOptions()
	opts.Memoize = true
	b := newBench(t, nil, opts)
	id := b.submit(1)
	for finished, award := range []uint32{1, 0} {
		b.o.MemoAnswer(&msg.MemoAnswer{Task: id, Award: award, Value: msg.Value{Kind: msg.Inline}})
		if b.o.State.Finished != finished {
			t.Fatalf("after an answer for award %d, %d tasks are finished", award, b.o.State.Finished)
		}
	}
}

func TestTimersDoNotKeepFinishedTasks(t *testing.T) {
	opts := model.DefaultOptions()
	opts.PendingTimeout = time.Hour
	b := newBench(t, nil, opts)
	for seq := range uint32(3000) {
		b.o.Report("b", b.give(b.submit(seq)))
	}
	if n := b.step.Timers(); n > 1024 {
		t.Errorf("%d timers are set", n)
	}
}

// Invariant 8: an attempt that the log does not know runs until its executor reports its end.
func TestCancelWhileAStrayIsBeingStopped(t *testing.T) {
	for ended, want := range map[bool]model.CancelOutcome{
		false: model.CancelUnreachable, true: model.CancelNeverStarted,
	} {
		first := newBench(t, nil, model.Options{})
		id := first.submit(1)
		b := newBench(t, first.log, model.Options{})
		b.o.Inventory("b", &msg.Inventory{Tasks: []msg.Mark{{Task: id, Award: 7}}, Last: true})
		if ended {
			b.o.Report("b", &msg.TaskResult{Task: id, Award: 7, Status: model.StatusCancelled})
		}
		b.o.Request(&msg.Cancel{Proc: 1, Task: id})
		b.commit()
		if got := b.told[len(b.told)-1].(*msg.Cancelled).Outcome; got != want {
			t.Errorf("ended: %t; Cancel says %d, want %d", ended, got, want)
		}
	}
}

// A former owner refuses the job while its own run of it ends. A call's answer waits for the copy.
func TestAStagedCopyGoesElsewhereWhenItsPeerRefusesTheJob(t *testing.T) {
	b := newBench(t, nil, model.DefaultOptions())
	for _, peer := range []string{"c", "d"} {
		b.o.g.PeerUp(&msg.PeerUp{Peer: peer})
		b.o.g.peers[peer].offers = true
	}
	c, result := &b.o.copies, msg.Source{Object: b.submit(1).Object(0), Size: 1 << 20}
	c.stage(result, "b", "", inStores)
	d := c.orders[result.Object]
	b.o.Refused(d.asks[0].peer)
	c.stage(result, "b", "", inStores)
	if d.to("c") == nil || d.to("d") == nil {
		t.Error("no other peer is asked")
	}
}
