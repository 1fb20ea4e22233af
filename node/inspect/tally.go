package inspect

import (
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sdk/ipc"
)

// maxTallies bounds the functions of jobs that are counted apart, and the functions of
// jobs that are over and had to make room.
const maxTallies = 2_000

// tallyKey is what attempts are counted by.
type tallyKey struct {
	job      raygo.JobID // zero: several that are over, or too many
	function string
	peer     string // that ran them, and tells of them as long as it is there; "" for this one
}

// tally counts attempts that ended.
type tally struct {
	tallyKey
	finished, failed int
	retries          int // of both, those that were not a task's first attempt
	stopped          int // of those that failed: their job ended
	run, wait        ipc.Histogram
	lately           pace
	failures         failures
}

// ended counts one attempt.
func (t *tally) ended(e *sched.Ended) {
	if !e.Started.IsZero() {
		t.run.Add(e.Ended.Sub(e.Started))
		t.wait.Add(e.Started.Sub(e.Created))
	}
	t.lately.add(e.Ended.Unix())
	if e.Attempt > 0 {
		t.retries++
	}
	if e.State != raygo.Failed {
		t.finished++
		return
	}
	t.failed++
	if e.Failure.Code == raygo.CodeJobEnded {
		t.stopped++
	}
	g := ipc.FailureGroup{Type: e.Failure.Code.String(), Count: 1, TaskID: e.Task.String(), First: e.Ended, Last: e.Ended}
	if f := failureOf(&e.Failure); f != nil {
		g.Message = shorten(f.Message)
		g.CauseTaskID, g.CauseFuncName = causeOf(f, g.TaskID)
	}
	t.failures.add(&g)
}

// take adds what another one counted. Its rate is that of a job that is over.
func (t *tally) take(o *tally) {
	t.finished += o.finished
	t.failed += o.failed
	t.retries += o.retries
	t.stopped += o.stopped
	t.run.Merge(&o.run)
	t.wait.Merge(&o.wait)
	for _, g := range o.failures {
		t.failures.add(g)
	}
}

// tallies are those of all functions. What is counted never goes: a tally that has to make
// room is added to that of its function in all such jobs.
type tallies struct {
	all map[tallyKey]*tally
	old []*tally // those of jobs, by age
}

// of finds a tally, or makes one. over reports whether a job has ended.
func (ts *tallies) of(k tallyKey, over func(raygo.JobID) bool) *tally {
	if t := ts.all[k]; t != nil {
		return t
	}
	if !k.job.IsZero() && len(ts.old) >= maxTallies && !ts.makeRoom(over) {
		return ts.of(tallyKey{function: k.function, peer: k.peer}, over)
	}
	if k.job.IsZero() && len(ts.all)-len(ts.old) >= maxTallies && k.function != ipc.OtherFunctions {
		return ts.of(tallyKey{function: ipc.OtherFunctions}, over)
	}
	t := &tally{tallyKey: k}
	if ts.all == nil {
		ts.all = map[tallyKey]*tally{}
	}
	ts.all[k] = t
	if !k.job.IsZero() {
		ts.old = append(ts.old, t)
	}
	return t
}

// makeRoom adds the oldest tally of a job that is over to those of its function.
func (ts *tallies) makeRoom(over func(raygo.JobID) bool) bool {
	for i, t := range ts.old {
		if over(t.job) {
			ts.old = append(ts.old[:i], ts.old[i+1:]...)
			delete(ts.all, t.tallyKey)
			ts.of(tallyKey{function: t.function, peer: t.peer}, over).take(t)
			return true
		}
	}
	return false
}

// paceOver is the seconds over which a rate is taken.
const paceOver = 10

// pace counts what happened in each of the last seconds.
type pace struct {
	first, last int64 // Unix seconds, of the first one ever and the last one
	counts      [paceOver + 1]int
}

func (p *pace) add(second int64) {
	if p.first == 0 {
		p.first = second
	}
	p.goTo(second)
	p.counts[second%int64(len(p.counts))]++
}

// goTo forgets the seconds that are too long ago.
func (p *pace) goTo(second int64) {
	for s := max(p.last+1, second-paceOver); s <= second; s++ {
		p.counts[s%int64(len(p.counts))] = 0
	}
	p.last = max(p.last, second)
}

// perSecond is the rate over the last ten whole seconds, or since the first one if that is
// less.
func (p *pace) perSecond(now time.Time) float64 {
	to := now.Unix()
	from := max(p.first, to-paceOver)
	if from >= to {
		from = to
		to++
	}
	sum := 0
	for s := max(from, p.last-paceOver); s < min(to, p.last+1); s++ {
		sum += p.counts[s%int64(len(p.counts))]
	}
	return float64(sum) / float64(to-from)
}
