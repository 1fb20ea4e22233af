package lookcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/internal/ipc"
)

// printUnhealthy lists the peers that cannot run some job's tasks and return them to its owner. It shows the newest
// fault of each.
func printUnhealthy(w io.Writer, nodes []ipc.NodeRow) {
	var lines []string
	for i := range nodes {
		faults := nodes[i].Unhealthy
		if len(faults) == 0 {
			continue
		}
		f := faults[len(faults)-1]
		line := fmt.Sprintf(" %s, for job %s since %s: %s", nodes[i].PeerID, f.JobID, show.Time(f.Since),
			strings.Join(strings.Fields(f.String()), " "))
		if len(faults) > 1 {
			line += fmt.Sprintf(" (and %d more, in --format json)", len(faults)-1)
		}
		lines = append(lines, line+"\n")
	}
	if len(lines) > 0 {
		fmt.Fprintln(w, "\nUnhealthy (other peers get these tasks, until a later try succeeds):")
		fmt.Fprint(w, strings.Join(lines, ""))
	}
}
