package history

import (
	"cmp"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// maxTallies bounds the tallies of single jobs, and separately the merged tallies of old jobs.
const maxTallies = 2_000

// fewTallies is how many a job gets although running jobs have all maxTallies. That may double the bound.
const fewTallies = 50

// tallyKey is what attempts are counted by.
type tallyKey struct {
	Job      raygo.JobID // zero in a tally that merges several jobs
	Function string
	Peer     string // that ran them; "" for this one
}

// Tally counts attempts that ended.
type Tally struct {
	tallyKey
	Type             string // of the tasks; "" if the archive did not have it
	Finished, Failed int
	retries          int // attempts that were not a task's first
	stopped          int // attempts that failed because their job ended
	// Run has how long the attempts ran, and Wait how long they took from their creation to their start.
	Run, Wait ipc.Histogram
	// lately counts the attempts that ended in each of the last seconds, for the rate.
	lately   pace
	failures Failures
}

// lacksBuckets reports whether the tally has timed only one attempt, and so has no buckets yet. Buckets take a
// kilobyte, and each call may have a name, and so a tally, of its own.
func (t *Tally) lacksBuckets() bool { return t.Run.Count == 1 && t.Run.Counts == nil }

// whole returns the tally, or a copy, with buckets in its histograms.
func (t *Tally) whole() *Tally {
	if !t.lacksBuckets() {
		return t
	}
	c := *t
	c.Run, c.Wait = ipc.Histogram{}, ipc.Histogram{}
	c.Run.Add(t.Run.Sum)
	c.Wait.Add(t.Wait.Sum)
	return &c
}

func (t *Tally) addTimes(run, wait time.Duration) {
	if t.Run.Count == 0 {
		t.Run, t.Wait = ipc.Histogram{Count: 1, Sum: run}, ipc.Histogram{Count: 1, Sum: wait}
		return
	}
	if t.lacksBuckets() {
		*t = *t.whole()
	}
	t.Run.Add(run)
	t.Wait.Add(wait)
}

// ended counts one attempt.
func (t *Tally) ended(e *msg.Ended) {
	if !e.Started.IsZero() {
		t.addTimes(e.Ended.Sub(e.Started), e.Started.Sub(e.Created))
	}
	t.lately.add(e.Ended.Unix())
	if e.Attempt > 0 && t.Type != ipc.ActorCreationTask { // a restart replaces no failed constructor
		t.retries++
	}
	if e.State != raygo.Failed {
		t.Finished++
		return
	}
	t.Failed++
	if e.Failure.Code == raygo.CodeJobEnded {
		t.stopped++
	}
	g := ipc.FailureGroup{
		Type: e.Failure.Code.String(), Count: 1, TaskID: e.Task.String(), First: e.Ended, Last: e.Ended,
	}
	if f := FailureOf(&e.Failure); f != nil {
		g.Message = shorten(f.Message)
		g.CauseTaskID, g.CauseFuncName = causeOf(f, g.TaskID)
	}
	t.failures.Add(&g)
}

// take adds another tally's counts, but not its rate.
func (t *Tally) take(o *Tally) {
	*t, o = *t.whole(), o.whole()
	t.Type = cmp.Or(t.Type, o.Type)
	t.Finished += o.Finished
	t.Failed += o.Failed
	t.retries += o.retries
	t.stopped += o.stopped
	t.Run.Merge(&o.Run)
	t.Wait.Merge(&o.Wait)
	for _, g := range o.failures {
		t.failures.Add(g)
	}
}

// tallies holds all tallies. No count is ever lost: to make room, an old job's tally is merged into
// one for its function.
type tallies struct {
	all map[tallyKey]*Tally
	// old has the tallies of single jobs, oldest first. The merged ones are only in all.
	old []*Tally
	// ofJob counts those for each job.
	ofJob map[raygo.JobID]int
}

// of finds a tally, or makes one. over reports whether a job has ended.
func (ts *tallies) of(k tallyKey, over func(raygo.JobID) bool) *Tally {
	if t := ts.all[k]; t != nil {
		return t
	}
	hasFew := ts.ofJob[k.Job] < fewTallies && len(ts.old) < 2*maxTallies
	if !k.Job.IsZero() && len(ts.old) >= maxTallies && !ts.makeRoom(over) && !hasFew {
		return ts.of(tallyKey{Function: k.Function, Peer: k.Peer}, over)
	}
	if k.Job.IsZero() && len(ts.all)-len(ts.old) >= maxTallies && k.Function != ipc.OtherFunctions {
		return ts.of(tallyKey{Function: ipc.OtherFunctions}, over)
	}
	t := &Tally{tallyKey: k}
	if ts.all == nil {
		ts.all = map[tallyKey]*Tally{}
		ts.ofJob = map[raygo.JobID]int{}
	}
	ts.all[k] = t
	if !k.Job.IsZero() {
		ts.old = append(ts.old, t)
		ts.ofJob[k.Job]++
	}
	return t
}

// makeRoom adds the oldest tally of a job that is over to those of its function.
func (ts *tallies) makeRoom(over func(raygo.JobID) bool) bool {
	for i, t := range ts.old {
		if over(t.Job) {
			ts.old = append(ts.old[:i], ts.old[i+1:]...)
			delete(ts.all, t.tallyKey)
			ts.ofJob[t.Job]--
			if ts.ofJob[t.Job] == 0 {
				delete(ts.ofJob, t.Job)
			}
			ts.of(tallyKey{Function: t.Function, Peer: t.Peer}, over).take(t)
			return true
		}
	}
	return false
}

// paceOver is the seconds over which a rate is taken.
const paceOver = 10

// pace counts what happened in each of the last seconds.
type pace struct {
	first, last int64 // of the first and the latest event, in Unix seconds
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

// Row is the tally as an answer shows it, with its rate as of now.
func (t *Tally) Row(now time.Time) ipc.FunctionRow {
	t = t.whole()
	return ipc.FunctionRow{
		JobID: t.JobID(), FuncName: t.Function, States: t.States(), Rate: t.lately.perSecond(now),
		Run: t.Run, Wait: t.Wait, Failures: t.failures.List(), Retries: t.retries, Stopped: t.stopped,
	}
}

// Retries counts the attempts that were not a task's first.
func (t *Tally) Retries() int { return t.retries }

// JobID is the job that was counted, "" for several.
func (t *Tally) JobID() string {
	if t.Job.IsZero() {
		return ""
	}
	return t.Job.String()
}

// States counts the attempts by the name of their final state.
func (t *Tally) States() map[string]int {
	states := map[string]int{}
	if t.Finished > 0 {
		states[raygo.Finished.String()] = t.Finished
	}
	if t.Failed > 0 {
		states[raygo.Failed.String()] = t.Failed
	}
	return states
}
