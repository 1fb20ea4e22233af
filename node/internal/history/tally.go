package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// maxTallies bounds each of the three lists of [tallies].
const maxTallies = 2_000

// tallyKey is what attempts are counted by.
type tallyKey struct {
	Job      model.JobID // zero in a tally that merges several jobs
	Function string
	Peer     string // that ran them; "" for this one
	Keeper   string // that counts them instead while it is linked; "" for none
	// isRest marks what a job has given up to the merged tallies, which count the same attempts.
	isRest bool
}

// The names under which actors' tasks are counted once their own are gone. Totals by type so stay right.
const (
	otherActors  = "(other actors)"
	otherMethods = "(other methods)"
)

// IsOthers reports whether a tally's function stands for many.
func IsOthers(function string) bool {
	return function == ipc.OtherFunctions || function == otherActors || function == otherMethods
}

// others is the name under which the tally is counted once its own is gone.
func (t *Tally) others() string {
	switch t.Type {
	case ipc.ActorCreationTask:
		return otherActors
	case ipc.ActorTask:
		return otherMethods
	}
	return ipc.OtherFunctions
}

// IsOf reports whether the tally belongs to the total of a job, or to that of all jobs if job is zero.
func (t *Tally) IsOf(job model.JobID) bool {
	if job.IsZero() {
		return !t.isRest
	}
	return t.Job == job
}

// Tally counts attempts that ended.
type Tally struct {
	tallyKey
	Type string // of the tasks; "" if the archive did not have it
	// Finished and Failed count tasks, Retries the failed attempts that another followed, and Reruns the other
	// attempts for lost results. Each attempt is in one of the four.
	Finished, Failed, Retries, Reruns int
	// Dependents counts those of Failed that failed only because an argument did.
	Dependents   int
	stopped      int // those of Failed that failed because their job ended
	failedReruns int // those of Reruns that failed
	// Run has how long the attempts ran, and Wait how long first attempts took from their creation to their start.
	Run, Wait ipc.Histogram
	// lately counts the tasks that ended in each of the last seconds, for the rate.
	lately   pace
	failures Failures
	// isGone says that it has been merged, and must count no more.
	isGone bool
	// merges is tallies.merges as of its last merge.
	merges int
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
	if t.Wait.Count > 0 {
		c.Wait.Add(t.Wait.Sum)
	}
	return &c
}

// addTimes times an attempt that has begun. The wait of a later attempt would include the runs before it.
func (t *Tally) addTimes(e *msg.Ended) {
	run, wait := e.Ended.Sub(e.Started), e.Started.Sub(e.Created)
	if t.Run.Count == 0 {
		t.Run = ipc.Histogram{Count: 1, Sum: run}
		if e.Attempt == 0 {
			t.Wait = ipc.Histogram{Count: 1, Sum: wait}
		}
		return
	}
	if t.lacksBuckets() {
		*t = *t.whole()
	}
	t.Run.Add(run)
	if e.Attempt == 0 {
		t.Wait.Add(wait)
	}
}

// Attempts counts all attempts.
func (t *Tally) Attempts() int { return t.Finished + t.Failed + t.Retries + t.Reruns }

// FailedAttempts counts those of them that failed.
func (t *Tally) FailedAttempts() int { return t.Failed + t.Retries + t.failedReruns }

// ended counts one attempt.
func (t *Tally) ended(e *msg.Ended) {
	if !e.Started.IsZero() {
		t.addTimes(e)
	}
	isDependent := e.State == model.Failed && t.addFailure(e)
	switch {
	case e.Retried:
		t.Retries++
	case e.Rerun:
		t.Reruns++
		if e.State == model.Failed {
			t.failedReruns++
		}
	default:
		t.taskEnded(e, isDependent)
	}
}

// taskEnded counts the attempt that gives a task its state.
func (t *Tally) taskEnded(e *msg.Ended, isDependent bool) {
	t.lately.add(e.Ended.Unix())
	if e.State != model.Failed {
		t.Finished++
		return
	}
	t.Failed++
	if isDependent {
		t.Dependents++
	}
	if e.Failure.Code == model.CodeJobEnded {
		t.stopped++
	}
}

// addFailure adds a failed attempt to its group, and reports whether it has only passed on another task's failure.
func (t *Tally) addFailure(e *msg.Ended) (isDependent bool) {
	g := ipc.FailureGroup{
		Type: e.Failure.Code.String(), Count: 1, TaskID: e.Task.String(), First: e.Ended, Last: e.Ended,
		Retried: e.Retried, Rerun: e.Rerun,
	}
	if f := FailureOf(&e.Failure); f != nil {
		g.Message = shorten(f.Message)
		g.CauseTaskID, g.CauseFuncName = causeOf(f, g.TaskID)
	}
	t.failures.Add(&g)
	return g.CauseTaskID != ""
}

// renamed is the key under which the tally's attempts count for another job or function.
func (t *Tally) renamed(job model.JobID, function string) tallyKey {
	return tallyKey{Job: job, Function: function, Peer: t.Peer, Keeper: t.Keeper}
}

// take adds another tally's counts, but not its rate.
func (t *Tally) take(o *Tally) {
	*t, o = *t.whole(), o.whole()
	t.Type = cmp.Or(t.Type, o.Type)
	t.Finished += o.Finished
	t.Failed += o.Failed
	t.Retries += o.Retries
	t.Reruns += o.Reruns
	t.Dependents += o.Dependents
	t.failedReruns += o.failedReruns
	t.stopped += o.stopped
	t.Run.Merge(&o.Run)
	t.Wait.Merge(&o.Wait)
	for _, g := range o.failures {
		t.failures.Add(g)
	}
}

// tallies holds all tallies. Names give way at the bounds, but totals stay right: a job's tally is merged into one for
// its function, and added to the job's rest. A merged tally whose function is unused joins the other functions.
type tallies struct {
	all map[tallyKey]*Tally
	// old has the tallies of single jobs, and rests their rests, oldest first. merged has those of single functions.
	// The tallies of other functions, a few for each peer, are only in all.
	old, rests, merged []*Tally
	// merges counts the tallies that have left old.
	merges int
}

// jobTable has the jobs that a book knows.
type jobTable map[model.JobID]*belonging

func (jobs jobTable) hasEnded(t *Tally) bool { return jobs[t.Job] == nil || !jobs[t.Job].live }

// of finds the tally of a job, or makes one.
func (ts *tallies) of(k tallyKey, jobs jobTable) *Tally {
	if t := ts.all[k]; t != nil {
		return t
	}
	if len(ts.old) >= maxTallies {
		ts.makeRoom(jobs)
	}
	t := ts.at(k)
	if len(ts.merged) > maxTallies {
		ts.mergeUnused()
	}
	return t
}

// at finds a tally, or makes one without regard to the bounds.
func (ts *tallies) at(k tallyKey) *Tally {
	if ts.all[k] == nil {
		ts.add(&Tally{tallyKey: k})
	}
	return ts.all[k]
}

func (ts *tallies) add(t *Tally) {
	if ts.all == nil {
		ts.all = map[tallyKey]*Tally{}
	}
	ts.all[t.tallyKey] = t
	switch {
	case t.isRest:
		ts.rests = append(ts.rests, t)
	case !t.Job.IsZero():
		ts.old = append(ts.old, t)
	case !IsOthers(t.Function):
		ts.merged = append(ts.merged, t)
	}
}

// remove removes the tallies of a list that f is true of, and returns them.
func (ts *tallies) remove(list *[]*Tally, f func(*Tally) bool) (gone []*Tally) {
	*list = slices.DeleteFunc(*list, func(t *Tally) bool {
		if !f(t) {
			return false
		}
		delete(ts.all, t.tallyKey)
		gone = append(gone, t)
		return true
	})
	return gone
}

func isGone(t *Tally) bool { return t.isGone }

func byAttempts(a, b *Tally) int { return cmp.Compare(a.Attempts(), b.Attempts()) }

// firstToGo returns the oldest job that has ended, or else the one that has most tallies.
func (ts *tallies) firstToGo(jobs jobTable) (largest model.JobID) {
	counts := map[model.JobID]int{}
	for _, t := range ts.old {
		if jobs.hasEnded(t) {
			return t.Job
		}
		counts[t.Job]++
		if counts[t.Job] > counts[largest] {
			largest = t.Job
		}
	}
	return largest
}

// makeRoom merges the smallest quarter of one job's tallies.
func (ts *tallies) makeRoom(jobs jobTable) {
	job := ts.firstToGo(jobs)
	var own []*Tally
	for _, t := range ts.old {
		if t.Job == job {
			own = append(own, t)
		}
	}
	slices.SortStableFunc(own, byAttempts)
	for _, t := range own[:quarter(len(own))] {
		t.isGone = true
		ts.merges++
		merged := ts.at(t.renamed(model.JobID{}, t.Function))
		merged.take(t)
		merged.merges = ts.merges
		rest := t.renamed(job, t.others())
		rest.isRest = true
		ts.at(rest).take(t)
	}
	ts.remove(&ts.old, isGone)
	for len(ts.rests) > maxTallies { // Running jobs keep theirs, a few for each peer.
		i := slices.IndexFunc(ts.rests, jobs.hasEnded)
		if i < 0 {
			break
		}
		ended := ts.rests[i].Job
		ts.remove(&ts.rests, func(t *Tally) bool { return t.Job == ended })
	}
}

// mergeUnused adds the oldest quarter of the merged tallies to the other functions. It spares the functions that a job
// has a tally of, whose metrics would otherwise fall.
func (ts *tallies) mergeUnused() {
	used := make(map[tallyKey]bool, len(ts.old))
	for _, t := range ts.old {
		used[t.renamed(model.JobID{}, t.Function)] = true
	}
	unused := slices.DeleteFunc(slices.Clone(ts.merged), func(t *Tally) bool { return used[t.tallyKey] })
	slices.SortFunc(unused, func(a, b *Tally) int { return cmp.Compare(a.merges, b.merges) })
	for _, t := range unused[:min(len(unused), quarter(len(ts.merged)))] {
		t.isGone = true
		k := t.renamed(model.JobID{}, t.others())
		if ts.all[k] == nil && len(ts.all) >= maxPeerNames {
			k.Keeper = ""
			if k.Peer != "" {
				k.Peer = earlierRun // of no peer in particular
			}
		}
		ts.at(k).take(t)
	}
	ts.remove(&ts.merged, isGone)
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
		Run: t.Run, Wait: t.Wait, Failures: t.failures.List(), Retries: t.Retries, Stopped: t.stopped,
		Reruns: t.Reruns, Dependents: t.Dependents,
	}
}

// JobID is the job that was counted, "" for several.
func (t *Tally) JobID() string {
	if t.Job.IsZero() {
		return ""
	}
	return t.Job.String()
}

// States counts the tasks by the name of their final state.
func (t *Tally) States() map[string]int {
	states := map[string]int{}
	if t.Finished > 0 {
		states[model.Finished.String()] = t.Finished
	}
	if t.Failed > 0 {
		states[model.Failed.String()] = t.Failed
	}
	return states
}
