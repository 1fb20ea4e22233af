package sched

import (
	"encoding/binary"
	"runtime"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// bench is a core with running workers and nothing that checks.
type bench struct {
	c    *Core
	now  time.Time
	seq  uint32
	work []*msg.Execute
	job  model.JobID
}

func newBench(cpus int, o model.Options) *bench {
	b := &bench{
		c: New(Config{Resources: msg.Resources{CPU: model.Unit * model.Quantity(cpus)}}), now: time.Unix(1000, 0),
		job: model.JobID{1},
	}
	b.step(&msg.JobStarted{Job: b.job, Driver: 1})
	for _, e := range append([]msg.Effect(nil), b.step(&msg.ClassDefined{Class: 1, Job: b.job, Options: o})...) {
		if w, ok := e.(*msg.StartWorker); ok {
			b.step(&msg.WorkerStarted{Worker: w.Worker, Proc: model.ProcID(100 + w.Worker), PID: 1})
		}
	}
	return b
}

func (b *bench) step(ev msg.Event) []msg.Effect {
	b.now = b.now.Add(time.Microsecond)
	out := b.c.Step(b.now, ev)
	for _, e := range out {
		if x, ok := e.(*msg.Execute); ok {
			b.work = append(b.work, x)
		}
	}
	return out
}

func (b *bench) submit() model.TaskID {
	b.seq++
	var args [32]byte
	binary.LittleEndian.PutUint32(args[:], b.seq)
	id := model.NewTaskID(b.job, 1, b.seq)
	b.step(&msg.Submit{Task: id, Class: 1, Proc: 1, Args: args[:]})
	return id
}

func (b *bench) finish(e *msg.Execute) {
	b.step(&msg.Result{
		Worker: e.Worker, Task: e.Task, Award: e.Award, Run: 20 * time.Microsecond,
		Outcomes: []msg.Outcome{{Value: msg.Value{Kind: msg.Inline, Bytes: e.Args}}},
	})
}

// BenchmarkTask is one task after another: submit, execute, result, release.
func BenchmarkTask(b *testing.B) {
	s := newBench(2, model.DefaultOptions())
	b.ReportAllocs()
	for b.Loop() {
		id := s.submit()
		s.finish(s.work[0])
		s.work = s.work[:0]
		s.step(&msg.Release{Proc: 1, Objects: []model.ObjectID{id.Object(0)}})
	}
}

// BenchmarkTasksAsync is the same with 1000 in flight.
func BenchmarkTasksAsync(b *testing.B) {
	s := newBench(2, model.DefaultOptions())
	b.ReportAllocs()
	for range 1000 {
		s.submit()
	}
	for b.Loop() {
		e := s.work[0]
		s.work = s.work[1:]
		s.submit()
		s.finish(e)
		s.step(&msg.Release{Proc: 1, Objects: []model.ObjectID{e.Task.Object(0)}})
	}
}

// BenchmarkQueued is the memory of a queued task, arguments of 32 bytes
// included, and the end of a job with a million.
func BenchmarkQueued(b *testing.B) {
	const n = 1_000_000
	for b.Loop() {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		s := newBench(2, model.DefaultOptions())
		begin := time.Now()
		for range n {
			s.submit()
		}
		b.ReportMetric(float64(time.Since(begin).Nanoseconds())/n, "ns/submit")
		runtime.GC()
		runtime.ReadMemStats(&after)
		b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/n, "B/task")
		begin = time.Now()
		s.step(&msg.JobEnded{Job: s.job})
		b.ReportMetric(time.Since(begin).Seconds(), "s/jobend")
	}
}
