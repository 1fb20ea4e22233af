package accounting

import (
	"math"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
)

// causes are in the order in which a task meets them.
var causes = []string{
	ipc.CauseQueue, ipc.CauseStarting, ipc.CauseFetching, ipc.CauseSpilling, ipc.CauseRunning, ipc.CauseIdle,
}

// delays are the causes that have CPUs of their own, and that may also keep further CPUs idle. The first is blamed
// first: a transfer that waits for room in the store is not the network's fault.
var delays = [...]struct {
	cause      string
	cpus, some int
}{
	{ipc.CauseSpilling, SpillingCPUs, AnySpilling},
	{ipc.CauseFetching, FetchingCPUs, AnyFetching},
	{ipc.CauseStarting, StartingCPUs, AnyStarting},
}

// Runs has the run times of the ended tasks of one function at one peer.
type Runs struct {
	Function string        `cbor:"1,keyasint"`
	Peer     string        `cbor:"-"`
	IsMethod bool          `cbor:"2,keyasint,omitempty"` // of an actor
	Times    ipc.Histogram `cbor:"3,keyasint"`
	// Repeats says that some of the runs were retried, or were for a lost result. They are then more than the calls.
	Repeats bool `cbor:"4,keyasint,omitempty"`
}

// withPrivateRuns completes the runs that an owner knows of. It has not seen private calls, so an executor's own runs
// take the place of the owner's where they are more.
func withPrivateRuns(owners []Runs, accounts []*Account) []Runs {
	type key struct{ function, peer string }
	runs, places := slices.Clone(owners), map[key]int{}
	for i, r := range runs {
		places[key{shortName(r.Function), r.Peer}] = i
	}
	for _, a := range accounts {
		for _, r := range a.Runs {
			r.Peer = a.peer
			i, isKnown := places[key{r.Function, r.Peer}]
			if !isKnown {
				places[key{r.Function, r.Peer}] = len(runs)
				runs = append(runs, r)
			} else if r.Times.Count > runs[i].Times.Count {
				runs[i] = r
			}
		}
	}
	return runs
}

// analysis joins the accounts of one job.
type analysis struct {
	accounts []*Account
	runs     []Runs
	// sums has each measure times seconds, over all peers.
	sums [measures]float64
	// seconds has the job's time by cause. functions and peers say who is behind each cause.
	seconds          weights
	functions, peers map[string]weights
	// idleOneTask and idleNoTask are the parts of the idle time in which the job had one unfinished task, and none.
	idleOneTask, idleNoTask float64
	// mostUnfinished is the largest number of unfinished tasks, each averaged over a short stretch.
	mostUnfinished float64
	// stranded and restarts join those of the accounts.
	stranded weights
	restarts int
}

func analyse(accounts []*Account, runs []Runs) *analysis {
	x := &analysis{
		accounts: accounts, runs: withPrivateRuns(runs, accounts), seconds: weights{}, stranded: weights{},
		functions: map[string]weights{}, peers: map[string]weights{},
	}
	for _, cause := range causes {
		x.functions[cause], x.peers[cause] = weights{}, weights{}
	}
	start, end := accounts[0].Start, accounts[0].End
	for _, a := range accounts {
		start, end = min(start, a.Start), max(end, a.End)
		for _, d := range delays {
			x.peers[d.cause][a.peer] += a.total(d.some)
		}
		x.peers[ipc.CauseRunning][a.peer] += a.total(RunningCPUs)
		for peer, seconds := range a.Stranded {
			x.stranded[peer] += seconds
		}
		x.restarts = max(x.restarts, a.Restarts)
	}
	x.blameFunctions()
	step := (end-start)/maxBuckets + 1
	for i := range int64(maxBuckets) {
		x.divide(start+i*step, start+(i+1)*step)
	}
	return x
}

// blameFunctions sums up the functions behind each cause. For a delay it takes only those at the peer that is named,
// so that the two belong together.
func (x *analysis) blameFunctions() {
	for _, cause := range causes {
		named := x.peers[cause].top()
		for _, a := range x.accounts {
			if named != "" && a.peer != named && cause != ipc.CauseRunning {
				continue
			}
			for function, amount := range a.Functions[cause] {
				x.functions[cause][function] += amount
			}
		}
	}
}

// divide shares out one short stretch of the job's time, by what the CPUs did that the job could have used. Those
// that did nothing are blamed on what the job waited for meanwhile, and count as idle if it waited for nothing.
func (x *analysis) divide(from, to int64) {
	length := float64(to-from) / 1e9
	var sums [measures]float64
	var waited [len(delays)]float64 // the share of the stretch in which any peer waited
	functions, peers := weights{}, weights{}
	for _, a := range x.accounts {
		own, function := a.between(from, to)
		for m := range own {
			sums[m] += own[m]
			x.sums[m] += own[m]
		}
		for i, d := range delays {
			waited[i] += (1 - waited[i]) * min(1, own[d.some]/length)
		}
		if own[RunningCPUs] > 0 {
			functions[function] += own[RunningCPUs]
			peers[a.peer] += own[RunningCPUs]
		}
	}
	if sums[Owned] == 0 { // The account of that time's owner was lost with it.
		return
	}
	x.mostUnfinished = max(x.mostUnfinished, sums[UnfinishedTasks]/sums[Owned])
	// A task that calls one child at a time is a loop too, although the owner counts two unfinished tasks.
	if sums[BlockedTasks] > 0 && math.Round((sums[UnfinishedTasks]-sums[BlockedTasks])/sums[Owned]) <= 1 {
		withParents := sums[Owned] - sums[NoTask] - sums[OneTask]
		sums[OneTask] += withParents
		x.sums[OneTask] += withParents
	}
	seconds, queued, noTask := min(length, sums[Owned]), sums[AnyQueued]/sums[Owned], sums[NoTask]/sums[Owned]

	// A submitted program is taken to work while it has no task to wait for. The CPUs of other jobs count only while
	// this one wants more.
	running := sums[RunningCPUs] + sums[ScriptCPUs]*noTask
	busy := running + sums[SpillingCPUs] + sums[FetchingCPUs] + sums[StartingCPUs]
	usable := max(busy, sums[ClusterCPUs]-sums[OthersCPUs]*(1-queued)-sums[ScriptCPUs]*(1-noTask))
	unused := 1 - ratio(busy, usable)

	// charge gives a cause the share of its own CPUs, and unused ones up to the share of the time that it lasted.
	charge := func(cause string, cpus, lasted float64) {
		own := ratio(cpus, usable)
		more := max(0, min(unused, lasted-own))
		unused -= more
		x.seconds[cause] += seconds * (own + more)
	}
	charge(ipc.CauseRunning, running, ratio(sums[RunningGPUs], sums[ClusterGPUs])) // busy GPUs need few CPUs
	charge(ipc.CauseQueue, 0, ratio(sums[OthersCPUs]*queued, usable))
	for i, d := range delays {
		charge(d.cause, sums[d.cpus], waited[i])
	}
	charge(ipc.CauseQueue, 0, queued)

	x.seconds[ipc.CauseIdle] += seconds * unused
	withTasks := max(0, unused-noTask)
	x.idleNoTask += seconds * (unused - withTasks)
	x.idleOneTask += seconds * min(withTasks, sums[OneTask]/sums[Owned])
	for function, cpus := range functions {
		x.functions[ipc.CauseIdle][function] += seconds * withTasks * cpus / sums[RunningCPUs]
	}
	for peer, cpus := range peers {
		x.peers[ipc.CauseIdle][peer] += seconds * withTasks * cpus / sums[RunningCPUs]
	}
}

func ratio(part, whole float64) float64 {
	if whole <= 0 {
		return 0
	}
	return part / whole
}

func (x *analysis) breakdown() *ipc.Breakdown {
	b := &ipc.Breakdown{Largest: x.seconds.top()}
	for _, cause := range causes {
		part := ipc.TimePart{Cause: cause, Seconds: rounded(x.seconds[cause])}
		if part.Seconds > 0 {
			part.Function, part.PeerID = shortName(x.functions[cause].top()), x.peers[cause].top()
			part.Host = x.hostOf(part.PeerID)
		}
		b.Parts, b.Seconds = append(b.Parts, part), rounded(b.Seconds+part.Seconds)
	}
	if b.Seconds == 0 {
		return nil
	}
	b.Finding, b.Advice = x.explain(b.Largest)
	b.Notes = x.incidents()
	b.Running, _ = x.activities()
	for i := range b.Parts {
		switch p := &b.Parts[i]; {
		case p.Cause == b.Largest:
		case p.Cause == ipc.CauseRunning: // One task that hangs leaves most CPUs idle.
			p.Finding, p.Advice = x.explainActivities()
		case isNotable(p.Cause, p.Seconds/b.Seconds):
			p.Finding, p.Advice = x.explain(p.Cause)
		}
	}
	return b
}

// isNotable reports whether a cause that is not the largest gets advice too. Every job starts workers and
// has idle moments, whereas spilling and slow transfers can usually be avoided.
func isNotable(cause string, share float64) bool {
	if cause == ipc.CauseSpilling || cause == ipc.CauseFetching {
		return share >= 0.1
	}
	return share >= 0.25
}

func (x *analysis) hostOf(peer string) string {
	for _, a := range x.accounts {
		if a.peer == peer {
			return shortName(a.Host)
		}
	}
	return ""
}
