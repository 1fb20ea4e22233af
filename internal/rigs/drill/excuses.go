package drill

import (
	"fmt"
	"strings"
	"sync"
)

// An excuse is a cost of a fault that the manual admits. The invariants accept a difference from the run without a
// fault only through [run.excused]. If the manual has no sentence for a difference, that difference is a bug.
type excuse struct {
	// what says what the drill has seen.
	what string
	// page is a file below docs, and quote is the text there that admits the cost.
	page, quote string
}

// excuses lists all that admit has made.
var excuses []*excuse

func admit(what, page, quote string) *excuse {
	e := &excuse{what, page, quote}
	excuses = append(excuses, e)
	return e
}

var (
	excuseJobEnds = admit("a program ends with its machine", "reference/failures.md",
		"| The driver's machine | The driver and the job end.")

	excuseJobLost = admit("calls fail in a program that has lost its job", "reference/failures.md",
		"Unfinished calls have failed, as have refs whose values the driver had not received.")

	excuseNoQuorum = admit("a program waits until lost peers are back", "reference/failures.md",
		"Without a quorum, the job waits and reports which peers are missing.")

	excuseScriptRestarts = admit("a script restarts after the loss of its machine", "learn/jobs.md",
		"With `--restarts N`, raygo starts the program again from the beginning")

	excuseScriptLosesQuorum = admit("a script restarts after the loss of both followers", "learn/jobs.md",
		"A machine that loses both followers of the job cannot tell that from being cut off, and does the same.")

	excuseActorRestarts = admit("an actor restarts without its state", "reference/failures.md",
		"With `max_restarts`, it restarts without its state.")

	excuseCheckpointLost = admit("a checkpoint is lost with both of its peers", "learn/checkpoints.md",
		"It is lost if both are lost before another copy is made.")

	excuseTaskFails = admit("a task without retries fails with its peer", "reference/failures.md",
		"Its actors restart elsewhere or die, and its remaining tasks fail.")

	excuseOnlySickHost = admit("a task uses up its retries on a sick host", "reference/failures.md",
		"If no healthy peer is left, the task uses up its retries and fails.")

	excuseScriptOnLaptop = admit("a script runs on a transient peer", "learn/jobs.md",
		"The program runs on a `--transient` peer only if no permanent peer can run it.")

	excuseForeignCallFails = admit("a call of another job's actor fails", "learn/named-actors.md",
		"if the actor's job stays unreachable, or if the proxy is lost together with the owner of the caller's job.")

	excuseForeignCallRepeats = admit("a retried call of another job's actor runs twice", "learn/named-actors.md",
		"| with retries | possibly more than once |")

	excuseRegistryUndecided = admit("a request to the directory times out", "reference/failures.md",
		"A request to a name registry without a quorum fails with `ErrNotKnownYet`")
)

// excused returns applies, and counts a use of the excuse if that is true. Call it only after an invariant was found
// broken, so that the count says how many drills would fail without the excuse.
func (r *run) excused(e *excuse, applies bool) bool {
	if applies && !r.excusesUsed[e] {
		r.excusesUsed[e] = true
		r.logf("excused: %s", e.what)
	}
	return applies
}

// usage counts the drills of this process, and how many of them have needed each excuse.
var usage = struct {
	sync.Mutex
	drills   int
	byExcuse map[*excuse]int
}{byExcuse: map[*excuse]int{}}

func (r *run) countExcuses() {
	usage.Lock()
	defer usage.Unlock()
	usage.drills++
	for e := range r.excusesUsed {
		usage.byExcuse[e]++
	}
}

// ExcuseReport returns a table of how many drills have needed each excuse, or "" if no drill has run.
func ExcuseReport() string {
	usage.Lock()
	defer usage.Unlock()
	if usage.drills == 0 {
		return ""
	}
	var report strings.Builder
	fmt.Fprintf(&report, "Excuses used in %d drills:\n", usage.drills)
	for _, e := range excuses {
		fmt.Fprintf(&report, "%6d  %s (docs/%s)\n", usage.byExcuse[e], e.what, e.page)
	}
	return report.String()
}
