package dashboard_test

import (
	"cmp"
	"container/heap"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// fakeFunc is a function whose tasks run in a job.
type fakeFunc struct {
	name      string
	n         int
	mean      time.Duration
	from, to  float64 // when in the job's span the first and the last have their arguments
	resources map[string]float64
	fails     int // one in so many; 0: none
	failures  []model.Failure
}

// fakeJob is a program that makes tasks. It begins at a moment after the cluster's start.
type fakeJob struct {
	name   string
	begins time.Duration
	span   time.Duration // over which its tasks get their arguments
	state  string        // once all have ended
	reason string
	funcs  []fakeFunc

	id model.JobID
}

// run is one task, which has one attempt.
type run struct {
	job, fn, worker   int32
	seq               uint32
	ready, start, end time.Duration
	failed            bool
}

// id is what is always the same for the same words, as if it were random.
func id(words ...any) uint64 {
	h := fnv.New64a()
	fmt.Fprintln(h, words...)
	x := h.Sum64()
	x ^= x >> 31
	x *= 0x9e3779b97f4a7c15
	return x ^ x>>29
}

// worker is when a worker is free.
type worker struct {
	n    int32
	free time.Duration
}

type freeWorkers []worker

func (w freeWorkers) Len() int           { return len(w) }
func (w freeWorkers) Less(i, j int) bool { return w[i].free < w[j].free }
func (w freeWorkers) Swap(i, j int)      { w[i], w[j] = w[j], w[i] }
func (w *freeWorkers) Push(x any)        { *w = append(*w, x.(worker)) }
func (w *freeWorkers) Pop() any          { panic("workers stay") }

// plan lets all tasks run, each on the worker that is free first. The result is in the
// order of their starts.
func plan(jobs []fakeJob, workers int) []run {
	var runs []run
	for j := range jobs {
		binary.BigEndian.PutUint64(jobs[j].id[:], id("job", jobs[j].name, j))
		seq := uint32(0)
		for f := range jobs[j].funcs {
			fn := &jobs[j].funcs[f]
			for i := range fn.n {
				seq++
				at := fn.from + (fn.to-fn.from)*float64(i)/float64(fn.n)
				runs = append(runs, run{
					job: int32(j), fn: int32(f), seq: seq,
					ready:  jobs[j].begins + time.Duration(at*float64(jobs[j].span)),
					failed: fn.fails > 0 && id(j, f, i)%uint64(fn.fails) == 0,
				})
			}
		}
	}
	slices.SortStableFunc(runs, func(a, b run) int { return cmp.Compare(a.ready, b.ready) })
	free := make(freeWorkers, workers)
	for i := range free {
		free[i].n = int32(i)
	}
	for i := range runs {
		r := &runs[i]
		fn := &jobs[r.job].funcs[r.fn]
		// Most are near the mean, a few take much longer.
		u := float64(id(r.seq, r.job)%1_000_000+1) / 1_000_001
		took := time.Duration(float64(fn.mean) * (0.55 - 0.45*math.Log(1-u)))
		r.worker, r.start = free[0].n, max(r.ready, free[0].free)+time.Duration(id(i)%300)*time.Microsecond
		r.end = r.start + took
		free[0].free = r.end
		heap.Fix(&free, 0)
	}
	slices.SortStableFunc(runs, func(a, b run) int { return cmp.Compare(a.start, b.start) })
	return runs
}

func (f *fake) taskID(r *run) model.TaskID {
	return model.NewTaskID(f.jobs[r.job].id, model.ProcID(id("driver", r.job)&^0xffffffff|1), r.seq)
}

func (f *fake) state(r *run, at time.Duration) model.TaskState {
	switch {
	case at < r.ready:
		return model.PendingArgsAvail
	case at < r.start:
		return model.PendingNodeAssignment
	case at < r.end:
		return model.Running
	case r.failed:
		return model.Failed
	}
	return model.Finished
}

// row is a task as lists have it.
func (f *fake) row(r *run, at time.Duration) ipc.TaskRow {
	j := &f.jobs[r.job]
	fn := &j.funcs[r.fn]
	state := f.state(r, at)
	t := ipc.TaskRow{
		TaskID: f.taskID(r).String(), FuncName: fn.name, State: state.String(), JobID: j.id.String(),
		Type: "NORMAL_TASK", Created: f.origin.Add(j.begins), Resources: map[string]float64{"CPU": 1},
		PeerID: f.peers[0].PeerID,
		Number: int(r.seq),
	}
	if fn.resources != nil {
		t.Resources = fn.resources
	}
	switch state {
	case model.PendingArgsAvail:
		t.Reason = "it waits for 1 argument to be ready"
		return t
	case model.PendingNodeAssignment:
		t.Reason = fmt.Sprintf("all peers are busy; %d peers could run it (this one and %d more), "+
			"and it starts when one has free resources", len(f.peers), len(f.peers)-1)
		return t
	}
	t.Started, t.PeerID, t.WorkerPID = f.origin.Add(r.start), f.peerOf(r.worker), 4000+int(r.worker)
	if state == model.Running {
		t.Reason = fmt.Sprintf("it runs in process %d", t.WorkerPID)
		if id(r.seq)%3 == 0 {
			t.Progress = fmt.Sprintf("%d of 200", 200*(at-r.start)/(r.end-r.start))
		}
		return t
	}
	t.Ended = f.origin.Add(r.end)
	if state == model.Failed {
		why := fn.failures[id("why", r.seq)%uint64(len(fn.failures))]
		t.ErrorType, t.ErrorMessage = why.Code.String(), why.Message
		t.CauseFuncName = why.Function
		if why.Function != "" { // its argument failed
			t.CauseTaskID = f.taskID(&f.runs[0]).String()
		}
	}
	return t
}

// functions counts the tasks of each function.
func (f *fake) functions(job string, at time.Duration) *ipc.Functions {
	all := &ipc.Functions{Time: f.origin.Add(at), Peers: f.asked()}
	rows := map[[2]int32]*ipc.FunctionRow{}
	for i := range f.runs {
		r := &f.runs[i]
		j := &f.jobs[r.job]
		if at < j.begins || job != "" && job != j.id.String() {
			continue
		}
		row := rows[[2]int32{r.job, r.fn}]
		if row == nil {
			row = &ipc.FunctionRow{JobID: j.id.String(), FuncName: j.funcs[r.fn].name, States: map[string]int{}}
			rows[[2]int32{r.job, r.fn}] = row
		}
		state := f.state(r, at)
		row.States[state.String()]++
		if state >= model.Running {
			row.Wait.Add(r.start - j.begins)
		}
		if state == model.Running {
			row.Ran += at - r.start
		}
		if state < model.Finished {
			continue
		}
		row.Run.Add(r.end - r.start)
		if at-r.end < 10*time.Second {
			row.Rate += 0.1
		}
		if state == model.Failed {
			t := f.row(r, at)
			addFailure(row, &t)
		}
	}
	for _, row := range rows {
		all.All.AddCounts(row)
		row.Run.Close()
		row.Wait.Close()
		all.Rows = append(all.Rows, *row)
	}
	slices.SortFunc(all.Rows, func(a, b ipc.FunctionRow) int {
		return cmp.Or(cmp.Compare(a.JobID, b.JobID), cmp.Compare(a.FuncName, b.FuncName))
	})
	all.Total = len(all.Rows)
	return all
}

func addFailure(row *ipc.FunctionRow, t *ipc.TaskRow) {
	i := slices.IndexFunc(row.Failures, func(g ipc.FailureGroup) bool { return g.Message == t.ErrorMessage })
	if i < 0 {
		i = len(row.Failures)
		row.Failures = append(row.Failures, ipc.FailureGroup{
			Type: t.ErrorType, Message: t.ErrorMessage, TaskID: t.TaskID, First: t.Ended, CauseTaskID: t.CauseTaskID,
			CauseFuncName: t.CauseFuncName,
		})
	}
	row.Failures[i].Count++
	row.Failures[i].Last = t.Ended
}
