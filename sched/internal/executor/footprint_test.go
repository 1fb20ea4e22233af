package executor

import (
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestAKillForMemoryLowersTheParallelism(t *testing.T) {
	r := newRig(t, 4)
	cl := r.class()
	used := map[msg.WorkerID]int64{}
	for range 3 {
		r.assign(cl, 0)
		used[r.last().Worker] = 1 << 30
	}
	r.event(&msg.KillForMemory{Over: 1 << 20, Used: used})
	r.event(&msg.WorkerGone{Worker: effects[*msg.OOMKill](r)[0].Worker})
	r.assign(cl, 0)
	r.expect("starts while two run", len(r.execs), 3)
	r.finish(r.execs[1], time.Second)
	r.expect("starts once one has ended", len(r.execs), 4)
}

func TestAKillOfASmallCallDoesNotBlameItsFunction(t *testing.T) {
	r := newRig(t, 4)
	cl := r.class()
	r.assign(cl, 0)
	r.event(&msg.KillForMemory{Over: 1 << 30, Used: map[msg.WorkerID]int64{r.last().Worker: 1 << 20}})
	r.expect("kills", len(effects[*msg.OOMKill](r)), 1)
	r.expect("warnings, with that of the kill", len(effects[*msg.Warn](r)), 1)
}

const mib = 1 << 20

// memoryRun is what became of the calls of one function on a machine with 8 CPUs and 1,000 MiB.
type memoryRun struct {
	took  time.Duration
	kills int
}

// runWithMemory runs calls that each take the given time. uses says what a call uses at a part of its time.
// A killed call is tried again at once, three times.
func runWithMemory(t *testing.T, calls int, run time.Duration, uses func(call int, part float64) float64) memoryRun {
	const room, tick = 1000 * mib, 250 * time.Millisecond
	r := newRig(t, 8)
	cl, began := r.class(), r.step.Now
	number, kills, since := map[model.TaskID]int{}, map[model.TaskID]int{}, map[*msg.Execute]time.Time{}
	var waiting []model.TaskID
	for i := range calls {
		waiting = append(waiting, model.NewTaskID(cl.job.id, 1, uint32(i+1)))
		number[waiting[i]] = i
	}
	var result memoryRun
	for len(waiting)+len(cl.job.attempts) > 0 {
		for len(waiting) > 0 && cl.queue.Len() == 0 {
			task := msg.Assigned{Task: waiting[0], Award: award}
			waiting = waiting[1:]
			r.do(func() { cl.Assign(&msg.Assign{Class: cl.id, Tasks: []msg.Assigned{task}}) })
		}
		used, sum := map[msg.WorkerID]int64{}, int64(0)
		for _, e := range slices.Clone(r.execs) {
			if since[e].IsZero() {
				since[e] = r.step.Now
			}
			if part := float64(r.step.Now.Sub(since[e])) / float64(run); part < 1 {
				used[e.Worker] = int64(uses(number[e.Task], part) * mib)
				sum += used[e.Worker]
			} else {
				r.execs = without(r.execs, e)
				r.finish(e, run)
			}
		}
		r.step.Out = nil
		if sum > room {
			r.event(&msg.KillForMemory{Over: sum - room, Used: used})
			victim := effects[*msg.OOMKill](r)[0]
			r.execs = slices.DeleteFunc(r.execs, func(e *msg.Execute) bool { return e.Worker == victim.Worker })
			r.event(&msg.WorkerGone{Worker: victim.Worker})
			result.kills++
			kills[victim.Task]++
		} else if r.x.WatchesMemory() {
			r.event(&msg.MemoryUsed{Used: used})
		}
		r.wait(tick)
		for _, ended := range r.results {
			if ended.Status != model.StatusOK && kills[ended.Task] <= 3 {
				waiting = slices.Insert(waiting, 0, ended.Task)
			}
		}
		r.results = nil
	}
	result.took = r.step.Now.Sub(began)
	return result
}

func TestAnOutlierDoesNotSlowItsFunctionDown(t *testing.T) {
	for _, run := range []time.Duration{time.Second, 5 * time.Minute} {
		plain := runWithMemory(t, 160, run, func(int, float64) float64 { return 70 })
		got := runWithMemory(t, 160, run, func(call int, part float64) float64 {
			if call == 3 {
				return 70 + 2000*part
			}
			return 70
		})
		if got.kills < 4 || got.took > plain.took*6/5+5*time.Second {
			t.Errorf("calls of %s: %+v with an outlier, and %+v without", run, got, plain)
		}
	}
}

func TestKillsStopWhileCallsStayLarge(t *testing.T) {
	for name, uses := range map[string]func(int, float64) float64{
		"large at once": func(int, float64) float64 { return 400 },
		"growing":       func(_ int, part float64) float64 { return 20 + 380*min(1, 2*part) },
		"unequal":       func(call int, _ float64) float64 { return 300 + float64(call%3)*50 },
	} {
		for _, run := range []time.Duration{2 * time.Second, time.Minute} {
			few, many := runWithMemory(t, 20, run, uses), runWithMemory(t, 100, run, uses)
			if few.kills == 0 || many.kills > few.kills || many.took > 70*run {
				t.Errorf("%s, for %s: %+v for 20 calls, and %+v for 100", name, run, few, many)
			}
		}
	}
}

func TestSmallCallsAfterLargeOnesGetAllCPUs(t *testing.T) {
	const run = time.Minute
	got := runWithMemory(t, 420, run, func(call int, _ float64) float64 {
		if call < 20 {
			return 400
		}
		return 70
	})
	if limit := (20/2 + 400/8) * run * 3 / 2; got.took > limit {
		t.Errorf("%+v, want at most %s", got, limit)
	}
}

func TestAKillSaysNothingOfAnotherFunctionOfTheSameName(t *testing.T) {
	r := newRig(t, 4)
	j := r.class().job
	define := func(id msg.ClassID, origin string) *Class {
		spec := &msg.ClassOf{Class: id, Function: "wrapper", Options: model.DefaultOptions()}
		spec.Options.Origin = origin
		return j.Define(spec)
	}
	large, small := define(10, "large"), define(11, "small")
	used := map[msg.WorkerID]int64{}
	for range 2 {
		r.assign(large, 0)
		used[r.last().Worker] = 1 << 30
	}
	r.event(&msg.KillForMemory{Over: 1 << 20, Used: used})
	r.event(&msg.WorkerGone{Worker: effects[*msg.OOMKill](r)[0].Worker})
	for range 3 {
		r.assign(small, 0)
	}
	r.expect("starts", len(r.execs), 5)
}
