package accounting

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/raygo/raygo/internal/ipc"
)

const (
	// fewTasks is how many tasks must have ended before their run times are taken for a pattern.
	fewTasks = 3
	// outlier is how many times longer than usual a straggler or a slow machine takes.
	outlier = 3
	// tinyTask is the run time below which a call costs about as much as its work.
	tinyTask = time.Millisecond
	// rounds is by how much the calls of a function must outnumber the most unfinished tasks, to show that the program
	// made them in several rounds.
	rounds = 1.5
	// leastGap is the unmeasured time that the pauses between samples and the skew of clocks cannot explain.
	leastGap = 10 * time.Second

	profileAdvice = "'raygo profile JOB' shows where the code spends its time."
)

// explain says what is behind a cause, and what to try.
func (x *analysis) explain(cause string) (finding, advice string) {
	function, host := shortName(x.functions[cause].top()), x.machine(x.peers[cause].top())
	switch cause {
	case ipc.CauseQueue:
		return x.explainQueue(function)
	case ipc.CauseStarting:
		return fmt.Sprintf("Tasks waited for worker processes to start and to load any shared modules, "+
				"mostly those of %s on %s.", function, host),
			"Give each process more work: run longer jobs, keep actors, and avoid max_calls and many different " +
				"environments. Install packages on the machines beforehand."
	case ipc.CauseFetching:
		return x.explainTransfers(function)
	case ipc.CauseSpilling:
		return fmt.Sprintf("The object store on %s was full, so the job waited for values to be spilled to disk "+
				"and read back.", host),
			"Drop refs that are no longer needed, keep fewer tasks in flight, or raise --object-store-memory. " +
				"'raygo memory' shows what fills the store."
	case ipc.CauseIdle:
		return x.explainIdle(function)
	}
	if function == "" {
		return "The submitted program itself ran.", profileAdvice
	}
	if times := x.timesOf(function, nil); times.Count >= fewTasks && times.Quantile(0.5) < tinyTask {
		return tinyTasks(function, &times)
	}
	if finding, advice := x.explainActivities(); finding != "" {
		return finding, advice
	}
	return fmt.Sprintf("Tasks ran, mostly %s. %s", function, x.utilization()),
		"Add machines, or make that function faster: " + profileAdvice
}

func tinyTasks(function string, times *ipc.Histogram) (finding, advice string) {
	return fmt.Sprintf("Tasks of %s take only %s, so much of the time goes to the calls themselves.",
		function, brief(times.Quantile(0.5))), "Give each task a batch of items, so that it runs for 10 ms or more."
}

func (x *analysis) explainQueue(function string) (finding, advice string) {
	if peer := x.stranded.top(); x.stranded[peer] > x.seconds[ipc.CauseQueue]/2 {
		return "The job waited for the unreachable machine of its program: " + x.machine(peer) + ".",
			"Check that machine and its network. If a machine is permanently lost, 'raygo recover peers' ends the wait."
	}
	finding = subject(function) + " waited for resources."
	if others := ratio(x.sums[OthersCPUs], x.sums[ClusterCPUs]); others >= 0.25 {
		return fmt.Sprintf("The %s Other jobs held %.0f%% of the cluster's CPUs.", finding, 100*min(1, others)),
			"Ask for less, add machines, or wait. 'raygo summary jobs' shows who uses the cluster."
	}
	if times := x.timesOf(function, nil); times.Count >= fewTasks && times.Quantile(0.5) < tinyTask {
		return tinyTasks(function, &times)
	}
	return "The " + finding + " " + x.utilization(),
		"Check what they ask for: GPUs, memory, custom resources, labels, a limit on concurrent calls or a small " +
			"placement group can keep tasks off free CPUs. Idle actors and placement groups keep their resources. " +
			"'raygo status' shows what is in use."
}

func (x *analysis) explainTransfers(function string) (finding, advice string) {
	receiver, senders := x.peers[ipc.CauseFetching].top(), weights{}
	var bytes int64
	for _, a := range x.accounts {
		if a.peer == receiver {
			senders, bytes = a.Senders, bytes+a.Bytes
		}
	}
	finding = "The job waited for transfers over the network, mostly to " + x.machine(receiver)
	if sender := senders.top(); sender != "" {
		finding += " from " + x.machine(sender)
	}
	// Inputs are often fetched while their task is still in the queue.
	if reader := cmp.Or(function, x.functions[ipc.CauseQueue].top()); reader != "" {
		finding += ", for " + shortName(reader)
	}
	if bytes > 0 {
		rate := ratio(float64(bytes), x.peers[ipc.CauseFetching][receiver])
		finding += fmt.Sprintf(". That machine received %s at %s/s",
			humanize.IBytes(uint64(bytes)), humanize.IBytes(uint64(rate)))
	}
	return finding + ".", "Move less data: make values smaller in the task that makes them, and let tasks run where " +
		"their inputs are. If the rate is low, check the link between those machines."
}

// explainIdle finds out why there were too few tasks. function is the one that ran meanwhile.
func (x *analysis) explainIdle(function string) (finding, advice string) {
	idle, times := x.seconds[ipc.CauseIdle], x.timesOf(function, nil)
	if x.idleNoTask > 0.75*idle || function == "" {
		return "CPUs were idle, because the program gave them no tasks: it worked by itself, or waited.",
			"Move the program's own work, such as loading data, into tasks. Submit tasks before that work, not after."
	}
	peer := x.peers[ipc.CauseIdle].top()
	there := x.timesOf(function, func(r *Runs) bool { return r.Peer == peer })
	elsewhere := x.timesOf(function, func(r *Runs) bool { return r.Peer != peer })
	if min(there.Count, elsewhere.Count) >= fewTasks && there.Min > outlier*elsewhere.Quantile(0.5) {
		return fmt.Sprintf("CPUs were idle while a slow machine finished: %s takes %s on %s, and %s elsewhere.",
				function, brief(there.Quantile(0.5)), x.machine(peer), brief(elsewhere.Quantile(0.5))),
			"Check that machine's load and disk, or keep the tasks off it with a label selector."
	}
	longest, at := x.longestOf(function)
	took, median := max(times.Max, time.Duration(longest.Seconds*1e9)), times.Quantile(0.5)
	isOutlier := times.Count >= fewTasks && took > outlier*median
	// In a loop nearly all the work is done alone, whereas the tasks before a straggler run together.
	isSerial := x.sums[OneTask] > 0.9*(x.sums[Owned]-x.sums[NoTask])
	showsCalls := times.Count >= fewTasks && x.timesOf(function, func(r *Runs) bool { return r.Repeats }).Count == 0
	switch {
	case isOutlier && took.Seconds() > x.functions[ipc.CauseIdle][function]/2,
		isOutlier && !isSerial && x.idleOneTask > idle/2:
		return fmt.Sprintf("CPUs were idle while a straggler ran: task %s of %s took %s on %s, and the median is %s.",
				shortName(longest.ID), function, brief(took), x.machine(at), brief(median)),
			"Split the largest inputs, or submit them first. 'raygo stack TASK' shows where a running task is."
	case showsCalls && x.idleOneTask > 0.7*(idle-x.idleNoTask):
		return fmt.Sprintf("CPUs were idle, because the program called %s one task at a time, as a get in a loop does.",
			function), "Submit all the calls first, and then get their results together."
	case x.isMethod(function):
		return fmt.Sprintf("CPUs were idle while actors ran %s. %s", function, x.utilization()),
			"Spread the calls over more actors, or move work that needs no state into tasks."
	case showsCalls && float64(times.Count) > rounds*x.mostUnfinished:
		return fmt.Sprintf("CPUs were idle, because the program waited for its calls of %s before it made more, as a "+
				"get in a loop does. At most %.0f tasks were unfinished at a time.",
				function, max(x.mostUnfinished, 1)),
			"Submit all the calls first, and then get their results together. A call can take the ref of another."
	}
	return fmt.Sprintf("CPUs were idle, because too few tasks were ready while %s ran. %s", function, x.utilization()),
		"Split the work into more tasks that do not depend on each other."
}

// incidents tells what has happened to the job's submitted program.
func (x *analysis) incidents() (notes []string) {
	for _, peer := range slices.Sorted(maps.Keys(x.stranded)) {
		notes = append(notes, fmt.Sprintf("The program ran on %s, which became unreachable.", x.machine(peer)))
	}
	if x.restarts > 0 {
		notes = append(notes, fmt.Sprintf("The program was restarted %s.", english.Plural(x.restarts, "time", "")))
	}
	return notes
}

// NoteGap adds a note to a breakdown that lacks a good part of the time for which its job has lasted.
func NoteGap(b *ipc.Breakdown, lasted time.Duration) {
	measured := time.Duration(b.Seconds * float64(time.Second))
	if gap := lasted - measured; gap > leastGap && gap > lasted/10 {
		b.Notes = append(b.Notes, fmt.Sprintf("These figures cover only %s of the job's %s. The rest was lost with an "+
			"earlier owner of the job, or passed while it had none.",
			measured.Round(time.Second), lasted.Round(time.Second)))
	}
}

func (x *analysis) utilization() string {
	return fmt.Sprintf("On average %.1f of %.0f CPUs ran the job's tasks.",
		ratio(min(x.sums[RunningCPUs], x.sums[ClusterCPUs]), x.sums[Owned]), ratio(x.sums[ClusterCPUs], x.sums[Owned]))
}

// timesOf merges the run times of a function. only may be nil.
func (x *analysis) timesOf(function string, only func(*Runs) bool) (times ipc.Histogram) {
	for i := range x.runs {
		if r := &x.runs[i]; shortName(r.Function) == function && (only == nil || only(r)) {
			times.Merge(&r.Times)
		}
	}
	return times
}

func (x *analysis) isMethod(function string) bool {
	return x.timesOf(function, func(r *Runs) bool { return r.IsMethod }).Count > 0
}

func (x *analysis) longestOf(function string) (longest Task, peer string) {
	for _, a := range x.accounts {
		for _, t := range a.Longest {
			if t.Function == function && t.Seconds >= longest.Seconds {
				longest, peer = t, a.peer
			}
		}
	}
	return longest, peer
}

// machine names a peer by its host. It adds the end of the ID, since a host may have several peers.
func (x *analysis) machine(peer string) string {
	if host := x.hostOf(peer); host != "" {
		return fmt.Sprintf("%s (peer …%s)", host, peer[max(0, len(peer)-6):])
	}
	return "peer " + shortName(peer)
}

// brief rounds a duration to three digits.
func brief(d time.Duration) time.Duration {
	unit := time.Duration(1)
	for d/unit >= 1000 {
		unit *= 10
	}
	return d.Round(unit)
}
