package drill

import (
	"fmt"
	"strings"
	"sync"
)

// An excuse is a cost of a fault that the manual admits. The laws accept a difference from the run without a fault
// only through [run.excused]. If the manual has no sentence for a difference, that difference is a bug.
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
	excuseJobEnds = admit("a program ends with its machine", "", "")

	excuseJobLost = admit("calls fail in a program that has lost its job", "", "")

	excuseNoQuorum = admit("a program waits until lost peers are back", "", "")

	excuseScriptRestarts = admit("a script restarts after the loss of its machine", "", "")

	excuseHealthyScriptRestarts = admit("a script restarts though its machine was not lost", "", "")

	excuseActorRestarts = admit("an actor restarts without its state", "", "")

	excuseTaskFails = admit("a task without retries fails with its peer", "", "")

	excuseDrainFailsTask = admit("a drain fails a task without retries", "", "")

	excuseTaskRunsTwice = admit("a task without retries runs twice", "", "")

	excuseForeignCallFails = admit("a call of another job's actor fails", "", "")

	excuseForeignCallRepeats = admit("a retried call of another job's actor runs twice", "", "")

	excuseDirectoryUndecided = admit("a request to the directory times out", "", "")
)

// excused returns applies, and counts a use of the excuse if that is true. Call it only after a law was found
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
